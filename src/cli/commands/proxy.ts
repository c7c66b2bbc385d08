import { hostname } from 'node:os';

import type { Command } from 'commander';

import { ApiError } from '../../api/meta/status.ts';
import { encodeUtf8 } from '../../base/bytes.ts';
import type { ApiClient } from '../../client/api-client.ts';
import { serviceCidrs } from '../../client/resources.ts';
import { parseIpPrefix } from '../../linux/command-values.ts';
import type { IpPrefix } from '../../linux/command-values.ts';
import { NetworkCommands } from '../../linux/network-commands.ts';
import { deleteTableScript } from '../../linux/nft-family.ts';
import { SkippedValueLog, skipInto, type SkippedValue } from '../../linux/skipped-values.ts';
import { NetworkError } from '../../platform/errors.ts';
import type { Listener } from '../../platform/network.ts';
import { createOsPlatform } from '../../platform/os/os-platform.ts';
import { processFacts } from '../../platform/os/process-facts.ts';
import type { Platform } from '../../platform/platform.ts';
import { NftablesBackend } from '../../proxy/nftables-backend.ts';
import { tableName } from '../../proxy/nftables-rules.ts';
import type { ProxyBackend } from '../../proxy/proxy-backend.ts';
import { ProxyMetrics } from '../../proxy/proxy-metrics.ts';
import { ServiceProxy } from '../../proxy/service-proxy.ts';
import { UserspaceBackend } from '../../proxy/userspace-backend.ts';
import { nftablesProblem } from '../../host/runtime/agent-network.ts';
import { connect } from '../../host/api-connection.ts';
import { UserError } from '../../base/user-error.ts';
import { FlagSet, listValue, usage, type FlagValues, type GivenFlags } from '../flags/flag-set.ts';
import { actAsComponent, componentLogger } from '../flags/kube-command.ts';
import { readProxyConfiguration } from '../flags/proxy-configuration-file.ts';
import { flagGroups, type FlagName } from '../flags/proxy-flag-table.ts';

/** News that is not in force after so long: something is wrong (kube-proxy: twice its sync period). */
const behindMillisMax = 60_000;
const retryMillis = 1_000;

const flagSet = new FlagSet<FlagName>(flagGroups);

/** `drydock proxy`: the routing of Services on one node of any cluster, with kube-proxy's own flags and configuration. */
export function addProxyCommand(program: Command): void {
  const command = program
    .command('proxy')
    .description("route Services on one node of any cluster; takes kube-proxy's own flags and configuration")
    .addHelpText(
      'after',
      `
Examples:
  Beside a kubelet, in kube-proxy's place (root):
    drydock proxy --kubeconfig /etc/kubernetes/kube-proxy.conf --cluster-cidr 10.244.0.0/16
  Take its rules away:
    drydock proxy --cleanup`,
    );
  actAsComponent(command, flagSet, runProxy);
}

async function runProxy(given: GivenFlags<FlagName>, signal: AbortSignal): Promise<void> {
  const config = given.get('config');
  const file = config === undefined ? undefined : readProxyConfiguration(String(config));
  const warnings = (file?.moot ?? []).map((field) => `${String(config)}: ${field} has no effect`);
  const flags = flagSet.values(new Map([...(file?.flags ?? []), ...given]), (each) => warnings.push(each));
  const logger = componentLogger(flags);
  for (const warning of warnings) logger.warn(warning);
  if (flags.cleanup === true) return cleanUp(createOsPlatform({ hostname: hostname(), logger }));
  const { platform, client } = connect({
    flag: 'kubeconfig',
    kubeconfig: String(flags.kubeconfig ?? ''),
    master: String(flags.master ?? ''),
    userAgent: 'drydock-proxy',
    logger,
  });
  const nodeName = String(flags['hostname-override'] ?? hostname())
    .trim()
    .toLowerCase();
  const { mode, backend } = await openBackend(platform, client, flags, signal);
  const metrics = new ProxyMetrics(processFacts, platform.containment);
  const proxy = new ServiceProxy(platform, {
    client,
    nodeName,
    backend,
    metrics,
    usesTopology: true,
    healthCheckHost: String(flags['bind-address']),
  });
  const health = (): Page => {
    const { behindMillis } = proxy;
    // Until the first rules are there nobody should send anything here.
    const isHealthy = behindMillis === 0 || (metrics.hasApplied && behindMillis < behindMillisMax);
    return isHealthy ? [200, 'ok'] : [503, `Services are ${Math.round(behindMillis / 1000)} s behind`];
  };
  const healthPages = { '/healthz': health, '/livez': health };
  const metricsPages = {
    '/healthz': health,
    '/metrics': (): Page => [200, metrics.text()],
    '/proxyMode': (): Page => [200, mode],
  };
  const listeners: (Listener | undefined)[] = [];
  try {
    listeners.push(await serve(platform, flags, 'healthz-bind-address', healthPages));
    listeners.push(await serve(platform, flags, 'metrics-bind-address', metricsPages));
    logger.info('routing Services', { node: nodeName, mode });
    await proxy.run(signal);
  } finally {
    for (const listener of listeners) await listener?.close();
  }
}

