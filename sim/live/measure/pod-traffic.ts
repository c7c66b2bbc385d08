/**
 * Records and blocks the TCP connections that pods open, with nftables on their nodes. The record has each destination
 * before and after the proxy's translation, so it covers Services with and without a cluster IP, and short connections too.
 */

import { bridge } from '../../../src/host/firewall/traffic.ts';
import { runOn, type FaultHost } from '../faults/fault-host.ts';

export interface Connection {
  readonly from: string;
  /** The address and port to which the pod has connected. */
  readonly dialed: string;
  readonly dialedPort: number;
  /** Where the proxy has sent it. */
  readonly to: string;
  readonly port: number;
}

/** The connections of all pods except `spared` to some ports of some addresses, as the pods dial them. */
export interface Block {
  readonly spared: readonly string[];
  readonly addresses: readonly string[];
  readonly ports: readonly number[];
  /** `reset` stands for a Service without endpoints, and `drop` for a lost node. */
  readonly how: 'reset' | 'drop';
}

const table = 'ip drydock-measure';
/** Further connections of one node are not recorded. */
const connectionsMax = 65_535;
const key = 'ip saddr . ct original ip daddr . ct original proto-dst . ip daddr . tcp dport';
const outgoing = `iifname "${bridge}" meta l4proto tcp ct direction original`;

const recordScript = `nft -f - <<'END'
table ${table} {
  set seen { type ipv4_addr . ipv4_addr . inet_service . ipv4_addr . inet_service; flags dynamic; size ${connectionsMax}; }
  chain record { type filter hook forward priority -20; ${outgoing} add @seen { ${key} }; }
  chain block { type filter hook prerouting priority -150; }
}
END`;

export async function startRecording(nodes: readonly FaultHost[]): Promise<void> {
  await Promise.all(nodes.map((node) => runOn(node, 'record connections', recordScript)));
}

/** Returns the connections that have had traffic since the last call. */
export async function takeConnections(nodes: readonly FaultHost[]): Promise<readonly Connection[]> {
  const script = `nft -nn list set ${table} seen; nft flush set ${table} seen`;
  const listings = await Promise.all(nodes.map((node) => runOn(node, 'list connections', script)));
  return [...listings.join('\n').matchAll(/([\d.]+) \. ([\d.]+) \. (\d+) \. ([\d.]+) \. (\d+)/g)].map(
    ([, from, dialed, dialedPort, to, port]) => ({
      from: from!,
      dialed: dialed!,
      dialedPort: Number(dialedPort),
      to: to!,
      port: Number(port),
    }),
  );
}

/** Replaces the block. Undefined removes it. */
export async function setBlock(nodes: readonly FaultHost[], block: Block | undefined): Promise<void> {
  const rules =
    block === undefined || block.addresses.length === 0 ? [] : [`add rule ${table} block ${ruleOf(block)}`];
  const script = ["nft -f - <<'END'", `flush chain ${table} block`, ...rules, 'END'].join('\n');
  await Promise.all(nodes.map((node) => runOn(node, 'block connections', script)));
}

function ruleOf({ spared, addresses, ports, how }: Block): string {
  const setOf = (items: readonly unknown[]): string => `{ ${[...new Set(items)].join(', ')} }`;
  const senders = spared.length === 0 ? '' : `ip saddr != ${setOf(spared)}`;
  const verdict = how === 'drop' ? 'drop' : 'reject with tcp reset';
  return `${outgoing} ${senders} ip daddr ${setOf(addresses)} tcp dport ${setOf(ports)} ${verdict}`;
}
