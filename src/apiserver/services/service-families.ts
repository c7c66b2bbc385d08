import type { IpFamily } from '../../api/formats/ip.ts';
import { services, servicesOf } from '../../api/kinds/services.ts';
import type { Resource } from '../../api/meta/resource.ts';

/** Returns `resources` with the Service resource configured for the cluster's IP families. */
export function withServiceFamilies(
  resources: readonly Resource[],
  families: readonly IpFamily[],
): readonly Resource[] {
  if (families.length === 1 && families[0] === 'IPv4') return resources;
  return resources.map((resource) => (resource === services ? servicesOf(families) : resource));
}
