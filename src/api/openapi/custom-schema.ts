import { isMap, listOf, mapOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';

/** What OpenAPI v2 cannot say. And defaults: one that kubectl cannot read as YAML would spoil the whole document for it. */
const onlyInV3: ReadonlySet<string> = new Set(['allOf', 'anyOf', 'default', 'not', 'nullable', 'oneOf']);
/** Clients of v2 take a value for what these say, even where it may be something else. */
const parts: ReadonlySet<string> = new Set(['items', 'properties']);

/**
 * The OpenAPI v2 form of a custom resource's root schema. If the root preserves unknown fields, nothing is
 * published except its type, because kubectl would reject every field that is not listed.
 */
export function customRootSchemaV2(schema: JsonMap): JsonMap {
  return schema['x-kubernetes-preserve-unknown-fields'] === true
    ? { type: 'object' }
    : customSchemaV2(schema);
}

/**
 * A custom resource's schema as far as OpenAPI v2 can say it, and its clients bear it (apiextensions' `ToStructuralOpenAPIV2`): where
 * null or unknown fields are allowed, anything is.
 */
export function customSchemaV2(schema: JsonMap): JsonMap {
  const { nullable, 'x-kubernetes-preserve-unknown-fields': keepsUnknown } = schema;
  const isOpen = nullable === true || keepsUnknown === true;
  const kept = Object.entries(schema).filter(([key]) => !onlyInV3.has(key) && !(isOpen && parts.has(key)));
  const { type, required, properties, items, additionalProperties, ...rest } = Object.fromEntries(kept);
  const isTyped =
    type !== undefined &&
    nullable !== true &&
    !(keepsUnknown === true && (type === 'array' || type === 'object'));
  const isNullable = (value: unknown): boolean => mapOf(value)['nullable'] === true;
  // Who checks that a field is there does not take null for one.
  const needed =
    isOpen || isNullable(additionalProperties)
      ? []
      : listOf(required).filter((name) => !isNullable(mapOf(properties)[String(name)]));
  return {
    ...rest,
    ...(isTyped && { type }),
    ...(needed.length > 0 && { required: needed }),
    ...(isMap(properties) && {
      properties: Object.fromEntries(
        Object.entries(properties).map(([name, value]) => [name, customSchemaV2(mapOf(value))]),
      ),
    }),
    ...(isMap(items) && { items: customSchemaV2(items) }),
    ...(additionalProperties !== undefined && {
      additionalProperties: isMap(additionalProperties)
        ? customSchemaV2(additionalProperties)
        : additionalProperties,
    }),
  };
}
