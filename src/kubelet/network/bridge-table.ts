import { cmd, joinLines } from '../../linux/command-text.ts';
import type { CommandText } from '../../linux/command-text.ts';
import type { Name } from '../../linux/command-values.ts';
import { familyOf } from '../../linux/nft-family.ts';
import type { AddressBlock } from './address-block.ts';

/** Marks packets whose replies must return through this node. CNI's portmap plugin uses the same bit. */
const masqueradeMark = cmd`0x2000`;

/**
 * Returns the script that creates a bridge's nftables table. The table forwards host ports to pods and
 * masquerades pod traffic that leaves the cluster. Applying the script again keeps the elements of its maps
 * and sets.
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
  return joinLines([
    cmd`add table ${name}`,
    cmd`add set ${name} cluster { type ${address}; flags interval; auto-merge; }`,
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
