import type { CrashPoint, RareBranch } from '../../../src/platform/fault-points.ts';

const clockFaultKinds = ['clock-jump', 'clock-rate', 'clock-strobe'] as const;

/** Perturbations of a component's requests and watches. `watch-expired` counts expiries that skipped no event. */
export const requestFaultKinds = [
  'write-delayed',
  'write-raced',
  'write-rejected',
  'response-lost',
  'event-delayed',
  'events-skipped',
  'watch-expired',
  'list-stale',
] as const;

/** Every kind of fault that the simulator can inject. A run counts those that took effect. */
export const faultKinds = [
  // Network.
  'packet-lost',
  'packet-slow',
  'packet-held',
  'packet-queued',
  'packet-overflow',
  'packet-cut',
  'connection-reset',
  'connection-timed-out',
  'connection-forgotten',
  'stream-split',
  // Disk.
  'write-lost',
  'write-torn',
  'write-misdirected',
  'write-error',
  'name-lost',
  'read-error',
  'read-rot',
  'rot',
  'log-damaged',
  'sync-error',
  'sync-slow',
  'disk-slow',
  'disk-stalled',
  'disk-full',
  'disk-wiped',
  'disk-swapped',
  'disk-restored',
  ...clockFaultKinds,
  // Processes.
  'crash',
  'crash-silent',
  'crash-at-event',
  'crash-at-point',
  'kill',
  'pause',
  // Perturbations.
  'crash-before-write',
  'crash-after-write',
  ...requestFaultKinds,
  // A host switched to a different release.
  'release-changed',
  // `skipped-by-limits`: the fault atlas skipped a fault to keep a good replica.
  // `exit-on-disk-damage`: a process exited because its disk was damaged.
  'skipped-by-limits',
  'exit-on-disk-damage',
] as const;

export type FaultKind = (typeof faultKinds)[number];

/**
 * Counts how often each fault took effect in a run, such as a lost packet, a torn sector or a failed read.
 */
export class FaultHits {
  readonly #counts = new Map<FaultKind, number>();
  readonly #points = new Map<CrashPoint, { count: number }>();
  readonly #branches = new Map<RareBranch, number>();

  readonly #total: FaultHits | undefined;

  /** `total` also receives each hit. */
  constructor(total?: FaultHits) {
    this.#total = total;
  }

  /** Returns a function that reports whether a fault of this kind has taken effect since this call. */
  watch(kind: FaultKind): () => boolean {
    const before = this.count(kind);
    return () => this.count(kind) > before;
  }

  hit(kind: FaultKind, times = 1): void {
    this.#total?.hit(kind, times);
    if (times > 0) this.#counts.set(kind, (this.#counts.get(kind) ?? 0) + times);
  }

  count(kind: FaultKind): number {
    return this.#counts.get(kind) ?? 0;
  }

  /** Counts of the kinds that took effect at least once. */
  get counts(): ReadonlyMap<FaultKind, number> {
    return this.#counts;
  }

  /** Records that a crash point was reached. */
  reached(point: CrashPoint): void {
    const known = this.#points.get(point);
    if (known === undefined) this.#points.set(point, { count: 1 });
    else known.count++;
  }

  /** Records that a rare branch was taken. */
  taken(branch: RareBranch): void {
    this.#branches.set(branch, (this.#branches.get(branch) ?? 0) + 1);
  }

  /** How often each crash point was reached. */
  get points(): ReadonlyMap<CrashPoint, number> {
    return new Map([...this.#points].map(([point, { count }]) => [point, count]));
  }

  /** How often each rare branch was taken. */
  get branches(): ReadonlyMap<RareBranch, number> {
    return this.#branches;
  }
}
