/** Finds the pods on a lost node that others wait for, because they hold a Lease or serve a webhook. */

import { isPodReady, isPodTerminating } from '../../api/pods/state.ts';
import type { Lease } from '../../api/types/coordination.ts';
import type { Pod } from '../../api/types/pod.ts';
import type { Service } from '../../api/types/service.ts';
import { listOf } from '../../base/text.ts';
import { keyOf } from '../../client/informer.ts';
import { controllerOf, selectsLabels } from '../../controllers/ownership.ts';

export interface OperatorObjects {
  readonly pods: readonly Pod[];
  readonly leases: readonly Lease[];
  /** The Services to which the API server sends the requests of admission webhooks. */
  readonly webhookServices: readonly Service[];
}

/** `movable` has the pods of the lost node whose replacements need none of its volumes. */
export function describeLostOperators(
  movable: readonly Pod[],
  { pods, leases, webhookServices }: OperatorObjects,
): { readonly found: string; readonly remedy: string } | undefined {
  const selects = ({ metadata, spec }: Service, pod: Pod): boolean =>
    metadata.namespace === pod.metadata.namespace && selectsLabels(spec.selector, pod.metadata.labels);
  const unserved = webhookServices.filter(
    (service) => !pods.some((pod) => isPodReady(pod) && !movable.includes(pod) && selects(service, pod)),
  );
  const rolesOf = (pod: Pod): readonly string[] => [
    // Leader election names a holder after its host name, with an optional suffix.
    ...leases
      .filter(({ spec }) => spec.holderIdentity?.split('_')[0] === pod.metadata.name)
      .map((lease) => `holds the Lease ${keyOf(lease)}`),
    ...unserved.filter((each) => selects(each, pod)).map((each) => `serves the webhook ${keyOf(each)}`),
  ];
  const awaited = movable.filter(
    (pod) => controllerOf(pod) !== undefined && !isPodTerminating(pod) && rolesOf(pod).length > 0,
  );
  if (awaited.length === 0) return undefined;
  const commands = awaited.map(
    ({ metadata }) => `kubectl delete pod -n ${metadata.namespace} ${metadata.name} --wait=false`,
  );
  return {
    found: awaited.map((pod) => `its pod ${keyOf(pod)} ${listOf(rolesOf(pod))}`).join('; '),
    remedy: `to get a replacement before the eviction, run \`${commands.join(' && ')}\``,
  };
}
