/** Saves a server's snapshots to its directory and its bucket, applies the retention, and records the results. */

import { UserError } from '../../base/user-error.ts';
import { runTogether } from '../../client/run-together.ts';
import { SnapshotMetrics } from '../../cluster/server/snapshot-metrics.ts';
import { EtcdError } from '../../etcd/errors.ts';
import type { Platform } from '../../platform/platform.ts';
import { Wakeup } from '../../platform/wakeup.ts';
import { isEnvironmentError } from '../environment-error.ts';
import { SnapshotBucket } from './snapshot-bucket.ts';
import { listDirectory, pruneDirectory } from './snapshot-directory.ts';
import {
  oldestFirst,
  scheduledBy,
  type SnapshotKind,
  type SnapshotOwner,
  type StoredSnapshot,
} from '../../cluster/backup/snapshot-names.ts';
import { isIntact } from './snapshot-reader.ts';
import { retryMillisAfter, runSchedule } from './snapshot-schedule.ts';
import type { S3Settings, SnapshotSettings } from './snapshot-settings.ts';
import { addToDirectory } from '../../cluster/backup/save-snapshot.ts';

/** The number of snapshots that may be in progress or waiting. One is written at a time. */
const queuedMax = 4;
/** An attempt that takes longer counts as failing until it ends, because a volume that hangs returns no error. */
const attemptMillisMax = 15 * 60_000;

type Destination = 'local' | 's3';

/** The results of a server's scheduled snapshots. The field names appear in `drydock status --json`. */
export interface ScheduleStatus {
  /** Absent if scheduled snapshots are disabled. */
  readonly schedule?: string;
  /** The time of the newest verified snapshot, in RFC 3339. */
  readonly lastSnapshot?: string;
  /** The destinations whose latest attempt failed. */
  readonly failures: readonly {
    readonly destination: Destination;
    readonly time: string;
    readonly problem: string;
  }[];
}

export interface KeeperOptions extends SnapshotSettings {
  readonly directory: string;
  readonly owner: SnapshotOwner;
  /** Writes and verifies a snapshot, and returns its size. */
  readonly take: (path: string, allowsStale: boolean) => Promise<number>;
}

/** Reports whether `error` is a failure of the disk, the store or the bucket, as opposed to a bug. */
export function isSnapshotFailure(error: unknown): error is Error {
  return error instanceof UserError || error instanceof EtcdError || isEnvironmentError(error);
}

export class SnapshotKeeper {
  readonly #platform: Platform;
  readonly #options: KeeperOptions;
  readonly #failures = new Map<Destination, ScheduleStatus['failures'][number]>();
  #metrics: SnapshotMetrics | undefined;
  #newest: StoredSnapshot | undefined;
  #queue: Promise<unknown> = Promise.resolve();
  #queued = 0;
  #lastNamedMillis = 0;

  constructor(platform: Platform, options: KeeperOptions) {
    this.#platform = platform;
    this.#options = options;
  }

