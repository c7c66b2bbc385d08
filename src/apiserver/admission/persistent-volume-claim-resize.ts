import type { JsonMap } from '../../api/formats/json.ts';
import { storageClassOf } from '../../api/kinds/volumes.ts';
import { compareQuantities, mustParseQuantity } from '../../api/formats/quantity.ts';
import type { ApiObject } from '../../api/types/meta.ts';
import type { ResourceList } from '../../api/types/node.ts';
import type { AdmissionContext, AdmissionPlugin } from './plugin.ts';
import { isAbout, forbiddenRequest } from './requests.ts';

const storageClasses = { group: 'storage.k8s.io', version: 'v1', resource: 'storageclasses' } as const;

interface Claim extends ApiObject {
  readonly spec?: {
    readonly storageClassName?: string;
    readonly resources?: { readonly requests?: ResourceList };
  };
  readonly status?: { readonly phase?: string };
}

interface StorageClass extends ApiObject {
  readonly allowVolumeExpansion?: boolean;
}

/** Allows a claim to grow only if it is bound and its StorageClass allows expansion. */
export function persistentVolumeClaimResize({ objects }: AdmissionContext): AdmissionPlugin {
  return {
    handles: (request) => request.operation === 'UPDATE' && isAbout(request, '', 'persistentvolumeclaims'),
    async validate(request) {
      const { object, old } = request;
      const [claim, before] = [object as Claim, old as Claim];
      const [size, oldSize] = [claim, before].map((one) =>
        mustParseQuantity(one.spec?.resources?.requests?.['storage'] ?? '0'),
      );
      if (compareQuantities(size!, oldSize!) <= 0) return;
      if (before.status?.phase !== 'Bound') {
        throw forbiddenRequest(request, 'Only bound persistent volume claims can be expanded');
      }
      const className = storageClassOf(before as unknown as JsonMap);
      const found =
        className === '' || className !== storageClassOf(claim as unknown as JsonMap)
          ? undefined
          : await objects.get<StorageClass>(storageClasses, undefined, className);
      if (found?.allowVolumeExpansion === true) return;
      const message =
        'only dynamically provisioned pvc can be resized and the storageclass that provisions the pvc must support resize';
      throw forbiddenRequest(request, message);
    },
  };
}
