import type { KeyRange, Watch } from '../../../src/etcd/client/client.ts';
import type { Platform } from '../../../src/platform/platform.ts';
import { reconnectMillis, Session, type ClientKind, type WorkloadContext } from './workload.ts';

/** The options and behaviour of one watch. */
export interface WatchPlan {
  readonly range: KeyRange;
  readonly prevKv?: boolean;
  readonly filters?: readonly ('no-put' | 'no-delete')[];
  readonly progressNotify?: boolean;
  /** Replays this many seen revisions, or skips ahead if negative. 0 or unset resumes after the last one seen. */
  readonly back?: number;
  /** Interval between progress requests. */
  readonly progressIntervalMillis?: number;
  /** Pauses the watch once, so that it falls behind the store. */
  readonly pause?: { readonly afterMillis: number; readonly forMillis: number };
  /** Cancels the watch after this time. If unset, the watch lasts as long as the connection. */
  readonly endAfterMillis?: number;
  /** Whether the watch must catch up before it is cancelled. */
  readonly drain?: boolean;
}

/** A watch has stalled if its member serves this many reads in a row without sending its events. */
const drainReads = 30;
const drainPauseMillis = 100;

/** Runs watches one after another, each at the next member and with a new plan. */
export async function watchRepeatedly(
  platform: Platform,
  context: WorkloadContext,
  kind: ClientKind,
  planOf: () => WatchPlan,
): Promise<void> {
  const { clock, hostname } = platform;
  const session = new Session(platform, context, kind);
  let lastRevision: number | undefined;
  for (let attempt = 0; !context.stopped(); attempt++) {
    const plan = planOf();
    const etcd = await session.open();
    if (etcd === undefined) continue;
    lastRevision = await watchOnce(platform, context, etcd, `${hostname}.${attempt}`, plan, lastRevision);
    session.disconnect();
    await clock.sleep(reconnectMillis);
  }
}

/** Runs one watch and returns the revision after which the next one should resume. */
function watchOnce(
  { clock }: Platform,
  { bus }: WorkloadContext,
  etcd: NonNullable<Awaited<ReturnType<Session['open']>>>,
  watch: string,
  plan: WatchPlan,
  lastRevision: number | undefined,
): Promise<number | undefined> {
  const { range, back = 0, endAfterMillis, pause, progressIntervalMillis } = plan;
  const startRevision = lastRevision === undefined ? 0 : Math.max(1, lastRevision + 1 - back);
  const options = {
    ...(plan.prevKv === undefined ? {} : { prevKv: plan.prevKv }),
    ...(plan.filters === undefined ? {} : { filters: plan.filters }),
  };
  return new Promise((resolve) => {
    let started = false;
    let ended = false;
    let seen = lastRevision;
    let isDraining = false;
    let delivered = 0;
    let lacksProgress = false;
    const end = (compactRevision?: number): void => {
      if (ended) return;
      ended = true;
      const compacted = compactRevision === undefined ? {} : { compactRevision };
      if (started) bus.emit({ type: 'watch-ended', watch, ...compacted });
      // After a compaction, etcd's clients would read the range again. This one skips the compacted
      // revisions.
      resolve(compactRevision === undefined ? seen : compactRevision - 1);
    };
    const handle: Watch = etcd.watch(
      {
        ...range,
        ...options,
        startRevision,
        ...(plan.progressNotify === undefined ? {} : { progressNotify: plan.progressNotify }),
      },
      {
        created: (revision) => {
          if (ended) return;
          started = true;
          const afterRevision = startRevision === 0 ? revision : startRevision - 1;
          seen = Math.max(seen ?? 0, Math.min(afterRevision, revision));
          bus.emit({ type: 'watch-started', watch, range, afterRevision, ...options });
        },
        events: (events, revision) => {
          bus.emit({ type: 'watch-events', watch, events, revision });
          delivered = revision;
          seen = Math.max(seen ?? 0, revision);
        },
        progress: (revision) => {
          bus.emit({ type: 'watch-progress', watch, revision });
          lacksProgress = false;
          seen = Math.max(seen ?? 0, revision);
        },
        closed: ({ compactRevision }) => end(compactRevision),
      },
    );
    if (pause !== undefined) {
      clock.setTimer(pause.afterMillis, () => {
        if (isDraining) return;
        handle.pause();
        clock.setTimer(pause.forMillis, () => handle.resume());
      });
    }
    if (progressIntervalMillis !== undefined) {
      const requestProgress = (): void => {
        if (ended) return;
        handle.requestProgress();
        clock.setTimer(progressIntervalMillis, requestProgress);
      };
      clock.setTimer(progressIntervalMillis, requestProgress);
    }
    const drain = async (): Promise<void> => {
      isDraining = true;
      // A watch gets no progress before its start revision.
      lacksProgress = progressIntervalMillis !== undefined && back >= 0;
      handle.resume();
      let revision: number | undefined;
      for (let reads = 0; reads < drainReads; reads++) {
        const read = await etcd.range({ key: range.key, countOnly: true }).catch(() => undefined);
        if (read === undefined || ended || !started) return;
        revision ??= read.header.revision;
        if (delivered >= revision) return;
        if (reads === drainReads - 1) bus.emit({ type: 'watch-due', watch, revision, lacksProgress });
        else await clock.sleep(drainPauseMillis);
      }
    };
    const cancel = (): void => {
      if (ended) return;
      handle.cancel();
      end();
    };
    if (endAfterMillis !== undefined)
      clock.setTimer(endAfterMillis, () =>
        plan.drain === true && !ended ? void drain().then(cancel) : cancel(),
      );
  });
}
