import { isMap, listOf, mapOf, textOf } from '../../../src/api/formats/json.ts';
import type { ApiResponse } from '../../e2e/apiserver-process.ts';

/** Values that a server generates randomly, counts or takes from its clock, with their placeholders. */
const volatileValues: readonly (readonly [RegExp, string])[] = [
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
 * Converts a response to lines that can be compared individually: its warnings, and either each cause of a
 * rejection or each value of the object. Order and duplicates are ignored, because kube-apiserver iterates
 * over Go maps. Only the first line of a cause is used, because kube-apiserver follows it with a diff of its
 * internal structs.
 */
export function statementsOf({ status, warnings, body }: ApiResponse): ReadonlySet<string> {
  const causes = listOf(mapOf(body['details'])['causes']).map(mapOf);
  const rejection =
    causes.length === 0
      ? [`${status} ${textOf(body['message'])}`]
      : causes.map(({ field, message }) => `${status} ${textOf(field)}: ${textOf(message)}`);
  const lines = [
    ...(status < 300 ? valuesOf(body, '') : rejection),
    ...warnings.flatMap((each) => each.split(/, (?=299 - )/)),
  ];
  return new Set(lines.map((line) => maskVolatile(line.split('\n')[0]!)));
}

/** Most lines recur in every response, and masking them dominates the CPU time of a comparison. */
const maskedLines = new Map<string, string>();
const maskedLinesMax = 50_000;

export function maskVolatile(line: string): string {
  let masked = maskedLines.get(line);
  if (masked === undefined) {
    if (maskedLines.size === maskedLinesMax) maskedLines.clear();
    masked = volatileValues.reduce((text, [pattern, name]) => text.replace(pattern, name), line);
    maskedLines.set(line, masked);
  }
  return masked;
}

/** Returns a line such as `.spec.ports.0.port = 80` for each leaf of `value`, prefixed with `path`. */
export function valuesOf(value: unknown, path: string): readonly string[] {
  // drydock has its own column descriptions.
  if (path.startsWith('.columnDefinitions.') && path.endsWith('.description')) return [];
  const entries = isMap(value) || Array.isArray(value) ? Object.entries(value) : [];
  if (entries.length === 0) return [`${path} = ${JSON.stringify(value)}`];
  // Managed fields entries are sorted by time, so they are identified by manager instead of index.
  const nameOf = (key: string, item: unknown): string =>
    path.endsWith('.managedFields')
      ? ['manager', 'operation', 'subresource'].map((name) => textOf(mapOf(item)[name])).join('')
      : key;
  return entries.flatMap(([key, item]) => valuesOf(item, `${path}.${nameOf(key, item)}`));
}
