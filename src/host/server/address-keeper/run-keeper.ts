/** Connects the address keeper to this host, to the API of any server, and to the server that has started it. */

import { eitherSignal } from '../../../base/either-signal.ts';
import { compareStrings } from '../../../base/order.ts';
import { createApiClient } from '../../../client/http-api-client.ts';
import { runTogether } from '../../../client/run-together.ts';
import { lifetimesSeconds, type KeeperHost } from '../../../cluster/virtual-ip/address-host.ts';
import { AddressKeeper } from '../../../cluster/virtual-ip/address-keeper.ts';
import { ranks } from '../../../cluster/virtual-ip/fitness.ts';
import type { CommandText } from '../../../linux/command-text.ts';
import { NetworkCommands } from '../../../linux/network-commands.ts';
import { NftMonitor } from '../../../linux/nft-monitor.ts';
import { configureProcessLogging } from '../../../platform/os/console-logger.ts';
import type { Platform } from '../../../platform/platform.ts';
import { Wakeup } from '../../../platform/wakeup.ts';
import { createComponentPlatform } from '../../component.ts';
import { addressCommandsOf } from '../api-access/address-commands.ts';
import { serversOf } from '../api-access/api-access.ts';
import { HostAddresses } from '../api-access/host-addresses.ts';
import {
  followLoadBalancers,
  followNodeFaults,
  inspectHost,
  listPoolAddresses,
  type FitnessSources,
} from '../api-access/host-fitness.ts';
import { HostLinks } from '../api-access/host-links.ts';
import { findResponders } from '../api-access/probe-holder.ts';
import { succeedKeeper } from './keeper-socket.ts';
import type { KeeperReport, KeeperSettings } from './keeper-supervisor.ts';
import { filterTable, portFilterScript } from './port-filter.ts';

/** The interval of the reports to the server, and of further attempts to apply the port filter. */
const reportMillis = 1000;

/** The keeper's side of the connection to its server. */
export interface ServerLink {
  /** Returns the last settings that the server has sent. */
  readonly settings: () => KeeperSettings;
  readonly report: (line: string) => void;
  /** Aborts when the server has stopped. */
  readonly closed: AbortSignal;
}

/** Runs until `signal` aborts, the keeper is dismissed, or the cluster has no address for it. */
export async function runKeeper(
  serverDirectory: string,
  server: ServerLink,
  signal: AbortSignal,
): Promise<void> {
  const { config, logging } = server.settings();
  configureProcessLogging(logging);
  const platform = await createComponentPlatform(config.name, config.pkiDirectory);
  const client = createApiClient(platform, {
    servers: () => serversOf(server.settings().access, config).map(({ apiListen }) => apiListen),
    tls: 'mutual',
    userAgent: `drydock-address-keeper/${config.name}`,
  });
  const changed = new Wakeup(platform.clock);
  const services = followLoadBalancers(platform, client, () => changed.notify());
  const nodes = followNodeFaults(platform, client, () => changed.notify());
  const keeper = new AddressKeeper(platform, client, createHost(platform, server, { services, nodes }));
  const done = new AbortController();
  const { applyFilter } = addressCommandsOf(platform);
  const monitor = new NftMonitor(platform, new NetworkCommands(platform));
  /** The filter's script, once it is in the kernel. */
  let filter: CommandText | undefined;
  monitor.watch(filterTable, () => {
    filter = undefined;
    changed.notify();
  });
  const update = async (): Promise<void> => {
    const addresses = listPoolAddresses(services, server.settings().access);
    if (addresses.length === 0) return done.abort();
    const script = portFilterScript(addresses, services.lister.list());
    if (script !== filter) filter = (await applyFilter(script)) ? script : undefined;
    keeper.setAddresses(addresses);
  };
  const follow = async (stopping: AbortSignal): Promise<void> => {
    for (let sent = ''; !stopping.aborted; await changed.wait(reportMillis, stopping)) {
      await update();
      const errors = (platform.lastingErrors?.list() ?? []).map(({ object, cause, remedy }) => ({
        object,
        cause,
        remedy,
      }));
      const line = `${JSON.stringify({ occupiedIps: keeper.occupiedIps, errors } satisfies KeeperReport)}\n`;
      if (line !== sent && !server.closed.aborted) server.report((sent = line));
    }
  };
  const keep = async (stopping: AbortSignal): Promise<void> => {
    // The running keeper stays until this one knows the addresses. Only the child of a running server may replace it.
    if (!(await services.waitForSync(eitherSignal(stopping, server.closed)))) return done.abort();
    const socket = await succeedKeeper(serverDirectory, (dismissal) =>
      dismissal === 'replace' ? process.exit(0) : done.abort(),
    );
    await update();
    await runTogether([follow, (each) => monitor.run(each), (each) => keeper.run(each)], stopping);
    await applyFilter(portFilterScript([], []));
    socket.close();
  };
  await runTogether(
    [(each) => services.run(each), (each) => nodes.run(each), keep],
    eitherSignal(signal, done.signal),
  );
}

function createHost(
  platform: Platform,
  { settings }: ServerLink,
  informers: Pick<FitnessSources, 'services' | 'nodes'>,
): KeeperHost {
  const links = new HostLinks(platform.clock, settings().config);
  const { runIp } = addressCommandsOf(platform);
  const options = { lifetimeSeconds: lifetimesSeconds.pool, seeksRivals: true };
  const addresses = new HostAddresses(platform.clock, links, runIp, options);
  return {
    listServers: () =>
      settings()
        .access.members.map(({ name }) => name)
        .toSorted(compareStrings),
    inspect() {
      const state = inspectHost({ ...settings(), ...informers, links });
      const rivals = addresses.findRivals();
      return {
        ...state,
        faultsOf: (ip) => state.faultsOf(ip).concat(settings().isLeaving ? { rank: ranks.noCandidate } : []),
        macOf: (ip) => links.macOf(ip),
        rivalOf: (ip) => rivals.get(ip),
      };
    },
    configure: (held, announced) => addresses.configure(held, announced),
    async probe(ips) {
      const targets = ips.map((ip) => links.locate(ip)).filter((each) => typeof each !== 'string');
      const hosts = settings().access.members.map(({ host }) => host);
      const responders = targets.length === 0 ? undefined : await findResponders(runIp, targets, hosts);
      return ips.map((ip) => responders?.get(ip));
    },
  };
}
