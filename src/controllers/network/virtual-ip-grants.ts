/** Decides which virtual IP each load balancer gets. */

import { grantedIpOf, poolAddressesMax } from '../../api/services/virtual-ips.ts';
import type { Service } from '../../api/types/service.ts';
import { keyOf } from '../../client/informer.ts';
import { poolLabel, type AddressPool } from './address-pool.ts';
import { addressRequestOf } from './address-request.ts';

export interface GrantInputs {
  readonly pool: AddressPool;
  /** The virtual IP of the API. */
  readonly apiIp: string | undefined;
  /** The addresses of the nodes and the servers. */
  readonly hostIps: ReadonlySet<string>;
  /** The addresses that other load balancers and `externalIPs` use. */
  readonly foreignIps: ReadonlySet<string>;
  /** The addresses that machines outside the cluster have. */
  readonly occupiedIps: readonly string[];
  /** Whether a Service already has its ports on the nodes' addresses. */
  readonly isOnNodes: (service: Service) => boolean;
}

/** Without `ip`, the Service uses the nodes' addresses, unless it is pending. */
export interface Grant {
  readonly ip?: string | undefined;
  /** Why the Service does not get what it requests. */
  readonly problem?: string;
  readonly isPending?: boolean;
}

/** `services` are in order of precedence. A Service loses its address only to a granted request, or to another machine. */
export function grantVirtualIps(
  services: readonly Service[],
  inputs: GrantInputs,
): ReadonlyMap<Service, Grant> {
  const { pool, apiIp, hostIps, foreignIps, occupiedIps, isOnNodes } = inputs;
  const grants = new Map<Service, Grant>();
  const users = new Map<string, Service[]>();
  const grant = (service: Service, ip: string): void => {
    users.getOrInsert(ip, []).push(service);
    grants.set(service, { ip });
  };
  const reject = (service: Service, problem: string): void => {
    const ip = grants.get(service)?.ip;
    grants.set(service, { ip, problem, isPending: ip === undefined && !isOnNodes(service) });
  };
  const rivalOf = (service: Service, ip: string): Service | undefined =>
    ip === apiIp ? undefined : users.get(ip)?.find((user) => !mayShare(user, service));
  const obstacleOf = (service: Service, ip: string): string | undefined => {
    if (!hasIpv4(service)) return 'virtual IPs need a Service with the family IPv4';
    if (ip === apiIp) return undefined;
    const rival = rivalOf(service, ip);
    if (rival !== undefined) return `Service ${keyOf(rival)} of another namespace has it`;
    if (users.has(ip)) return undefined;
    if (!pool.addresses.includes(ip))
      return `it is neither the --virtual-ip nor a usable address of ${poolLabel}`;
    const usedCount = [...users.keys()].filter((each) => each !== apiIp).length;
    return usedCount < poolAddressesMax ? undefined : `at most ${poolAddressesMax} addresses can be in use`;
  };
  // Only an address without an obstacle is probed again, so for others `occupiedIps` may be out of date.
  const problemOf = (service: Service, ip: string): string | undefined =>
    obstacleOf(service, ip) ??
    (occupiedIps.includes(ip)
      ? `another machine has it, which \`ip neighbor show ${ip}\` identifies`
      : undefined);

  for (const service of services) {
    const ip = grantedIpOf(service);
    // A stale cache can have granted one address twice.
    if (ip === undefined || hostIps.has(ip) || occupiedIps.includes(ip)) continue;
    if (rivalOf(service, ip) === undefined) grant(service, ip);
  }
  for (const service of services) {
    const ip = requestOf(service);
    if (ip === '' || ip === grants.get(service)?.ip) continue;
    const problem = problemOf(service, ip);
    if (hostIps.has(ip)) grants.set(service, {});
    else if (problem === undefined) grant(service, ip);
    else reject(service, `cannot use ${addressRequestOf(service).source} "${ip}": ${problem}`);
  }
  if (pool.addresses.length + pool.problems.length === 0) return grants;
  const available = pool.addresses.filter(
    (ip) => ip !== apiIp && !hostIps.has(ip) && !foreignIps.has(ip) && !occupiedIps.includes(ip),
  );
  for (const service of services) {
    if (grants.has(service) || isOnNodes(service) || !hasIpv4(service)) continue;
    const ip = available.find((each) => !users.has(each));
    const problem =
      ip === undefined ? (pool.problems[0] ?? 'all are in use, so add more') : problemOf(service, ip);
    if (problem === undefined) grant(service, ip!);
    else reject(service, `cannot get an address from ${poolLabel}: ${problem}`);
  }
  return grants;
}

function requestOf(service: Service): string {
  return addressRequestOf(service).ip;
}

function hasIpv4({ spec }: Service): boolean {
  return spec.ipFamilies?.includes('IPv4') ?? true;
}

function mayShare(a: Service, b: Service): boolean {
  return a.metadata.namespace === b.metadata.namespace && (requestOf(a) !== '' || requestOf(b) !== '');
}
