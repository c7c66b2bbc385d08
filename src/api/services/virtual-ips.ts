/** How the load balancer controller records a Service's virtual IP, for itself and for the servers that hold it. */

import type { Service } from '../types/service.ts';

/** The Service condition whose message is the address. Unlike the ingress, it stays while the Service is pending. */
export const virtualIpCondition = 'drydock.dev/VirtualIP';
/** The Service condition whose message lists the servers that can serve the address, separated by commas. */
export const candidatesCondition = 'drydock.dev/VirtualIPCandidates';
/** The limit on the addresses in use from the pool. */
export const poolAddressesMax = 32;

function messageOf({ spec, status }: Service, condition: string): string | undefined {
  if (spec.type !== 'LoadBalancer') return undefined;
  return status?.conditions?.find(({ type }) => type === condition)?.message;
}

export function grantedIpOf(service: Service): string | undefined {
  return messageOf(service, virtualIpCondition);
}

/** A pending Service has no candidates, and accepts every server. */
export function acceptsHolder(service: Service, server: string): boolean {
  return messageOf(service, candidatesCondition)?.split(',').includes(server) ?? true;
}
