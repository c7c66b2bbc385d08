import { SchedulingCycle } from '../../../src/scheduler/cycle/cycle.ts';
import { SchedulerCache } from '../../../src/scheduler/state/cache.ts';
import { PodViews } from '../../../src/scheduler/state/pod-view.ts';
import { defaultPolicy } from '../../../src/scheduler/policies/registry.ts';
import { namedPod } from '../../scheduling/traces/objects.ts';
import { syntheticDefaults, syntheticTrace } from '../../scheduling/traces/synthetic.ts';

export const name = 'scheduler';

const podsPerNode = 4;
const podsTried = 256;

/** Measures one scheduling cycle on a half-full cluster, which is the per-pod cost of every policy. */
export function cases(): { name: string; run: () => void }[] {
  return [100, 1000, 5000].map((nodeCount) => {
    const podCount = nodeCount * podsPerNode + podsTried;
    const { nodes, jobs } = syntheticTrace({ ...syntheticDefaults, nodes: nodeCount, jobs: podCount }, 1);
    const cache = new SchedulerCache();
    for (const node of nodes) cache.setNode(node);
    const views = new PodViews();
    const pods = jobs.map(({ name, pod }) => views.of(namedPod(pod, name)));
    const running = pods.slice(podsTried);
    for (const [i, pod] of running.entries()) cache.assume(pod, nodes[i % nodeCount]!.metadata.name);
    const snapshot = cache.snapshot();
    const cycle = new SchedulingCycle(defaultPolicy, () => 0);
    let next = 0;
    return {
      name: `schedule a pod on ${nodeCount} nodes`,
      run: () => void cycle.decide(pods[next++ % podsTried]!, snapshot),
    };
  });
}
