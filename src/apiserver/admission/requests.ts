import { forbidden } from '../../api/meta/errors.ts';
import { mapOf } from '../../api/formats/json.ts';
import type { JsonMap } from '../../api/formats/json.ts';
import type { ApiError } from '../../api/meta/status.ts';
import type { ApiObject } from '../../api/types/meta.ts';
import type { AdmissionRequest } from './admission.ts';

/** Whether a request is about objects of a resource themselves, not what hangs below them. */
export function isAbout(request: AdmissionRequest, group: string, name: string): boolean {
  const { resource, subresource } = request;
  return subresource === '' && resource.resource === name && resource.group === group;
}

/** Whether it makes a pod. */
export function makesPod(request: AdmissionRequest): boolean {
  return request.operation === 'CREATE' && isAbout(request, '', 'pods');
}

/** An object's `spec`; empty where there is no object, or it has none. */
export function specOf(object: unknown): JsonMap {
  return mapOf(mapOf(object)['spec']);
}

/** 403 for what was asked: `pods "web" is forbidden: ` and why. */
export function refusal({ resource, name }: AdmissionRequest, why: string): ApiError {
  return forbidden(resource, name, why);
}

/** A changed object in canonical form; what is no object of the resource itself (a Binding) stays as it is. */
export function defaulted({ resource }: AdmissionRequest, object: ApiObject): ApiObject {
  return object.kind === resource.kind ? resource.strategy.applyDefaults(object) : object;
}
