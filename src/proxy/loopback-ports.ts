/**
 * Serves node ports and load balancers on 127.0.0.1 beside the nftables proxy. The kernel would need `route_localnet`
 * for that, which opens the host's loopback services to its neighbors (CVE-2020-8558), so the agent relays the traffic.
 *
 * A relay that bound the Service's port would keep a host program or a hostNetwork pod from starting. It therefore
 * binds a free port of another address, and nftables redirects only the packets for which no socket exists. That is
 * known only after NAT has been decided, so the rules rewrite each packet in both directions.
 */

import { cmd, joinLines, joinScripts, joinValues, protocolKeywords } from '../linux/command-text.ts';
import type { CommandText } from '../linux/command-text.ts';
import { isIpv6, type Port, type Protocol } from '../linux/command-values.ts';
import { deleteTableScript } from '../linux/nft-family.ts';
import { NftWriter, type NftWriterOptions } from '../linux/nft-writer.ts';
import type { Datagrams } from '../platform/datagrams.ts';
import type { Platform } from '../platform/platform.ts';
import type { ProxyBackend } from './proxy-backend.ts';
import type { ProxyRule } from './proxy-rule.ts';
import type { ProxyTableChange } from './proxy-table.ts';
import { ServiceListener } from './service-listener.ts';

/** The table is separate, so that a kernel without nft_socket still accepts the other rules of Services. */
export const loopbackTable = cmd`drydock-loopback`;
/** No other program uses this address, so the rules that a killed agent leaves rewrite no other replies. */
const relayHost = cmd`127.0.0.220`;
/** The usual cause of a failure is a missing kernel module, so retries are rare. */
const retryMillis = 60_000;

interface LoopbackPortsOptions extends Pick<NftWriterOptions, 'commands' | 'monitor'> {
  readonly nodeAddress: string;
  readonly datagrams: Datagrams | undefined;
}

interface LoopbackPort {
  readonly rule: ProxyRule;
  readonly port: Port;
}

export class LoopbackPorts implements ProxyBackend {
  readonly #platform: Platform;
  readonly #options: LoopbackPortsOptions;
  readonly #writer: NftWriter;
  readonly #rules = new Map<string, ProxyRule>();
  /** Keyed by port and protocol. */
  readonly #relays = new Map<string, { port: Port; protocol: Protocol; listener: ServiceListener }>();
  #written: CommandText | undefined;

  constructor(platform: Platform, options: LoopbackPortsOptions) {
    this.#platform = platform;
    this.#options = options;
    this.#writer = new NftWriter(platform, {
      ...options,
      table: loopbackTable,
      subject: 'Services on 127.0.0.1',
      retryMillis,
      fullScript: () => this.#script(),
    });
  }

  async apply({ set, removed }: ProxyTableChange): Promise<void> {
    for (const key of removed) this.#rules.delete(key);
    for (const rule of set) this.#rules.set(rule.key, rule);
    const desired = loopbackPortsOf(this.#rules.values(), this.#options.nodeAddress);
    for (const [key, { listener }] of this.#relays) {
      if (desired.has(key)) continue;
      await listener.close();
      this.#relays.delete(key);
    }
    for (const [key, each] of desired) await this.#serve(key, each);
    await this.#write();
  }

  async close(): Promise<void> {
    if (this.#relays.size > 0) await this.apply({ set: [], removed: [...this.#rules.keys()] });
    await this.#writer.close();
  }

  async #serve(key: string, { rule, port }: LoopbackPort): Promise<void> {
    const frontend = { rule, address: { host: relayHost, port: 0 } };
    const known = this.#relays.get(key);
    if (known !== undefined) return known.listener.replace(frontend);
    const options = { datagrams: this.#options.datagrams, recovered: () => void this.#write() };
    const listener = new ServiceListener(this.#platform, options, frontend);
    this.#relays.set(key, { port, protocol: rule.protocol, listener });
    await listener.open();
  }

  async #write(): Promise<void> {
    const script = this.#script();
    if (script === this.#written) return;
    this.#written = script;
    await this.#writer.write(script);
  }

  #script(): CommandText {
    if (this.#relays.size === 0) return deleteTableScript(loopbackTable);
    const requests: CommandText[] = [];
    const replies: CommandText[] = [];
    for (const protocol of ['TCP', 'UDP'] as const) {
      const pairs = [...this.#relays.values()]
        .filter((relay) => relay.protocol === protocol)
        .flatMap(({ port, listener: { boundPort } }) => (boundPort === undefined ? [] : { port, boundPort }));
      if (pairs.length === 0) continue;
      const header = protocolKeywords[protocol];
      const ports = setOf(pairs.map(({ port }) => cmd`${port}`));
      const toRelay = setOf(pairs.map(({ port, boundPort }) => cmd`${port} : ${boundPort}`));
      const fromRelay = setOf(pairs.map(({ port, boundPort }) => cmd`${boundPort} : ${port}`));
      requests.push(
        // Every socket has one of the two values, so this matches if one exists.
        cmd`${header} dport ${ports} socket transparent { 0, 1 } accept`,
        cmd`${header} dport set ${header} dport map ${toRelay} ip daddr set ${relayHost}`,
      );
      replies.push(cmd`${header} sport set ${header} sport map ${fromRelay} ip saddr set 127.0.0.1`);
    }
    // With these priorities, connection tracking sees only the client's view of both directions.
    return joinScripts([
      deleteTableScript(loopbackTable),
      cmd`table ip ${loopbackTable} {
  comment "Services on 127.0.0.1, written by drydock";
  chain requests { }
  chain replies { }
  chain prerouting { type filter hook prerouting priority 100; iif lo ip daddr 127.0.0.1 jump requests; }
  chain output { type filter hook output priority -300; ip saddr ${relayHost} jump replies; }
}
`,
      joinLines(requests.map((rule) => cmd`add rule ip ${loopbackTable} requests ${rule}`)),
      joinLines(replies.map((rule) => cmd`add rule ip ${loopbackTable} replies ${rule}`)),
    ]);
  }
}

/** Returns the ports that the node's address serves. As there, a load balancer wins over an equal node port. */
function loopbackPortsOf(rules: Iterable<ProxyRule>, nodeAddress: string): ReadonlyMap<string, LoopbackPort> {
  const nodePorts: LoopbackPort[] = [];
  const balancers: LoopbackPort[] = [];
  for (const each of rules) {
    const { externalAccess, protocol, clusterIP, port } = each;
    if (externalAccess === undefined || protocol === 'SCTP') continue;
    if (isIpv6(clusterIP) !== nodeAddress.includes(':')) continue;
    const { nodePort, ips, endpoints } = externalAccess;
    const rule = { ...each, endpoints };
    if (nodePort !== undefined) nodePorts.push({ rule, port: nodePort });
    if (ips.some((ip) => ip === nodeAddress)) balancers.push({ rule, port });
  }
  return new Map([...nodePorts, ...balancers].map((each) => [`${each.port}/${each.rule.protocol}`, each]));
}

function setOf(elements: readonly CommandText[]): CommandText {
  return cmd`{ ${joinValues(elements, ', ')} }`;
}
