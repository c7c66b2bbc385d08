import { readDocuments } from '../../src/api/yaml/document.ts';
import { lineOf, type YamlPath } from '../../src/api/yaml/node.ts';
import { isMap, mapOf } from '../../src/api/formats/json.ts';
import { err, ok, type Result } from '../../src/base/result.ts';
import { operationSchema } from '../scenario/controller-run/test-controller.ts';
import { objectSchema } from '../cluster/input/schema.ts';
import type { ObjectCatalog } from '../manifests/object-catalog.ts';
import { compileSchema, schemaErrors } from '../scenario/schema-errors.ts';
import type { Change, Operation } from '../scenario/controller-run/controller-test.ts';
import { appliedBy, changeScope, prepareOperation } from '../scenario/controller-run/prepare-test.ts';

const changesMax = 100;

/**
 * Parses a file of changes: a YAML list, or several documents. Each change is a manifest, an operation, or a list
 * of them. `resolve` finds a path that is relative to the file. An error has the file and line.
 */
export function parseChanges(
  text: string,
  file: string,
  catalog: ObjectCatalog,
  resolve: (path: string) => string,
  namespace: string | undefined,
): Result<readonly Change[], string> {
  const documents = readDocuments(text, 'scenario');
  if (!documents.ok) return err(`${file}:${documents.error.line}: ${documents.error.message}`);
  const validate = compileSchema(objectSchema({ change: operationSchema }));
  const changes: Change[] = [];
  for (const { root, value } of documents.value) {
    for (const [item, itemPath] of itemsOf(value, [])) {
      const change: Operation[] = [];
      for (const [written, path] of itemsOf(item, itemPath)) {
        const isManifest = isMap(written) && 'kind' in written;
        const locate = (field: YamlPath): string => `${file}:${lineOf(root, [...path, ...field])}`;
        const operation = isManifest ? { apply: written } : mapOf(written);
        if (!validate({ change: isMap(written) ? operation : written }))
          return err(`${locate([])}: ${schemaErrors(validate.errors ?? [])[0]!.message}`);
        const complete = withDefaults(operation, catalog, resolve, namespace);
        const key = isManifest ? [] : Object.keys(operation);
        const prepared = prepareOperation(complete, changeScope(catalog), (field) =>
          locate([...key, ...field]),
        );
        if (!prepared.ok) return err(`${locate([])}: the change ${prepared.error}`);
        // Files are inlined, so that a test is self-contained.
        change.push(
          ...('apply' in complete
            ? appliedBy([prepared.value]).map(({ object }) => ({ apply: object }))
            : [complete]),
        );
      }
      if (change.length > 0) changes.push(change);
    }
  }
  if (changes.length > changesMax)
    return err(`${file}: has ${changes.length} changes; test at most ${changesMax} at a time`);
  return changes.length > 0
    ? ok(changes)
    : err(`${file}: has no changes; write a list such as \`- delete: {database: db}\``);
}

function itemsOf(value: unknown, path: YamlPath): readonly (readonly [unknown, YamlPath])[] {
  return Array.isArray(value) ? value.map((item, i) => [item, [...path, i]]) : [[value, path]];
}

/** Resolves a file's path. An object without a namespace is in that of the manifest with its kind and name. */
function withDefaults(
  operation: Operation,
  catalog: ObjectCatalog,
  resolve: (path: string) => string,
  namespace: string | undefined,
): Operation {
  const [verb, written] = Object.entries(operation)[0]!;
  const value = mapOf(written);
  const scope = namespace === undefined ? {} : { namespace };
  if (verb === 'apply' && typeof value['file'] === 'string')
    return { apply: { ...scope, ...value, file: resolve(value['file']) } };
  // A copy would lose the parser's record of ambiguous scalars.
  if (verb === 'apply')
    return { apply: Object.assign(value, { metadata: { ...scope, ...mapOf(value['metadata']) } }) };
  for (const [word, name] of Object.entries(value)) {
    const resource = word === 'namespace' ? undefined : catalog.kinds.named(word);
    if (resource?.namespaced !== true) continue;
    const defined = catalog.versions.findLast(
      ({ object }) => object.kind === resource.kind && object.metadata.name === name,
    );
    const found = defined?.object.metadata.namespace ?? namespace ?? 'default';
    return found === 'default' ? operation : { [verb]: { ...value, namespace: value['namespace'] ?? found } };
  }
  return operation;
}
