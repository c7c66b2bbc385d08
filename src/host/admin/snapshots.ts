/** Requests snapshots and their status from a running server. */

import { randomUUID } from 'node:crypto';
import { createWriteStream, existsSync, renameSync, rmSync } from 'node:fs';
import { dirname } from 'node:path';
import { pipeline } from 'node:stream/promises';

import { UserError } from '../../base/user-error.ts';
import { NetworkError } from '../../platform/errors.ts';
import { diskError, systemCode } from '../../platform/os/system-errors.ts';
import { snapshotPath, snapshotsPath, type SavedSnapshot } from '../backup/backup-api.ts';
import type { StoredSnapshot } from '../../cluster/backup/snapshot-names.ts';
import { verifySnapshot, type VerifiedSnapshot } from '../backup/snapshot-reader.ts';
import { syncPath } from '../files/atomic-file.ts';
import {
  connectAsAdministrator,
  connectToThisHost,
  requestJson,
  requestStream,
  type AdministratorOptions,
} from './administrator.ts';
import { checkOutputs } from '../files/output-path.ts';

/** The server responds only after it has written, verified and perhaps uploaded the snapshot. */
const saveMillisMax = 3_600_000;

/** Downloads a new snapshot to `file`, which must not exist. @throws UserError, DiskError, NetworkError */
export async function downloadSnapshot(
  file: string,
  options: AdministratorOptions,
): Promise<VerifiedSnapshot> {
  if (existsSync(file)) throw new UserError(`${file} already exists: choose another file name`);
  checkOutputs({ flag: 'file', path: file });
  const { body } = await requestStream(connectAsAdministrator(options), 'GET', snapshotPath, saveMillisMax);
  const temporary = `${file}.${randomUUID()}.part`;
  try {
    await pipeline(
      body instanceof Uint8Array ? [body] : body,
      createWriteStream(temporary, { mode: 0o600, flush: true }),
    );
    // Verify it before the rename, so that a saved snapshot can always be restored.
    const verified = await verifySnapshot(temporary);
    renameSync(temporary, file);
    syncPath(dirname(file));
    return verified;
  } catch (error) {
    if (existsSync(temporary)) rmSync(temporary);
    throw error instanceof NetworkError || systemCode(error) === '' ? error : diskError(error, 'write', file);
  }
}

/** Makes a server save a snapshot to its directory and its bucket. @throws UserError, NetworkError */
export async function requestSnapshot(options: AdministratorOptions): Promise<SavedSnapshot> {
  return (await requestJson(
    connectToThisHost(options),
    'POST',
    snapshotsPath,
    saveMillisMax,
  )) as SavedSnapshot;
}

/** Returns the snapshots in a server's directory and bucket. @throws UserError, NetworkError */
export async function requestSnapshotList(options: AdministratorOptions): Promise<readonly StoredSnapshot[]> {
  return (await requestJson(connectToThisHost(options), 'GET', snapshotsPath)) as readonly StoredSnapshot[];
}
