import type { JsonMap } from '../../api/formats/json.ts';
import { FieldSet } from '../../api/managed/field-set.ts';
import { trackUpdate } from '../../api/managed/tracking.ts';
import { apiVersionOf } from '../../api/meta/resource.ts';
import type { Resource } from '../../api/meta/resource.ts';
import { canonicalize } from '../../api/schema/canonical.ts';
import { structNamed } from '../../api/schema/library.ts';
import { typeName } from '../../api/schema/schema.ts';
import { formatTime } from '../../api/formats/time.ts';
import { assert } from '../../base/assert.ts';
import { schemaTypeOf } from '../requests/body.ts';
import { finish } from '../../base/sliced.ts';

type Kind = Pick<Resource, 'group' | 'version' | 'kind'>;

/**
 * Records the caller in the managedFields of a review, as if it were stored. `subresource` is '' for a
 * top-level resource.
 */
export function withFieldManager(
  review: JsonMap,
  kind: Kind,
  caller: { readonly manager: string; readonly subresource: string; readonly nowMillis: number },
): JsonMap {
  const { manager, subresource, nowMillis } = caller;
  return finish(
    trackUpdate(undefined, review, structNamed(typeName(kind.group, kind.version, kind.kind)), {
      manager,
      subresource,
      apiVersion: apiVersionOf(kind),
      time: formatTime(nowMillis),
      resetFields: new FieldSet(),
    }),
  );
}

/** Adds the fields that are always present in objects of the kind. */
export function completeObject(object: JsonMap, kind: Kind): JsonMap {
  const result = canonicalize(object, schemaTypeOf(kind));
  assert(result.ok, 'a generated response must match the schema of its kind');
  return result.value.value;
}
