/**
 * Connects the address manager to this host and to the cluster's Services and nodes. The manager runs only while the
 * cluster has a virtual IP, so that other clusters pay nothing for it.
 */

import { podPathFaultOf } from '../../../api/nodes/node-state.ts';
import { acceptsHolder, grantedIpOf, poolAddressesMax } from '../../../api/services/virtual-ips.ts';
import type { Node } from '../../../api/types/node.ts';
import type { Service } from '../../../api/types/service.ts';
import { must } from '../../../base/assert.ts';
import { eitherSignal } from '../../../base/either-signal.ts';
import type { ApiClient } from '../../../client/api-client.ts';
import type { Informer } from '../../../client/informer.ts';
import { nodes, services } from '../../../client/resources.ts';
import { runTogether } from '../../../client/run-together.ts';
import { createInformer } from '../../../client/shared-informer.ts';
import { fetchMemberStatus } from '../../../cluster/server/member-status.ts';
import type { Holder } from '../../../cluster/virtual-ip/address-guard.ts';
import type { AddressHost, HostState, VirtualAddress } from '../../../cluster/virtual-ip/address-host.ts';
import { apiLeaseName } from '../../../cluster/virtual-ip/address-leases.ts';
import { AddressManager } from '../../../cluster/virtual-ip/address-manager.ts';
import { ranks, type Fault } from '../../../cluster/virtual-ip/fitness.ts';
import type { VirtualIpHosts } from '../../../controllers/controller.ts';
import type { CommandText } from '../../../linux/command-text.ts';
import { NetworkCommandError, NetworkCommands } from '../../../linux/network-commands.ts';
import { NftMonitor } from '../../../linux/nft-monitor.ts';
import { runContained } from '../../../platform/containment.ts';
import { ProcessError } from '../../../platform/errors.ts';
import type { Address } from '../../../platform/network.ts';
import type { Platform } from '../../../platform/platform.ts';
import type { Wakeup } from '../../../platform/wakeup.ts';
import type { ServerConfig } from '../../supervisor/cluster-plan.ts';
import { parseVirtualIp, serversOf, virtualIpOf, type ApiAccess } from './api-access.ts';
import { HostAddresses } from './host-addresses.ts';
import { HostLinks } from './host-links.ts';
import { isPeerStalled, surveyPeer } from './peer-survey.ts';
import { filterTable, portFilterScript } from './port-filter.ts';
import { probeAddresses, thoroughProbeMillis } from './probe-holder.ts';

/** The kernel keeps forwarding to Services while the server hangs, so their addresses can stay for longer. */
const lifetimesSeconds = { api: 5, pool: 10 };
/** How long a failed command is reported. This server does not try again while another one has the address. */
const reportedMillis = 5 * 60_000;

export interface HoldingServer {
  readonly config: ServerConfig;
  readonly access: () => ApiAccess;
  readonly readCa: () => string;
}

function byVirtualIp(service: Service): readonly string[] {
  const ip = parseVirtualIp(grantedIpOf(service) ?? '');
  return ip === undefined ? [] : [ip];
}

/** Indexes the nodes that reach no pods by their names and addresses. */
function byFaultyHost(node: Node): readonly string[] {
  if (podPathFaultOf(node) === undefined) return [];
  return [...new Set([node.metadata.name, ...(node.status?.addresses ?? []).map(({ address }) => address)])];
}

export class VirtualIpSet {
  readonly #platform: Platform;
  readonly #server: HoldingServer;
  readonly #commands: NetworkCommands;
  readonly #links: HostLinks;
  #services: Informer<Service>['lister'] | undefined;
  #manager: AddressManager | undefined;
  /** The filter's script, once it is in the kernel. */
  #filter: CommandText | undefined = portFilterScript([], []);

  constructor(platform: Platform, server: HoldingServer) {
    this.#platform = platform;
    this.#server = server;
    this.#commands = new NetworkCommands(platform);
    this.#links = new HostLinks(platform.clock, server.config);
  }

  /** Notify `changed` when `server.access` changes. */
  async run(client: ApiClient, changed: Wakeup, signal: AbortSignal): Promise<void> {
    const informer = createInformer(client, this.#platform, services, {
      fieldSelector: 'spec.type=LoadBalancer',
    });
    this.#services = informer.lister;
    const notify = (): void => changed.notify();
    informer.addHandler({ added: notify, updated: notify, deleted: notify });
    const follow = async (stopping: AbortSignal): Promise<void> => {
      // Without the Services, the manager would release their addresses.
      await informer.waitForSync(stopping);
      while (!stopping.aborted) {
        if (this.#listAddresses().length === 0) await changed.wait(Infinity, stopping);
        else
          await runContained(
            this.#platform,
            'virtual-ip',
            (each) => this.#manage(client, changed, each),
            stopping,
          );
      }
    };
    await runTogether([(each) => informer.run(each), follow], signal);
  }

