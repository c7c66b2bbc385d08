import { AssertionError } from '../../base/assert.ts';
import type { Backend, Backends } from '../../mvcc/backend.ts';
import { DiskError } from '../../platform/errors.ts';
import type { Platform } from '../../platform/platform.ts';
import type { HardState, SnapshotMetadata } from '../../raft/types.ts';
import { WalError } from '../../wal/errors.ts';
import { segmentNumbers, segmentPath } from '../../wal/segment.ts';
import { readLog, type StoredLog } from '../../wal/stored-log.ts';
import { segmentBytesDefault } from '../member/options.ts';
import { readApplied } from './applied-state.ts';
import { decode } from './codec.ts';
import { type DataIdentity, DataDirectoryError } from './data-directory.ts';
import { backendDirectory, defaultWalDirectory, DurableLog } from './durable-log.ts';
import { rejectEtcdDirectory } from './foreign-data.ts';
import { describeDamage } from './log-damage.ts';
import { currentLogMetadata, decodeLogMetadata } from './log-format.ts';
import { recordTypes } from './log-records.ts';
import { LogSummary } from './log-summary.ts';
import { StateMachine } from './state-machine.ts';

/** The contents and problems of a data directory. It is plain data that can be printed as text or JSON. */
export interface DataDirectoryReport {
  readonly directory: string;
  /** True if there are no problems. A torn log tail is not a problem, because it was never acknowledged. */
  readonly sound: boolean;
  /** One message per problem, with its location and remedy. */
  readonly problems: readonly string[];
  readonly identity?: DataIdentity;
  readonly log: LogReport;
  readonly backend?: BackendReport;
}

export interface LogReport {
  readonly segments: readonly SegmentReport[];
  readonly records: number;
  /** The index of the first retained entry, or 0 if there is none. */
  readonly firstIndex: number;
  readonly lastIndex: number;
  readonly commitIndex: number;
  /** Whether a crash interrupted the last write. The partial record is truncated at the next start. */
  readonly torn: boolean;
}

export interface SegmentReport {
  readonly path: string;
  readonly records: number;
  /** The size without the zero padding after the last record. */
  readonly bytes: number;
}

export interface BackendReport {
  readonly path: string;
  readonly appliedIndex: number;
  readonly appliedTerm: number;
  readonly revision: number;
  readonly compactRevision: number;
  readonly keys: number;
  readonly leases: number;
  readonly records: number;
  readonly liveBytes: number;
  readonly fileBytes: number;
  /**
   * The HashKV of a running member at `revision`, in hex. It must be equal on members at the same revision.
   */
  readonly hashKv: string;
}

const hashStep = 100_000;

/**
 * Verifies a data directory without modifying it. Checks each log record against its checksum and its
 * neighbours, and each backend record against the key index, the leases and the log.
 *
 * @throws DataDirectoryError if the directory does not exist or a running member has locked it
 * @throws UserError if a newer release wrote it
 */
export async function verifyDataDirectory(
  platform: Platform,
  backends: Backends,
  directory: string,
  walDirectory = defaultWalDirectory(directory),
): Promise<DataDirectoryReport> {
  const { disk } = platform;
  if (!(await disk.exists(directory))) {
    throw new DataDirectoryError(`data directory ${directory} does not exist: check the path`);
  }
  await rejectEtcdDirectory(disk, directory, walDirectory);
  const lock = await disk.lock(directory).catch((error: unknown) => {
    if (!(error instanceof DiskError) || error.code !== 'ELOCKED') throw error;
    throw new DataDirectoryError(`data directory ${directory} is in use by a running member: stop it first`, {
      cause: error,
    });
  });
  try {
    const problems: string[] = [];
    const stored = await readStoredLog(platform, directory, walDirectory, problems);
    const log = examineLog(directory, walDirectory, stored, problems);
    const identity = stored && decodeLogMetadata(stored.metadata, directory).identity;
    const summary = stored && LogSummary.of(stored);
    const path = backendDirectory(directory, summary?.backendIndex ?? 0);
    const isLogWhole = stored !== undefined && stored.damage === undefined;
    const examined = await withBackend(platform, backends, path, problems, (backend) => ({
      applied: readApplied(backend),
      report: examineBackend(path, backend, isLogWhole ? log : undefined, problems),
    }));
    const backend = examined?.report;
    if (stored !== undefined && summary !== undefined && identity !== undefined) {
      const isWalSeparate = walDirectory !== defaultWalDirectory(directory);
      const owner = { directory, isWalSeparate, self: identity.memberId };
      const damage = describeDamage(stored, summary, examined?.applied, owner);
      if (damage !== undefined) problems.unshift(damage);
    }
    return {
      directory,
      sound: problems.length === 0,
      problems,
      ...(identity === undefined ? {} : { identity }),
      log,
      ...(backend === undefined ? {} : { backend }),
    };
  } finally {
    await lock.release();
  }
}

