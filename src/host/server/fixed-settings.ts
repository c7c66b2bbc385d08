/** Checks the settings that cannot change after a server's first start. All functions throw UserError. */

import { AddressRange } from '../../apiserver/services/address-range.ts';
import { UserError } from '../../base/user-error.ts';
import { networkFlags, type ClusterNetwork } from '../../cluster/cluster-network.ts';
import { serviceCidrDefault } from '../../cluster/settings.ts';
import type { FailoverProfile } from '../../cluster/timing.ts';
import { usageError } from '../options.ts';
import type { ServerConfig } from '../supervisor/cluster-plan.ts';

export interface FixedOptions extends ClusterNetwork {
  readonly name?: string;
  readonly port?: number;
  readonly peerPort?: number;
  readonly serviceCidr?: string;
  readonly clusterCidr?: string;
  readonly failover?: FailoverProfile;
}

type ClusterSettings = Pick<ServerConfig, 'serviceCidr' | 'failover' | 'network'> & {
  readonly clusterCidr?: string | undefined;
};

/** Returns the flag, the requested value and the current value of each setting of the whole cluster. */
function compareSettings(cluster: ClusterSettings, options: FixedOptions) {
  return [
    ['--service-cidr', options.serviceCidr, cluster.serviceCidr],
    ['--cluster-cidr', options.clusterCidr, cluster.clusterCidr],
    ['--failover', options.failover, cluster.failover],
    ...networkFlags.map(
      ({ key, flag, fallback }) => [flag, options[key], cluster.network?.[key] ?? fallback] as const,
    ),
  ] as const;
}

/** A joining server may repeat the settings of the first one, so that all servers can have the same file. */
export function rejectOtherClusterSettings(cluster: ClusterSettings, options: FixedOptions): void {
  for (const [flag, requested, current] of compareSettings(cluster, options)) {
    if (requested === undefined || current === undefined || requested === current) continue;
    throw usageError(
      `cannot join with ${flag} ${requested}: the first server has set it to ${current} for the whole cluster`,
    );
  }
}

/** Rejects flags that conflict with the stored configuration, because ignoring them would mislead the operator. */
export function rejectConflictingFlags(directory: string, stored: ServerConfig, options: FixedOptions): void {
  const self = stored.members.find(({ name }) => name === stored.name);
  const settings = [
    ['--name', options.name, stored.name],
    ['--port', options.port, stored.apiListen.port],
    ['--peer-port', options.peerPort, self?.peerAddress.port],
    ...compareSettings(stored, options),
  ] as const;
  for (const [flag, requested, current] of settings) {
    if (requested === undefined || requested === current) continue;
    throw new UserError(
      `the server in ${directory} was created with ${flag} ${current}, not ${requested}: remove the setting, or choose another --data-dir`,
    );
  }
}

const ipv4Cidrs = { serviceCidr: serviceCidrDefault, clusterCidr: '10.244.0.0/16' };
const ipv6Cidrs = { serviceCidr: 'fd00:10:96::/112', clusterCidr: 'fd00:10:244::/56' };

/** Returns the CIDRs of a new cluster. The defaults have the IP family of the other settings, or else of `address`. */
export function cidrsOf(
  { serviceCidr, clusterCidr, clusterDns }: FixedOptions,
  address: string,
): typeof ipv4Cidrs {
  // Without root, pods and Services use IPv4 loopback addresses on any host.
  const model = serviceCidr ?? clusterCidr ?? clusterDns ?? (process.getuid?.() === 0 ? address : '');
  const defaults = model.includes(':') ? ipv6Cidrs : ipv4Cidrs;
  return {
    serviceCidr: serviceCidr ?? defaults.serviceCidr,
    clusterCidr: clusterCidr ?? defaults.clusterCidr,
  };
}

/** Every node assigns itself the DNS address of a new cluster, so that address must not belong to another host. */
export function checkDnsAddress(options: FixedOptions): void {
  const { clusterDns, disableCoredns } = options;
  if (clusterDns === undefined) return;
  const { serviceCidr } = cidrsOf(options, clusterDns);
  const range = new AddressRange(serviceCidr);
  if (clusterDns === range.first)
    throw usageError(
      `invalid --cluster-dns ${clusterDns}: the Service \`kubernetes\` has that address: choose another`,
    );
  if (disableCoredns !== true && range.problemOf(clusterDns) !== undefined) {
    throw usageError(
      `invalid --cluster-dns ${clusterDns}: expected an address in the service CIDR ${serviceCidr}; to use a DNS server of your own, add --disable coredns`,
    );
  }
}
