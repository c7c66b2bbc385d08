import { compareStrings } from '../../base/order.ts';
import { mapOf } from '../formats/json.ts';
import type { Json } from '../meta/discovery.ts';
import type { ServedResource } from '../meta/resource.ts';
import { customKindNames, customKinds } from './custom-kinds.ts';
import { v2, v3 } from './dialect.ts';
import type { Dialect } from './dialect.ts';
import { withExtensionSchemas } from './extension-schemas.ts';
import type { ExtensionSchemas } from './extension-schemas.ts';
import { groupVersionPath } from './names.ts';
import { operationsOf } from './operations.ts';
import type { Outline, Part } from './outline.ts';
import { rootDocument } from './root-documents.ts';
import { builtinSchemasOf } from './schemas.ts';

/**
 * This directory builds the OpenAPI documents. They are derived from the served resources and the schema, so
 * they cannot disagree with either. They contain what clients depend on: kinds, fields, merge strategies, and
 * the name, kind, action and parameters of each operation. kubectl leaves validation to the server if the
 * PATCH operation of a kind has the `fieldValidation` parameter.
 */

/**
 * Returns the document paths below /openapi/v3: `api/v1`, `apis/GROUP/VERSION`, and the discovery endpoints.
 * A custom group has no `apis/GROUP` document.
 */
export function openApiV3Paths(resources: readonly ServedResource[]): readonly string[] {
  const groups = resources.filter((one) => one.group !== '' && one.isCustom !== true);
  const paths = [
    '.well-known/openid-configuration',
    'api',
    'apis',
    'openid/v1/jwks',
    'version',
    ...groups.map(({ group }) => `apis/${group}`),
    ...resources.map(groupVersionPath),
  ];
  return [...new Set(paths)].toSorted(compareStrings);
}

/** Returns the response to GET /openapi/v3/PATH. `served` lists the resources of that group version. */
export function openApiV3Document(served: readonly ServedResource[], path: string): Outline | undefined {
  const root = rootDocument(path);
  if (root !== undefined)
    return { paths: [{ build: () => root.paths }], schemas: [{ build: () => root.schemas }] };
  return served.length === 0 ? undefined : outlineOf(served, v3, () => builtinSchemasOf(served, v3));
}

/**
 * Returns the response to GET /openapi/v2: one document with all groups, including those of extension API
 * servers.
 */
export function openApiV2(
  resources: readonly ServedResource[],
  extensions: readonly ExtensionSchemas[] = [],
): Outline {
  const extensionPaths = new Set(extensions.map(groupVersionPath));
  const own = resources.filter((resource) => !extensionPaths.has(groupVersionPath(resource)));
  const builtin = { definitions: builtinSchemasOf(own, v2) };
  const merged = withExtensionSchemas(builtin, extensions, new Set(own.flatMap(customKindNames)));
  const { paths, schemas } = outlineOf(own, v2, () => mapOf(merged['definitions']));
  return { paths: [...paths, { build: () => mapOf(merged['paths']) }], schemas };
}

/** `sharedSchemas` returns all schemas except those of custom kinds, and takes precedence over them. */
function outlineOf(served: readonly ServedResource[], dialect: Dialect, sharedSchemas: () => Json): Outline {
  // Sorted, because servers add definitions in different orders but must agree on a document's hash.
  const byPath = new Map(served.map((one) => [`${groupVersionPath(one)}/${one.resource}`, one]));
  const resources = [...byPath].toSorted(([a], [b]) => compareStrings(a, b)).map(([, one]) => one);
  const schemas: Part[] = [{ build: sharedSchemas }];
  const taken = new Set(Object.keys(sharedSchemas()));
  for (const resource of resources) {
    const names = customKindNames(resource);
    const free = names.filter((name) => !taken.has(name));
    if (free.length === 0) continue;
    for (const name of free) taken.add(name);
    const part = customKindsPart(resource, free, dialect);
    schemas.push(free.length === names.length ? { ...part, resource } : part);
  }
  return { paths: resources.map((resource) => operationsPart(resource, dialect)), schemas };
}

// These parts outlive their outline. A closure in `outlineOf` would retain its variables.

function operationsPart(resource: ServedResource, dialect: Dialect): Part {
  return { resource, build: () => operationsOf([resource], dialect) };
}

function customKindsPart(resource: ServedResource, names: readonly string[], dialect: Dialect): Part {
  return {
    build: () => Object.fromEntries(customKinds(resource, dialect).filter(([name]) => names.includes(name))),
  };
}
