/** Finds the firewalls on this host that drop the cluster's traffic. It changes nothing. */

import { execFile } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { promisify } from 'node:util';

import { AddressBlock } from '../../kubelet/network/address-block.ts';
import { parseIpPrefix, prefixContains } from '../../linux/command-values.ts';
import { searchPath } from '../../linux/network-commands.ts';
import { barrierTable } from '../../network-policy/flush-barrier.ts';
import { cidrsOf } from '../server/fixed-settings.ts';
import { tracePacket, type BaseChain, type Rule } from './filter-rules.ts';
import { readIptablesRules } from './iptables-rules.ts';
import { readNftablesRules } from './nftables-rules.ts';
import { describeBlocking, unknownCidr, type BlockingFirewall } from './remedies.ts';
import { bridge, requiredFlows, type HostPorts } from './traffic.ts';

const ownTables = new Set([
  bridge,
  'drydock-dns',
  'drydock-loopback',
  'kube-proxy',
  'network-policy',
  barrierTable,
]);
const outputBytesMax = 64 * 1024 * 1024;

/** What this host knows about its cluster. An agent knows only its own part of the pods' range. */
interface KnownNetwork {
  readonly clusterCidr?: string | undefined;
  readonly podCidr?: string | undefined;
  /** Without it, only forwarding is examined. */
  readonly host?: HostPorts | undefined;
}

interface FirewallReport {
  readonly blocking: readonly BlockingFirewall[];
  /** The number of rules that may drop the traffic, but have a condition that the model does not know. */
  readonly skippedRules: number;
}

/** Returns undefined if the rules cannot be read, which needs root. */
export async function examineFirewalls(network: KnownNetwork): Promise<FirewallReport | undefined> {
  const tables = await outputOf('nft', 'list', 'tables');
  if (tables === undefined) return undefined;
  const chains: BaseChain[] = [];
  for (const [, family = '', name = ''] of tables.matchAll(/^table (ip|ip6|inet) (\S+)$/gm)) {
    const found = ownTables.has(name) ? [] : await readTable(family, name);
    if (found === undefined) return undefined;
    chains.push(...found);
  }
  for (const family of ['ip', 'ip6']) {
    // Listing a legacy table would create it, so only one that exists is listed.
    if (!/^filter$/m.test(await readFile(`/proc/net/${family}_tables_names`, 'utf8').catch(() => '')))
      continue;
    chains.push(
      ...((await readIptables(`${family}tables-legacy`)) ?? (await readIptables(`${family}tables`)) ?? []),
    );
  }
  return examineChains(chains, network);
}

async function readTable(family: string, name: string): Promise<readonly BaseChain[] | undefined> {
  let chains: readonly BaseChain[] | undefined;
  // Some versions of nft print invalid JSON for expressions that they cannot translate.
  try {
    chains = readNftablesRules((await outputOf('nft', '--json', 'list', 'table', family, name)) ?? '');
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
  }
  const hasOwnChains = chains?.some((chain) => chain.name !== chain.hook.toUpperCase()) === true;
  if (family === 'inet' || name !== 'filter' || hasOwnChains) return chains;
  // nft does not show the options of iptables' extensions, such as the ports of `multiport`.
  const program = `${family}tables-nft`;
  return (await readIptables(program)) ?? chains;
}

async function readIptables(program: string): Promise<readonly BaseChain[] | undefined> {
  const text = await outputOf(program, '-w', '5', '-S');
  return text?.includes('-P INPUT') === true ? readIptablesRules(program, text) : undefined;
}

export function examineChains(
  chains: readonly BaseChain[],
  { clusterCidr, podCidr, host }: KnownNetwork,
): FirewallReport {
  const known = [podCidr, clusterCidr].find((cidr) => cidr?.startsWith('127.') === false);
  const cidrDefault = cidrsOf({}, known ?? host?.address ?? '').clusterCidr;
  const pods = new AddressBlock(known ?? cidrDefault);
  const cidr =
    clusterCidr ?? (prefixContains(parseIpPrefix(cidrDefault)!, pods.cidr) ? cidrDefault : unknownCidr);
  const flows = requiredFlows(pods, host);
  const blocking: BlockingFirewall[] = [];
  const skipped = new Set<Rule>();
  for (const chain of chains) {
    const family = typeof chain.table === 'string' ? chain.table.split('tables')[0] : chain.table.family;
    const traces = flows
      .filter(
        ({ hook, packet }) => hook === chain.hook && family !== (packet.family === 'ipv4' ? 'ip6' : 'ip'),
      )
      .map((flow) => ({ ...flow, ...tracePacket(chain, flow.packet) }));
    for (const rule of traces.flatMap((trace) => trace.skipped))
      if (rule.verdict !== 'accept') skipped.add(rule);
    const dropped = traces.filter(({ isDropped }) => isDropped);
    if (dropped.length > 0) blocking.push(describeBlocking(chain, dropped, cidr));
  }
  return { blocking, skippedRules: skipped.size };
}

/** Returns undefined if the program is missing or fails. */
async function outputOf(program: string, ...args: readonly string[]): Promise<string | undefined> {
  try {
    const options = { env: { PATH: searchPath, LC_ALL: 'C' }, maxBuffer: outputBytesMax };
    return (await promisify(execFile)(program, args, options)).stdout;
  } catch {
    return undefined;
  }
}
