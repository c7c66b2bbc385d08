import type { Json } from '../meta/discovery.ts';
import { reachableStructs } from '../schema/library.ts';
import { v3 } from './dialect.ts';
import { capitalized, componentName, methodGroup, tagOf } from './names.ts';
import { structSchema } from './schemas.ts';

interface RootDocument {
  readonly paths: Json;
  readonly schemas: Json;
}

/** An endpoint that serves no resources. */
interface RootEndpoint {
  readonly operationId: string;
  readonly tag: string;
  /** The schema type of the response. If absent, the response is a string. */
  readonly type?: string;
}

const rootEndpoints: Readonly<Record<string, RootEndpoint>> = {
  '.well-known/openid-configuration': {
    operationId: 'getServiceAccountIssuerOpenIDConfiguration',
    tag: 'WellKnown',
  },
  'openid/v1/jwks': { operationId: 'getServiceAccountIssuerOpenIDKeyset', tag: 'openid' },
  api: { operationId: 'getCoreAPIVersions', tag: 'core', type: 'meta/v1.APIVersions' },
  apis: { operationId: 'getAPIVersions', tag: 'apis', type: 'meta/v1.APIGroupList' },
  version: { operationId: 'getCodeVersion', tag: 'version' },
};

/**
 * Returns the document for a discovery path (`api`, `apis`, `apis/GROUP`, `version`, …), or undefined for a
 * path that has resources.
 */
export function rootDocument(path: string): RootDocument | undefined {
  const group = /^apis\/([^/]+)$/.exec(path)?.[1];
  const endpoint = group === undefined ? rootEndpoints[path] : groupEndpoint(group);
  if (endpoint === undefined) return undefined;
  const { operationId, tag, type } = endpoint;
  const schema: Json = type === undefined ? { type: 'string' } : { $ref: v3.refPrefix + componentName(type) };
  const get = {
    operationId,
    tags: [tag],
    responses: { '200': v3.response('OK', schema, ['application/json']) },
  };
  const structs = type === undefined ? [] : reachableStructs([type]);
  return {
    paths: { [`/${path}/`]: { get } },
    schemas: Object.fromEntries(
      structs.map((struct) => [componentName(struct.name), structSchema(struct, undefined, v3)]),
    ),
  };
}

function groupEndpoint(group: string): RootEndpoint {
  return {
    operationId: `get${capitalized(methodGroup(group))}APIGroup`,
    tag: tagOf({ group, version: '' }).slice(0, -1),
    type: 'meta/v1.APIGroup',
  };
}
