import { ApiError } from '../api/meta/status.ts';
import type { ApiClient } from '../client/api-client.ts';
import { serviceCidrs } from '../client/resources.ts';
import { parseIpPrefix } from '../linux/command-values.ts';
import type { IpPrefix } from '../linux/command-values.ts';
import { runTogether } from '../client/run-together.ts';
import { NftMonitor } from '../linux/nft-monitor.ts';
import { NetworkCommands } from '../linux/network-commands.ts';
import { deleteTableScript } from '../linux/nft-family.ts';
import { SkippedValueLog, skipInto, type SkippedValue } from '../linux/skipped-values.ts';
import { NetworkError } from '../platform/errors.ts';
import type { Listener } from '../platform/network.ts';
import { addContainmentMetrics } from '../platform/containment.ts';
import { must } from '../base/assert.ts';
import type { Platform } from '../platform/platform.ts';
import { NftablesBackend } from '../proxy/nftables-backend.ts';
import { tableName } from '../proxy/nftables-rules.ts';
import type { ProxyBackend } from '../proxy/proxy-backend.ts';
import { ServiceProxy } from '../proxy/service-proxy.ts';
import { metricsPages, plainHealth, servePages, type Pages } from '../proxy/status-pages.ts';
import { UserspaceBackend } from '../proxy/userspace-backend.ts';
import { probeNftables } from '../cluster/agent/nftables-probe.ts';
import { UserError } from '../base/user-error.ts';
import type { Address } from '../platform/network.ts';

const retryMillis = 1_000;

export interface StandaloneProxyOptions {
  readonly nodeName: string;
  /** `nftables` or `userspace`. Empty selects nftables if it works on this host, and userspace otherwise. */
  readonly mode: string;
  readonly podCidrs: readonly IpPrefix[];
  /** Address for health check node ports and, in userspace mode, for all node ports. */
  readonly bindAddress: string;
  /** Address of the health endpoints; undefined disables them. */
  readonly healthAddress: Address | undefined;
  /** Address of the metrics endpoint; undefined disables it. */
  readonly metricsAddress: Address | undefined;
}

/** Runs the service proxy outside an agent, with kube-proxy's HTTP endpoints, until `signal` aborts. */
export async function runStandaloneProxy(
  platform: Platform,
  client: ApiClient,
  options: StandaloneProxyOptions,
  signal: AbortSignal,
): Promise<void> {
  const { nodeName } = options;
  const { mode, backend, monitor } = await openBackend(platform, client, options, signal);
  const metrics = must(platform.metrics);
  addContainmentMetrics(metrics, platform.containment);
  const proxy = new ServiceProxy(platform, {
    client,
    nodeName,
    backend,
    usesTopology: true,
    healthCheckHost: options.bindAddress,
  });
  const health = { '/healthz': () => plainHealth(proxy), '/livez': () => plainHealth(proxy) };
  const status = metricsPages(platform, proxy, mode);
  const listeners: (Listener | undefined)[] = [];
  try {
    listeners.push(await serve(platform, 'healthz-bind-address', options.healthAddress, health));
    listeners.push(await serve(platform, 'metrics-bind-address', options.metricsAddress, status));
    platform.logger.info('routing Services', { node: nodeName, mode });
    await runTogether([(each) => proxy.run(each), async (each) => monitor?.run(each)], signal);
  } finally {
    for (const listener of listeners) await listener?.close();
  }
}

async function openBackend(
  platform: Platform,
  client: ApiClient,
  { mode: requested, podCidrs, bindAddress }: StandaloneProxyOptions,
  signal: AbortSignal,
): Promise<{ readonly mode: string; readonly backend: ProxyBackend; readonly monitor?: NftMonitor }> {
  const commands = new NetworkCommands(platform);
  const problem =
    requested === 'userspace' ? undefined : await probeNftables(commands, { needsBridge: false });
  if (requested === 'nftables' && problem !== undefined)
    throw new UserError(
      `--proxy-mode nftables: ${problem.cause}: ${problem.remedy}; or pass --proxy-mode userspace`,
    );
  if (requested === 'userspace' || problem !== undefined) {
    if (problem !== undefined)
      platform.logger.warn(
        'nftables is unavailable, relaying only node ports and locally assigned cluster IPs',
        {
          problem: problem.cause,
          remedy: problem.remedy,
        },
      );
    const backend = new UserspaceBackend(platform, { serviceAddress: (ip) => ip, nodePortHost: bindAddress });
    return { mode: 'userspace', backend };
  }
  const ranges = {
    podCidrs,
    serviceCidrs: await readServiceCidrs(platform, client, signal),
  };
  const monitor = new NftMonitor(platform, commands);
  return {
    mode: 'nftables',
    monitor,
    backend: new NftablesBackend(platform, { commands, monitor, ...ranges }),
  };
}

/** Lists the cluster's Service CIDRs, retrying until the API server responds or `signal` aborts. */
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
      platform.logger.warn('failed to list ServiceCIDRs, retrying', {
        problem: error.message,
      });
      await platform.clock.sleep(retryMillis, signal);
    }
  }
  return [];
}

/** Serves `pages` over plain HTTP, as kube-proxy does. `flag` is used in error messages. @throws UserError */
async function serve(
  platform: Platform,
  flag: string,
  address: Address | undefined,
  pages: Pages,
): Promise<Listener | undefined> {
  if (address === undefined) return undefined;
  try {
    return await servePages(platform, address, pages);
  } catch (error) {
    if (!(error instanceof NetworkError)) throw error;
    throw new UserError(`--${flag}: ${error.message}`, { cause: error });
  }
}

export async function removeProxyRules(platform: Platform): Promise<void> {
  await new NetworkCommands(platform).nft(deleteTableScript(tableName));
}
