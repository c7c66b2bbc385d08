/**
 * The manifests of most controllers have objects for cert-manager and the Prometheus operator, and expect the cluster
 * to have both. A scenario's cluster has neither.
 */

import { mapOf } from '../../src/api/formats/json.ts';
import { splitGroupVersion } from '../../src/api/meta/resource.ts';
import type { ApiObject, NewObject } from '../../src/api/types/meta.ts';
import { stringsIn } from './placeholders.ts';

const addOnsByGroup: ReadonlyMap<string, string> = new Map([
  ['cert-manager.io', 'cert-manager'],
  ['monitoring.coreos.com', 'the Prometheus operator'],
]);

/** Returns the name of the add-on to which an object belongs. */
export function addOnOf({ apiVersion }: NewObject<ApiObject>): string | undefined {
  return addOnsByGroup.get(splitGroupVersion(apiVersion).group);
}

/** Reports whether the operator of a custom resource may create pods that have these labels. */
export function mayRunPods(object: NewObject<ApiObject>, labels: Readonly<Record<string, string>>): boolean {
  const { template, replicas, instances, image, workloadRef } = mapOf(mapOf(object)['spec']);
  return (
    (mapOf(template)['spec'] ?? replicas ?? instances ?? image ?? workloadRef) !== undefined &&
    Object.values(labels).some((value) => stringsIn(object).includes(value))
  );
}