/**
 * Accepts the loss of damaged writes at the end of the log, so that a sole voter starts, and a recovery proceeds. A
 * member with peers still takes the writes from them.
 *
 * @throws DataDirectoryError, WalError, DiskError; UserError if a newer release wrote the directory
 */
export async function discardDamagedWrites(
  platform: Platform,
  backends: Backends,
  directory: string,
  walDirectory = defaultWalDirectory(directory),
): Promise<void> {
  const identity = await DurableLog.readIdentity(platform, directory, walDirectory);
  if (identity === undefined) return;
  // An interrupted first start is left to the member, which knows the initial members.
  const { records, damage } = await readLog(platform.disk, walDirectory);
  if (records.length === 0 && damage === undefined) return;
  const { log, backend } = await DurableLog.open(platform, backends, {
    directory,
    walDirectory,
    segmentBytes: segmentBytesDefault,
    identity,
    initialMembers: [],
    onDamage: 'accept',
  });
  await backend.close();
  await log.close();
}

/** Formats the report as text. */
export function formatReport(report: DataDirectoryReport): string {
  const { directory, identity, log, backend, problems } = report;
  const lines = [`data directory  ${directory}`];
  if (identity !== undefined) lines.push(`member          ${identity.name} of cluster ${identity.clusterId}`);
  lines.push(
    `log             ${log.segments.length} segments, ${log.records} records, entries ${log.firstIndex} to ${log.lastIndex}, committed ${log.commitIndex}`,
  );
  if (log.torn)
    lines.push(
      '                the tail is torn: it was never acknowledged and is truncated at the next start',
    );
  if (backend !== undefined) {
    lines.push(
      `backend         applied ${backend.appliedIndex} (term ${backend.appliedTerm}), revision ${backend.revision}, compacted ${backend.compactRevision}`,
      `                ${backend.keys} keys, ${backend.leases} leases, ${backend.records} records, ${backend.liveBytes} of ${backend.fileBytes} bytes in use`,
      `                HashKV ${backend.hashKv}`,
    );
  }
  lines.push(...problems.map((problem) => `PROBLEM         ${problem}`));
  lines.push(
    report.sound ? 'sound' : `${problems.length === 1 ? '1 problem' : `${problems.length} problems`}`,
  );
  return `${lines.join('\n')}\n`;
}

/** Returns undefined if the log is missing, or damaged beyond repair. */
async function readStoredLog(
  { disk }: Platform,
  directory: string,
  walDirectory: string,
  problems: string[],
): Promise<StoredLog | undefined> {
  const names = (await disk.exists(walDirectory)) ? await disk.list(walDirectory) : [];
  if (segmentNumbers(names).length === 0) {
    problems.push(
      `no log found in ${walDirectory}: restore the original, or replace this member; if it runs with --wal-dir, pass that flag`,
    );
    return undefined;
  }
  try {
    return await readLog(disk, walDirectory, (metadata) => currentLogMetadata(metadata, directory));
  } catch (error) {
    problems.push(problemOf(error));
    return undefined;
  }
}

