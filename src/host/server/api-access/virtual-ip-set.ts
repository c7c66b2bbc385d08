/**
 * Runs the manager of the API's virtual IP, and the keeper of the load balancers' addresses. Each runs only while the
 * cluster has such an address, so that other clusters pay nothing for it.
 */

import type { Service } from '../../../api/types/service.ts';
import { eitherSignal } from '../../../base/either-signal.ts';
import type { ApiClient } from '../../../client/api-client.ts';
import type { Informer } from '../../../client/informer.ts';
import { runTogether } from '../../../client/run-together.ts';
import { fetchMemberStatus } from '../../../cluster/server/member-status.ts';
import type { Holder } from '../../../cluster/virtual-ip/address-guard.ts';
import { lifetimesSeconds, type AddressHost } from '../../../cluster/virtual-ip/address-host.ts';
import { AddressManager } from '../../../cluster/virtual-ip/address-manager.ts';
import type { VirtualIpHosts } from '../../../controllers/controller.ts';
import { runContained } from '../../../platform/containment.ts';
import type { Address } from '../../../platform/network.ts';
import type { Platform } from '../../../platform/platform.ts';
import { Wakeup } from '../../../platform/wakeup.ts';
import type { ServerConfig } from '../../supervisor/cluster-plan.ts';
import { KeeperSupervisor } from '../address-keeper/keeper-supervisor.ts';
import { addressCommandsOf, type RunIp } from './address-commands.ts';
import { serversOf, virtualIpOf, type ApiAccess } from './api-access.ts';
import { HostAddresses } from './host-addresses.ts';
import { followLoadBalancers, followNodeFaults, inspectHost, listPoolAddresses } from './host-fitness.ts';
import { HostLinks } from './host-links.ts';
import { isPeerStalled, surveyPeer } from './peer-survey.ts';
import { probeAddresses, thoroughProbeMillis } from './probe-holder.ts';

export interface HoldingServer {
  readonly directory: string;
  readonly config: ServerConfig;
  readonly access: () => ApiAccess;
  readonly readCa: () => string;
}

export class VirtualIpSet {
  readonly #platform: Platform;
  readonly #server: HoldingServer;
  readonly #runIp: RunIp;
  readonly #links: HostLinks;
  readonly #keeper: KeeperSupervisor;

  constructor(platform: Platform, server: HoldingServer) {
    this.#platform = platform;
    this.#server = server;
    this.#runIp = addressCommandsOf(platform).runIp;
    this.#links = new HostLinks(platform.clock, server.config);
    this.#keeper = new KeeperSupervisor(platform, server);
  }

  /** Notify `changed` when `server.access` changes. `handover` has aborted if the host is shutting down. */
  async run(
    { client, handover }: { readonly client: ApiClient; readonly handover: AbortSignal },
    changed: Wakeup,
    signal: AbortSignal,
  ): Promise<void> {
    const platform = this.#platform;
    const apiChanged = new Wakeup(platform.clock);
    const services = followLoadBalancers(platform, client, () => changed.notify());
    const dispatch = async (stopping: AbortSignal): Promise<void> => {
      // Without the Services, the keeper would release their addresses.
      await services.waitForSync(stopping);
      while (!stopping.aborted) {
        this.#keeper.update(!this.#isCopy && listPoolAddresses(services, this.#server.access()).length > 0);
        apiChanged.notify();
        await changed.wait(Infinity, stopping);
      }
    };
    const manage = async (stopping: AbortSignal): Promise<void> => {
      await services.waitForSync(stopping);
      const task = (each: AbortSignal): Promise<void> => this.#manage(client, services, apiChanged, each);
      while (!stopping.aborted) {
        if (this.#apiIp === undefined) await apiChanged.wait(Infinity, stopping);
        else await runContained(platform, 'virtual-ip', task, stopping);
      }
    };
    await runTogether(
      [(each) => services.run(each), dispatch, manage, (each) => this.#keeper.run(handover, each)],
      signal,
    );
  }

  /** Returns what the load balancer controller needs to grant virtual IPs. */
  describeHosts(): VirtualIpHosts {
    const { access, config } = this.#server;
    this.#links.read();
    return {
      apiIp: virtualIpOf(access()),
      servers: access().members,
      occupiedIps: this.#keeper.occupiedIps,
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

  /** The addresses in a restored copy's objects belong to its original. */
  get #isCopy(): boolean {
    return this.#server.config.copyOf !== undefined;
  }

  get #apiIp(): string | undefined {
    return this.#isCopy ? undefined : virtualIpOf(this.#server.access());
  }

  /** Returns once the API's virtual IP has changed. */
  async #manage(
    client: ApiClient,
    services: Informer<Service>,
    changed: Wakeup,
    signal: AbortSignal,
  ): Promise<void> {
    const [platform, { access, config }, address] = [this.#platform, this.#server, this.#apiIp];
    if (address === undefined) return;
    const nodes = followNodeFaults(platform, client, () => changed.notify());
    const host = this.#createHost(() =>
      inspectHost({ config, access: access(), links: this.#links, services, nodes }),
    );
    const manager = new AddressManager(platform, client, host, address);
    const done = new AbortController();
    const follow = async (stopping: AbortSignal): Promise<void> => {
      while (!stopping.aborted && this.#apiIp === address) {
        manager.notify();
        await changed.wait(Infinity, stopping);
      }
      done.abort();
    };
    await runTogether(
      [follow, (each) => nodes.run(each), (each) => manager.run(each)],
      eitherSignal(signal, done.signal),
    );
  }

  #createHost(inspect: AddressHost['inspect']): AddressHost {
    const [platform, { access, config }] = [this.#platform, this.#server];
    const options = { lifetimeSeconds: lifetimesSeconds.api, seeksRivals: false };
    const addresses = new HostAddresses(platform.clock, this.#links, this.#runIp, options);
    const apiOf = (peer: string): Address | undefined =>
      serversOf(access(), config).find(({ name }) => name === peer)?.apiListen;
    return {
      listPeers: () => access().members.flatMap(({ name }) => (name === config.name ? [] : name)),
      inspect,
      configure: async (held, announced) => process.getuid?.() !== 0 || addresses.configure(held, announced),
      probe: async (ip, peerMacs) => (await this.#probe([ip], peerMacs))[0]!,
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
      targets.length === 0 ? [] : await probeAddresses(this.#runIp, targets, known, listenMillis);
    return ips.map((ip) =>
      assigned.has(ip)
        ? 'this-cluster'
        : (holders[targets.findIndex(({ address }) => address === ip)] ?? 'none'),
    );
  }
}