async function openBackend(
  platform: Platform,
  client: ApiClient,
  flags: FlagValues<FlagName>,
  signal: AbortSignal,
): Promise<{ readonly mode: string; readonly backend: ProxyBackend }> {
  const wanted = String(flags['proxy-mode'] ?? '');
  if (!['', 'nftables', 'userspace'].includes(wanted))
    throw usage(`--proxy-mode ${wanted}: there are nftables, which does the same, and userspace`);
  const podCidrs = listValue(flags['cluster-cidr']).map((text) => {
    const prefix = parseIpPrefix(text);
    if (prefix !== undefined) return prefix;
    throw usage(`invalid --cluster-cidr ${JSON.stringify(text)}: expected a CIDR such as 10.244.0.0/16`);
  });
  const commands = new NetworkCommands(platform);
  const problem = wanted === 'userspace' ? undefined : await nftablesProblem(commands);
  if (wanted === 'nftables' && problem !== undefined)
    throw new UserError(`--proxy-mode nftables: ${problem.message}`, { cause: problem });
  if (wanted === 'userspace' || problem !== undefined) {
    if (problem !== undefined)
      platform.logger.warn('no nftables: only ports of the node, and ClusterIPs that it has, are relayed', {
        problem: problem.message,
        remedy: 'run the proxy as root, with nftables installed',
      });
    const nodePortHost = String(flags['bind-address']);
    const backend = new UserspaceBackend(platform, { serviceAddress: (ip) => ip, nodePortHost });
    return { mode: 'userspace', backend };
  }
  const place = {
    podCidrs,
    serviceCidrs: await readServiceCidrs(platform, client, signal),
  };
  return { mode: 'nftables', backend: new NftablesBackend(platform, { commands, ...place }) };
}

/** Of which blocks ClusterIPs are. An API server that does not answer yet is waited for. */
async function readServiceCidrs(
  platform: Platform,
  client: ApiClient,
  signal: AbortSignal,
): Promise<readonly IpPrefix[]> {
  while (!signal.aborted) {
    try {
      const { items } = await client.resource(serviceCidrs).list();
      const skipped: SkippedValue[] = [];
      const cidrs = items.flatMap(({ metadata, spec }) => {
        const skip = skipInto(skipped, `ServiceCIDR ${metadata.name}`);
        return (spec?.cidrs ?? []).flatMap(
          (text) => parseIpPrefix(text) ?? skip('cidrs', text, 'not a CIDR') ?? [],
        );
      });
      new SkippedValueLog(platform.logger).update(skipped);
      return cidrs;
    } catch (error) {
      if (!(error instanceof ApiError) && !(error instanceof NetworkError)) throw error;
      platform.logger.warn('the API server does not tell the ServiceCIDRs, will try again', {
        problem: error.message,
      });
      await platform.clock.sleep(retryMillis, signal);
    }
  }
  return [];
}

type Page = readonly [status: number, text: string];

/** Plain HTTP, as kube-proxy has it. @throws UserError */
async function serve(
  platform: Platform,
  flags: FlagValues<FlagName>,
  flag: 'healthz-bind-address' | 'metrics-bind-address',
  pages: Readonly<Record<string, () => Page>>,
): Promise<Listener | undefined> {
  const text = String(flags[flag]);
  if (text === '') return undefined;
  const [, host, port] = /^\[?([^\]]*)\]?:(\d+)$/.exec(text) ?? [];
  if (host === undefined) throw usage(`--${flag} ${text}: write HOST:PORT`);
  const answer = async ({ path }: { readonly path: string }) => {
    const [name = ''] = path.split('?');
    const [status, body] = Object.hasOwn(pages, name) ? pages[name]!() : ([404, 'not found'] as const);
    const headers = { 'content-type': 'text/plain; charset=utf-8' };
    return { status, headers, body: encodeUtf8(`${body}\n`) };
  };
  try {
    return await platform.network.http.serve({ host, port: Number(port) }, answer, { tls: 'none' });
  } catch (error) {
    if (!(error instanceof NetworkError)) throw error;
    throw new UserError(`--${flag}: ${error.message}`, { cause: error });
  }
}

async function cleanUp(platform: Platform): Promise<void> {
  await new NetworkCommands(platform).nft(deleteTableScript(tableName));
}