function examineLog(
  directory: string,
  walDirectory: string,
  stored: StoredLog | undefined,
  problems: string[],
): LogReport {
  const segments = stored?.segments ?? [];
  let first: number | undefined;
  let last: number | undefined;
  let hardState: HardState | undefined;
  for (const segment of segments) {
    for (const { type, index, payload } of segment.records) {
      switch (type) {
        case recordTypes.entry:
        case recordTypes.confChange:
          if (last !== undefined && index > last + 1) {
            problems.push(
              `${segment.path} has entry ${index} after entry ${last}: entries are missing; replace this member`,
            );
          }
          first = Math.min(first ?? index, index);
          last = index;
          break;
        case recordTypes.hardState:
          hardState = decode<HardState>(payload);
          break;
        case recordTypes.snapshot:
          last ??= decode<SnapshotMetadata>(payload).index;
          break;
        case recordTypes.installedSnapshot:
          last = decode<SnapshotMetadata>(payload).index;
          first = undefined;
          break;
        default:
          problems.push(
            `${segment.path} has a record of type ${type}, written by another version of drydock`,
          );
      }
    }
  }
  const lastIndex = last ?? 0;
  const commitIndex = hardState?.commit ?? 0;
  if (commitIndex > lastIndex && problems.length === 0) {
    problems.push(
      `${directory} has commit index ${commitIndex}, but its log ends at ${lastIndex}: replace this member`,
    );
  }
  return {
    segments: segments.map(({ number, records, end }) => ({
      path: segmentPath(walDirectory, number),
      records: records.length,
      bytes: end,
    })),
    records: segments.reduce((sum, { records }) => sum + records.length, 0),
    firstIndex: first ?? 0,
    lastIndex,
    commitIndex,
    torn: segments.at(-1)?.torn === true && stored?.damage === undefined,
  };
}

async function withBackend<T>(
  { disk }: Platform,
  backends: Backends,
  path: string,
  problems: string[],
  examine: (backend: Backend) => T,
): Promise<T | undefined> {
  if (!(await disk.exists(path))) {
    problems.push(`${path} is missing: restore the original, or replace this member`);
    return undefined;
  }
  try {
    const backend = await backends.open(path);
    try {
      return examine(backend);
    } finally {
      await backend.close();
    }
  } catch (error) {
    problems.push(problemOf(error));
    return undefined;
  }
}

function examineBackend(
  path: string,
  backend: Backend,
  log: LogReport | undefined,
  problems: string[],
): BackendReport | undefined {
  const applied = readApplied(backend);
  if (applied === undefined) {
    problems.push(`${path} contains no state: replace this member`);
    return undefined;
  }
  if (log !== undefined && applied.index > log.lastIndex) {
    problems.push(
      `${path} has entry ${applied.index} applied, but the log ends at ${log.lastIndex}: replace this member`,
    );
  }
  if (log !== undefined && log.firstIndex > applied.index + 1) {
    problems.push(
      `${path} has entry ${applied.index} applied, but the log begins at ${log.firstIndex}: replace this member`,
    );
  }
  try {
    const { store } = new StateMachine(backend);
    store.checkInvariants();
    return {
      path,
      appliedIndex: applied.index,
      appliedTerm: applied.term,
      revision: store.revision,
      compactRevision: store.compactRevision,
      keys: store.keyCount,
      leases: store.leases().length,
      records: backend.recordCount,
      liveBytes: backend.liveBytes,
      fileBytes: backend.fileBytes,
      hashKv: hashKvOf(store),
    };
  } catch (error) {
    if (error instanceof DiskError) throw error;
    // This code wrote the state, so any failure to load it means that the state is corrupt.
    problems.push(`${path} is inconsistent: ${String(error)}; replace this member`);
    return undefined;
  }
}

function hashKvOf(store: StateMachine['store']): string {
  const run = store.hashKv();
  if (!run.ok) return 'none';
  while (run.value.step(hashStep));
  const { hash } = run.value;
  run.value.close();
  return Uint8Array.of(hash >>> 24, (hash >>> 16) & 0xff, (hash >>> 8) & 0xff, hash & 0xff).toHex();
}

/** Returns the message of a storage error. Rethrows any other error, which does not indicate damage. */
function problemOf(error: unknown): string {
  if (error instanceof WalError || error instanceof DiskError || error instanceof AssertionError) {
    return error.message;
  }
  throw error;
}
