import { isMap } from '../formats/json.ts';
import { resolveAmbiguities } from '../yaml/ambiguous-scalars.ts';
import { readDocuments } from '../yaml/document.ts';
import { lineOf, type YamlPath } from '../yaml/node.ts';
import { err, ok } from '../../base/result.ts';
import type { Result } from '../../base/result.ts';
import { roundingProblem } from '../formats/rounded-integers.ts';
import { isKnownType, structNamed } from '../schema/library.ts';
import type { ApiObject, NewObject } from '../types/meta.ts';

/** The maximum number of documents in a manifest file. Guards against YAML that expands. */
const documentsMax = 10_000;
/** An error in an object, with the path of the offending field. */
export interface ManifestError {
  readonly path: YamlPath;
  readonly message: string;
}

/**
 * Parses YAML documents or JSON and returns the objects in file order, with Lists flattened. `check` can
 * reject each object. An error is a single message with the file, the line and a remedy.
 */
export function parseManifests(
  text: string,
  file: string,
  check: (object: NewObject<ApiObject>) => ManifestError | undefined = () => undefined,
): Result<NewObject<ApiObject>[], string> {
  const found = parseLocatedManifests(text, file);
  if (!found.ok) return found;
  for (const { object, locate } of found.value) {
    const error = check(object);
    if (error !== undefined) return err(`${locate(error.path)}: ${error.message}`);
  }
  return ok(found.value.map(({ object }) => object));
}

export interface LocatedObject {
  readonly object: NewObject<ApiObject>;
  /** Returns the file and line of a field of the object, such as `web.yaml:12`. */
  readonly locate: (path: YamlPath) => string;
}

/**
 * Like `parseManifests`, but also returns where each object is. With `onDuplicateKey`, a repeated key is
 * reported there and its last value wins, as in Helm. Otherwise it is an error.
 */
export function parseLocatedManifests(
  text: string,
  file: string,
  onDuplicateKey?: (location: string) => void,
): Result<LocatedObject[], string> {
  const read = readDocuments(text, 'kubernetes', {
    onDuplicate: onDuplicateKey && ((_, line) => onDuplicateKey(`${file}:${line}`)),
  });
  if (!read.ok) return err(`${file}:${read.error.line}: ${read.error.message}`);
  const documents = read.value;
  if (documents.length > documentsMax) {
    return err(`${file}: holds more than ${documentsMax} documents; split it into several files`);
  }
  const objects: LocatedObject[] = [];
  for (const { root, value, rounded } of documents) {
    const locate = (path: YamlPath): string => `${file}:${lineOf(root, path)}`;
    const found = manifestsIn(value, locate([]));
    if (!found.ok) return found;
    // In a List it is not known which item has the integers, so one CustomResourceDefinition exempts all
    // items.
    const losses = found.value.map(({ object }) => roundingProblem(rounded, object.kind));
    if (losses.length > 0 && !losses.includes(undefined)) return err(`${locate([])}: ${losses[0]}`);
    for (const { object, path } of found.value) {
      objects.push({ object, locate: (field) => locate([...path, ...field]) });
    }
  }
  return ok(objects);
}

/** An object and its path within its document. */
export interface Manifest {
  readonly object: NewObject<ApiObject>;
  readonly path: YamlPath;
}

/** Returns the object that `value` is, or the items if it is a List. `location` prefixes error messages. */
export function manifestsIn(
  value: unknown,
  location: string,
  path: YamlPath = [],
): Result<Manifest[], string> {
  if (!isMap(value)) {
    return err(
      `${location}: expected an object with apiVersion, kind and metadata; remove this document or complete it`,
    );
  }
  for (const field of ['apiVersion', 'kind'] as const) {
    if (typeof value[field] !== 'string' || value[field] === '') {
      const example = field === 'apiVersion' ? '`apiVersion: v1`' : '`kind: Pod`';
      return err(`${location}: the object has no ${field}; add one, such as ${example}`);
    }
  }
  const kind = String(value['kind']);
  if (kind.endsWith('List') && Array.isArray(value['items'])) {
    const manifests: Manifest[] = [];
    for (const [index, item] of value['items'].entries()) {
      const found = manifestsIn(item, `${location} (item ${index + 1})`, [...path, 'items', index]);
      if (!found.ok) return found;
      manifests.push(...found.value);
    }
    return ok(manifests);
  }
  const type = `${String(value['apiVersion'])}.${kind}`;
  resolveAmbiguities(value, isKnownType(type) ? structNamed(type) : undefined);
  const metadata = value['metadata'];
  const name = isMap(metadata) ? metadata['name'] : undefined;
  if (typeof name === 'number' || typeof name === 'boolean') {
    return err(`${location}: the ${kind}'s metadata.name is ${name}; put it in quotes, since a name is text`);
  }
  if (!isMap(metadata) || (!isName(metadata['name']) && !isName(metadata['generateName']))) {
    return err(`${location}: the ${kind} has no metadata.name; add one, such as \`metadata: { name: web }\``);
  }
  return ok([{ object: value as unknown as NewObject<ApiObject>, path }]);
}

function isName(value: unknown): boolean {
  return typeof value === 'string' && value !== '';
}
