import { cmd, joinScripts, joinValues } from '../linux/command-text.ts';
import type { CommandText } from '../linux/command-text.ts';
import { outermostPrefixes } from '../linux/command-values.ts';
import type { IpPrefix } from '../linux/command-values.ts';
import { familyOf, nftFamilies } from '../linux/nft-family.ts';
import type { NftFamily } from '../linux/nft-family.ts';
import { tableName } from './nftables-rules.ts';

/** The packet mark (bit 14) that requests masquerading, the same as in Kubernetes. */
const mark = cmd`0x4000`;

export interface NftablesCidrs {
  /**
   * This node's pod CIDRs. Traffic to a ClusterIP from other sources is masqueraded, so that replies return
   * through this node.
   */
  readonly podCidrs: readonly IpPrefix[];
  /** The Service CIDRs. Traffic to an unallocated ClusterIP is dropped. */
  readonly serviceCidrs: readonly IpPrefix[];
}

/**
 * Returns the script that replaces the tables with ones that have no Services. A packet finds its Service
 * with one map lookup, however many there are.
 *
 * - Before routing: source ranges are checked, then a known address and port are translated to an endpoint.
 * - After routing: a Service without endpoints or an unknown port of a ClusterIP is rejected, and an unknown
 *   ClusterIP is dropped.
 * - In postrouting: traffic whose replies must return through this node is masqueraded.
 */
export function skeletonScript(networks: NftablesCidrs): CommandText {
  return joinScripts(nftFamilies.map((family) => familyScript(family, networks)));
}

function familyScript({ table, address, loopback }: NftFamily, networks: NftablesCidrs): CommandText {
  const own = (cidrs: readonly IpPrefix[]): readonly IpPrefix[] =>
    outermostPrefixes(cidrs.filter((cidr) => familyOf(cidr).table === table));
  const pods = own(networks.podCidrs);
  const services = own(networks.serviceCidrs);
  const destination = cmd`${table} daddr . meta l4proto . th dport`;
  const destinationType = cmd`${address} . inet_proto . inet_service`;
  const toNode = cmd`fib daddr type local ${table} daddr != ${loopback}`;
  const masqueradeExternal =
    pods.length === 0
      ? cmd``
      : cmd`${table} daddr @cluster-ips ${table} saddr != { ${joinValues(pods, ', ')} } jump mark-for-masquerade`;
  const dropUnknown =
    services.length === 0 ? cmd`` : cmd`${table} daddr { ${joinValues(services, ', ')} } drop`;
  return cmd`add table ${table} ${tableName}
delete table ${table} ${tableName}
table ${table} ${tableName} {
  comment "Services, written by drydock";
  set cluster-ips { type ${address}; }
  set hairpins { type ${address} . ${address}; }
  map services { type ${destinationType} : verdict; }
  map nodeports { type inet_proto . inet_service : verdict; }
  map no-endpoint-services { type ${destinationType} : verdict; }
  map no-endpoint-nodeports { type inet_proto . inet_service : verdict; }
  map firewalls { type ${destinationType} : verdict; }

  chain refuse {
    # Use a TCP reset, because a client misses an ICMP error that arrives during its send, and retries a second later.
    meta l4proto tcp reject with tcp reset
    reject
  }
  chain mark-for-masquerade { meta mark set meta mark or ${mark}; }
  chain find-service {
    ${masqueradeExternal}
    ${destination} vmap @services
    ${toNode} meta l4proto . th dport vmap @nodeports
  }
  chain find-no-endpoints {
    ${destination} vmap @no-endpoint-services
    ${toNode} meta l4proto . th dport vmap @no-endpoint-nodeports
  }
  chain find-unknown {
    ${table} daddr @cluster-ips goto refuse
    ${dropUnknown}
  }

  chain filter-prerouting { type filter hook prerouting priority -110; ct state new ${destination} vmap @firewalls; }
  chain filter-input { type filter hook input priority -110; ct state new jump find-no-endpoints; }
  chain filter-forward { type filter hook forward priority -110; ct state new jump find-no-endpoints; }
  chain filter-output { type filter hook output priority -110; ct state new jump find-no-endpoints; }
  chain filter-forward-translated { type filter hook forward priority 0; ct state new jump find-unknown; }
  chain filter-output-translated { type filter hook output priority 0; ct state new jump find-unknown; }
  chain nat-prerouting { type nat hook prerouting priority -100; jump find-service; }
  chain nat-output { type nat hook output priority -100; jump find-service; }
  chain nat-postrouting {
    type nat hook postrouting priority 100;
    ${table} saddr . ${table} daddr @hairpins masquerade
    meta mark and ${mark} == 0 return
    meta mark set meta mark xor ${mark}
    masquerade fully-random
  }
}
`;
}
