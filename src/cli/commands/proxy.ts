import { hostname } from 'node:os';

import type { Command } from 'commander';

import { parseIpPrefix } from '../../linux/command-values.ts';
import { createOsPlatform } from '../../platform/os/os-platform.ts';
import { connect } from '../../host/api-connection.ts';
import { FlagSet, listValue, type FlagValues, type ExplicitFlags } from '../flags/flag-set.ts';
import { configureComponentCommand, componentLogger } from '../flags/kube-command.ts';
import { readProxyConfiguration } from '../flags/proxy-configuration-file.ts';
import { flagGroups, type FlagName } from '../flags/proxy-flag-table.ts';
import { usageError } from '../../host/options.ts';
import type { Address } from '../../platform/network.ts';
import {
  removeProxyRules,
  runStandaloneProxy,
  type StandaloneProxyOptions,
} from '../../host/standalone-proxy.ts';

const flagSet = new FlagSet<FlagName>(flagGroups);

/** Adds `drydock proxy`, which routes Services on one node of any cluster, in place of kube-proxy. */
export function addProxyCommand(program: Command): void {
  const command = program
    .command('proxy')
    .description(
      'route Services on one node of any cluster; accepts the flags and configuration of kube-proxy',
    )
    .addHelpText(
      'after',
      `
Examples:
  Replace kube-proxy on a node (requires root):
    drydock proxy --kubeconfig /etc/kubernetes/kube-proxy.conf --cluster-cidr 10.244.0.0/16
  Remove the proxy's rules:
    drydock proxy --cleanup`,
    );
  configureComponentCommand(command, flagSet, runProxy);
}

async function runProxy(explicit: ExplicitFlags<FlagName>, signal: AbortSignal): Promise<void> {
  const config = explicit.get('config');
  const file = config === undefined ? undefined : readProxyConfiguration(String(config));
  const warnings = (file?.ignored ?? []).map((field) => `${String(config)}: ${field} has no effect`);
  const flags = flagSet.values(new Map([...(file?.flags ?? []), ...explicit]), (each) => warnings.push(each));
  const logger = componentLogger(flags);
  for (const warning of warnings) logger.warn(warning);
  if (flags.cleanup === true) return removeProxyRules(createOsPlatform({ hostname: hostname(), logger }));
  const { platform, client } = connect({
    context: String(flags.context ?? ''),
    kubeconfig: String(flags.kubeconfig ?? ''),
    master: String(flags.master ?? ''),
    userAgent: 'drydock-proxy',
    logger,
  });
  const nodeName = String(flags['hostname-override'] ?? hostname())
    .trim()
    .toLowerCase();
  await runStandaloneProxy(platform, client, { nodeName, ...readProxyOptions(flags) }, signal);
}

function readProxyOptions(flags: FlagValues<FlagName>): Omit<StandaloneProxyOptions, 'nodeName'> {
  const mode = String(flags['proxy-mode'] ?? '');
  if (!['', 'nftables', 'userspace'].includes(mode))
    throw usageError(
      `invalid --proxy-mode "${mode}": expected nftables (which replaces iptables and ipvs) or userspace`,
    );
  const podCidrs = listValue(flags['cluster-cidr']).map((text) => {
    const prefix = parseIpPrefix(text);
    if (prefix !== undefined) return prefix;
    throw usageError(`invalid --cluster-cidr ${JSON.stringify(text)}: expected a CIDR such as 10.244.0.0/16`);
  });
  return {
    mode,
    podCidrs,
    bindAddress: String(flags['bind-address']),
    healthAddress: readListenAddress(flags, 'healthz-bind-address'),
    metricsAddress: readListenAddress(flags, 'metrics-bind-address'),
  };
}

/** Parses a HOST:PORT flag. Returns undefined if the value is empty, which disables the listener. */
function readListenAddress(flags: FlagValues<FlagName>, flag: FlagName): Address | undefined {
  const text = String(flags[flag]);
  if (text === '') return undefined;
  const [, host, port] = /^\[?([^\]]*)\]?:(\d+)$/.exec(text) ?? [];
  if (host === undefined) throw usageError(`invalid --${flag} "${text}": expected HOST:PORT`);
  return { host, port: Number(port) };
}
