/** Finds the firewalls on this host that drop the traffic of pods, all of which is forwarded. It changes nothing. */

import { execFile } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { promisify } from 'node:util';

import { AddressBlock } from '../../kubelet/network/address-block.ts';
import { parseIpPrefix, prefixContains } from '../../linux/command-values.ts';
import { searchPath } from '../../linux/network-commands.ts';
import { drops, type ForwardChain } from './forward-rules.ts';
import { readIptablesRules } from './iptables-rules.ts';
import { readNftablesRules } from './nftables-rules.ts';

const clusterCidrDefault = '10.244.0.0/16';
const bridge = 'drydock0';
const ownTables = new Set([bridge, 'kube-proxy', 'network-policy']);
const outputBytesMax = 64 * 1024 * 1024;

export interface BlockingFirewall {
  readonly problem: string;
  readonly remedy: string;
}

/** What this host knows about the addresses of pods. An agent knows only its own part of the cluster's range. */
export interface PodRanges {
  readonly clusterCidr?: string | undefined;
  readonly podCidr?: string | undefined;
}

/** Returns undefined if the rules cannot be read, which needs root. Only IPv4 rules are examined. */
export async function findBlockingFirewalls(
  ranges: PodRanges,
): Promise<readonly BlockingFirewall[] | undefined> {
  const tables = await outputOf('nft', 'list', 'tables');
  if (tables === undefined) return undefined;
  const chains: ForwardChain[] = [];
  for (const [, family = '', name = ''] of tables.matchAll(/^table (ip|inet) (\S+)$/gm)) {
    if (ownTables.has(name)) continue;
    const json = await outputOf('nft', '--json', '--terse', 'list', 'table', family, name);
    // Some versions of nft print invalid JSON for expressions that they cannot translate.
    try {
      chains.push(...readNftablesRules(json ?? '{}'));
    } catch (error) {
      if (!(error instanceof SyntaxError)) throw error;
      return undefined;
    }
  }
  // Listing a legacy table would create it, so only one that exists is listed.
  if (/^filter$/m.test(await readFile('/proc/net/ip_tables_names', 'utf8').catch(() => ''))) {
    const text =
      (await outputOf('iptables-legacy', '-w', '5', '-S')) ?? (await outputOf('iptables', '-w', '5', '-S'));
    if (text !== undefined) chains.push(readIptablesRules(text));
  }
  return blockingFirewallsOf(chains, ranges);
}

export function blockingFirewallsOf(
  chains: readonly ForwardChain[],
  { clusterCidr, podCidr }: PodRanges,
): readonly BlockingFirewall[] {
  const known = [podCidr, ...(clusterCidr?.split(',') ?? [])].find((cidr) =>
    /^(?!127\.)\d+\./.test(cidr ?? ''),
  );
  const block = new AddressBlock(known ?? clusterCidrDefault);
  const isDefault = prefixContains(parseIpPrefix(clusterCidrDefault)!, block.cidr);
  const cidr =
    clusterCidr?.split(',').find((each) => !each.includes(':')) ??
    (isDefault ? clusterCidrDefault : 'CLUSTER_CIDR');
  const addresses = { saddr: block.at(2), daddr: block.at(block.lastHost) };
  const packets = [
    { ...addresses, iifname: bridge, oifname: '' },
    { ...addresses, iifname: '', oifname: bridge },
  ];
  return chains
    .filter((chain) => packets.some((packet) => drops(chain, packet)))
    .map((chain) => describe(chain, cidr));
}

function describe({ table, name, chains }: ForwardChain, cidr: string): BlockingFirewall {
  const isIptables =
    table === undefined || (table.family === 'ip' && table.name === 'filter' && name === 'FORWARD');
  const iptables = table === undefined ? 'iptables-legacy' : 'iptables-nft';
  const place = isIptables
    ? `${iptables}, chain FORWARD`
    : `nftables, table ${table.family} ${table.name}, chain ${name}`;
  const targets = (chains.get(name) ?? []).map(({ verdict }) =>
    typeof verdict === 'string' ? '' : verdict.chain,
  );
  const found = (owner: string, commands: readonly string[], afterwards = ''): BlockingFirewall => ({
    problem: `${owner} drops forwarded traffic (${place})`,
    remedy: `pods cannot reach anything: run \`${commands.join(' && ')}\`${afterwards}`,
  });
  if (table?.name === 'firewalld' || targets.includes('FORWARD_direct')) {
    return found('firewalld', [
      `firewall-cmd --permanent --zone=trusted --add-source=${cidr}`,
      'firewall-cmd --reload',
    ]);
  }
  if (targets.some((target) => target.startsWith('ufw-')))
    return found('ufw', [`ufw route allow from ${cidr}`, `ufw route allow to ${cidr}`]);
  if (isIptables) {
    const commands = ['-s', '-d'].map((side) => `${iptables} -I FORWARD ${side} ${cidr} -j ACCEPT`);
    return targets.some((target) => target.startsWith('DOCKER'))
      ? found(
          'Docker',
          commands,
          ' after every boot, or set "ip-forward-no-drop": true in /etc/docker/daemon.json (Docker 28) and reboot',
        )
      : found('a firewall', commands, ', and save the rules');
  }
  const commands = ['saddr', 'daddr'].map(
    (side) => `nft insert rule ${table.family} ${table.name} ${name} ip ${side} ${cidr} accept`,
  );
  return found('a firewall', commands, ', and add these rules to /etc/nftables.conf');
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
