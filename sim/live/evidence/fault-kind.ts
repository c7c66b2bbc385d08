/** Decides which steps are faults that must hit the application. */

import { pods } from '../../../src/client/resources.ts';
import type { ObservedFault } from '../../checks/evidence/observations.ts';
import type { ClusterState } from '../../cluster/cluster-state.ts';
import { replicasOf } from '../../cluster/pod-owner.ts';
import { apply } from '../../scenario/actions/apply.ts';
import { exec } from '../../scenario/actions/exec.ts';
import { scale } from '../../scenario/actions/scale.ts';
import type { Step } from '../../scenario/scenario.ts';

/** Returns undefined for a step that only changes objects or adds pods, because it may be meant to leave the application alone. */
export function faultKindOf(step: Step, state: ClusterState): ObservedFault['kind'] | undefined {
  const { action, written } = step;
  if (action === exec) return 'command';
  if (!isFault(step, state)) return undefined;
  if (action.isOperation === true) return 'operation';
  return action.touches(written).requests === 'connections' ? 'links' : 'hosts';
}

function isFault({ action, value }: Step, state: ClusterState): boolean {
  // An `apply` with experiments has an action of its own.
  if (action.name === apply.name) return action !== apply;
  const { writes, cordons, deleted, workloads = [] } = action.targets(value);
  if (writes !== undefined || cordons === true) return false;
  if (action !== scale)
    return deleted?.some(({ resource }) => resource.kind === pods.kind || resource.group === 'apps') ?? true;
  return workloads.some(({ resource, namespace, name }) => {
    const workload = state.get(resource, namespace, name);
    return (
      workload !== undefined &&
      (value as { readonly replicas: number }).replicas < (replicasOf(workload) ?? 0)
    );
  });
}
