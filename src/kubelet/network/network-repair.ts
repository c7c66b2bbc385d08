/**
 * Restores the pod network when another program changes it: the bridge with its address, route and ports, IP
 * forwarding, and the bridge's nftables table with the host ports. NodeRoutes restores the routes to other nodes.
 */

import { runTogether } from '../../client/run-together.ts';
import { followKernelEvents } from '../../linux/kernel-events.ts';
import { NetworkCommandError, type NetworkCommands } from '../../linux/network-commands.ts';
import type { NftMonitor } from '../../linux/nft-monitor.ts';
import { repairMillisMin } from '../../linux/nft-writer.ts';
import { ProcessError } from '../../platform/errors.ts';
import { causeOf } from '../../platform/lasting-errors.ts';
import type { Platform } from '../../platform/platform.ts';
import { Wakeup } from '../../platform/wakeup.ts';
import { RuntimeError, type Runtime } from '../runtime/runtime.ts';
import type { BridgeNetwork } from './bridge-network.ts';
import { restoreBridge, restoreBridgeTable } from './bridge-restore.ts';

const retryMillisMax = 60_000;
/** How often redirects are disabled again. The kernel reports no event when `sysctl --system` enables them. */
const defaultSysctlMillis = 30_000;

export interface NetworkRepairOptions {
  readonly commands: NetworkCommands;
  /** Undefined if the bridge has no nftables table. */
  readonly monitor: NftMonitor | undefined;
  readonly network: BridgeNetwork;
  readonly routes: { resync(): void };
  /** Knows the host ports of the pods, also while no API server responds. */
  readonly runtime: Pick<Runtime, 'listPodSandbox'>;
  readonly sysctlMillis?: number;
}

/** Runs until `signal` aborts. It also checks everything once at startup. */
export async function repairPodNetwork(
  platform: Platform,
  { commands, monitor, network, routes, runtime, sysctlMillis = defaultSysctlMillis }: NetworkRepairOptions,
  signal: AbortSignal,
): Promise<void> {
  const { clock, logger } = platform;
  const [table, links] = [new Wakeup(clock), new Wakeup(clock)];
  monitor?.watch(network.name, () => {
    logger.warn('nftables table was changed by another program, restoring it', {
      subject: 'pod network',
      table: network.name,
    });
    table.notify();
  });
  const isHarmful = harmfulEventFilter(network.name);
  const events = {
    programs: [['ip', '-oneline', 'monitor', 'label', 'link', 'address', 'route', 'neigh', 'netconf']],
    onLine: (line: string) => void (isHarmful(line) && links.notify()),
    onStart: () => links.notify(),
  } as const;
  const repairTable = async (): Promise<void> => {
    if (monitor === undefined) return;
    await monitor.ready;
    // NodeRoutes fills the table's sets.
    routes.resync();
    await restoreBridgeTable(commands, network, () => runtime.listPodSandbox(), clock);
  };
  const repairLinks = async (): Promise<void> => {
    try {
      const problems = await restoreBridge(commands, network);
      for (const problem of problems) logger.warn('restored the pod network', { problem });
      // A new bridge lacks the sysctl of host ports.
      if (problems.length > 0) table.notify();
    } finally {
      routes.resync();
    }
  };
  const repairSysctls = async (stopping: AbortSignal): Promise<void> => {
    // After a failure, `repairLinks` makes the same writes, and reports and retries them.
    while (await clock.sleep(sysctlMillis, stopping))
      await network.disableRedirects().catch(() => links.notify());
  };
  await runTogether(
    [
      (each) => followKernelEvents(platform, commands, events, each),
      (each) => repairWhenWoken(platform, table, repairTable, each),
      (each) => repairWhenWoken(platform, links, repairLinks, each),
      repairSysctls,
    ],
    signal,
  );
}

async function repairWhenWoken(
  { clock, containment, lastingErrors, logger }: Platform,
  wakeup: Wakeup,
  repair: () => Promise<void>,
  signal: AbortSignal,
): Promise<void> {
  let retryMillis = 0;
  while (!signal.aborted) {
    let waitMillis = Infinity;
    try {
      await repair();
      lastingErrors?.clear('kubelet', 'pod network');
      retryMillis = 0;
    } catch (error) {
      if (signal.aborted) return;
      if ([NetworkCommandError, ProcessError, RuntimeError].some((type) => error instanceof type))
        logger.warn('failed to restore the pod network, retrying', { problem: (error as Error).message });
      else containment.contain('background-task', error, { task: 'network-repair' });
      lastingErrors?.publish({ component: 'kubelet', object: 'pod network', cause: causeOf(error) });
      waitMillis = retryMillis;
      retryMillis = Math.min(2 * retryMillis + repairMillisMin, retryMillisMax);
    }
    await clock.sleep(repairMillisMin, signal);
    await wakeup.wait(waitMillis, signal);
  }
}

/**
 * Returns a filter for the lines of `ip monitor` after which something may be missing. The kernel reports no route
 * that it removes together with an address or because a link goes down, so those events count too. A repair that finds
 * nothing to do causes no such line, and neither do pods that start and stop.
 */
export function harmfulEventFilter(bridge: string): (line: string) => boolean {
  /** Whether each of the host's links was up at its last event. */
  const isUp = new Map<string, boolean>();
  return (line) => {
    const [, label, deleted, rest = ''] = /^\[(\w+)\]\s*(Deleted )?(.*)/.exec(line) ?? [];
    const words = rest.split(/[\s:@]+/);
    if (words.some((word) => word.startsWith(`${bridge}-`) && /^\d+$/.test(word.slice(bridge.length + 1))))
      return false;
    switch (label) {
      case 'LINK': {
        const [name, up] = [words[1] ?? '', /[<,]UP[,>]/.test(rest)];
        const isChanged = deleted !== undefined || isUp.get(name) !== up;
        if (deleted === undefined) isUp.set(name, up);
        else isUp.delete(name);
        return isChanged;
      }
      case 'ADDR':
      case 'ROUTE':
        return deleted !== undefined;
      case 'NEIGH':
        // The VXLAN device has permanent neighbor and forwarding entries.
        return deleted !== undefined && words.some((word) => word.startsWith(`${bridge}-`));
      case 'NETCONF':
        return rest.includes('forwarding off') && (words[1] === 'all' || words[1] === bridge);
      default:
        return false;
    }
  };
}
