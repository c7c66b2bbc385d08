/**
 * The nftables rules of cluster DNS: one table on the host, and one in the DNS server's network namespace.
 *
 * Invariants:
 * - T1: The host always translates queries to the same address, so its conntrack entries never become stale.
 * - T2: The namespace decides for each UDP query and TCP connection whether the local server or the peers get it. This
 *   needs no process, so it also works after the agent is killed.
 * - T3: A query that no server can take is dropped, never refused, so that the resolver sends it again.
 * - T4: A query from another node is never passed on, so queries cannot loop.
 */

import { must } from '../../../base/assert.ts';
import { cmd, joinLines, joinScripts, joinValues, type CommandText } from '../../../linux/command-text.ts';
import {
  isIpv6,
  outermostPrefixes,
  parseIpAddress,
  type IpAddress,
  type IpPrefix,
} from '../../../linux/command-values.ts';
import { deleteTableScript, familyOf } from '../../../linux/nft-family.ts';

export const dnsPort = 53;
export const dnsTable = cmd`drydock-dns`;

const transports = cmd`meta l4proto { tcp, udp }`;
const isQuery = cmd`${transports} th dport ${dnsPort}`;
/** How long a silent peer remains the one that serves a client port. For TCP, it exceeds the server's idle limit. */
const choiceTimeouts = [
  [cmd`udp`, cmd`1s`],
  [cmd`tcp`, cmd`15s`],
] as const;

/** The addresses of one node's cluster DNS. */
export interface DnsLayout {
  /** The address in the resolv.conf of pods. */
  readonly nameserver: IpAddress;
  /** The host's address on the link to the namespace. */
  readonly gateway: IpAddress;
  /** Where other nodes reach this node's server. The port is the same on all nodes. */
  readonly shared: { readonly host: IpAddress; readonly port: number };
  /** The sources of this node's own queries. */
  readonly localClients: readonly IpPrefix[];
}

export interface DnsNeighbors {
  /** The servers that respond while this node's does not. */
  readonly peers: readonly IpAddress[];
  /** The sources of other nodes' queries. */
  readonly remoteClients: readonly IpPrefix[];
}

/** Returns the host's table, which forwards queries to `server`. Its priority puts it before Services and host ports. */
export function hostTableScript({ nameserver, gateway, shared }: DnsLayout, server: IpAddress): CommandText {
  const { table } = familyOf(server);
  // Other nodes have no route to a namespace that is not on the pod network.
  const toPeers = shared.host === gateway ? cmd`` : cmd`${table} saddr ${server} snat to ${shared.host}`;
  return joinScripts([
    deleteTableScript(dnsTable),
    cmd`table ${table} ${dnsTable} {
  comment "Cluster DNS, written by drydock";
  chain to-server {
    ${table} daddr ${nameserver} ${isQuery} dnat to ${server}
    ${table} daddr ${shared.host} ${transports} th dport ${shared.port} dnat to ${withPort(server, dnsPort)}
  }
  chain nat-prerouting { type nat hook prerouting priority -105; jump to-server; }
  chain nat-output { type nat hook output priority -105; jump to-server; }
  chain nat-postrouting {
    type nat hook postrouting priority 95;
    ${table} daddr ${server} fib saddr type local snat to ${gateway}
    ${table} daddr ${server} ${table} saddr ${server} snat to ${gateway}
    ${toPeers}
  }
}
`,
  ]);
}

/** Returns the namespace's table without failover. It admits only the cluster's queries, and none unless `isServing`. */
export function namespaceTableScript(
  { gateway, localClients }: DnsLayout,
  { remoteClients }: DnsNeighbors,
  isServing: boolean,
): CommandText {
  const { table } = familyOf(gateway);
  const icmp = isIpv6(gateway)
    ? cmd`icmpv6 type { destination-unreachable, nd-redirect }`
    : cmd`icmp type { destination-unreachable, redirect }`;
  // Flushing keeps the elements of sets, which connections to peers need.
  return cmd`add table ${table} ${dnsTable}
flush table ${table} ${dnsTable}
table ${table} ${dnsTable} {
  chain admit {
    type filter hook prerouting priority -310;
    ${isQuery} ${table} saddr != ${setOf([...localClients, ...remoteClients])} drop
  }
  chain input {
    type filter hook input priority 0;
    ${isServing ? cmd`` : cmd`${isQuery} ct state new,untracked drop`}
  }
  chain forward { type filter hook forward priority 0; policy drop; ct status dnat accept; }
  chain output {
    type filter hook output priority -300;
    ${icmp} drop
    # A reset with the sequence number 0 refuses a connection.
    tcp flags & rst == rst tcp sequence 0 drop
    udp sport ${dnsPort} notrack
  }
}
`;
}

