/** Compares the cluster's pod and Service ranges with the networks of this host, which they would make unreachable. */

import { networkInterfaces } from 'node:os';

import { mapOf, textOf } from '../api/formats/json.ts';
import { hasExternalCni, type ClusterNetwork } from '../cluster/cluster-network.ts';
import { routeProtocol } from '../kubelet/network/route-table.ts';
import { cmd } from '../linux/command-text.ts';
import {
  hostPrefixOf,
  parseIpAddress,
  parseIpPrefix,
  prefixContains,
  type IpPrefix,
} from '../linux/command-values.ts';
import { NetworkCommandError, NetworkCommands } from '../linux/network-commands.ts';
import { ProcessError } from '../platform/errors.ts';
import type { Address } from '../platform/network.ts';
import type { Platform } from '../platform/platform.ts';
import { deploymentModeOf } from '../cluster/settings.ts';
import { usageError } from './options.ts';

const component = 'address-ranges';
const recheckMillis = 300_000;
/** The names of the bridge, the VXLAN device and the DNS link start with this. */
const ownDevicePrefix = 'drydock';

interface ClusterRanges {
  readonly serviceCidr: string;
  readonly clusterCidr?: string | undefined;
  readonly network?: ClusterNetwork | undefined;
}

export interface HostNetwork {
  readonly kind: 'network' | 'route';
  readonly prefix: IpPrefix;
  readonly device: string;
}

interface Overlap {
  readonly flag: string;
  readonly prefix: IpPrefix;
  readonly cause: string;
}

/** @throws UserError if a new cluster, whose first server has `address`, cannot have these ranges */
export async function checkNewRanges(
  platform: Platform,
  ranges: ClusterRanges,
  address: string,
): Promise<void> {
  const [pods, services] = [ranges.clusterCidr, ranges.serviceCidr].map(parseIpPrefix);
  if (pods !== undefined && services !== undefined && overlaps(pods, services))
    throw usageError(`--cluster-cidr ${pods} overlaps --service-cidr ${services}: change one of them`);
  const [overlap] = findOverlaps(ranges, address, await readHostNetworks(platform));
  if (overlap === undefined) return;
  throw usageError(
    `cannot create the cluster: ${overlap.cause}. Set ${overlap.flag} to a range that no host uses, or remove that interface or route if it is left over`,
  );
}

/**
 * Checks a host that joins with `address`. An overlap with the servers' own network is accepted, because the cluster
 * already runs with it, and must be able to replace a host.
 *
 * @throws UserError
 */
export async function checkJoinedRanges(
  platform: Platform,
  ranges: ClusterRanges,
  address: string,
  servers: readonly Address[],
): Promise<void> {
  const overlap = findOverlaps(ranges, address, await readHostNetworks(platform)).find(
    ({ prefix }) => !servers.some(({ host }) => containsAddress(prefix, host)),
  );
  if (overlap === undefined) return;
  throw usageError(
    `cannot join the cluster: ${overlap.cause}. A cluster's ranges cannot change, so renumber that network, or remove that interface or route if it is left over`,
  );
}

/** Warns about the overlaps on a running host until `signal` aborts. */
export async function reportOverlaps(
  platform: Platform,
  ranges: ClusterRanges,
  address: string,
  signal: AbortSignal,
): Promise<void> {
  const { clock, logger, lastingErrors } = platform;
  let reported: readonly Overlap[] = [];
  do {
    const found = findOverlaps(ranges, address, await readHostNetworks(platform));
    for (const { prefix } of reported)
      if (!found.some((each) => each.prefix === prefix)) lastingErrors?.clear(component, prefix);
    for (const { flag, prefix, cause } of found) {
      const remedy = `renumber that network, or move the workloads to a new cluster with another ${flag}`;
      lastingErrors?.publish({ component, object: prefix, cause, remedy, isImmediate: true });
      if (!reported.some((each) => each.cause === cause))
        logger.warn("an address range of the cluster overlaps the host's network", {
          problem: cause,
          remedy,
        });
    }
    reported = found;
  } while (await clock.sleep(recheckMillis, signal));
}

/** Returns the overlaps on a host that advertises `address`. A cluster on loopback addresses has none. */
export function findOverlaps(
  { clusterCidr, serviceCidr, network }: ClusterRanges,
  address: string,
  networks: readonly HostNetwork[],
): readonly Overlap[] {
  if (deploymentModeOf(address) === 'single-host') return [];
  const ranges = [
    ['pod', '--cluster-cidr', parseIpPrefix(clusterCidr), hasExternalCni(network)],
    ['Service', '--service-cidr', parseIpPrefix(serviceCidr), network?.disableKubeProxy === true],
  ] as const;
  return ranges.flatMap(([name, flag, range, isManagedByPlugin]) => {
    if (range === undefined) return [];
    const conflicts = ({ kind, prefix, device }: HostNetwork): boolean => {
      if (device.startsWith(ownDevicePrefix) || !overlaps(range, prefix)) return false;
      if (kind === 'network' && containsAddress(prefix, address)) return true;
      // A route that covers the whole range acts like a default route, and does not show that the range is in use.
      if (prefixContains(prefix, range)) return kind === 'network';
      // Plugins create their own devices and routes in the range, and a DNS cache assigns itself a ClusterIP.
      return !isManagedByPlugin && !/\/(32|128)$/.test(prefix);
    };
    return networks.filter(conflicts).map(({ kind, prefix, device }) => ({
      flag,
      prefix,
      cause: `the ${name} range ${range} overlaps the host's ${kind} ${prefix} on ${device}`,
    }));
  });
}

export async function readHostNetworks(platform: Platform): Promise<readonly HostNetwork[]> {
  const assigned = Object.entries(networkInterfaces()).flatMap(([device, addresses = []]) =>
    addresses.flatMap(({ cidr, internal }): HostNetwork[] => {
      const prefix = parseIpPrefix(cidr);
      return prefix === undefined || internal ? [] : [{ kind: 'network', prefix, device }];
    }),
  );
  const routed = (await readRoutes(platform)).flatMap((route): HostNetwork[] => {
    const { dst, dev, protocol, type = 'unicast' } = mapOf(route);
    // The route to one address has no prefix length.
    const single = parseIpAddress(dst);
    const prefix = single === undefined ? parseIpPrefix(dst) : hostPrefixOf(single);
    if (prefix === undefined || type !== 'unicast' || String(protocol) === String(routeProtocol)) return [];
    if (assigned.some((each) => each.prefix === prefix)) return [];
    // The kernel adds the route of an interface's own network, which Node omits while the link has no carrier.
    const kind = protocol === 'kernel' ? 'network' : 'route';
    return [{ kind, prefix, device: textOf(dev) || 'several interfaces' }];
  });
  return [...assigned, ...routed];
}

/** Returns no routes on a host without iproute2, which only nodes need. */
async function readRoutes(platform: Platform): Promise<readonly unknown[]> {
  try {
    return await new NetworkCommands(platform).ipJson(cmd`route`, cmd`show`, cmd`table`, cmd`all`);
  } catch (error) {
    if (error instanceof NetworkCommandError || error instanceof ProcessError) return [];
    throw error;
  }
}

function overlaps(a: IpPrefix, b: IpPrefix): boolean {
  return prefixContains(a, b) || prefixContains(b, a);
}

function containsAddress(prefix: IpPrefix, text: string): boolean {
  const address = parseIpAddress(text);
  return address !== undefined && prefixContains(prefix, hostPrefixOf(address));
}
