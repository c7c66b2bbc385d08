import { compareStrings } from '../../base/order.ts';
import type { Json } from '../meta/discovery.ts';
import type { ServedResource } from '../meta/resource.ts';
import { v2, v3 } from './dialect.ts';
import { withExtensionSchemas } from './extension-schemas.ts';
import type { ExtensionSchemas } from './extension-schemas.ts';
import { groupVersionPath } from './names.ts';
import { operationsOf } from './operations.ts';
import { rootDocument } from './root-documents.ts';
import { schemasOf } from './schemas.ts';

/**
 * This directory builds the OpenAPI documents. They are derived from the served resources and the schema, so
 * they cannot disagree with either. They contain what clients depend on: kinds, fields, merge strategies, and
 * the name, kind, action and parameters of each operation. kubectl leaves validation to the server if the
 * PATCH operation of a kind has the `fieldValidation` parameter.
 */

const info = { title: 'Kubernetes', version: 'unversioned' };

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
export function openApiV3Document(served: readonly ServedResource[], path: string): Json | undefined {
  const root = rootDocument(path);
  if (root === undefined && served.length === 0) return undefined;
  return {
    openapi: '3.0.0',
    info,
    paths: root?.paths ?? operationsOf(served, v3),
    components: { schemas: root?.schemas ?? schemasOf(served, v3) },
  };
}

/**
 * Returns the response to GET /openapi/v2: one document with all groups, including those of extension API
 * servers.
 */
export function openApiV2(
  resources: readonly ServedResource[],
  extensions: readonly ExtensionSchemas[] = [],
): Json {
  const extensionPaths = new Set(extensions.map(groupVersionPath));
  const own = resources.filter((resource) => !extensionPaths.has(groupVersionPath(resource)));
  const document = {
    swagger: '2.0',
    info,
    paths: operationsOf(own, v2),
    definitions: schemasOf(own, v2),
  };
  return extensions.length === 0 ? document : withExtensionSchemas(document, extensions);
}
