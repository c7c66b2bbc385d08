/** Converts the deprecated AppArmor annotations to fields. A field that is set always wins. */

import { equalJson, listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import type { SecurityContext } from '../types/pod.ts';
import { FieldErrors } from '../validation/field-errors.ts';
import { appArmorPrefix } from './annotations.ts';
import { checkAppArmor } from './security.ts';

/** Converts the value of the deprecated annotation. Returns undefined if it names no profile. */
export function parseAppArmorAnnotation(annotation: string): SecurityContext['appArmorProfile'] {
  if (annotation === 'unconfined') return { type: 'Unconfined' };
  if (annotation === 'runtime/default') return { type: 'RuntimeDefault' };
  const localhostProfile = /^localhost\/(.+)/s.exec(annotation)?.[1];
  return localhostProfile === undefined ? undefined : { type: 'Localhost', localhostProfile };
}

/** Copies a new pod's valid annotations to the containers that have no profile, unless the pod has the same one. */
export function withAppArmorFields(pod: JsonMap): JsonMap {
  const annotations = mapOf(mapOf(pod['metadata'])['annotations']);
  if (!Object.keys(annotations).some((key) => key.startsWith(appArmorPrefix))) return pod;
  const spec = { ...mapOf(pod['spec']) };
  const podProfile = mapOf(spec['securityContext'])['appArmorProfile'];
  const withField = (container: JsonMap): JsonMap => {
    const profile = parseAppArmorAnnotation(textOf(annotations[appArmorPrefix + textOf(container['name'])]));
    const errors = new FieldErrors();
    checkAppArmor(profile, '', errors);
    if (profile === undefined || errors.list.length > 0 || equalJson(profile, podProfile)) return container;
    const context = mapOf(container['securityContext']);
    return { ...container, securityContext: { appArmorProfile: profile, ...context } };
  };
  for (const list of ['initContainers', 'containers'])
    if (spec[list] !== undefined) spec[list] = listOf(spec[list]).map(mapOf).map(withField);
  return { ...pod, spec };
}
