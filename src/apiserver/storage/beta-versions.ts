import { specOfBeta } from '../../api/custom/definition.ts';
import { mapOf } from '../../api/formats/json.ts';
import type { ApiObject } from '../../api/types/meta.ts';

/**
 * The beta versions in which kube-apiserver may store objects that it serves as v1, by group. It always does
 * for CustomResourceDefinitions and APIServices, and otherwise in the release in which a kind became stable.
 * Only definitions have different fields in the beta version.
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

/** Converts an object stored in a beta version to v1. Any other object is returned unchanged. */
export function inStableVersion(object: ApiObject): ApiObject {
  const apiVersion = stableVersions.get(object.apiVersion);
  if (apiVersion === undefined) return object;
  const isDefinition = object.kind === 'CustomResourceDefinition';
  return { ...object, apiVersion, ...(isDefinition && { spec: specOfBeta(mapOf(mapOf(object)['spec'])) }) };
}
