import { validateManifest } from '../../src/api/manifests/manifest-check.ts';
import { manifestsIn, parseManifests, type ManifestError } from '../../src/api/manifests/manifest.ts';
import type { YamlPath } from '../../src/api/manifests/yaml-positions.ts';
import type { ApiObject, NewObject } from '../../src/api/types/meta.ts';
import { err, ok, type Result } from '../../src/base/result.ts';
import { creatableKinds } from './create-objects.ts';

/** Reads a file by its path relative to the scenario. @throws an Error with the cause and a remedy */
export type ReadFile = (path: string) => string;

/** An item of `objects`: a file reference or an inline object. */
export type RawObject = { readonly file: string } | NewObject<ApiObject>;

/** Namespaces that every cluster starts with. */
const builtinNamespaces = ['default', 'kube-system', 'kube-public', 'kube-node-lease'];

/**
 * Reads and validates a scenario's objects, in creation order. Errors include the file and line. `directory`
 * is the scenario's directory, and `locate` returns the file and line of a path in the scenario.
 */
export function readObjects(
  items: readonly RawObject[],
  directory: string,
  readFile: ReadFile,
  locate: (path: YamlPath) => string,
): { readonly objects: readonly NewObject<ApiObject>[]; readonly errors: readonly ObjectError[] } {
  const seen = new Set<string>();
  const namespaces = new Set(builtinNamespaces);
  const check = (object: NewObject<ApiObject>): ManifestError | undefined =>
    validateManifest(object, creatableKinds, 'a scenario') ?? findConflict(object, seen, namespaces);
  const objects: NewObject<ApiObject>[] = [];
  const errors: ObjectError[] = [];
  for (const [i, item] of items.entries()) {
    const found =
      'file' in item ? readManifest(item.file, directory, readFile, check) : inline(item, i, check, locate);
    if (found.ok) objects.push(...found.value);
    else {
      const hasLocation = !('file' in item) || found.error.startsWith(`${directory}${item.file}:`);
      errors.push({
        path: ['objects', i],
        text: hasLocation ? found.error : `${locate(['objects', i])}: ${found.error}`,
      });
    }
  }
  return { objects, errors };
}

export interface ObjectError {
  /** The item's path in the scenario. `text` may refer to a line of another file. */
  readonly path: YamlPath;
  readonly text: string;
}

type Check = (object: NewObject<ApiObject>) => ManifestError | undefined;

function readManifest(
  path: string,
  directory: string,
  readFile: ReadFile,
  check: Check,
): Result<NewObject<ApiObject>[], string> {
  let text: string;
  try {
    text = readFile(path);
  } catch (error) {
    return err((error as Error).message);
  }
  const parsed = parseManifests(text, `${directory}${path}`, check);
  if (!parsed.ok || parsed.value.length > 0) return parsed;
  return err(
    `${directory}${path} contains no objects; put one Kubernetes object in each of its YAML documents`,
  );
}

function inline(
  item: NewObject<ApiObject>,
  index: number,
  check: Check,
  locate: (path: YamlPath) => string,
): Result<NewObject<ApiObject>[], string> {
  const found = manifestsIn(item, locate(['objects', index]), ['objects', index]);
  if (!found.ok) return found;
  for (const { object, path } of found.value) {
    const error = check(object);
    if (error !== undefined) return err(`${locate([...path, ...error.path])}: ${error.message}`);
  }
  return ok(found.value.map(({ object }) => object));
}

/** Checks an object against the earlier ones for duplicates and missing namespaces, then records it. */
function findConflict(
  { kind, metadata }: NewObject<ApiObject>,
  seen: Set<string>,
  namespaces: Set<string>,
): ManifestError | undefined {
  const { name } = metadata;
  const namespaced = creatableKinds.some((one) => one.kind === kind && one.namespaced);
  const namespace = namespaced ? (metadata.namespace ?? 'default') : '';
  if (namespaced && !namespaces.has(namespace)) {
    const why = `namespace ${namespace} does not exist yet; put a Namespace ${namespace} before it in \`objects\``;
    return { path: ['metadata', 'namespace'], message: `${kind} ${name}: ${why}` };
  }
  if (name === undefined) return undefined;
  const key = `${kind} ${namespace}/${name}`;
  if (seen.has(key)) {
    return { path: ['metadata', 'name'], message: `${kind} ${name} is defined twice; rename or remove one` };
  }
  seen.add(key);
  if (kind === 'Namespace') namespaces.add(name);
  return undefined;
}
