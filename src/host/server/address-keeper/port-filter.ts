/**
 * Closes all ports of the pool's addresses except those of their Services, because users forward whole addresses to
 * them. It applies only while an address is local, so it need not follow the moves.
 *
 * Invariant: a closed TCP port sends a reset, so that a client fails at once.
 */

import { grantedIpOf } from '../../../api/services/virtual-ips.ts';
import type { Service } from '../../../api/types/service.ts';
import {
  cmd,
  joinLines,
  joinScripts,
  joinValues,
  protocolKeywords,
  type CommandText,
} from '../../../linux/command-text.ts';
import { parseIpAddress, parsePort, parseProtocol } from '../../../linux/command-values.ts';
import { deleteTableScript } from '../../../linux/nft-family.ts';

export const filterTable = cmd`drydock-addresses`;

/** Returns the script that replaces the table, or deletes it if there are no addresses. */
export function portFilterScript(addresses: readonly string[], services: readonly Service[]): CommandText {
  if (addresses.length === 0) return deleteTableScript(filterTable);
  const open = services.flatMap((service) => {
    const address = parseIpAddress(grantedIpOf(service));
    if (address === undefined || !addresses.includes(address)) return [];
    return (service.status?.loadBalancer?.ingress?.[0]?.ports ?? []).flatMap((each) => {
      const [port, protocol] = [parsePort(each.port), parseProtocol(each.protocol)];
      if (port === undefined || protocol === undefined) return [];
      return [
        cmd`add element ip ${filterTable} open { ${address} . ${protocolKeywords[protocol]} . ${port} }`,
      ];
    });
  });
  const all = joinValues(
    addresses.flatMap((address) => parseIpAddress(address) ?? []),
    ', ',
  );
  const isClosed = cmd`ip daddr { ${all} } meta l4proto { tcp, udp, sctp } ip daddr . meta l4proto . th dport != @open`;
  // An untracked packet is not translated to a node port or a host port, and so reaches the input chain.
  const table = cmd`table ip ${filterTable} {
  set open { type ipv4_addr . inet_proto . inet_service; }
  chain refuse {
    meta l4proto tcp reject with tcp reset
    reject
  }
  chain prerouting { type filter hook prerouting priority -300; ${isClosed} fib daddr type local notrack; }
  chain input { type filter hook input priority -120; ct state new,untracked ${isClosed} goto refuse; }
}
`;
  return joinScripts([deleteTableScript(filterTable), table, joinLines(open)]);
}
