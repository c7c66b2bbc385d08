import { ApiError } from '../../../api/meta/status.ts';
import { Backoff } from '../../../client/backoff.ts';
import { NetworkError } from '../../../platform/errors.ts';
import { Wakeup } from '../../../platform/wakeup.ts';
import { containFailure } from '../../failures.ts';
import { KubeletMetrics } from '../../kubelet-metrics.ts';
import { csiPlugin } from '../volume.ts';
import type { VolumeContent, VolumeStats } from '../volume.ts';
import type { CsiContext, VolumeUse, VolumeUser } from './context.ts';
import { NotAttached, VolumeWaiting } from './mounter.ts';
import type { VolumeMounter } from './mounter.ts';

/** How long an operation may wait for a driver, an attachment or a response before the pod gets an event. */
const quietMillisMax = 20_000;

/** The reason of the event for each operation that fails. The others are only logged. */
const eventReasons = {
  'MountVolume.SetUp': 'FailedMount',
  'MountVolume.NodeExpandVolume': 'FileSystemResizeFailed',
  'UnmountVolume.TearDown': 'FailedUnMount',
  UnmountDevice: 'FailedUnMount',
  VolumeStats: undefined,
} as const;

/** The schedule of the operations on one path. */
interface Schedule {
  readonly backoff: Backoff;
  dueAtMillis: number;
  waitingSinceMillis?: number | undefined;
  /** The pod that receives the events. */
  user?: VolumeUser | undefined;
}

interface Target extends Schedule {
  readonly podUid: string;
  /** Undefined for a recovered target, until its pod requests or releases it. */
  use?: VolumeUse | 'released';
  /** Set while the target is published. */
  content?: VolumeContent | undefined;
  /** Whether an earlier mount broke or disappeared. */
  readonly isLost?: boolean;
  stats?: VolumeStats | undefined;
}

/** Decides which operation of one volume runs next, retries those that fail, and reports them (S3 in manager.ts). */
export class VolumeWorker {
  readonly mounter: VolumeMounter;
  readonly #context: CsiContext;
  readonly #wakeup: Wakeup;
  /** The targets by path. */
  readonly #targets = new Map<string, Target>();
  readonly #unstaging: Schedule;
  /** The volume's name in messages. */
  #name: string;
  /** Counts the calls of `retryWaiting`, so that one during an operation is not lost. */
  #changes = 0;
  #signal: AbortSignal | undefined;

  constructor(context: CsiContext, mounter: VolumeMounter) {
    this.#context = context;
    this.mounter = mounter;
    this.#name = mounter.record.volumeHandle;
    this.#wakeup = new Wakeup(context.platform.clock);
    this.#unstaging = this.#newSchedule();
    for (const { path, podUid } of mounter.record.targets)
      this.#targets.set(path, { ...this.#newSchedule(), podUid, dueAtMillis: Infinity });
  }

  get isReleasing(): boolean {
    return this.#targets.size === 0 || [...this.#targets.values()].some(({ use }) => use === 'released');
  }

  has(path: string): boolean {
    return this.#targets.has(path);
  }

  publish(path: string, use: VolumeUse): VolumeContent {
    const known = this.#targets.get(path);
    if (typeof known?.use === 'object') {
      // A retry uses the latest PersistentVolume, whose mount options may have been corrected.
      known.use = use;
      return known.content ?? { isPending: true };
    }
    this.#clearErrors();
    this.#name = use.name;
    this.#targets.set(path, { ...this.#newSchedule(), podUid: use.pod.metadata.uid, use, user: use });
    this.#wakeup.notify();
    return { isPending: true };
  }

