import type { Node } from '../../api/types/node.ts';
import type { Pod } from '../../api/types/pod.ts';
import type { EndpointSlice } from '../../api/types/service.ts';
import { notReadyTaint } from '../../controllers/nodes/node-health.ts';

/** Reports whether Services avoid `pods`, and whether the scheduler will keep their replacements off `node`. */
export function isWithdrawn(
  pods: readonly Pod[],
  node: Node | undefined,
  slices: readonly EndpointSlice[],
): boolean {
  if (node?.spec.taints?.some(({ key }) => key === notReadyTaint) !== true) return false;
  const uids = new Set(pods.map(({ metadata }) => metadata.uid));
  // With `publishNotReadyAddresses`, `ready` stays true.
  return !slices
    .flatMap(({ endpoints }) => endpoints ?? [])
    .some(({ targetRef, conditions }) => conditions?.serving === true && uids.has(targetRef?.uid ?? ''));
}
