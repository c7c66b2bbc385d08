import { TrialCluster } from '../../../sim/cluster/pools/decisions.ts';
import type { Profile } from '../../../src/scheduler/framework.ts';
import { multipliedShape, roomOn, shapeWith } from '../../../src/scheduler/jobs/room.ts';
import { SchedulerCache } from '../../../src/scheduler/state/cache.ts';
import { idleUsage } from '../../../src/scheduler/state/node-usage.ts';
import type { NodeView } from '../../../src/scheduler/state/node-view.ts';
import type { PodShape } from '../../../src/scheduler/state/pod-view.ts';
import type { RunSeries } from '../series/run-series.ts';
import { residentViews } from './residents.ts';
import type { JobState } from './run-recorder.ts';
import type { Trace } from './trace.ts';

/** A copy of the scheduler's state that also has the stopped nodes, on which pools try out placements. */
export class ShadowCluster extends TrialCluster<JobState> {
  /** In the order of the trace, which is also that of their slots. */
  readonly nodes: readonly NodeView[];
  #plugins: Profile['plugins'] = [];

  constructor(trace: Trace, series?: RunSeries) {
    super(new SchedulerCache());
    const { nodes, objects = [] } = trace;
    for (const { kind, name, value } of objects) this.cache.setObject(kind, name, value);
    if (series !== undefined) this.cache.setObject('series', '', series.forPolicy);
    for (const node of nodes) {
      this.cache.setNode(node);
      this.cache.setObject('usage', node.metadata.name, idleUsage);
      for (const pod of residentViews(trace, node)) this.cache.confirm(pod);
    }
    this.nodes = nodes.map(({ metadata }) => this.cache.node(metadata.name)!);
  }

  /** Sets the filters and the time for the following placements. */
  prepare(profile: Profile, nowMillis: number): void {
    this.cache.setTime(nowMillis);
    if (profile.plugins === this.#plugins) return;
    this.#plugins = profile.plugins;
    this.useProfile(profile);
  }

  /** Adds a running job where it is. */
  addRunning(job: JobState): void {
    for (const [i, { node, podCount, devices, requests }] of job.shares!.entries()) {
      const [pod, view] = [job.pods[i] ?? job.pods[0]!, this.cache.node(node.name)];
      const given = shapeWith(pod.shape, requests);
      const shape = podCount === 1 ? given : multipliedShape(given, podCount);
      // A node that `bench whatif` has added is not in the trace.
      if (view !== undefined) this.add(job, { pod: { ...pod, shape }, node: view, devices });
    }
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
    const snapshot = this.cache.snapshot();
    return pods.some((pod) => this.#plugins.some(({ plugin }) => plugin.preFilter?.(pod, snapshot)));
  }
}
