/** Reads the data directory of a stopped etcd, without changing it. */

import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';

import { must } from '../../base/assert.ts';
import { ProtoError } from '../../base/protobuf.ts';
import { UserError } from '../../base/user-error.ts';
import { EtcdLogError, readEtcdLog, type EtcdLog } from '../../etcd/migration/log-reader.ts';
import { decodeRaftRequest, type LoggedRequest } from '../../etcd/migration/raft-requests.ts';
import { diskError } from '../../platform/os/system-errors.ts';
import { verifySnapshot, type VerifiedSnapshot } from './snapshot-reader.ts';

/** The state of an etcd member: a database, and the requests in the log that were not applied to it. */
export interface EtcdState {
  readonly snapshot: VerifiedSnapshot;
  readonly requests: readonly LoggedRequest[];
  /** How many of the requests follow the log's commit index. */
  readonly unconfirmed: number;
  /** Whether the log ends with an incomplete write. */
  readonly torn: boolean;
}

/**
 * Returns the `member` directory if `path` is a data directory of etcd, that subdirectory, or its database
 * `snap/db` next to a log.
 */
export function findMemberDirectory(path: string): string | undefined {
  const full = resolve(path);
  if (basename(full) === 'db' && basename(dirname(full)) === 'snap') {
    const member = dirname(dirname(full));
    return existsSync(join(member, 'wal')) ? member : undefined;
  }
  return [join(full, 'member'), full].find((member) => existsSync(join(member, 'snap/db')));
}

/** Reads and verifies the files of a member. @throws UserError, DiskError */
export async function readEtcdDirectory(
  member: string,
  walDirectory = join(member, 'wal'),
): Promise<EtcdState> {
  const database = join(member, 'snap/db');
  if (isLocked(database)) {
    throw new UserError(
      `cannot import ${member}: etcd is running on it. Stop etcd, or restore a file from \`etcdctl snapshot save\``,
    );
  }
  if (!existsSync(walDirectory)) {
    throw new UserError(
      `cannot import ${member}: its log ${walDirectory} is missing, and may have the latest writes. If etcd ran with --wal-dir, specify --etcd-wal-dir. To import without the log, restore a copy of ${database} with --skip-hash-check`,
    );
  }
  let snapshot = await verifySnapshot(database, { skipHash: true });
  const log = readLog(walDirectory, must(snapshot.etcd).consistentIndex);
  if (log.start > must(snapshot.etcd).consistentIndex) {
    // etcd stopped after it had received a leader's snapshot, and before it replaced its database.
    const received = join(member, 'snap', `${log.start.toString(16).padStart(16, '0')}.snap.db`);
    if (!existsSync(received))
      throw logError(walDirectory, `it continues from ${received}, which is missing`);
    snapshot = await verifySnapshot(received, { skipHash: true });
  }
  const requests: LoggedRequest[] = [];
  let unconfirmed = 0;
  // Entries after the commit index are included, because etcd may have acknowledged them.
  for (const { index, data } of log.entries) {
    if (index <= must(snapshot.etcd).consistentIndex) continue;
    const request = decodeEntry(walDirectory, index, data);
    if (request === undefined) continue;
    requests.push(request);
    if (index > log.commit) unconfirmed++;
  }
  return { snapshot, requests, unconfirmed, torn: log.torn };
}

function readLog(directory: string, after: number): EtcdLog {
  try {
    return readEtcdLog(
      readdirSync(directory).toSorted(),
      (name) => readFileSync(join(directory, name)),
      after,
    );
  } catch (error) {
    if (error instanceof EtcdLogError) throw logError(directory, error.message);
    throw diskError(error, 'read', directory);
  }
}

function decodeEntry(directory: string, index: number, data: Uint8Array): LoggedRequest | undefined {
  try {
    return decodeRaftRequest(data);
  } catch (error) {
    throw error instanceof ProtoError ? logError(directory, `entry ${index}: ${error.message}`) : error;
  }
}

function logError(directory: string, problem: string): UserError {
  return new UserError(
    `cannot import the log ${directory}: ${problem}. Import another member's directory, or start etcd on this one and restore a file from \`etcdctl snapshot save\``,
  );
}

/**
 * Reports whether a process holds the `flock` that etcd takes on its database. Node cannot test the lock itself, so
 * this sees only the processes that Linux lists.
 */
function isLocked(path: string): boolean {
  if (!existsSync('/proc/locks')) return false;
  const { dev, ino } = statSync(path, { bigint: true });
  const hex = (value: bigint): string => value.toString(16).padStart(2, '0');
  const file = `${hex((dev >> 8n) & 0xfffn)}:${hex((dev & 0xffn) | ((dev >> 12n) & 0xfff00n))}:${ino}`;
  return new RegExp(`FLOCK +ADVISORY +WRITE +\\S+ +${file} `).test(readFileSync('/proc/locks', 'utf8'));
}