  /** Returns true if the selected pods have no targets. */
  release(selects: (podUid: string) => boolean, user: VolumeUser | undefined): boolean {
    const selected = [...this.#targets].filter(([, { podUid }]) => selects(podUid));
    for (const [path, { podUid, use }] of selected) {
      if (use === 'released') continue;
      this.#clearErrors();
      // A new object, so that an operation in progress cannot change its schedule.
      this.#targets.set(path, { ...this.#newSchedule(), podUid, use: 'released', user });
      this.#wakeup.notify();
    }
    return selected.length === 0;
  }

  /** Retries the operations that wait, because a driver has registered or the Node has changed. */
  retryWaiting(): void {
    this.#changes++;
    for (const schedule of [this.#unstaging, ...this.#targets.values()])
      if (schedule.waitingSinceMillis !== undefined) schedule.dueAtMillis = this.#nowMillis;
    this.#wakeup.notify();
  }

  /** Calls `finished` and returns once the volume is neither needed nor mounted. */
  async run(signal: AbortSignal, finished: () => void): Promise<void> {
    this.#signal = signal;
    await this.#wakeup.wait(0, signal);
    while (!signal.aborted) {
      const [next] = [...this.#targets].toSorted(([, a], [, b]) => a.dueAtMillis - b.dueAtMillis);
      if (next === undefined && this.mounter.record.stagingPath === undefined) {
        finished();
        break;
      }
      const delayMillis = (next?.[1] ?? this.#unstaging).dueAtMillis - this.#nowMillis;
      if (delayMillis > 0) await this.#wakeup.wait(Math.ceil(delayMillis), signal);
      else if (next === undefined)
        await this.#attempt('UnmountDevice', this.#unstaging, () => this.mounter.unstage());
      else await this.#sync(...next);
    }
    this.#clearErrors();
  }

  #subjectOf(operation: string): string {
    return `${operation} of ${this.#name}`;
  }

  /** A change of the targets can end an operation without a success. One that still fails is published again. */
  #clearErrors(): void {
    for (const operation of Object.keys(eventReasons))
      this.#context.platform.lastingErrors?.clear('CSI volumes', this.#subjectOf(operation));
  }

  get #nowMillis(): number {
    return this.#context.platform.clock.monotonicMillis();
  }

  #newSchedule(): Schedule {
    const { platform, retryMillisMax: maxMillis } = this.#context;
    return {
      backoff: new Backoff(platform.random, { baseMillis: 500, maxMillis }),
      dueAtMillis: this.#nowMillis,
    };
  }

  async #sync(path: string, target: Target): Promise<void> {
    const { mounter } = this;
    const { use, user } = target;
    if (typeof use !== 'object') {
      return await this.#attempt('UnmountVolume.TearDown', target, async () => {
        await mounter.unpublish(path);
        // A static pod can return with the same UID.
        if (this.#targets.get(path) === target) this.#targets.delete(path);
        this.#unstaging.user = user;
        user?.changed();
      });
    }
    target.dueAtMillis = this.#nowMillis + this.#context.periodMillis;
    let { content } = target;
    await this.#attempt('MountVolume.SetUp', target, async () => {
      if (content === undefined) content = await this.#publish(path, target, use);
      else await mounter.republish(path, use);
    });
    if (content === undefined || this.#targets.get(path) !== target) return;
    // Containers start after the first attempt to expand, even if it fails.
    await this.#attempt('MountVolume.NodeExpandVolume', target, () => mounter.expand(path, use));
    if (target.content === undefined) {
      target.content = content;
      use.changed();
    }
    // A failed measurement is not retried before the next period.
    let stats: VolumeStats | undefined;
    await this.#attempt('VolumeStats', this.#newSchedule(), async () => {
      stats = await mounter.measure(path);
    });
    target.stats = stats;
  }

  async #publish(path: string, target: Target, use: VolumeUse): Promise<VolumeContent> {
    const startMillis = this.#nowMillis;
    const observe = (isSuccess: boolean): void =>
      this.#context.platform.metrics
        ?.group(KubeletMetrics)
        .observeMount(`${csiPlugin}:${use.source.driver}`, isSuccess, this.#nowMillis - startMillis);
    try {
      // Unpublishing an inline volume would delete its data.
      if (target.isLost === true && use.bound !== undefined) await this.mounter.reset(path);
      const appliesFsGroup = await this.mounter.publish(path, use);
      observe(true);
      const remount = this.#context.mountsMayHang === true ? () => this.#remount(path, target) : undefined;
      return { path, readOnly: use.readOnly, appliesFsGroup, remount, driverStats: () => target.stats };
    } catch (error) {
      if (!(error instanceof VolumeWaiting)) observe(false);
      throw error;
    }
  }

  /** Publishes a target again. It backs off, because a driver can succeed without repairing the mount. */
  #remount(path: string, target: Target): void {
    if (this.#targets.get(path) !== target) return;
    const dueAtMillis = this.#nowMillis + target.backoff.nextMillis();
    this.#targets.set(path, { ...target, content: undefined, isLost: true, dueAtMillis });
    this.#wakeup.notify();
  }

  /** Runs an operation. If it fails, reports that and schedules a retry. */
  async #attempt(
    operation: keyof typeof eventReasons,
    schedule: Schedule,
    work: () => Promise<void>,
  ): Promise<void> {
    const { platform } = this.#context;
    const changes = this.#changes;
    const { waitingSinceMillis } = schedule;
    schedule.waitingSinceMillis = undefined;
    const timer = platform.clock.setTimer(quietMillisMax, () => {
      const { pendingCall, record } = this.mounter;
      if (pendingCall === undefined) return;
      const blocked = [...this.#targets.values()].filter(({ content }) => content === undefined);
      for (const each of new Set([schedule, ...blocked]))
        this.#report(operation, each.user, `driver ${record.driver} has not responded to ${pendingCall} yet`);
    });
    try {
      await work();
      platform.lastingErrors?.clear('CSI volumes', this.#subjectOf(operation));
    } catch (error) {
      const problem = containFailure(platform, 'background-task', error, {
        task: operation,
        volume: this.#name,
      });
      const nowMillis = this.#nowMillis;
      const sinceMillis = error instanceof VolumeWaiting ? (waitingSinceMillis ?? nowMillis) : undefined;
      schedule.waitingSinceMillis = sinceMillis;
      const isOutdated = sinceMillis !== undefined && changes !== this.#changes;
      schedule.dueAtMillis = nowMillis + (isOutdated ? 0 : schedule.backoff.nextMillis());
      if (nowMillis - (sinceMillis ?? -Infinity) < quietMillisMax) return;
      // An outage of the API server is not a failure of a volume that is already published.
      const isOutage =
        error instanceof NetworkError || (error instanceof ApiError && error.status.code >= 429);
      const isOnlyLogged = error instanceof NotAttached || (isOutage && 'content' in schedule);
      this.#report(operation, isOnlyLogged ? undefined : schedule.user, problem);
    } finally {
      timer.cancel();
    }
  }

  #report(operation: keyof typeof eventReasons, user: VolumeUser | undefined, problem: string): void {
    if (this.#signal?.aborted === true) return;
    const { platform, events } = this.#context;
    const reason = eventReasons[operation];
    if (reason !== undefined)
      platform.lastingErrors?.publish({
        component: 'CSI volumes',
        object: this.#subjectOf(operation),
        cause: problem,
      });
    platform.logger.warn('CSI volume operation failed, retrying', { operation, volume: this.#name, problem });
    if (user !== undefined && reason !== undefined)
      events.record(
        user.pod,
        'Warning',
        reason,
        `${operation} failed for volume "${this.#name}" : ${problem}`,
      );
  }
}
