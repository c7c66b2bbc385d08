/**
 * The manifests of most controllers have objects for cert-manager and the Prometheus operator, and expect the cluster
 * to have both. A scenario's cluster has neither.
 */

import { mapOf, textOf } from '../../../src/api/formats/json.ts';
import { splitGroupVersion } from '../../../src/api/meta/resource.ts';
import type { ApiObject, NewObject } from '../../../src/api/types/meta.ts';
import { placeholderValue, stringsIn } from './placeholders.ts';

const addOnsByGroup: ReadonlyMap<string, string> = new Map([
  ['cert-manager.io', 'cert-manager'],
  ['monitoring.coreos.com', 'the Prometheus operator'],
]);

/** Returns what to apply instead of an add-on's object, or undefined if it is not one. */
export function replaceAddOnObject(
  object: NewObject<ApiObject>,
  siblings: readonly NewObject<ApiObject>[],
): { readonly object?: NewObject<ApiObject>; readonly notice: string } | undefined {
  const addOn = addOnsByGroup.get(splitGroupVersion(object.apiVersion).group);
  if (addOn === undefined) return undefined;
  const reason = `because the cluster does not run ${addOn}`;
  const name = object.kind === 'Certificate' ? textOf(mapOf(mapOf(object)['spec'])['secretName']) : '';
  const { namespace, annotations = {} } = object.metadata;
  const isDefined = siblings.some(
    ({ kind, metadata }) => kind === 'Secret' && metadata.name === name && metadata.namespace === namespace,
  );
  if (name === '' || isDefined) return { notice: `is skipped, ${reason}` };
  // The Secret appears with its Certificate, but is not deleted with it.
  const hook = 'helm.sh/hook' in annotations && {
    annotations: { ...annotations, 'helm.sh/hook-delete-policy': 'before-hook-creation' },
  };
  const secret = {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name, ...(namespace !== undefined && { namespace }), ...hook },
    type: 'kubernetes.io/tls',
    stringData: Object.fromEntries(['tls.crt', 'tls.key', 'ca.crt'].map((key) => [key, placeholderValue])),
  };
  return { object: secret, notice: `is replaced by its Secret with placeholder values, ${reason}` };
}

/** Reports whether the operator of a custom resource may create pods that have these labels. */
export function mayRunPods(object: NewObject<ApiObject>, labels: Readonly<Record<string, string>>): boolean {
  const { template, replicas, instances, image, workloadRef } = mapOf(mapOf(object)['spec']);
  return (
    (mapOf(template)['spec'] ?? replicas ?? instances ?? image ?? workloadRef) !== undefined &&
    Object.values(labels).some((value) => stringsIn(object).includes(value))
  );
}
