import { SchedulingCycle } from '../../../src/scheduler/cycle/cycle.ts';
import type { Profile } from '../../../src/scheduler/framework.ts';
import { multipliedShape, roomOn, shapeWith } from '../../../src/scheduler/jobs/room.ts';
import { SchedulerCache } from '../../../src/scheduler/state/cache.ts';
import { tightestDevices } from '../../../src/scheduler/state/gpus.ts';
import { idleUsage } from '../../../src/scheduler/state/node-usage.ts';
import type { NodeView } from '../../../src/scheduler/state/node-view.ts';
import type { PodShape, PodView } from '../../../src/scheduler/state/pod-view.ts';
import type { RunSeries } from '../series/run-series.ts';
import { residentViews } from './residents.ts';
import type { JobState } from './run-recorder.ts';
import type { Trace } from './trace.ts';

/** The nodes on which a job may be placed. */
export interface NodeChoice {
  /** The feasible node with the lowest rank is selected. Infinity excludes a node. */
  rankOf(node: NodeView): number;
  isAbsent(node: NodeView): boolean;
}

/** A copy of the scheduler's state that also has the stopped nodes, on which pools try out placements. */
export class ShadowCluster {
  /** In the order of the trace, which is also that of their slots. */
  readonly nodes: readonly NodeView[];
  readonly #cache = new SchedulerCache();
  /** By slot. The pods of DaemonSets are in the cache, but are not jobs. */
  readonly #jobs: readonly Set<JobState>[];
  readonly #nodesByJob = new Map<JobState, NodeView[]>();
  #plugins: Profile['plugins'] = [];
  #cycle!: SchedulingCycle;

  constructor(trace: Trace, series?: RunSeries) {
    const { nodes, objects = [] } = trace;
    for (const { kind, name, value } of objects) this.#cache.setObject(kind, name, value);
    if (series !== undefined) this.#cache.setObject('series', '', series.forPolicy);
    for (const node of nodes) {
      this.#cache.setNode(node);
      this.#cache.setObject('usage', node.metadata.name, idleUsage);
      for (const pod of residentViews(trace, node)) this.#cache.confirm(pod);
    }
    this.nodes = nodes.map(({ metadata }) => this.#cache.node(metadata.name)!);
    this.#jobs = nodes.map(() => new Set());
  }

  /** Sets the filters and the time for the following placements. */
  prepare(profile: Profile, nowMillis: number): void {
    this.#cache.setTime(nowMillis);
    if (profile.plugins === this.#plugins) return;
    this.#plugins = profile.plugins;
    const plugins = profile.plugins.map(({ plugin }) => ({ plugin, weight: 0 }));
    this.#cycle = new SchedulingCycle({ ...profile, plugins, sampling: 'all' }, () => 0);
  }

  jobsOn({ slot }: NodeView): ReadonlySet<JobState> {
    return this.#jobs[slot]!;
  }

  nodesOf(job: JobState): readonly NodeView[] {
    return this.#nodesByJob.get(job) ?? [];
  }

  /** Adds a running job where it is. */
  add(job: JobState): void {
    for (const [i, { node, podCount, devices, requests }] of job.shares!.entries()) {
      const [pod, view] = [job.pods[i] ?? job.pods[0]!, this.#cache.node(node.name)];
      const given = shapeWith(pod.shape, requests);
      const shape = podCount === 1 ? given : multipliedShape(given, podCount);
      // A node that `bench whatif` has added is not in the trace.
      if (view !== undefined) this.#assume(job, { ...pod, shape }, view, devices);
    }
  }

  remove(job: JobState): void {
    for (const [i, { slot }] of this.nodesOf(job).entries()) {
      this.#cache.remove(`job/${job.index}/${i}`);
      this.#jobs[slot]!.delete(job);
    }
    this.#nodesByJob.delete(job);
  }

  /** Adds the job's pods where the filters accept them. Adds none and returns false if too few fit. */
  place(job: JobState, { rankOf, isAbsent }: NodeChoice): boolean {
    const snapshot = { ...this.#cache.snapshot(), isAbsent };
    for (let i = 0; i < job.podCount; i++) {
      const pod = job.pods[i] ?? job.pods[0]!;
      if (this.#cycle.preEnqueue(pod) !== undefined) break;
      let [best, bestRank]: [NodeView | undefined, number] = [undefined, Infinity];
      for (const node of this.#cycle.feasible(pod, snapshot))
        if (rankOf(node) < bestRank) [best, bestRank] = [node, rankOf(node)];
      if (best === undefined) break;
      const { gpu } = pod.shape;
      this.#assume(job, pod, best, gpu === undefined ? [] : tightestDevices(gpu, best.gpus));
    }
    if (this.nodesOf(job).length >= job.podCountMin) return true;
    this.remove(job);
    return false;
  }

  /** Returns an upper bound of the pods that fit on the node. It is the same for shapes with one `demandKeyOf`. */
  roomOn(node: NodeView, shape: PodShape): number {
    const room = roomOn(node, shape);
    const rejects = ({ plugin }: Profile['plugins'][number]): boolean =>
      plugin.reads === 'node-spec' && plugin.filter?.(shape, node) !== undefined;
    return room === 0 || this.#plugins.some(rejects) ? 0 : room;
  }

  /** Reports whether a change on one node can affect whether the job fits on another. */
  dependsOnOtherNodes({ pods }: JobState): boolean {
    const snapshot = this.#cache.snapshot();
    return pods.some((pod) => this.#plugins.some(({ plugin }) => plugin.preFilter?.(pod, snapshot)));
  }

  #assume(job: JobState, pod: PodView, node: NodeView, devices: readonly number[]): void {
    const nodes = this.#nodesByJob.get(job) ?? [];
    this.#cache.assume({ ...pod, uid: `job/${job.index}/${nodes.length}` }, node.name, devices);
    nodes.push(node);
    this.#nodesByJob.set(job, nodes);
    this.#jobs[node.slot]!.add(job);
  }
}
