/**
 * Kubernetes cannot confirm that the pods of a lost node have stopped, so they stay Terminating until the node is
 * deleted. This finds the pods that get no running replacement before then.
 */

import { mapOf } from '../../src/api/formats/json.ts';
import { tolerates } from '../../src/api/nodes/toleration.ts';
import { allowsManyNodes } from '../../src/api/storage/binding.ts';
import type { PersistentVolumeClaim } from '../../src/api/types/storage.ts';
import type { Inventory, PlanPod } from './inventory.ts';
import type { PlanRow } from './plan-types.ts';

const unreachable = { key: 'node.kubernetes.io/unreachable', effect: 'NoExecute' } as const;

export function findUnreplaced(inventory: Inventory): PlanRow['unreplaced'] {
  const reasons = new Map<string, string>();
  for (const pod of inventory.pods.filter(({ isPlaceholder }) => !isPlaceholder)) {
    const reason = whyUnreplaced(pod, inventory);
    if (reason !== undefined) reasons.set(pod.application.name, reason);
  }
  return Array.from(reasons, ([application, reason]) => ({ application, reason }));
}

function whyUnreplaced({ application, object, view }: PlanPod, { dump }: Inventory): string | undefined {
  if (application.kind === 'Pod') return 'no controller ever creates it again';
  if (application.kind === 'StatefulSet') return 'a StatefulSet waits until the lost node is deleted';
  if (mapOf(application.spec)['podReplacementPolicy'] === 'Failed')
    return 'a Job with podReplacementPolicy Failed waits until the lost node is deleted';
  const toleration = object.spec.tolerations?.find((each) => tolerates(each, unreachable));
  if (toleration !== undefined && toleration.tolerationSeconds === undefined)
    return 'the pod tolerates the lost node until that is deleted';
  const isExclusive = (name: string): boolean => {
    const claim = dump.find<PersistentVolumeClaim>('PersistentVolumeClaim', name, object.metadata.namespace);
    return claim !== undefined && !allowsManyNodes(claim.spec);
  };
  return view.claims.some(isExclusive)
    ? 'the lost node keeps a ReadWriteOnce volume until it is deleted'
    : undefined;
}

/** Reports whether a pod that is Terminating on a lost node can keep its own replacement off other nodes. */
export function hindersReplacement({ application, object }: PlanPod): boolean {
  // A StatefulSet creates the replacement only when the pod is gone.
  if (application.kind === 'StatefulSet') return false;
  const { podAffinity, podAntiAffinity } = object.spec.affinity ?? {};
  return [podAffinity, podAntiAffinity].some(
    (rules) => rules?.requiredDuringSchedulingIgnoredDuringExecution?.length,
  );
}
