import { apiVersionOf } from '../../../api/meta/resource.ts';
import type { Resource } from '../../../api/meta/resource.ts';
import type { ApiObject } from '../../../api/types/meta.ts';
import { shareExactForm } from '../../storage/stored-value.ts';
import type { AdmissionContext } from '../plugin.ts';
import type { AdmissionRequest } from '../attributes.ts';

/**
 * Converts a request to an equivalent version of its resource (matchPolicy Equivalent). Rejects with
 * ApiError.
 */
export async function inVersion<R extends AdmissionRequest>(
  { registries }: Pick<AdmissionContext, 'registries'>,
  request: R,
  version: Resource,
): Promise<R> {
  if (version === request.resource) return request;
  const { object, old, resource } = request;
  // The body of a subresource request may have its own version, and is then not converted.
  const isWhole = (object ?? old)?.apiVersion === apiVersionOf(resource);
  return {
    ...request,
    resource: version,
    requested: resource,
    ...(object !== undefined && isWhole && { object: await registries.convert(object, resource, version) }),
    ...(old !== undefined &&
      isWhole && { old: shareExactForm(old, await registries.convert(old, resource, version)) }),
  };
}

/**
 * Converts a mutated object back to the version that the client requested. It is the inverse of `inVersion`.
 */
export function asRequested(
  { registries }: Pick<AdmissionContext, 'registries'>,
  object: ApiObject,
  { resource, requested = resource }: AdmissionRequest,
): Promise<ApiObject> {
  return registries.convert(object, resource, requested);
}
