import { methodNotAllowed } from '../../api/meta/errors.ts';
import { mapOf, textOf } from '../../api/formats/json.ts';
import type { ServedResource } from '../../api/meta/resource.ts';
import { resourceInfo } from '../../api/schema/resource-info.ts';
import type { HttpServerRequest } from '../../platform/http.ts';
import { decodeBody, schemaTypeOf } from './body.ts';
import type { ResourceRequest } from './request-info.ts';

/** POST namespaces/NS/bindings, the legacy form of `pods/binding`. */
export const legacyBindings: ServedResource = resourceInfo('v1', 'bindings');

/**
 * Rewrites a legacy binding request as one for `pods/binding`. Returns undefined for any other request.
 * Throws ApiError.
 */
export function asPodBinding(request: HttpServerRequest, info: ResourceRequest): ResourceRequest | undefined {
  if (info.group !== '' || info.resource !== legacyBindings.resource) return undefined;
  if (info.verb !== 'create' || info.name !== undefined || info.namespace === undefined)
    throw methodNotAllowed();
  const { object } = decodeBody(request, schemaTypeOf(legacyBindings), 'Ignore');
  return {
    ...info,
    resource: 'pods',
    name: textOf(mapOf(object['metadata'])['name']),
    subresource: 'binding',
  };
}
