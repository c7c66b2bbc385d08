/**
 * Unquoted text such as `yes`, `n` or `1_000` is a string in YAML 1.2, but a boolean or a number to Kubernetes.
 * Files that rely on either reading must work, so in an object from a file, the type of the field decides. That
 * type may come from a CustomResourceDefinition in another file, so it is applied after parsing.
 */

import { structNamed } from '../schema/library.ts';
import type { FieldType, Struct } from '../schema/schema.ts';
import type { YamlPath, YamlScalar } from './node.ts';
import { resolvePlain } from './scalars.ts';

/** The text of ambiguous scalars, by their list or map and their key. */
const ambiguities = new WeakMap<object, Map<string, string>>();

export function recordAmbiguity(
  parent: object,
  key: string | number,
  { text, isPlain, tag }: YamlScalar,
): void {
  if (
    isPlain &&
    tag === '' &&
    resolvePlain(text, 'kubernetes') !== text &&
    resolvePlain(text, 'core') === text
  )
    ambiguities.set(parent, (ambiguities.get(parent) ?? new Map<string, string>()).set(String(key), text));
  else ambiguities.get(parent)?.delete(String(key));
}

/**
 * Gives each ambiguous scalar in `value` the type of its field, in place. A field without a type keeps the reading
 * of its file's dialect. `value` must be the parser's result or a part of it, not a copy. `fieldPathOf` maps a
 * path in `value` to one in the object. Returns the paths of the scalars that are strings, unlike in Kubernetes.
 */
export function resolveAmbiguities(
  value: unknown,
  schema: Struct | undefined,
  fieldPathOf = (path: YamlPath): YamlPath => path,
): readonly YamlPath[] {
  const strings: YamlPath[] = [];
  function visit(node: object, path: YamlPath): void {
    const parent = node as Record<string, unknown>;
    const pathOf = (key: string): YamlPath => [...path, Array.isArray(node) ? Number(key) : key];
    for (const [key, text] of ambiguities.get(node) ?? []) {
      if (typeof parent[key] === 'object') continue;
      parent[key] = readAs(text, findType(schema, fieldPathOf(pathOf(key)))) ?? parent[key];
      if (parent[key] === text) strings.push(pathOf(key));
    }
    for (const [key, item] of Object.entries(parent))
      if (typeof item === 'object' && item !== null) visit(item, pathOf(key));
  }
  if (typeof value === 'object' && value !== null) visit(value, []);
  return strings;
}

function readAs(text: string, type: FieldType | undefined): unknown {
  const scalar = type?.kind === 'scalar' ? type.scalar : type?.kind === 'variant' ? 'bool' : 'any';
  if (scalar === 'any' || scalar === 'raw') return undefined;
  const value = resolvePlain(text, 'kubernetes');
  if (typeof value === 'boolean') return scalar === 'bool' ? value : text;
  return scalar === 'string' || scalar === 'bytes' || typeof value === 'bigint' ? text : value;
}

function findType(schema: Struct | undefined, [first, ...steps]: YamlPath): FieldType | undefined {
  const name = 'meta/v1.ObjectMeta';
  let type: FieldType | undefined =
    first === 'metadata'
      ? { kind: 'struct', name, struct: structNamed(name) }
      : schema?.byName.get(String(first))?.type;
  for (const step of steps) {
    if (type === undefined || type.kind === 'scalar') return undefined;
    if (type.kind === 'list' || type.kind === 'map') type = type.element;
    else type = (type.kind === 'variant' ? type.object : type).struct.byName.get(String(step))?.type;
  }
  return type;
}
