import { err, ok } from '../../base/result.ts';
import type { Result } from '../../base/result.ts';
import { isMap, mapOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';

/** A path of fields and map keys, resolved against a schema. */
export interface FieldPath {
  /** The path as errors print it: `spec.labels[a]`. */
  readonly text: string;
  readonly steps: readonly string[];
  /** The schema of the field that the path refers to. */
  readonly schema: JsonMap;
}

/**
 * Parses a path such as `.spec.labels['a']`. Brackets are accepted only with `allowsKeys`. Errors match
 * kube-apiserver.
 */
export function parseFieldPath(path: string, schema: JsonMap, allowsKeys = true): Result<FieldPath, string> {
  const tokens = path.match(/'(?:[^'\\]|\\[^])*'|[.[\]]|[^.[\]]+/g) ?? [];
  const steps: string[] = [];
  let text = '';
  let current = schema;
  for (let at = 0; at < tokens.length;) {
    const opening = tokens[at++]!;
    if (opening !== '.' && opening !== '[') return err(`expected [ or . but got: ${opening}`);
    if (opening === '[' && !allowsKeys) return err('array notation is not allowed');
    const token = tokens[at++];
    if (token === undefined) return err('unexpected end of JSON path');
    let name = token;
    if (opening === '[') {
      if (!/^'[^]*'$/.test(token) || token.length < 2)
        return err(`expected single quoted string but got ${token}`);
      name = token.slice(1, -1).replaceAll(/\\([^])/g, '$1');
    }
    const { properties, additionalProperties } = current;
    if (isMap(properties)) {
      text += `${text === '' ? '' : '.'}${name}`;
      if (!Object.hasOwn(properties, name)) return err('does not refer to a valid field');
      current = mapOf(properties[name]);
    } else if (additionalProperties !== undefined) {
      text += `[${name}]`;
      current = mapOf(additionalProperties);
    } else return err('does not refer to a valid field');
    steps.push(name);
    if (opening !== '[') continue;
    const closing = tokens[at++];
    if (closing === undefined) return err('unexpected end of JSON path');
    if (closing !== ']') return err(`expected ] but got ${closing}`);
  }
  return ok({ text, steps, schema: current });
}
