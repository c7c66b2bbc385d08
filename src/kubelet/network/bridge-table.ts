import { cmd, joinLines } from '../../linux/command-text.ts';
import type { CommandText } from '../../linux/command-text.ts';
import type { Name } from '../../linux/command-values.ts';
import { familyOf } from '../../linux/nft-family.ts';
import type { AddressBlock } from './address-block.ts';
import { networkIdentifier, vxlanDeviceOf, vxlanPort } from './vxlan.ts';

/** Marks packets whose replies must return through this node. CNI's portmap plugin uses the same bit. */
const masqueradeMark = cmd`0x2000`;

/**
 * Returns the script that creates a bridge's nftables table. The table forwards host ports to pods,
 * masquerades pod traffic that leaves the cluster, and guards the VXLAN port. Applying the script again keeps
 * the elements of its maps and sets.
 */
export function bridgeTable(bridge: Name, block: AddressBlock): CommandText {
  const { table, address, loopback } = familyOf(block.cidr);
  const name = cmd`${table} ${bridge}`;
  const chain = (own: CommandText, hook: CommandText | undefined, ...rules: readonly CommandText[]) => [
    hook === undefined ? cmd`add chain ${name} ${own}` : cmd`add chain ${name} ${own} { type ${hook}; }`,
    cmd`flush chain ${name} ${own}`,
    ...rules.map((rule) => cmd`add rule ${name} ${own} ${rule}`),
  ];
  const byHostIp = cmd`meta l4proto { tcp, udp, sctp } dnat ${table} to ${table} daddr . meta l4proto . th dport map @host-ip-ports`;
  const toNode = cmd`fib daddr type local ${table} daddr != ${loopback}`;
  const tunnel = vxlanDeviceOf(bridge);
  // The identifier is at byte 12 of the UDP datagram. Other VXLAN networks on the same port are unaffected.
  const isVxlan = cmd`udp dport ${vxlanPort} @th,96,24 ${networkIdentifier}`;
  return joinLines([
    cmd`add table ${name}`,
    cmd`add set ${name} cluster { type ${address}; flags interval; auto-merge; }`,
    cmd`add set ${name} tunnels { type ${address} . ${address}; }`,
    cmd`add map ${name} host-ports { type inet_proto . inet_service : ${address} . inet_service; }`,
    cmd`add map ${name} host-ip-ports { type ${address} . inet_proto . inet_service : ${address} . inet_service; }`,
    // A host port on a loopback address needs route_localnet on the bridge, which would also let pods reach
    // the node's loopback services. This chain runs before NAT is undone, so it does not drop replies.
    ...chain(
      cmd`protect-loopback`,
      cmd`filter hook prerouting priority -300`,
      cmd`iifname "${bridge}" ${table} daddr ${loopback} drop`,
      cmd`iifname "${bridge}" ${table} saddr ${loopback} drop`,
    ),
    // VXLAN has no authentication, and a packet inside it may claim any pod's address. Accept it only from
    // the nodes at the other ends of the tunnels.
    ...chain(
      cmd`vxlan-input`,
      cmd`filter hook input priority -10`,
      cmd`${isVxlan} iifname { "${bridge}", "${tunnel}" } drop`,
      cmd`${isVxlan} ${table} saddr . ${table} daddr != @tunnels drop`,
    ),
    ...chain(
      cmd`vxlan-forward`,
      cmd`filter hook forward priority -10`,
      // Masquerading would give these packets this node's address, which the other nodes accept.
      cmd`${isVxlan} iifname { "${bridge}", "${tunnel}" } drop`,
      cmd`${isVxlan} ct status dnat drop`,
      // TCP then fits into the tunnel even where ICMP is filtered, which breaks path MTU discovery.
      cmd`oifname "${tunnel}" tcp flags syn tcp option maxseg size set rt mtu`,
    ),
    ...chain(
      cmd`to-pods`,
      undefined,
      cmd`${table} saddr ${block.cidr} meta mark set meta mark or ${masqueradeMark}`,
      byHostIp,
      cmd`meta l4proto { tcp, udp, sctp } dnat ${table} to meta l4proto . th dport map @host-ports`,
    ),
    // Other hosts can send packets to a loopback address through this node. They must not match a host port.
    ...chain(cmd`nat-prerouting`, cmd`nat hook prerouting priority -100`, cmd`${toNode} jump to-pods`),
    ...chain(
      cmd`nat-output`,
      cmd`nat hook output priority -100`,
      cmd`${table} daddr ${loopback} ${byHostIp}`,
      cmd`${toNode} jump to-pods`,
    ),
    ...chain(
      cmd`nat-postrouting`,
      cmd`nat hook postrouting priority 100`,
      cmd`oifname "${bridge}" meta mark and ${masqueradeMark} == ${masqueradeMark} masquerade`,
      cmd`oifname "${bridge}" ${table} saddr ${loopback} masquerade`,
      cmd`${table} saddr ${block.cidr} ${table} daddr != @cluster oifname != "${bridge}" masquerade`,
    ),
  ]);
}
