import { isMap, mapOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { stringifyJson } from '../formats/large-integers.ts';

/**
 * The maximum size that defaults may add, equal to the request size limit. Each `{},` in a list can gain
 * kilobytes of defaults.
 */
export const growthMax = 3 * 1024 * 1024;
/** The cost of looking up a field that can have defaults, which takes time even if nothing is added. */
const growthPerLookup = 0.5;

/**
 * Estimates how many characters of JSON the defaults of a schema would add to a value, without applying them.
 * Stops counting above `growthMax`.
 */
export type Growth = (value: unknown) => number;

/** Returns the estimator for a schema, or undefined if it has no defaults. */
export function growthOf(schema: unknown): Growth | undefined {
  if (!isMap(schema)) return undefined;
  const within = growthWithin(schema);
  const defaultValue = schema['default'];
  if (defaultValue === undefined) return within;
  // Defaults also apply inside a default value.
  const defaultSize = stringifyJson(defaultValue).length + (within?.(defaultValue) ?? 0);
  const isNullable = schema['nullable'] === true;
  return (value) =>
    value === undefined || (value === null && !isNullable) ? defaultSize : (within?.(value) ?? 0);
}

function growthWithin(schema: JsonMap): Growth | undefined {
  const each = growthOf(schema['items']) ?? growthOf(schema['additionalProperties']);
  if (each !== undefined) {
    return (value) => {
      const parts: readonly unknown[] = Array.isArray(value) ? value : Object.values(mapOf(value));
      return parts.reduce<number>((sum, part) => (sum > growthMax ? sum : sum + each(part)), 0);
    };
  }
  const properties = Object.entries(mapOf(schema['properties'])).flatMap(([name, property]) => {
    const growth = growthOf(property);
    return growth === undefined ? [] : [{ name, growth }];
  });
  if (properties.length === 0) return undefined;
  return (value) => {
    if (!isMap(value)) return 0;
    let sum = properties.length * growthPerLookup;
    for (const { name, growth } of properties) {
      const isGiven = Object.hasOwn(value, name);
      const added = growth(isGiven ? value[name] : undefined);
      sum += isGiven || added === 0 ? added : added + name.length + '"":,'.length;
    }
    return sum;
  };
}
