import { compareStrings } from '../../base/order.ts';
import { err, ok } from '../../base/result.ts';
import type { Result } from '../../base/result.ts';
import { isMap } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { canonicalize } from './canonical.ts';
import type { Canonical } from './canonical.ts';
import { prune } from './prune.ts';
import type { TypeReference } from './schema.ts';

/**
 * Like `canonicalize`, but also handles custom resources. For those, only the metadata is canonicalized. The
 * rest is pruned to the schema and otherwise left as sent, so that validation can report all errors at once.
 */
export function canonicalizeAs(
  value: unknown,
  type: TypeReference,
  known?: JsonMap,
): Result<Canonical, string> {
  if (typeof type === 'string' || !isMap(value)) return canonicalize(value, type, known);
  const { metadata, ...rest } = value;
  const pruned = prune(rest, type);
  if (pruned.problem !== undefined) return err(pruned.problem);
  const unknownFields = [...pruned.unknownFields];
  if (metadata === undefined || metadata === null)
    return ok({ value: pruned.value, unknownFields: [...unknownFields, ...pruned.unknownMetadata] });
  const meta = canonicalize(metadata, 'meta/v1.ObjectMeta');
  if (!meta.ok) return meta;
  for (const path of meta.value.unknownFields) unknownFields.push(`metadata.${path}`);
  const { apiVersion, kind, ...content } = pruned.value;
  return ok({
    value: { apiVersion, kind, metadata: meta.value.value, ...content },
    unknownFields: [...unknownFields.toSorted(compareStrings), ...pruned.unknownMetadata],
  });
}
