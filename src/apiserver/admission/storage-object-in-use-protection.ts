import type { ApiObject } from '../../api/types/meta.ts';
import type { AdmissionPlugin } from './plugin.ts';
import { isAbout } from './requests.ts';

const finalizers = {
  persistentvolumeclaims: 'kubernetes.io/pvc-protection',
  persistentvolumes: 'kubernetes.io/pv-protection',
  volumeattributesclasses: 'kubernetes.io/vac-protection',
} as const;

/**
 * Adds a protection finalizer to volumes, claims and VolumeAttributesClasses. Controllers remove it once the
 * object is unused.
 */
export function storageObjectInUseProtection(): AdmissionPlugin {
  return {
    handles: (request) =>
      request.operation === 'CREATE' &&
      (isAbout(request, '', 'persistentvolumeclaims') ||
        isAbout(request, '', 'persistentvolumes') ||
        isAbout(request, 'storage.k8s.io', 'volumeattributesclasses')),
    mutate({ object, resource }): ApiObject {
      const finalizer = finalizers[resource.resource as keyof typeof finalizers];
      const { finalizers: existing = [] } = object.metadata;
      if (existing.includes(finalizer)) return object;
      return { ...object, metadata: { ...object.metadata, finalizers: [...existing, finalizer] } };
    },
  };
}
