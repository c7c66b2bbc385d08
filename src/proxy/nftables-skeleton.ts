import { cmd, joinScripts, joinValues } from '../linux/command-text.ts';
import type { CommandText } from '../linux/command-text.ts';
import { outermostPrefixes } from '../linux/command-values.ts';
import type { IpPrefix } from '../linux/command-values.ts';
import { familyOf, nftFamilies } from '../linux/nft-family.ts';
import type { NftFamily } from '../linux/nft-family.ts';
import { tableName } from './nftables-rules.ts';

/** Bit 14 of a packet's mark: it leaves with the node's address. Kubernetes' own choice. */
const mark = cmd`0x4000`;

export interface NftablesPlace {
  /** Blocks of this node's pods. What comes to a ClusterIP from elsewhere leaves with the node's address, so that answers come back here. */
  readonly podCidrs: readonly IpPrefix[];
  /** Blocks of ClusterIPs: what is nobody's is dropped. */
  readonly serviceCidrs: readonly IpPrefix[];
}

/**
 * The tables without any service, in place of those that were there. Services are found by one look into a map, however many there are.
 *
 *   before routing    firewalls → services (address and port known: to an endpoint)
 *   after routing     no endpoints: refused; an unknown port of a ClusterIP: refused; an unknown ClusterIP: dropped
 *   on the way out    what must come back through here gets the node's address
 */
export function skeletonScript(place: NftablesPlace): CommandText {
  return joinScripts(nftFamilies.map((family) => familyScript(family, place)));
}

function familyScript({ table, address, loopback }: NftFamily, place: NftablesPlace): CommandText {
  const own = (cidrs: readonly IpPrefix[]): readonly IpPrefix[] =>
    outermostPrefixes(cidrs.filter((cidr) => familyOf(cidr).table === table));
  const pods = own(place.podCidrs);
  const services = own(place.serviceCidrs);
  const place3 = cmd`${table} daddr . meta l4proto . th dport`;
  const key3 = cmd`${address} . inet_proto . inet_service`;
  const toNode = cmd`fib daddr type local ${table} daddr != ${loopback}`;
  const masqueradeOutsiders =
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
  map services { type ${key3} : verdict; }
  map nodeports { type inet_proto . inet_service : verdict; }
  map no-endpoint-services { type ${key3} : verdict; }
  map no-endpoint-nodeports { type inet_proto . inet_service : verdict; }
  map firewalls { type ${key3} : verdict; }

  chain refuse {
    # An ICMP error that comes while the client is still sending is not heard by it before its second try, a second later.
    meta l4proto tcp reject with tcp reset
    reject
  }
  chain mark-for-masquerade { meta mark set meta mark or ${mark}; }
  chain find-service {
    ${masqueradeOutsiders}
    ${place3} vmap @services
    ${toNode} meta l4proto . th dport vmap @nodeports
  }
  chain find-no-endpoints {
    ${place3} vmap @no-endpoint-services
    ${toNode} meta l4proto . th dport vmap @no-endpoint-nodeports
  }
  chain find-unknown {
    ${table} daddr @cluster-ips goto refuse
    ${dropUnknown}
  }

  chain filter-prerouting { type filter hook prerouting priority -110; ct state new ${place3} vmap @firewalls; }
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
