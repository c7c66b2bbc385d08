import { Heap } from '../../../base/heap.ts';
import type { JobInfo } from '../queue-policy.ts';

/** A job and its place in an order: by key, lowest first, and then by submission. */
export interface Ranked {
  readonly job: JobInfo;
  readonly key: number;
}

export function compareRanks(a: Ranked, b: Ranked): number {
  if (a.key !== b.key) return a.key < b.key ? -1 : 1;
  return a.job.submitMillis - b.job.submitMillis || a.job.sequence - b.job.sequence;
}

/** More than any job has pods, so that a kind and a pod count combine into one number. */
const podCountSpan = 2 ** 24;

interface Group {
  readonly id: string | number;
  /** Sorted, and never empty. */
  entries: Entry[];
}

interface Entry extends Ranked {
  key: number;
  readonly group: Group;
}

/**
 * Waiting jobs in order, grouped by the kind and number of their pods. If one job of a group does not fit, the
 * others do not either, so that a pass costs time for each group instead of each job.
 */
export class Backlog {
  readonly #groups = new Map<string | number, Group>();
  readonly #entries = new Map<JobInfo, Entry>();
  readonly #byTenant: boolean;

  /** With `byTenant`, the jobs of a group also have the same tenant. */
  constructor({ byTenant = false } = {}) {
    this.#byTenant = byTenant;
  }

  get size(): number {
    return this.#entries.size;
  }

  /** Adds a job, or moves it if it is already there. */
  add(job: JobInfo, key: number): void {
    this.remove(job);
    const shape = job.podKind * podCountSpan + job.podCount;
    const id = this.#byTenant ? `${shape} ${job.tenant}` : shape;
    const group = this.#groups.getOrInsertComputed(id, () => ({ id, entries: [] }));
    const entry = { job, key, group };
    const index = indexAfter(group.entries, entry);
    if (index === group.entries.length) group.entries.push(entry);
    else group.entries.splice(index, 0, entry);
    this.#entries.set(job, entry);
  }

  /** Does nothing if the job is not there. */
  remove(job: JobInfo): void {
    const entry = this.#entries.get(job);
    if (entry === undefined) return;
    this.#entries.delete(job);
    const { entries, id } = entry.group;
    if (entries.length === 1) this.#groups.delete(id);
    if (entries[0] === entry) entries.shift();
    else entries.splice(indexAfter(entries, entry) - 1, 1);
  }

  /** Gives every job a new key, for orders that change with time. */
  reorder(keyOf: (job: JobInfo) => number): void {
    for (const group of this.#groups.values()) {
      for (const entry of group.entries) entry.key = keyOf(entry.job);
      group.entries = group.entries.toSorted(compareRanks);
    }
  }

  first(): JobInfo | undefined {
    let first: Entry | undefined;
    for (const { entries } of this.#groups.values())
      if (first === undefined || compareRanks(entries[0]!, first) < 0) first = entries[0];
    return first?.job;
  }

  /** Returns the first job in the group of `job`, which must be in the backlog. */
  firstLike(job: JobInfo): JobInfo {
    return this.#entries.get(job)!.group.entries[0]!.job;
  }

  /** Reports whether the first job of any group passes the test. */
  someGroup(test: (job: JobInfo) => boolean): boolean {
    for (const { entries } of this.#groups.values()) if (test(entries[0]!.job)) return true;
    return false;
  }

  /**
   * Visits the jobs in order. If `visit` returns false, the rest of that job's group is skipped. It may remove
   * jobs, but must not add any. Groups whose first job fails `mayFit` are skipped from the beginning.
   */
  scan(visit: (ranked: Ranked) => boolean, mayFit?: (job: JobInfo) => boolean): void {
    const heap = new Heap<Entry>((a, b) => compareRanks(a, b) < 0);
    for (const { entries } of this.#groups.values())
      if (mayFit?.(entries[0]!.job) !== false) heap.push(entries[0]!);
    while (heap.size > 0) {
      const entry = heap.pop();
      const next = visit(entry) ? entry.group.entries[indexAfter(entry.group.entries, entry)] : undefined;
      if (next !== undefined) heap.push(next);
    }
  }
}

/** Returns the index of the first of the sorted entries that comes after `entry`. */
export function indexAfter(entries: readonly Ranked[], entry: Ranked): number {
  let low = 0;
  let high = entries.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (compareRanks(entries[middle]!, entry) <= 0) low = middle + 1;
    else high = middle;
  }
  return low;
}
