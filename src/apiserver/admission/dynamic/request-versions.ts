import { apiVersionOf } from '../../../api/meta/resource.ts';
import type { Resource } from '../../../api/meta/resource.ts';
import type { ApiObject } from '../../../api/types/meta.ts';
import type { AdmissionContext, AdmissionRequest } from '../admission.ts';

/** A request as those see it who know another version of its kind (matchPolicy Equivalent). Rejects with ApiError. */
export async function inVersion<R extends AdmissionRequest>(
  { registries }: Pick<AdmissionContext, 'registries'>,
  request: R,
  version: Resource,
): Promise<R> {
  if (version === request.resource) return request;
  const { object, old, resource } = request;
  // What is sent to a subresource has a version of its own.
  const isWhole = (object ?? old)?.apiVersion === apiVersionOf(resource);
  return {
    ...request,
    resource: version,
    requested: resource,
    ...(object !== undefined && isWhole && { object: await registries.convert(object, resource, version) }),
    ...(old !== undefined && isWhole && { old: await registries.convert(old, resource, version) }),
  };
}

/** What somebody made of the object that `inVersion` showed him, as the request has it. */
export function asRequested(
  { registries }: Pick<AdmissionContext, 'registries'>,
  object: ApiObject,
  { resource, requested = resource }: AdmissionRequest,
): Promise<ApiObject> {
  return registries.convert(object, resource, requested);
}
