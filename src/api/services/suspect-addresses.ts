/** How the controllers record the addresses that they have withdrawn because a node is suspect. */

import type { Endpoint, EndpointSlice, LoadBalancerIngress, Service } from '../types/service.ts';

/** Lists the addresses of a slice's ready pods that clients should avoid, separated by commas. */
export const suspectEndpointsAnnotation = 'drydock.dev/suspect-endpoints';
/** The Service condition whose message lists the withdrawn addresses of its load balancer in the same way. */
export const suspectAddressesCondition = 'drydock.dev/SuspectAddresses';

export function isSuspectEndpoint({ metadata }: EndpointSlice, { addresses }: Endpoint): boolean {
  return metadata.annotations?.[suspectEndpointsAnnotation]?.split(',').includes(addresses[0] ?? '') === true;
}

/** Includes the withdrawn addresses, because their nodes may be alive, and clients may still use them. */
export function servedIngressOf(status: Service['status']): readonly LoadBalancerIngress[] {
  const { ingress = [] } = status?.loadBalancer ?? {};
  const withdrawn = status?.conditions?.find(({ type }) => type === suspectAddressesCondition)?.message;
  if (withdrawn === undefined || ingress.length === 0) return ingress;
  return [...ingress, ...withdrawn.split(',').map((ip) => ({ ...ingress[0], ip }))];
}
