import { isMap, listOf, mapOf, textOf } from '../../../src/api/formats/json.ts';
import type { ApiResponse } from '../../e2e/apiserver-process.ts';

/** What two servers draw, count or read off their clocks. */
const chance: readonly (readonly [RegExp, string])[] = [
  [/[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}/g, 'UID'],
  [/20(?!0)\d\d-\d\d-\d\dT[\d:.]+Z/g, 'NOW'],
  [/10\.96\.\d+\.\d+/g, 'CLUSTER-IP'],
  [/fd00:10:96::[\da-f]*/g, 'CLUSTER-IPV6'],
  [/\b3[0-2]\d{3}\b/g, 'NODE-PORT'],
  [/(?<=resourceVersion(?: = |":)")\d+/g, 'REVISION'],
  [/(?<=X509SHA256=)\w+/g, 'HASH'],
  [/x{64,}/g, 'xxx…'],
  [/(?<=\.cells\.\d+ = .*)\b(\d+m)?\d+[sm]\b(?="| ago)/g, 'AGE'],
];

/**
 * An answer as lines that can be compared one by one: its warnings, and either each cause of a refusal or each value of the object.
 * Their order says nothing, and neither does what is said twice: the real server goes through Go's maps. Of a cause the first line counts:
 * below it the real server prints a diff of its own structs.
 */
export function statementsOf({ status, warnings, body }: ApiResponse): ReadonlySet<string> {
  const causes = listOf(mapOf(body['details'])['causes']).map(mapOf);
  const refusal =
    causes.length === 0
      ? [`${status} ${textOf(body['message'])}`]
      : causes.map(({ field, message }) => `${status} ${textOf(field)}: ${textOf(message)}`);
  const lines = [
    ...(status < 300 ? valuesOf(body, '') : refusal),
    ...warnings.flatMap((each) => each.split(/, (?=299 - )/)),
  ];
  return new Set(lines.map((line) => withoutChance(line.split('\n')[0]!)));
}

export function withoutChance(line: string): string {
  return chance.reduce((text, [pattern, name]) => text.replace(pattern, name), line);
}

/** `.spec.ports.0.port = 80` for each leaf, after `path`. */
export function valuesOf(value: unknown, path: string): readonly string[] {
  // Columns are described in our own words.
  if (path.startsWith('.columnDefinitions.') && path.endsWith('.description')) return [];
  const entries = isMap(value) || Array.isArray(value) ? Object.entries(value) : [];
  if (entries.length === 0) return [`${path} = ${JSON.stringify(value)}`];
  // Managers are in the order of their times.
  const nameOf = (key: string, item: unknown): string =>
    path.endsWith('.managedFields')
      ? ['manager', 'operation', 'subresource'].map((name) => textOf(mapOf(item)[name])).join('')
      : key;
  return entries.flatMap(([key, item]) => valuesOf(item, `${path}.${nameOf(key, item)}`));
}
