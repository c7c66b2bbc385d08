import { specOfBeta } from '../../api/custom/definition.ts';
import { mapOf } from '../../api/formats/json.ts';
import type { ApiObject } from '../../api/types/meta.ts';

/**
 * What kube-apiserver stores in a beta version although it serves v1, by group: definitions and API services always, the others in the
 * release in which a kind became stable. But for definitions the fields are those of v1.
 */
const betas = {
  'admissionregistration.k8s.io': 'v1beta1',
  'apiextensions.k8s.io': 'v1beta1',
  'apiregistration.k8s.io': 'v1beta1',
  'networking.k8s.io': 'v1beta1',
  'resource.k8s.io': 'v1beta2',
  'storage.k8s.io': 'v1beta1',
};

const stableVersions = new Map(
  Object.entries(betas).map(([group, beta]) => [`${group}/${beta}`, `${group}/v1`]),
);

export function hasStoredBeta(group: string): boolean {
  return Object.hasOwn(betas, group);
}

export function stableVersionOf(apiVersion: string): string {
  return stableVersions.get(apiVersion) ?? apiVersion;
}

/** Any other object is returned as it is. */
export function inStableVersion(object: ApiObject): ApiObject {
  const apiVersion = stableVersions.get(object.apiVersion);
  if (apiVersion === undefined) return object;
  const isDefinition = object.kind === 'CustomResourceDefinition';
  return { ...object, apiVersion, ...(isDefinition && { spec: specOfBeta(mapOf(mapOf(object)['spec'])) }) };
}
