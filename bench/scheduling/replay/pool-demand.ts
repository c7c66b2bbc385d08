import type { NodeChoice } from '../../../sim/cluster/pools/decisions.ts';
import { demandKeyOf, podSetsOf } from '../../../src/scheduler/jobs/pod-sets.ts';
import type { NodeView } from '../../../src/scheduler/state/node-view.ts';
import type { JobState } from './run-recorder.ts';
import type { ShadowCluster } from './shadow-cluster.ts';

/**
 * Keeps the running jobs on a shadow cluster, and reserves room there for the pending ones. A reservation lasts
 * until something may have invalidated it, so that an event does not cost a placement for each pending job.
 */
export class PoolDemand {
  /** The pending and running jobs, by index. */
  readonly jobs = new Map<number, JobState>();
  readonly #shadow: ShadowCluster;
  readonly #reserved = new Set<JobState>();
  /** The other pending jobs, by `kindOf`. */
  readonly #unreserved = new Map<string, Set<JobState>>();

  constructor(shadow: ShadowCluster) {
    this.#shadow = shadow;
  }

  /** Replaces the state of a job. `job` is undefined if it has ended. */
  update(index: number, job: JobState | undefined): void {
    const before = this.jobs.get(index);
    if (before !== undefined) {
      this.#shadow.remove(before);
      this.jobs.delete(index);
      if (before.shares === undefined && !this.#reserved.delete(before)) this.#dequeue(before);
    }
    if (job === undefined) return;
    this.jobs.set(index, job);
    if (job.shares === undefined) return this.#enqueue(job);
    this.#shadow.addRunning(job);
    for (const node of new Set(this.#shadow.nodesOf(job))) this.release(node);
  }

  /** Cancels the reservations on a node. */
  release(node: NodeView): void {
    for (const job of this.#shadow.gangsOn(node)) if (this.#reserved.has(job)) this.#enqueue(job);
  }

  /** Reserves room in order of submission. `spare` are the nodes that run only if a pending job needs them. */
  reserve(choice: NodeChoice, spare: readonly NodeView[], isRunning: (node: NodeView) => boolean): void {
    const shadow = this.#shadow;
    for (const job of this.#reserved)
      if (shadow.nodesOf(job).every(isRunning) && shadow.dependsOnOtherNodes(job)) this.#enqueue(job);
    if (spare.length === 0) return;
    const jobs = [...this.#unreserved.values()].flatMap((kind) => {
      const [first] = kind;
      return this.#mayUse(first!, spare, choice) ? [...kind] : [];
    });
    jobs.sort((a, b) => a.index - b.index);
    for (const job of shadow.reserve(jobs, choice)) {
      this.#dequeue(job);
      this.#reserved.add(job);
    }
  }

  /** A quick test that is false only if no job of this kind can be placed with a pod on a spare node. */
  #mayUse({ pods, podCountMin }: JobState, spare: readonly NodeView[], { rankOf }: NodeChoice): boolean {
    const shadow = this.#shadow;
    if (!spare.some((node) => pods.some(({ shape }) => shadow.roomOn(node, shape) > 0))) return false;
    if (podCountMin === 1 || pods.length > 1) return true;
    const usable = shadow.nodes.filter((node) => rankOf(node) < Infinity);
    return usable.reduce((sum, node) => sum + shadow.roomOn(node, pods[0]!.shape), 0) >= podCountMin;
  }

  #enqueue(job: JobState): void {
    const kind = kindOf(job);
    this.#shadow.remove(job);
    this.#reserved.delete(job);
    this.#unreserved.getOrInsertComputed(kind, () => new Set<JobState>()).add(job);
  }

  #dequeue(job: JobState): void {
    const kind = kindOf(job);
    const jobs = this.#unreserved.get(kind)!;
    jobs.delete(job);
    if (jobs.size === 0) this.#unreserved.delete(kind);
  }
}

function kindOf({ pods, podCountMin }: JobState): string {
  return [podCountMin, ...podSetsOf(pods).map(({ shape }) => demandKeyOf(shape))].join();
}
