import { methodNotAllowed } from '../../api/meta/errors.ts';
import { mapOf, textOf } from '../../api/formats/json.ts';
import type { ServedResource } from '../../api/meta/resource.ts';
import { resourceInfo } from '../../api/schema/resource-info.ts';
import type { HttpServerRequest } from '../../platform/http.ts';
import { decodeBody, schemaTypeOf } from './body.ts';
import type { ResourceRequest } from './request-info.ts';

/** POST namespaces/NS/bindings: how pods were bound before `pods/binding`, and still can be. */
export const legacyBindings: ServedResource = resourceInfo('v1', 'bindings');

/** The same request as it is sent today; undefined when it is about something else. @throws ApiError */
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
