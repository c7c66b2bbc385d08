import type { Resource } from '../../api/meta/resource.ts';
import { judged } from './judged.ts';

const endpointKinds: ReadonlySet<string> = new Set(['endpoints', 'endpointslices']);

/**
 * The kinds of a cluster that is all on one machine: its pods have no addresses but loopback ones, which the real server
 * lets nobody name as endpoints.
 */
export function withLoopbackEndpoints(resources: readonly Resource[]): readonly Resource[] {
  return resources.map((resource) =>
    endpointKinds.has(resource.resource)
      ? judged(resource, (errors) =>
          errors.filter(({ detail }) => !detail.startsWith('may not be in the loopback range')),
        )
      : resource,
  );
}
