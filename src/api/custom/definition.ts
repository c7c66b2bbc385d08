import { equalJson, listOf, mapOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';

/** The parts of a version that stand at the top in older forms of a definition, and where. */
const sharedParts = {
  schema: 'validation',
  subresources: 'subresources',
  additionalPrinterColumns: 'additionalPrinterColumns',
  selectableFields: 'selectableFields',
} as const;

/**
 * The spec as the server works with it inside: what all versions share stands once, at the top (`validation`,
 * `subresources`, …). Errors name fields by where they are in this form.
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

/** A spec of v1beta1, which is that form with some older names, as v1 has it. */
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

/** Whether a definition has a condition of that type that is true. */
export function hasCondition(definition: JsonMap, type: string): boolean {
  return listOf(mapOf(definition['status'])['conditions'])
    .map(mapOf)
    .some((condition) => condition['type'] === type && condition['status'] === 'True');
}
