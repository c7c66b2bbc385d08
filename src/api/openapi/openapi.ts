import { compareStrings } from '../../base/order.ts';
import type { Json } from '../meta/discovery.ts';
import type { ServedResource } from '../meta/resource.ts';
import { v2, v3 } from './spec-version.ts';
import { withForeignSchemas } from './foreign-schemas.ts';
import type { ForeignSchemas } from './foreign-schemas.ts';
import { groupVersionPath } from './names.ts';
import { operationsOf } from './operations.ts';
import { rootDocument } from './root-documents.ts';
import { schemasOf } from './schemas.ts';

/**
 * openapi/: the published description of the API, derived from the served resources and the schema, so that it cannot
 * disagree with either. It carries what clients act on: kinds, fields and how they merge, and for each operation its name, kind, action
 * and parameters. kubectl leaves validation to the server when the PATCH of a kind has `fieldValidation`.
 */

const info = { title: 'Kubernetes', version: 'unversioned' };

/**
 * The documents of /openapi/v3, as paths below it: `api/v1`, `apis/GROUP/VERSION`, and those about discovery itself. A group that
 * clients define has none of its own.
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

/** GET /openapi/v3/PATH. `served` is what that group and version serve. */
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

/** GET /openapi/v2: all groups in one document, and those of other servers as these describe them. */
export function openApiV2(
  resources: readonly ServedResource[],
  foreign: readonly ForeignSchemas[] = [],
): Json {
  const elsewhere = new Set(foreign.map(groupVersionPath));
  const own = resources.filter((resource) => !elsewhere.has(groupVersionPath(resource)));
  const document = {
    swagger: '2.0',
    info,
    paths: operationsOf(own, v2),
    definitions: schemasOf(own, v2),
  };
  return foreign.length === 0 ? document : withForeignSchemas(document, foreign);
}
