import type { Resource } from '../../api/meta/resource.ts';
import { withAdjustedValidation } from './adjusted-validation.ts';

const endpointKinds: ReadonlySet<string> = new Set(['endpoints', 'endpointslices']);

/**
 * Allows loopback addresses as endpoints, which kube-apiserver rejects. Pods of a single-machine cluster have
 * no other addresses.
 */
export function withLoopbackEndpoints(resources: readonly Resource[]): readonly Resource[] {
  return resources.map((resource) =>
    endpointKinds.has(resource.resource)
      ? withAdjustedValidation(resource, (errors) =>
          errors.filter(({ detail }) => !detail.startsWith('may not be in the loopback range')),
        )
      : resource,
  );
}