  /** Returns what the load balancer controller needs to grant virtual IPs. */
  describeHosts(): VirtualIpHosts {
    const { access, config } = this.#server;
    this.#links.read();
    return {
      apiIp: virtualIpOf(access()),
      servers: access().members,
      occupiedIps: this.#manager?.occupiedIps ?? [],
      problemOf: (ip) => {
        const located = this.#links.locate(ip);
        const isValid = typeof located !== 'string' || this.#links.findDownLink(ip) !== undefined;
        return isValid ? undefined : `on ${config.name}, ${located}`;
      },
      findOccupied: async (ips) => {
        const holders = await this.#probe(ips, [], thoroughProbeMillis);
        return ips.filter((_, i) => holders[i] === 'unknown' || holders[i] === 'other-cluster');
      },
    };
  }

  #listAddresses(): readonly VirtualAddress[] {
    // The addresses in a restored copy's objects belong to its original.
    if (this.#server.config.copyOf !== undefined) return [];
    const access = this.#server.access();
    const apiIp = virtualIpOf(access);
    const ofPool = [...new Set(must(this.#services).list().flatMap(byVirtualIp))]
      .filter((ip) => ip !== apiIp && !access.members.some(({ host }) => host === ip))
      .slice(0, poolAddressesMax)
      .map((address) => ({
        address,
        leaseName: `${apiLeaseName}-${address}`,
        lifetimeSeconds: lifetimesSeconds.pool,
      }));
    if (apiIp === undefined) return ofPool;
    return [{ address: apiIp, leaseName: apiLeaseName, lifetimeSeconds: lifetimesSeconds.api }, ...ofPool];
  }

  /** Returns once the cluster has no virtual IP. */
  async #manage(client: ApiClient, changed: Wakeup, signal: AbortSignal): Promise<void> {
    const platform = this.#platform;
    const nodeInformer = createInformer(client, platform, nodes);
    nodeInformer.addHandler({
      updated(before, node) {
        if (podPathFaultOf(before) !== podPathFaultOf(node)) changed.notify();
      },
    });
    const manager = new AddressManager(platform, client, this.#createHost(nodeInformer));
    const monitor = new NftMonitor(platform, this.#commands);
    monitor.watch(filterTable, () => {
      this.#filter = undefined;
      changed.notify();
    });
    const poolOf = (all: readonly VirtualAddress[]): readonly string[] =>
      all.filter(({ leaseName }) => leaseName !== apiLeaseName).map(({ address }) => address);
    const done = new AbortController();
    let monitoring: Promise<void> | undefined;
    const update = async (): Promise<boolean> => {
      const all = this.#listAddresses();
      if (process.getuid?.() === 0 && (monitoring !== undefined || poolOf(all).length > 0)) {
        monitoring ??= monitor.run(done.signal);
        await this.#applyFilter(portFilterScript(poolOf(all), must(this.#services).list()));
      }
      manager.setAddresses(all);
      return all.length > 0;
    };
    const follow = async (stopping: AbortSignal): Promise<void> => {
      do await changed.wait(Infinity, stopping);
      while (!stopping.aborted && (await update()));
      done.abort();
    };
    try {
      // A manager without addresses would release those that this server had before a restart.
      if (!(await update())) return;
      this.#manager = manager;
      const tasks = [
        follow,
        (each: AbortSignal) => nodeInformer.run(each),
        (each: AbortSignal) => manager.run(each),
      ];
      await runTogether(tasks, eitherSignal(signal, done.signal));
    } finally {
      this.#manager = undefined;
      done.abort();
      await monitoring;
      await this.#applyFilter(portFilterScript([], []));
    }
  }

  #createHost(nodeInformer: Informer<Node>): AddressHost {
    const [platform, { access, config }] = [this.#platform, this.#server];
    const addresses = new HostAddresses(platform.clock, this.#links, (lines) => this.#runIp(lines));
    const apiOf = (peer: string): Address | undefined =>
      serversOf(access(), config).find(({ name }) => name === peer)?.apiListen;
    return {
      listPeers: () => access().members.flatMap(({ name }) => (name === config.name ? [] : name)),
      inspect: () => this.#inspect(nodeInformer),
      configure: async (changes) => process.getuid?.() !== 0 || addresses.configure(changes),
      probe: (ips, peerMacs) => this.#probe(ips, peerMacs),
      async survey(peer) {
        const api = apiOf(peer);
        return api === undefined ? [] : surveyPeer(platform, api);
      },
      async isStalled(peer) {
        const api = apiOf(peer);
        return api !== undefined && isPeerStalled(platform, api);
      },
      async isStoreLeader() {
        const member = await fetchMemberStatus(platform, config.apiListen);
        return member !== undefined && member.leader === member.memberId;
      },
    };
  }

  #inspect(nodeInformer: Informer<Node>): HostState {
    const { name, apiListen } = this.#server.config;
    const assigned = this.#links.read();
    const [node] = [name, apiListen.host].flatMap((key) => nodeInformer.lister.byIndex(byFaultyHost, key));
    const remedy = 'run `drydock check` on this host, and check its firewall and its network';
    const podFault = node && {
      rank: ranks.impaired,
      report: { object: 'path to pods', cause: `on its node, ${podPathFaultOf(node)}`, remedy },
    };
    return {
      macs: [...new Set(assigned.map(({ mac }) => mac))],
      assigned: new Set(assigned.map(({ address }) => address)),
      faultsOf: (ip) => {
        const isCandidate = must(this.#services)
          .byIndex(byVirtualIp, ip)
          .every((each) => acceptsHolder(each, name));
        const faults = [
          this.#findLinkFault(ip),
          podFault,
          isCandidate ? undefined : { rank: ranks.noCandidate },
        ];
        return faults.filter((fault) => fault !== undefined);
      },
    };
  }

  #findLinkFault(ip: string): Fault | undefined {
    const located = this.#links.locate(ip);
    if (typeof located !== 'string') return this.#links.findGatewayFault(located.device);
    const [rank, link] = [ranks.unable, this.#links.findDownLink(ip)];
    if (link !== undefined) {
      const remedy = `check the cable and the switch port, and \`ip link show ${link}\``;
      return { rank, report: { object: `link ${link}`, cause: `${link} is down or has no carrier`, remedy } };
    }
    // A server on another subnet than the API's address is usual, and logs a warning.
    if (ip === virtualIpOf(this.#server.access())) return { rank };
    const remedy = 'remove that cause, or give the Service an address on the subnet of all servers';
    return { rank, report: { object: ip, cause: `it cannot have the address: ${located}`, remedy } };
  }

  /** An address that this host has no link for counts as silent. */
  async #probe(
    ips: readonly string[],
    macs: readonly string[],
    listenMillis = 0,
  ): Promise<readonly Holder[]> {
    const { access, config, readCa } = this.#server;
    const assigned = new Set(this.#links.read().map(({ address }) => address));
    const targets = ips
      .filter((ip) => !assigned.has(ip))
      .map((ip) => this.#links.locate(ip))
      .filter((each) => typeof each !== 'string');
    const known = {
      port: config.apiListen.port,
      ca: readCa(),
      macs,
      hosts: access().members.map(({ host }) => host),
    };
    const holders =
      targets.length === 0
        ? []
        : await probeAddresses((lines) => this.#runIp(lines), targets, known, listenMillis);
    return ips.map((ip) =>
      assigned.has(ip)
        ? 'this-cluster'
        : (holders[targets.findIndex(({ address }) => address === ip)] ?? 'none'),
    );
  }

  async #applyFilter(script: CommandText): Promise<void> {
    if (script === this.#filter) return;
    this.#filter = (await this.#attempt('port filter', this.#commands.nft(script))) ? script : undefined;
  }

  #runIp(lines: readonly CommandText[]): Promise<boolean> {
    return this.#attempt(`ip ${lines[0]!.split(' ', 2).join(' ')}`, this.#commands.ip(lines));
  }

  async #attempt(object: string, command: Promise<void>): Promise<boolean> {
    const { lastingErrors, logger } = this.#platform;
    try {
      await command;
      lastingErrors?.clear('virtual-ip', object);
      return true;
    } catch (error) {
      if (!(error instanceof NetworkCommandError || error instanceof ProcessError)) throw error;
      const cause = error.message;
      lastingErrors?.publish({
        component: 'virtual-ip',
        object,
        cause,
        isImmediate: true,
        lifetimeMillis: reportedMillis,
      });
      logger.warn('failed to configure the virtual IP', { problem: cause });
      return false;
    }
  }
}
