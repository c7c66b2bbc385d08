import { isMap, listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { hasStringFormat } from '../formats/string-formats.ts';

/**
 * Returns a warning for each unrecognized string format in the schemas of a definition, unless `old` already
 * used it.
 */
export function formatWarnings(definition: JsonMap, old: JsonMap | undefined): readonly string[] {
  const alreadyUsed = new Set(unknownFormats(old ?? {}));
  return unknownFormats(definition)
    .filter((format) => !alreadyUsed.has(format))
    .map((format) => `unrecognized format ${JSON.stringify(format)}`);
}

function unknownFormats(definition: JsonMap): readonly string[] {
  return listOf(mapOf(definition['spec'])['versions']).flatMap((version) =>
    unknownBelow(mapOf(mapOf(version)['schema'])['openAPIV3Schema']),
  );
}

function unknownBelow(schema: unknown): readonly string[] {
  if (!isMap(schema)) return [];
  const format = textOf(schema['format']);
  const below = [
    ...['items', 'allOf', 'anyOf', 'oneOf', 'not', 'additionalProperties'].flatMap((key) => schema[key]),
    ...Object.values(mapOf(schema['properties'])),
  ].flatMap(unknownBelow);
  const isUnknown = schema['type'] === 'string' && format !== '' && hasStringFormat(format, '') === undefined;
  return isUnknown ? [format, ...below] : below;
}
