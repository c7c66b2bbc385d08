import protobuf from 'protobufjs';

import { UserError } from '../../base/user-error.ts';
import { parseConstants, parseTypes, type GoConstant, type GoType } from './go-declarations.ts';
import { documentName, type SourceTree } from './source-tree.ts';
import { builtinTypes, importPaths, internalTypes } from './supplements.ts';

export interface OpenApiSchema {
  readonly properties?: Readonly<Record<string, OpenApiSchema>>;
  readonly required?: readonly string[];
  readonly default?: unknown;
  readonly 'x-kubernetes-patch-strategy'?: string;
  readonly 'x-kubernetes-patch-merge-key'?: string;
  readonly 'x-kubernetes-list-type'?: string;
  readonly 'x-kubernetes-list-map-keys'?: readonly string[];
}

/**
 * A type as three sources describe it. OpenAPI has required fields, defaults and merge rules, and the .proto
 * file has field numbers. Only the Go declaration has pointers, `omitempty`, embedding and enum values, which
 * determine the encoded bytes and the validation.
 */
export interface ApiType extends GoType {
  /** Undefined if OpenAPI omits the type, as it does for request options and embedded structs. */
  readonly schema: OpenApiSchema | undefined;
  /** Protobuf field numbers by lowercase field name. Undefined if the type is not a message. */
  readonly numbers: ReadonlyMap<string, number> | undefined;
}

export interface ApiPackage {
  /** Such as `v1`, `apps/v1`, `meta/v1` or `runtime`. */
  readonly groupVersion: string;
  readonly importPath: string;
  readonly types: ReadonlyMap<string, ApiType>;
  readonly constants: readonly GoConstant[];
}

/** Loads the types of the served group versions, and of those among `all` that they import. */
export function loadPackages(
  tree: SourceTree,
  served: readonly string[],
  all: readonly string[],
): readonly ApiPackage[] {
  // The shared packages come after the served ones, whose documents contain their schemas.
  const schemas = new Map<string, OpenApiSchema>();
  const packages: ApiPackage[] = [];
  const needed = new Set([...served, 'meta/v1', 'runtime']);
  for (const groupVersion of needed) {
    if (all.includes(groupVersion)) {
      for (const [name, schema] of readSchemas(tree, groupVersion)) schemas.set(name, schema);
    }
    const loaded = loadPackage(tree, groupVersion, schemas);
    packages.push(loaded);
    // A stable type can have a feature-gated field whose type is in an alpha version.
    const imported = new Set(
      [...loaded.types.values()].flatMap(({ imports }) => Array.from(imports.values())),
    );
    for (const other of all) if (imported.has(importPathOf(other))) needed.add(other);
  }
  return packages;
}

function readSchemas(tree: SourceTree, groupVersion: string): readonly [string, OpenApiSchema][] {
  return tree.read(`api/openapi-spec/v3/${documentName(groupVersion)}_openapi.json`, (text) => {
    const { components } = JSON.parse(text) as { components: { schemas: Record<string, OpenApiSchema> } };
    return Object.entries(components.schemas);
  });
}

function importPathOf(groupVersion: string): string {
  return (
    importPaths[groupVersion] ??
    `k8s.io/api/${groupVersion === 'v1' ? 'core/v1' : groupVersion.replace(/\..*\//, '/')}`
  );
}

function loadPackage(
  tree: SourceTree,
  groupVersion: string,
  schemas: ReadonlyMap<string, OpenApiSchema>,
): ApiPackage {
  const importPath = importPathOf(groupVersion);
  const directory = `staging/src/${importPath}`;
  const messages = tree.read(`${directory}/generated.proto`, parseMessages);
  const isApiType = (name: string): boolean =>
    !(`${importPath}.${name}` in builtinTypes) && !internalTypes.has(`${groupVersion}.${name}`);
  const declarations: GoType[] = [];
  const constants: GoConstant[] = [];
  for (const file of tree.list(directory)) {
    if (!file.endsWith('.go') || /generated|_test\.go$/.test(file)) continue;
    const isWanted = (name: string): boolean =>
      isApiType(name) && (file.startsWith('types') || messages.has(name));
    tree.read(`${directory}/${file}`, (source) => {
      declarations.push(...parseTypes(source, isWanted));
      constants.push(...parseConstants(source));
    });
  }
  const schemaPrefix = importPath.replace('k8s.io', 'io.k8s').replaceAll('/', '.');
  const types = new Map<string, ApiType>();
  for (const declaration of declarations) {
    const { name } = declaration;
    types.set(name, {
      ...declaration,
      schema: schemas.get(`${schemaPrefix}.${name}`),
      numbers: messages.get(name),
    });
  }
  const missing = [...messages.keys()].find((name) => isApiType(name) && !types.has(name));
  if (missing !== undefined)
    throw new UserError(`failed to read ${directory}: the message ${missing} has no Go declaration`);
  return { groupVersion, importPath, types, constants };
}

function parseMessages(text: string): ReadonlyMap<string, ReadonlyMap<string, number>> {
  const { root, package: name } = protobuf.parse(text, { keepCase: true });
  if (name === undefined) throw new Error('it declares no package');
  return new Map(
    root
      .define(name)
      .nestedArray.filter((one) => one instanceof protobuf.Type)
      .map((message) => [
        message.name,
        new Map(message.fieldsArray.map((field) => [field.name.toLowerCase(), field.id])),
      ]),
  );
}
