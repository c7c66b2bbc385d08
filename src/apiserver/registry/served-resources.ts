import { apiVersionOf } from '../../api/meta/resource.ts';
import type { Resource } from '../../api/meta/resource.ts';
import { builtinResources } from '../../api/meta/resources.ts';
import type { ApiServerOptions } from '../api-server.ts';
import { AddressRange } from '../services/address-range.ts';
import { withServiceFamilies } from '../services/service-families.ts';
import { withLoopbackEndpoints } from './loopback-endpoints.ts';
import { withoutPrivilegedPods } from './no-privileged-pods.ts';
import { withSignedRequests } from './signed-requests.ts';

/** Groups that only others use: a server does without them. */
export const optionalGroups: ReadonlySet<string> = new Set([
  'apps',
  'autoscaling',
  'batch',
  'events.k8s.io',
  'metrics.k8s.io',
  'policy',
  'resource.k8s.io',
]);

/** The built-in kinds as this cluster has them. */
export function servedResources(options: ApiServerOptions): readonly Resource[] {
  const { serviceCidrs, checkCertificateRequest, isOnOneMachine, allowPrivileged, switchedOff } = options;
  const families = serviceCidrs.map((cidr) => new AddressRange(cidr).family);
  let resources = withServiceFamilies(builtinResources, families);
  if (switchedOff !== undefined) resources = resources.filter((one) => !switchedOff.has(apiVersionOf(one)));
  if (checkCertificateRequest !== undefined)
    resources = withSignedRequests(resources, checkCertificateRequest);
  if (isOnOneMachine === true) resources = withLoopbackEndpoints(resources);
  return allowPrivileged === false ? withoutPrivilegedPods(resources) : resources;
}
