/** Finds out whether a host can run the nftables proxy and the pod network, by trying their rules and links. */

import { must } from '../../base/assert.ts';
import { AddressBlock } from '../../kubelet/network/address-block.ts';
import { bridgeTable } from '../../kubelet/network/bridge-table.ts';
import { cmd, joinLines, joinScripts, type CommandText } from '../../linux/command-text.ts';
import { parseName, parsePort } from '../../linux/command-values.ts';
import { NetworkCommandError, type NetworkCommands } from '../../linux/network-commands.ts';
import { noObjects } from '../../linux/nft-objects.ts';
import { tableScript as policyTableScript } from '../../network-policy/policy-table.ts';
import { ProcessError } from '../../platform/errors.ts';
import { NftablesTable } from '../../proxy/nftables-table.ts';
import { dnsPort, hostTableScript } from './dns/dns-tables.ts';

export interface NftablesProblem {
  readonly cause: string;
  readonly remedy: string;
}

type Trials = readonly (readonly [option: string, script: CommandText])[];

/** The smallest script that needs each kernel option. These only explain why the real rules were rejected. */
const familyTrials: Trials = [
  ['CONFIG_NF_TABLES_IPV4', cmd`table ip probe { chain c { type filter hook input priority 0; }; }`],
  ['CONFIG_NF_TABLES_IPV6', cmd`table ip6 probe { chain c { type filter hook input priority 0; }; }`],
];
const expressionTrials: Trials = [
  ['CONFIG_NFT_CT', cmd`table ip probe { chain c { ct state new; }; }`],
  ['CONFIG_NFT_NAT', cmd`table ip probe { chain c { dnat to 192.0.2.1; }; }`],
  ['CONFIG_NFT_MASQ', cmd`table ip probe { chain c { masquerade; }; }`],
  ['CONFIG_NFT_REJECT', cmd`table ip probe { chain c { reject; }; }`],
  ['CONFIG_NFT_NUMGEN', cmd`table ip probe { chain c { numgen random mod 2 0; }; }`],
  ['CONFIG_NFT_FIB_IPV4', cmd`table ip probe { chain c { fib daddr type local; }; }`],
  ['CONFIG_NFT_FIB_IPV6', cmd`table ip6 probe { chain c { fib daddr type local; }; }`],
];
const linkTrials: Trials = [
  ['CONFIG_BRIDGE', cmd`link add probe0 type bridge`],
  ['CONFIG_VETH', cmd`link add probe1 type veth`],
];

const kernelRemedy =
  "install the kernel's modules, or boot a kernel with the options in drydock's system requirements";

/** Returns what prevents this process from using nftables, or undefined. It leaves the host's network unchanged. */
export async function probeNftables(
  commands: NetworkCommands,
  { needsBridge }: { readonly needsBridge: boolean },
): Promise<NftablesProblem | undefined> {
  const unusable = await failureOf(commands.run(['nft', cmd`list`, cmd`tables`]));
  if (unusable !== undefined)
    return /not supported/i.test(unusable)
      ? lacking(['CONFIG_NF_TABLES'])
      : { cause: unusable, remedy: 'run as root, with nftables installed' };
  // A proxy in a container may be unable to create a namespace. The kernel then validates without committing.
  const canUnshare = (await failureOf(commands.run(['unshare', cmd`--net`, cmd`true`]))) === undefined;
  const nft = canUnshare ? (['unshare', cmd`--net`, cmd`nft`] as const) : (['nft', cmd`--check`] as const);
  const load = (script: CommandText) => failureOf(commands.run([...nft, cmd`-f`, cmd`-`], script));
  const rejection = await load(sampleRules());
  if (rejection !== undefined) {
    for (const trials of [familyTrials, expressionTrials]) {
      const missing = await findMissing(trials, load);
      if (missing.length > 0) return lacking(missing);
    }
    return { cause: `drydock's rules are rejected: ${rejection}`, remedy: 'upgrade nftables and the kernel' };
  }
  return needsBridge && canUnshare ? await probeBridge(commands) : undefined;
}

/** Returns what prevents this process from attaching pods to a bridge, or undefined. */
export async function probeBridge(commands: NetworkCommands): Promise<NftablesProblem | undefined> {
  const attempt = (script: CommandText) =>
    failureOf(commands.run(['unshare', cmd`--net`, cmd`ip`, cmd`-batch`, cmd`-`], script));
  if ((await attempt(joinLines(linkTrials.map(([, line]) => line)))) === undefined) return undefined;
  const noIp = await failureOf(commands.run(['ip', cmd`-V`]));
  if (noIp !== undefined) return { cause: noIp, remedy: 'install iproute2' };
  const missing = await findMissing(linkTrials, attempt);
  return missing.length > 0 ? lacking(missing) : undefined;
}

/** Reports whether rules may change a packet's header without NAT. Recent kernels forbid that in a user namespace. */
export async function canRewritePackets(commands: NetworkCommands): Promise<boolean> {
  const script = joinLines([cmd`table ip probe { chain c { udp dport set 1; }; }`]);
  return (await failureOf(commands.run(['nft', cmd`--check`, cmd`-f`, cmd`-`], script))) === undefined;
}

/** Returns a node's tables, with one Service that has session affinity and two endpoints. */
function sampleRules(): CommandText {
  const [pods, services] = [new AddressBlock('192.0.2.0/24'), new AddressBlock('198.51.100.0/24')];
  const { gateway, cidr } = pods;
  const port = must(parsePort(80));
  const endpoints = [2, 3].map((host) => ({ ip: pods.at(host), port }));
  const rule = { key: 'probe', service: 'probe', clusterIP: services.at(1), port, endpoints };
  const proxy = new NftablesTable({ podCidrs: [cidr], serviceCidrs: [services.cidr] });
  proxy.change({ set: [{ ...rule, protocol: 'TCP', affinitySeconds: 1 }], removed: [] });
  const shared = { host: gateway, port: dnsPort };
  return joinScripts([
    proxy.script(),
    bridgeTable(must(parseName('probe')), pods),
    policyTableScript(noObjects, noObjects, gateway),
    hostTableScript({ nameserver: gateway, gateway, shared, localClients: [cidr] }, pods.at(4)),
  ]);
}

async function findMissing(
  trials: Trials,
  attempt: (script: CommandText) => Promise<string | undefined>,
): Promise<readonly string[]> {
  const missing: string[] = [];
  for (const [option, script] of trials)
    if ((await attempt(joinLines([script]))) !== undefined) missing.push(option);
  return missing;
}

function lacking(options: readonly string[]): NftablesProblem {
  return { cause: `the kernel lacks ${options.join(', ')}`, remedy: kernelRemedy };
}

/** Returns the first line of a command's error, because nft goes on to quote each rejected rule. */
async function failureOf(command: Promise<unknown>): Promise<string | undefined> {
  try {
    await command;
    return undefined;
  } catch (error) {
    if (!(error instanceof ProcessError || error instanceof NetworkCommandError)) throw error;
    return error.message.split('\n', 1).join('');
  }
}