/**
 * Returns the rules that add failover to the namespace's table. Nothing checks the peers while the agent is stopped, so
 * each gets a copy of the query, and the first to respond is chosen. For conntrack, which knows only one destination
 * per flow, one fixed address stands for all of them.
 */
export function failoverScript(
  { gateway, shared }: DnsLayout,
  { peers, remoteClients }: DnsNeighbors,
  isServing: boolean,
): CommandText {
  const { table, address } = familyOf(gateway);
  const [first, ...others] = peers;
  const name = cmd`${table} ${dnsTable}`;
  // A tracked flow would stay with the local server after a peer has joined.
  if (first === undefined) return joinLines([cmd`add rule ${name} admit udp dport ${dnsPort} notrack`]);
  // These are the dummy address of RFC 7600 and a discard address of RFC 6666. They never leave the namespace.
  const anyPeer = must(parseIpAddress(isIpv6(gateway) ? '100::1' : '192.0.0.8'));
  // No socket is transparent, so this matches if the server's socket exists.
  const isServed = cmd`socket transparent 0`;
  const chains = cmd`table ${name} {
  chain from-peers { }
  chain to-peers { }
  chain before-conntrack {
    type filter hook prerouting priority -300;
    ${isServing ? cmd`udp dport ${dnsPort} ${isServed} notrack accept` : cmd``}
    ${table} saddr { ${joinValues(peers, ', ')} } ${transports} th sport ${shared.port} goto from-peers
  }
  chain nat-prerouting {
    type nat hook prerouting priority -100;
    ${isServing ? cmd`${isServed} accept` : cmd``}
    ${remoteClients.length === 0 ? cmd`` : cmd`${table} saddr ${setOf(remoteClients)} accept`}
    ${isQuery} dnat to ${withPort(anyPeer, shared.port)}
  }
  chain nat-postrouting { type nat hook postrouting priority 100; ct status dnat masquerade; }
  chain after-nat { type filter hook postrouting priority 200; ct status dnat ct direction original goto to-peers; }
  chain drop-copies { type filter hook postrouting priority 210; }
}
`;
  const choices = choiceTimeouts.flatMap(([protocol, timeout]) => {
    const [ports, chosen] = [cmd`${protocol}-ports`, cmd`${protocol}-chosen`];
    const key = cmd`${table} saddr . ${protocol} dport`;
    const dynamic = cmd`flags dynamic,timeout; timeout ${timeout}; size 262144;`;
    const isResponse = protocol === 'tcp' ? cmd`tcp flags & syn == syn` : cmd``;
    return [
      cmd`add set ${name} ${ports} { type inet_service; ${dynamic} }`,
      cmd`add set ${name} ${chosen} { type ${address} . inet_service; ${dynamic} }`,
      cmd`add rule ${name} from-peers ${isResponse} ${protocol} dport != @${ports} update @${chosen} { ${key} }`,
      cmd`add rule ${name} from-peers ${key} @${chosen} update @${ports} { ${protocol} dport } update @${chosen} { ${key} } ${table} saddr set ${anyPeer} accept`,
    ];
  });
  return joinScripts([
    chains,
    joinLines([
      ...choices,
      cmd`add rule ${name} from-peers drop`,
      ...others.map(
        (peer) => cmd`add rule ${name} to-peers ${table} daddr set ${peer} dup to ${gateway} device "eth0"`,
      ),
      cmd`add rule ${name} to-peers ${table} daddr set ${first}`,
      cmd`add rule ${name} drop-copies tcp flags & syn == 0 tcp sport @tcp-ports ${table} daddr . tcp sport != @tcp-chosen drop`,
    ]),
  ]);
}

/** Returns the peers in the output of `nft list ruleset` for the namespace. */
export function parsePeers(ruleset: string): readonly IpAddress[] {
  return [...ruleset.matchAll(/ daddr set (\S+)/g)].flatMap(([, peer]) => parseIpAddress(peer) ?? []);
}

function setOf(prefixes: readonly IpPrefix[]): CommandText {
  return cmd`{ ${joinValues(outermostPrefixes(prefixes), ', ')} }`;
}

function withPort(address: IpAddress, port: number): CommandText {
  return isIpv6(address) ? cmd`[${address}]:${port}` : cmd`${address}:${port}`;
}
