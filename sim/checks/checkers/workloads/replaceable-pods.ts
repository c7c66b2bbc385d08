import type { Pod } from '../../../../src/api/types/pod.ts';
import { replaceOnEvictionAnnotation } from '../../../../src/controllers/housekeeping/released-pods.ts';
import type { ClusterState } from '../../../cluster/cluster-state.ts';

/** Reports whether the pod's StatefulSet has at some time accepted that it runs beside its replacement. */
export function isDeclaredReplaceable({ metadata }: Pod, { history }: ClusterState): boolean {
  const owner = metadata.ownerReferences?.find(
    ({ kind, controller }) => controller && kind === 'StatefulSet',
  );
  return (history.track(owner?.uid ?? '') ?? []).some(
    ({ object }) => object.metadata.annotations?.[replaceOnEvictionAnnotation] === 'true',
  );
}
