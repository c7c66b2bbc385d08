import { FieldErrors } from '../validation/field-errors.ts';
import { equalJson, listOf, mapOf, textOf } from '../formats/json.ts';
import type { KindPart } from '../kinds/define.ts';
import { withMetadataOf } from '../meta/object-meta.ts';
import { isMirror } from './annotations.ts';

/**
 * The `pods/ephemeralcontainers` subresource, which adds debugging containers to a running pod. They cannot
 * be changed or removed.
 */
export const ephemeralContainers: KindPart = {
  take(pod, old) {
    const { ephemeralContainers: _, ...spec } = mapOf(old['spec']);
    const given = listOf(mapOf(pod['spec'])['ephemeralContainers']);
    return {
      ...old,
      metadata: withMetadataOf(pod, old)['metadata'],
      spec: given.length === 0 ? spec : { ...spec, ephemeralContainers: given },
    };
  },
  forbiddenReason: (old) => (isMirror(old) ? 'static pods do not support ephemeral containers' : undefined),
  problems(pod, old) {
    const errors = new FieldErrors();
    const listed = (one: typeof pod) => listOf(mapOf(one['spec'])['ephemeralContainers']).map(mapOf);
    const path = 'spec.ephemeralContainers';
    for (const before of listed(old)) {
      const name = JSON.stringify(textOf(before['name']));
      const after = listed(pod).find((container) => container['name'] === before['name']);
      if (after === undefined) {
        errors.forbidden(path, `existing ephemeral containers ${name} may not be removed\n`);
      } else if (!equalJson(after, before)) {
        errors.forbidden(path, `existing ephemeral containers ${name} may not be changed\n`);
      }
    }
    return errors.list;
  },
};
