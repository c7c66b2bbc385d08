import type { FieldErrors } from '../validation/field-errors.ts';
import { isMap, listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import type { ApiObject } from '../types/meta.ts';
import { checkRelativePath } from './paths.ts';

/** Validates pod annotations that have a special meaning. Most predate the fields that replaced them. */

export const mirrorAnnotation = 'kubernetes.io/config.mirror';
export const seccompPodAnnotation = 'seccomp.security.alpha.kubernetes.io/pod';
export const seccompContainerPrefix = 'container.seccomp.security.alpha.kubernetes.io/';
export const appArmorPrefix = 'container.apparmor.security.beta.kubernetes.io/';
const deletionCostAnnotation = 'controller.kubernetes.io/pod-deletion-cost';

/** Reports whether a pod is a mirror pod, which a kubelet creates for a static pod. */
export function isMirror(pod: JsonMap | ApiObject): boolean {
  return mapOf(mapOf(pod.metadata)['annotations'])[mirrorAnnotation] !== undefined;
}

const int32Max = 2 ** 31 - 1;

/** Validates the annotations of a pod or template. `field` is their path. */
export function checkPodAnnotations(
  annotations: unknown,
  spec: JsonMap,
  field: string,
  errors: FieldErrors,
): void {
  if (!isMap(annotations)) return;
  const mirror = annotations[mirrorAnnotation];
  if (mirror !== undefined && spec['nodeName'] === undefined) {
    const detail = 'must set spec.nodeName if mirror pod annotation is set';
    errors.invalid(`${field}[${mirrorAnnotation}]`, detail, mirror);
  }
  const cost = annotations[deletionCostAnnotation];
  if (typeof cost === 'string' && !isInt32(cost))
    errors.invalid(`${field}[${deletionCostAnnotation}]`, 'must be a 32bit integer', cost);
  for (const key in annotations) {
    const value = textOf(annotations[key]);
    if (key === seccompPodAnnotation || key.startsWith(seccompContainerPrefix))
      checkSeccomp(value, `${field}.${key}`, errors);
    if (key.startsWith(appArmorPrefix)) checkAppArmor(key, value, spec, `${field}[${key}]`, errors);
  }
}

function isInt32(text: string): boolean {
  return /^(?:0|-?[1-9]\d{0,9})$/.test(text) && Number(text) <= int32Max && Number(text) >= -int32Max - 1;
}

function checkSeccomp(profile: string, field: string, errors: FieldErrors): void {
  if (profile === 'runtime/default' || profile === 'docker/default' || profile === 'unconfined') return;
  if (profile.startsWith('localhost/'))
    return checkRelativePath(profile.slice('localhost/'.length), field, errors);
  errors.invalid(field, 'must be a valid seccomp profile', profile);
}

function checkAppArmor(
  key: string,
  profile: string,
  spec: JsonMap,
  field: string,
  errors: FieldErrors,
): void {
  const container = key.slice(appArmorPrefix.length);
  const exists = ['containers', 'initContainers', 'ephemeralContainers'].some((list) =>
    listOf(spec[list]).some((one) => mapOf(one)['name'] === container),
  );
  if (!exists) errors.invalid(field, 'container not found', container);
  if (profile === '' || profile === 'runtime/default' || profile === 'unconfined') return;
  if (!profile.startsWith('localhost/'))
    errors.invalid(field, `invalid AppArmor profile name: ${JSON.stringify(profile)}`, profile);
}

/** Rejects changes to the annotations that can be set only on create. */
export function checkAnnotationUpdate(now: unknown, old: unknown, field: string, errors: FieldErrors): void {
  if (now === old) return;
  const [after, before] = [mapOf(now), mapOf(old)];
  const fixed = (key: string): string | undefined =>
    key === mirrorAnnotation
      ? 'mirror pod annotation'
      : key.startsWith(appArmorPrefix)
        ? 'AppArmor annotations'
        : undefined;
  for (const key in before) {
    const what = after[key] === before[key] ? undefined : fixed(key);
    if (what !== undefined) errors.forbidden(`${field}[${key}]`, `may not remove or update ${what}`);
  }
  for (const key in after) {
    const what = key in before ? undefined : fixed(key);
    if (what !== undefined) errors.forbidden(`${field}[${key}]`, `may not add ${what}`);
  }
}
