import { mapOf } from '../formats/json.ts';

/**
 * The canonical form omits empty lists, but Go distinguishes them from absent ones until it stores the object.
 * These paths have a validation rule that rejects an empty list and accepts an absent one.
 */
const invalidPaths = [
  /^spec\.behavior\.scale(Up|Down)\.policies$/,
  /(^|\.)spec\.resources\.claims$/,
  /(^spec|\.volumeClaimTemplate)\.metadata\.(finalizers|ownerReferences|managedFields)$/,
  /^spec\.ephemeralContainers\.\d+\.(ports|resizePolicy|restartPolicyRules|resources\.claims)$/,
];

/** Reports whether validation rejects an empty list at `path` in `object`, and therefore has to see it. */
export function isInvalidEmptyList(object: unknown, path: readonly (string | number)[]): boolean {
  const text = path.join('.');
  if (!text.endsWith('spec.securityContext.supplementalGroups'))
    return invalidPaths.some((pattern) => pattern.test(text));
  const systemPath = [...path.slice(0, -2), 'os', 'name'];
  return systemPath.reduce<unknown>((holder, field) => mapOf(holder)[field], object) === 'windows';
}
