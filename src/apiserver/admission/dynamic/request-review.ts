import type { JsonMap } from '../../../api/formats/json.ts';
import type { Resource } from '../../../api/meta/resource.ts';
import type { DeleteOptions } from '../../requests/delete-options.ts';
import { exactOf } from '../../storage/stored-value.ts';
import type { AdmissionRequest, ObjectRequest } from '../attributes.ts';

/** Returns the admission/v1 AdmissionRequest for webhooks and expressions, without uid and objects. */
export function reviewOf(request: AdmissionRequest): JsonMap {
  const { operation, resource, requested = resource, subresource, name } = request;
  const isNamespace = resource.group === '' && resource.resource === 'namespaces';
  const namespace = isNamespace && isNamed(request) ? name : request.namespace;
  const { dryRun, user, query } = request;
  const optionsKind = {
    CREATE: 'CreateOptions',
    UPDATE: 'UpdateOptions',
    DELETE: 'DeleteOptions',
    CONNECT: '',
  };
  return {
    kind: kindOf(request, resource),
    resource: groupVersionResourceOf(resource),
    ...(subresource !== '' && { subResource: subresource }),
    requestKind: kindOf(request, requested),
    requestResource: groupVersionResourceOf(requested),
    ...(subresource !== '' && { requestSubResource: subresource }),
    // In Kubernetes, a generated name does not exist yet at this point.
    ...(isNamed(request) && { name }),
    ...(namespace !== undefined && { namespace }),
    operation,
    userInfo: {
      username: user.name,
      ...(user.uid !== '' && { uid: user.uid }),
      groups: user.groups,
      ...(Object.keys(user.extra).length > 0 && { extra: user.extra }),
    },
    dryRun,
    options:
      operation === 'CONNECT'
        ? null
        : {
            kind: optionsKind[operation],
            apiVersion: 'meta.k8s.io/v1',
            ...(dryRun && { dryRun: ['All'] }),
            ...(request.deletion === undefined ? writeOptionsIn(query) : optionsOf(request.deletion)),
          },
  };
}

/** Returns only the options that the client sent, without defaults. */
function writeOptionsIn(query: URLSearchParams | undefined): JsonMap {
  const sent = ['fieldManager', 'fieldValidation'].map((name) => [name, query?.get(name) ?? ''] as const);
  return Object.fromEntries(sent.filter(([, value]) => value !== ''));
}

function optionsOf(deletion: DeleteOptions): JsonMap {
  const { gracePeriodSeconds, propagationPolicy, orphanDependents, uid, resourceVersion } = deletion;
  const preconditions = {
    ...(uid !== undefined && { uid }),
    ...(resourceVersion !== undefined && { resourceVersion }),
  };
  return {
    ...(gracePeriodSeconds !== undefined && { gracePeriodSeconds }),
    ...(Object.keys(preconditions).length > 0 && { preconditions }),
    ...(orphanDependents === undefined ? propagationPolicy && { propagationPolicy } : { orphanDependents }),
  };
}

function groupVersionResourceOf({ group, version, resource }: Resource): JsonMap {
  return { group, version, resource };
}

/** Returns the kind of the request's object. The body of a subresource request may have its own kind. */
function kindOf({ operation, object, subresource }: AdmissionRequest, resource: Resource): JsonMap {
  const isSent =
    subresource === 'scale' || (subresource !== '' && (operation === 'CREATE' || operation === 'CONNECT'));
  const sent = isSent ? object : undefined;
  if (sent?.kind === undefined)
    return { group: resource.group, version: resource.version, kind: resource.kind };
  const [version = '', group = ''] = sent.apiVersion.split('/').toReversed();
  return { group, version, kind: sent.kind };
}

/**
 * Returns the object for the review. Mutating plugins see a new object without its generated name, UID and
 * creation time, because Kubernetes assigns those after mutation.
 */
export function reviewedObject(request: AdmissionRequest): JsonMap | null {
  const { object } = request;
  if (object === undefined) return null;
  if (!isMutatingCreate(request)) return exactOf(object, request.old) as unknown as JsonMap;
  const { name, uid: _uid, creationTimestamp: _time, ...metadata } = object.metadata;
  return { ...object, metadata: isNamed(request) ? { name, ...metadata } : metadata };
}

export function reviewedOldObject({ old }: AdmissionRequest): JsonMap | null {
  return old === undefined ? null : (exactOf(old) as unknown as JsonMap);
}

/** Returns false during the mutation of a new object whose name the server generated. */
export function isNamed(request: AdmissionRequest): boolean {
  if (!isMutatingCreate(request)) return true;
  const { name, generateName } = request.object.metadata;
  return name === request.name || generateName !== request.name;
}

function isMutatingCreate(request: AdmissionRequest): request is ObjectRequest {
  return 'round' in request && request.operation === 'CREATE' && request.subresource === '';
}
