/** Finds the constraint that keeps a pod pending. It runs the filters itself, because the scheduler may be a guest. */

import { isPodTerminal } from '../../../src/api/pods/state.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import { nodes, pods } from '../../../src/client/resources.ts';
import { SchedulingCycle, type Rejected } from '../../../src/scheduler/cycle/cycle.ts';
import { objectSources } from '../../../src/scheduler/driver/object-informers.ts';
import { nodeAffinityConflict } from '../../../src/scheduler/plugins/volume-binding.ts';
import { kubeDefault } from '../../../src/scheduler/policies/kube-default.ts';
import { SchedulerCache } from '../../../src/scheduler/state/cache.ts';
import { PodViews } from '../../../src/scheduler/state/pod-view.ts';
import type { ClusterState } from '../../cluster/cluster-state.ts';

/** If nodes are rejected for several constraints, the first applies. */
export const constraintRemedies = new Map([
  ['volume-pinned', 'replicate the data, because a disk cannot leave its zone'],
  ['capacity', 'add capacity, or lower the requests'],
  ['host-port', 'remove the hostPort, or replace pods without a surge'],
  ['anti-affinity', 'make the anti-affinity preferred, or provide a spare node or zone'],
  ['topology-spread', 'use whenUnsatisfiable: ScheduleAnyway, or nodeTaintsPolicy: Honor'],
  ['volume', 'provide a node that can use the volume'],
  ['pod-affinity', 'make the pod affinity preferred'],
  ['node-selector', 'let the pods run on more nodes'],
]);

/** The scheduler writes a new version of a pod whenever its reasons change. */
const byVersion = new WeakMap<Pod, string>();

export function schedulingConstraint(pod: Pod, state: ClusterState): string {
  if (!byVersion.has(pod)) {
    const found = new Set(rejectionsOf(pod, state).map(constraintOf));
    byVersion.set(pod, [...constraintRemedies.keys()].find((one) => found.has(one)) ?? 'other');
  }
  return byVersion.get(pod)!;
}

function constraintOf({ pluginRejection: { plugin, rejection } }: Rejected): string | undefined {
  return {
    NodeResourcesFit: 'capacity',
    GpuShare: 'capacity',
    NodePorts: 'host-port',
    // Removing pods can satisfy an anti-affinity, but never an affinity.
    InterPodAffinity: rejection.unresolvable ? 'pod-affinity' : 'anti-affinity',
    PodTopologySpread: 'topology-spread',
    VolumeBinding: rejection === nodeAffinityConflict ? 'volume-pinned' : 'volume',
    VolumeRestrictions: 'volume',
    VolumeZone: 'volume',
    NodeVolumeLimits: 'volume',
    NodeAffinity: 'node-selector',
  }[plugin];
}

function rejectionsOf(pod: Pod, state: ClusterState): readonly Rejected[] {
  const [cache, views] = [new SchedulerCache(), new PodViews()];
  for (const node of state.list(nodes)) cache.setNode(node);
  for (const other of state.list(pods))
    if (other.spec.nodeName !== undefined && !isPodTerminal(other)) cache.confirm(views.of(other));
  for (const { resource, inputOf } of objectSources)
    for (const { kind, name, value } of state.list(resource).map((one) => inputOf(one)))
      cache.setObject(kind, name, value);
  const cycle = new SchedulingCycle(kubeDefault, () => 0);
  const decision = cycle.decide(views.of(pod), cache.snapshot(), { explain: true });
  return decision.type === 'unschedulable' ? decision.rejected : decision.explanation!.rejected;
}
