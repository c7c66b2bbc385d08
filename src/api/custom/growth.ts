import { isMap, mapOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { stringifyJson } from '../formats/large-integers.ts';

/** As much as a request may have. Each `{},` of a list may get kilobytes of defaults. */
export const growthMax = 3 * 1024 * 1024;
/** To look for a field that may hold defaults takes its time too. */
const growthPerLook = 0.5;

/** About how many characters of JSON the defaults of a schema add to a value, known before they are filled in. Beyond the bound it counts no further. */
export type Growth = (value: unknown) => number;

/** Undefined where there are no defaults. */
export function growthOf(schema: unknown): Growth | undefined {
  if (!isMap(schema)) return undefined;
  const within = growthWithin(schema);
  const given = schema['default'];
  if (given === undefined) return within;
  // A default gets defaults too.
  const whole = stringifyJson(given).length + (within?.(given) ?? 0);
  const isNullable = schema['nullable'] === true;
  return (value) => (value === undefined || (value === null && !isNullable) ? whole : (within?.(value) ?? 0));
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
    let sum = properties.length * growthPerLook;
    for (const { name, growth } of properties) {
      const isGiven = Object.hasOwn(value, name);
      const added = growth(isGiven ? value[name] : undefined);
      sum += isGiven || added === 0 ? added : added + name.length + '"":,'.length;
    }
    return sum;
  };
}