  status(): ScheduleStatus {
    const { schedule } = this.#options;
    return {
      ...(schedule !== undefined && { schedule }),
      ...(this.#newest !== undefined && { lastSnapshot: new Date(this.#newest.timeMillis).toISOString() }),
      failures: [...this.#failures.values()],
    };
  }

  /** Returns the snapshots in the directory and the bucket, oldest first. */
  list(): Promise<readonly StoredSnapshot[]> {
    return listSnapshots(this.#platform, this.#options);
  }

  /** Saves a snapshot that retention does not delete. Returns its locations and its size. */
  async saveOnDemand(): Promise<{ readonly locations: readonly string[]; readonly bytes: number }> {
    const saved = await this.#save('on-demand');
    const { s3 } = this.#options;
    if (s3 === undefined) return { locations: [saved.location], bytes: saved.bytes };
    try {
      const url = await (await SnapshotBucket.open(this.#platform, s3)).upload(saved);
      return { locations: [saved.location, url], bytes: saved.bytes };
    } catch (error) {
      if (!isSnapshotFailure(error)) throw error;
      throw new UserError(`saved ${saved.location}, but ${error.message}`, { cause: error });
    }
  }

  /** Runs `write` when no other snapshot is being written, so that each sees the space that the others take. */
  async exclusively<T>(write: () => Promise<T>): Promise<T> {
    if (this.#queued === queuedMax)
      throw new UserError(`${queuedMax} snapshots are in progress: try again later`);
    this.#queued++;
    const result = this.#queue.then(write).finally(() => this.#queued--);
    this.#queue = result.catch(() => {});
    return await result;
  }

  /** Saves the scheduled snapshots until `signal` aborts. */
  async run(signal: AbortSignal): Promise<void> {
    const { schedule, directory, owner, s3 } = this.#options;
    if (schedule === undefined) return;
    this.#metrics = this.#platform.metrics?.group(SnapshotMetrics);
    this.#metrics?.register('local');
    if (s3 !== undefined) this.#metrics?.register('s3');
    await this.#reportingFailure('local', signal, async () => {
      [this.#newest] = scheduledBy(owner, await listDirectory(directory));
      if (this.#newest !== undefined) this.#metrics?.found('local', this.#newest.timeMillis);
    });
    const { clock } = this.#platform;
    const saved = new Wakeup(clock);
    const save = async (each: AbortSignal): Promise<boolean> => {
      const before = this.#newest;
      await this.#saveScheduled(each);
      // If only the deletion of an old snapshot failed, a retry would add yet another.
      if (this.#newest === before) return false;
      saved.notify();
      return true;
    };
    const tasks = [
      (each: AbortSignal) => runSchedule(clock, schedule, this.#newest?.timeMillis, () => save(each), each),
    ];
    // Uploads have their own task, so that a bucket that hangs does not delay local snapshots.
    if (s3 !== undefined) tasks.push((each) => this.#runUploads(s3, saved, each));
    await runTogether(tasks, signal);
  }

  async #saveScheduled(signal: AbortSignal): Promise<void> {
    const { directory, retention } = this.#options;
    await this.#reportingFailure('local', signal, async () => {
      const saved = await this.#save('scheduled');
      this.#newest = saved;
      for (const { location } of await pruneDirectory(directory, saved, retention))
        this.#platform.logger.info('deleted an old snapshot', { location });
      this.#metrics?.succeeded('local', saved.timeMillis);
    });
  }

  /** Brings the bucket up to date at startup, and whenever a snapshot was `saved`. */
  async #runUploads(s3: S3Settings, saved: Wakeup, signal: AbortSignal): Promise<void> {
    const atStartup = this.#newest;
    for (let failures = 0; !signal.aborted;) {
      const isDone = await this.#reportingFailure('s3', signal, async () => {
        const bucket = await SnapshotBucket.open(this.#platform, s3, signal);
        const newest = this.#newest;
        await (newest === undefined || newest === atStartup
          ? this.#catchUp(bucket, newest)
          : this.#upload(bucket, newest));
      });
      failures = isDone ? 0 : failures + 1;
      await saved.wait(retryMillisAfter(failures), signal);
    }
  }

  /** Records the newest snapshot in the bucket, and uploads that of an earlier process if it is newer. */
  async #catchUp(bucket: SnapshotBucket, local: StoredSnapshot | undefined): Promise<void> {
    const remote = scheduledBy(this.#options.owner, await bucket.list()).find(
      ({ name, bytes }) => name !== local?.name || bytes >= local.bytes,
    );
    if (remote !== undefined) this.#metrics?.found('s3', remote.timeMillis);
    if (local === undefined || local.timeMillis <= (remote?.timeMillis ?? 0))
      return this.#metrics?.recovered('s3');
    if (!(await isIntact(local.location)))
      throw new UserError(`cannot upload ${local.location}: it is damaged; the next snapshot replaces it`);
    await this.#upload(bucket, local);
  }

  async #upload(bucket: SnapshotBucket, snapshot: StoredSnapshot): Promise<void> {
    const { logger } = this.#platform;
    logger.info('uploaded a snapshot', { location: await bucket.upload(snapshot) });
    for (const { location } of await bucket.prune(snapshot))
      logger.info('deleted an old snapshot', { location });
    this.#metrics?.succeeded('s3', snapshot.timeMillis);
  }

  #save(kind: SnapshotKind): Promise<StoredSnapshot> {
    const { directory, owner, take } = this.#options;
    return this.exclusively(async () => {
      // Names have whole seconds, and must differ.
      const nowMillis = Math.floor(this.#platform.clock.wallMillis() / 1000) * 1000;
      const isTaken = nowMillis <= this.#lastNamedMillis && nowMillis > this.#lastNamedMillis - 60_000;
      this.#lastNamedMillis = isTaken ? this.#lastNamedMillis + 1000 : nowMillis;
      const name = { ...owner, kind, timeMillis: this.#lastNamedMillis };
      const saved = await addToDirectory(this.#platform.disk, directory, name, (path) =>
        take(path, kind === 'on-demand'),
      );
      this.#platform.logger.info('saved a snapshot', { location: saved.location, bytes: saved.bytes });
      return saved;
    });
  }

  /** Runs `step`, records its result for `destination`, and reports whether it succeeded. */
  async #reportingFailure(
    destination: Destination,
    signal: AbortSignal,
    step: () => Promise<void>,
  ): Promise<boolean> {
    const overdue = this.#platform.clock.setTimer(attemptMillisMax, () =>
      this.#recordFailure(destination, `it has not finished within ${attemptMillisMax / 60_000} minutes`),
    );
    try {
      await step();
      this.#failures.delete(destination);
      this.#platform.lastingErrors?.clear('snapshots', destination);
      return true;
    } catch (error) {
      if (!isSnapshotFailure(error)) throw error;
      if (!signal.aborted) this.#recordFailure(destination, error.message);
      return false;
    } finally {
      overdue.cancel();
    }
  }

  #recordFailure(destination: Destination, problem: string): void {
    const { clock, logger, lastingErrors } = this.#platform;
    this.#failures.set(destination, {
      destination,
      time: new Date(clock.wallMillis()).toISOString(),
      problem,
    });
    this.#metrics?.failed(destination);
    lastingErrors?.publish({
      component: 'snapshots',
      object: destination,
      cause: `a scheduled snapshot failed: ${problem}`,
      isImmediate: true,
    });
    logger.error('scheduled snapshot failed', { destination, problem });
  }
}

/** Returns the snapshots in a directory and a bucket, oldest first. @throws UserError, DiskError */
export async function listSnapshots(
  platform: Platform,
  { directory, s3 }: Pick<KeeperOptions, 'directory' | 's3'>,
): Promise<readonly StoredSnapshot[]> {
  const remote = s3 === undefined ? [] : await (await SnapshotBucket.open(platform, s3)).list();
  return [...(await listDirectory(directory)), ...remote].toSorted(oldestFirst);
}
