import { namespaceTerminating, notFound } from '../../api/meta/errors.ts';
import type { Namespace } from '../../api/types/core.ts';
import type { ApiObject } from '../../api/types/meta.ts';
import type { AdmissionContext, AdmissionPlugin } from './plugin.ts';
import type { ObjectRequest } from './attributes.ts';
import { namespaces } from './cached-objects.ts';

/** Rejects the creation of objects in namespaces that are missing or terminating. */
export function namespaceLifecycle({ objects }: AdmissionContext): AdmissionPlugin {
  return {
    handles: ({ operation, subresource, namespace }) =>
      operation === 'CREATE' && subresource === '' && namespace !== undefined,
    mutate(request) {
      const known = objects.peek<Namespace>(namespaces, undefined, request.namespace ?? '');
      // The cache may be stale: the namespace may be new, or deleted and created again.
      return known === undefined || isTerminating(known) ? checkInStore(request) : request.object;
    },
  };

  async function checkInStore({ resource, object, namespace = '' }: ObjectRequest): Promise<ApiObject> {
    const found = await objects.getFromStore<Namespace>(namespaces, undefined, namespace);
    if (found === undefined) throw notFound(namespaces, namespace);
    if (isTerminating(found)) throw namespaceTerminating(resource, object.metadata.name, namespace);
    return object;
  }
}

function isTerminating(namespace: Namespace): boolean {
  return namespace.metadata.deletionTimestamp !== undefined || namespace.status?.phase === 'Terminating';
}
