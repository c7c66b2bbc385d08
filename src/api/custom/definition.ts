import { equalJson, listOf, mapOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';

/** Maps each per-version field to its top-level name in the internal and v1beta1 forms of a definition. */
const sharedParts = {
  schema: 'validation',
  subresources: 'subresources',
  additionalPrinterColumns: 'additionalPrinterColumns',
  selectableFields: 'selectableFields',
} as const;

/**
 * Converts a spec to the internal form of kube-apiserver, in which fields that are equal in all versions move
 * to the top level (`validation`, `subresources`, …). Validation errors use the field paths of this form.
 */
export function internalSpec(spec: JsonMap): JsonMap {
  const versions = listOf(spec['versions']).map(mapOf);
  const [first] = versions;
  if (first === undefined) return spec;
  const shared = Object.keys(sharedParts).filter(
    (part) => first[part] !== undefined && versions.every((one) => equalJson(one[part], first[part])),
  ) as (keyof typeof sharedParts)[];
  return {
    ...spec,
    ...Object.fromEntries(shared.map((part) => [sharedParts[part], first[part]])),
    versions: versions.map((version) =>
      Object.fromEntries(
        Object.entries(version).filter(([part]) => !(shared as readonly string[]).includes(part)),
      ),
    ),
  };
}

/** Converts a v1beta1 spec, which is the internal form with some older field names, to v1. */
export function specOfBeta(beta: JsonMap): JsonMap {
  const versions = listOf(beta['versions']).map((given) => {
    const version: Record<string, unknown> = { ...mapOf(given) };
    for (const [part, top] of Object.entries(sharedParts))
      if (beta[top] !== undefined) version[part] = beta[top];
    const columns = listOf(version['additionalPrinterColumns']).map(mapOf);
    if (columns.length === 0) return version;
    return {
      ...version,
      additionalPrinterColumns: columns.map(({ JSONPath, ...rest }) => ({ ...rest, jsonPath: JSONPath })),
    };
  });
  const { group, names, scope, preserveUnknownFields } = beta;
  const { strategy, webhookClientConfig: clientConfig, conversionReviewVersions } = mapOf(beta['conversion']);
  const conversion = {
    strategy,
    ...(clientConfig !== undefined && { webhook: { clientConfig, conversionReviewVersions } }),
  };
  return {
    group,
    names,
    scope,
    versions,
    conversion,
    ...(preserveUnknownFields === true && { preserveUnknownFields }),
  };
}

/** Reports whether the definition has a condition of this type with status True. */
export function hasCondition(definition: JsonMap, type: string): boolean {
  return listOf(mapOf(definition['status'])['conditions'])
    .map(mapOf)
    .some((condition) => condition['type'] === type && condition['status'] === 'True');
}
