import { forbidden } from '../../api/meta/errors.ts';
import { mapOf } from '../../api/formats/json.ts';
import type { JsonMap } from '../../api/formats/json.ts';
import type { ApiError } from '../../api/meta/status.ts';
import type { ApiObject } from '../../api/types/meta.ts';
import type { AdmissionRequest } from './attributes.ts';

/** Reports whether the request is for the given resource itself, not for a subresource. */
export function isAbout(request: AdmissionRequest, group: string, name: string): boolean {
  const { resource, subresource } = request;
  return subresource === '' && resource.resource === name && resource.group === group;
}

/** Reports whether the request creates a pod. */
export function createsPod(request: AdmissionRequest): boolean {
  return request.operation === 'CREATE' && isAbout(request, '', 'pods');
}

/** Returns an object's `spec`, or an empty map if the object or its spec is missing. */
export function specOf(object: unknown): JsonMap {
  return mapOf(mapOf(object)['spec']);
}

/** Returns a 403 for the request, such as `pods "web" is forbidden: REASON`. */
export function forbiddenRequest({ resource, name }: AdmissionRequest, reason: string): ApiError {
  return forbidden(resource, name, reason);
}

/**
 * Applies defaults to a mutated object. An object of another kind, such as a Binding, is returned unchanged.
 */
export function defaulted({ resource }: AdmissionRequest, object: ApiObject): ApiObject {
  return object.kind === resource.kind ? resource.strategy.applyDefaults(object) : object;
}
