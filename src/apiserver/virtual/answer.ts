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

type Kind = Pick<Resource, 'group' | 'version' | 'kind'>;

/** A question with who asked it in its managedFields, as if it were kept. `subresource`: where it was sent to; '' = a resource. */
export function withAsker(
  question: JsonMap,
  kind: Kind,
  asker: { readonly manager: string; readonly subresource: string; readonly nowMillis: number },
): JsonMap {
  const { manager, subresource, nowMillis } = asker;
  return trackUpdate(undefined, question, structNamed(typeName(kind.group, kind.version, kind.kind)), {
    manager,
    subresource,
    apiVersion: apiVersionOf(kind),
    time: formatTime(nowMillis),
    resetFields: new FieldSet(),
  });
}

/** An answer with the fields that its kind always shows. */
export function completeAnswer(answer: JsonMap, kind: Kind): JsonMap {
  const result = canonicalize(answer, schemaTypeOf(kind));
  assert(result.ok, 'an answer is of its kind');
  return result.value.value;
}
