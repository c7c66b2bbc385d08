/**
 * A server or an agent records why it exited, and its lasting errors, so that `drydock status` on its host needs
 * neither the cluster nor the data directory. The file is in the runtime directory, which a reboot empties.
 */

import { readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { redact } from '../base/redact.ts';
import { shortageCodeOf } from '../platform/errors.ts';
import type { LastingError } from '../platform/lasting-errors.ts';
import type { Address } from '../platform/network.ts';
import { ConsoleLogger } from '../platform/os/console-logger.ts';
import { lastingErrors } from '../platform/os/os-platform.ts';
import { isProcessAlive, readProcessStat } from '../platform/os/process/process-stat.ts';
import { isOfLocalCluster, type HostRole } from './data-directory.ts';

const updateMillis = 2000;
/** A process that has run for this long has got past the failure of the one before. */
const startMillisMax = 60_000;

export interface ProcessRecord {
  readonly directory: string;
  /** Absent after the process has failed. */
  readonly pid?: number;
  /** Distinguishes a killed process from a later one with its PID. Absent without /proc. */
  readonly startId?: string | undefined;
  /** Where the process listens once it has started. */
  readonly listen?: Address;
  /** The next process keeps this while it starts, so that a restart loop does not hide it. */
  readonly failure?:
    | { readonly message: string; readonly timeMillis: number; readonly code?: string | undefined }
    | undefined;
  readonly errors: readonly Omit<LastingError, 'ageSeconds'>[];
}

export function processRecordPath(role: HostRole): string {
  const uid = process.getuid?.();
  const directory = uid === 0 ? '/run' : process.env['XDG_RUNTIME_DIR'] || `/run/user/${uid}`;
  return join(directory, `drydock-${role}.json`);
}

/** Returns undefined if there is no readable record. */
export function readProcessRecord(role: HostRole): ProcessRecord | undefined {
  try {
    const record = JSON.parse(readFileSync(processRecordPath(role), 'utf8')) as ProcessRecord;
    return typeof record.directory === 'string' && Array.isArray(record.errors) ? record : undefined;
  } catch {
    return undefined;
  }
}

export function isRunning({ pid, startId = '' }: ProcessRecord): boolean {
  return pid !== undefined && isProcessAlive(pid, startId);
}

/** Keeps the record while `run` runs the server or agent in `directory`. */
export async function withProcessRecord(
  role: HostRole,
  directory: string,
  run: (willListen: (address: Address) => void) => Promise<void>,
): Promise<void> {
  const previous = readProcessRecord(role);
  // A second start fails although the host is healthy, and `drydock up` reports the failures of its processes itself.
  if ((previous !== undefined && isRunning(previous)) || isOfLocalCluster(directory))
    return await run(() => {});
  let record: ProcessRecord = { directory, errors: [] };
  const update = (changes: Partial<ProcessRecord>): void => {
    const next = { ...record, ...changes };
    if (JSON.stringify(next) !== JSON.stringify(record)) save(role, next);
    record = next;
  };
  update({
    pid: process.pid,
    startId: readProcessStat(process.pid)?.startId,
    failure: previous?.directory === directory ? previous.failure : undefined,
  });
  const started = setTimeout(() => update({ failure: undefined }), startMillisMax).unref();
  const updates = setInterval(() => {
    update({
      errors: lastingErrors
        .list()
        .map(({ component, object, cause, remedy }) => ({ component, object, cause, remedy })),
    });
  }, updateMillis).unref();
  try {
    await run((listen) => update({ listen }));
    save(role, undefined);
  } catch (error) {
    const message = redact(error instanceof Error ? error.message : String(error));
    save(role, {
      directory,
      errors: [],
      failure: { message, timeMillis: Date.now(), code: shortageCodeOf(error) },
    });
    throw error;
  } finally {
    clearTimeout(started);
    clearInterval(updates);
  }
}

/** A diagnostic must not stop the process, so a failure is only logged. */
function save(role: HostRole, record: ProcessRecord | undefined): void {
  const path = processRecordPath(role);
  try {
    if (record === undefined) return rmSync(path, { force: true });
    writeFileSync(`${path}.tmp`, JSON.stringify(record), { mode: 0o600 });
    renameSync(`${path}.tmp`, path);
  } catch (error) {
    new ConsoleLogger().debug('failed to update the process record', { problem: (error as Error).message });
  }
}
