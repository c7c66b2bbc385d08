/**
 * Runs each server and agent of a local cluster on a host of its own, inside one user namespace. The switch
 * is also their router, and the place from which this process relays connections to them.
 *
 * Invariants:
 * - A host counts as stopped from the start of `stop`, so it gets no new connection, and its exit is not
 *   reported.
 * - A forced stop disconnects the host first, so its peers see silence as after a power cut, and no reset.
 * - The relayed connections to a host are reset when it has stopped or is disconnected.
 */

import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import type { Node } from '../../api/types/node.ts';
import type { Service } from '../../api/types/service.ts';
import { must } from '../../base/assert.ts';
import type { Address } from '../../platform/network.ts';
import { serveMachineLoopback } from '../../platform/os/net/machine-loopback.ts';
import { SocketBroker } from '../../platform/os/net/socket-broker.ts';
import { createOsPlatform } from '../../platform/os/os-platform.ts';
import { readTextIfExists } from '../files/config-file.ts';
import { requireSuccess } from '../namespaces/commands.ts';
import { remountResolverCommand } from '../namespaces/host-script.ts';
import { NamespaceHost } from '../namespaces/namespace-host.ts';
import type { Missing } from '../namespaces/support.ts';
import { ApiRelays } from './api-relays.ts';
import { stopMillisMax, type Child } from './children.ts';
import {
  podGraceMillis,
  roleOf,
  type ClusterHosts,
  type ClusterParts,
  type HostState,
  type MountState,
} from './cluster-hosts.ts';
import { hostsOf, publicationsOf, type AgentConfig, type ClusterPlan } from './cluster-plan.ts';
import { watchMachineResolver, writeHostResolver } from './host-resolvers.ts';
import { HostNetwork } from './host-network.ts';
import { MountKeeper } from './mount-keeper.ts';
import { mountsOnNode } from './node-files.ts';
import { acceptsConnections, PortRelay } from './port-relay.ts';
import { parsePublications } from './publications.ts';
import { ServiceRelays, type ClusterAccess, type RelayedPort } from './service-relays.ts';

/** No event reports that a source or one of its parents was replaced. A pod takes longer than this to start. */
const mountPollMillis = 200;

export class NamespaceHosts implements ClusterHosts {
  readonly plan: ClusterPlan;
  readonly missing: readonly Missing[];
  readonly #parts: ClusterParts;
  readonly #network: HostNetwork;
  readonly #platform = createOsPlatform({ hostname: 'drydock-local' });
  readonly #hosts = new Map<string, NamespaceHost>();
  /** The mounts of the nodes that are up. */
  readonly #mounts = new Map<string, MountKeeper>();
  readonly #api: ApiRelays;
  readonly #services: ServiceRelays;
  readonly #unwatchResolver = watchMachineResolver(() => this.#updateResolvers());
  /** The hosts that have been started, and that no stop has reached since. */
  readonly #started = new Set<string>();

  private constructor(parts: ClusterParts, network: HostNetwork) {
    const { plan } = parts;
    this.plan = plan;
    this.#parts = parts;
    this.#network = network;
    this.missing = network.missing;
    const isReachable = (name: string): boolean => this.#started.has(name) && this.#host(name).isConnected;
    const createRelay = (targets: () => readonly Address[]): PortRelay =>
      new PortRelay(this.#platform, this.#network.broker, targets);
    const addresses = new Map(
      plan.agents.map(({ nodeName, kubeletListen }) => [nodeName, kubeletListen.host]),
    );
    const publications = parsePublications(publicationsOf(plan.settings));
    this.#api = new ApiRelays(plan, isReachable, createRelay);
    this.#services = new ServiceRelays({ addresses, isReachable, createRelay }, publications);
  }

  /** Creates the network, with whatever the machine has. It boots no host. @throws UserError, NetworkError */
  static async open(parts: ClusterParts): Promise<NamespaceHosts> {
    const network = await HostNetwork.open(parts);
    const hosts = new NamespaceHosts(parts, network);
    try {
      await hosts.#api.listen();
    } catch (error) {
      await hosts.close();
      throw error;
    }
    return hosts;
  }

  get ports(): readonly RelayedPort[] {
    return this.#services.ports;
  }

  stateOf(name: string): HostState {
    if (!this.#started.has(name)) return 'stopped';
    if (this.#parts.children.find(name)?.exitStatus !== undefined) return 'exited';
    return this.#host(name).isConnected ? 'running' : 'disconnected';
  }

  async start(name: string, isHeld = false): Promise<Child> {
    const { children } = this.#parts;
    writeHostResolver(this.#network.diskOf(name), this.#network.machine.nameserver);
    if (this.#hosts.get(name)?.isUp !== true) await this.#boot(name);
    const host = this.#host(name);
    if (!host.isConnected) await host.setConnected(true);
    const { args, environment } = this.#network.commandOf(name);
    const hasChannel = roleOf(name) === 'agent';
    const child = children.start(name, args, { prefix: host.prefix, environment, isHeld, hasChannel });
    if (hasChannel) serveMachineLoopback(child.child, () => host.isConnected);
    this.#started.add(name);
    return child;
  }

  /** Each boot has its own layout, because the sources of mounts may have changed. */
  async #boot(name: string): Promise<void> {
    const { listen } = must(hostsOf(this.plan).find((each) => each.name === name));
    const layout = this.#network.layoutOf(name, listen.host);
    const host = new NamespaceHost(this.#network.switch, layout);
    this.#hosts.set(name, host);
    this.#parts.leftovers.recordProcess(name, await host.boot());
    if (layout.root === undefined) return;
    const mounts = mountsOnNode(this.plan.settings.definition, layout.root);
    this.#mounts.set(name, new MountKeeper(this.#network.switch, host, mounts));
  }

  async refreshMounts(): Promise<MountState> {
    await Promise.all(this.#mounts.values().map((keeper) => keeper.refresh()));
    return {
      staleHosts: [...this.#mounts].filter(([, { isStale }]) => isStale).map(([name]) => name),
      notices: [...this.#mounts.values()].flatMap(({ notices }) => notices),
    };
  }

  async #keepMounts({ print }: ClusterAccess, signal: AbortSignal): Promise<void> {
    if (this.plan.settings.definition?.mounts[0] === undefined) return;
    for (let printed: readonly string[] = []; !signal.aborted; await sleep(mountPollMillis)) {
      const { notices } = await this.refreshMounts();
      for (const notice of notices) if (!printed.includes(notice)) print(notice);
      printed = notices;
    }
  }

  async stop(name: string, isForced: boolean, millisMax = stopMillisMax): Promise<void> {
    const host = this.#hosts.get(name);
    if (host === undefined) return;
    this.#mounts.delete(name);
    const child = this.#parts.children.find(name);
    this.#started.delete(name);
    if (isForced && host.isUp) await host.setConnected(false);
    else if (host.isUp) {
      await child?.stop(millisMax);
      if (roleOf(name) === 'agent') await host.terminateProcesses(podGraceMillis);
    }
    await host.powerOff();
    await child?.exited;
    this.#resetConnectionsTo(host);
  }

  async setConnected(name: string, isConnected: boolean): Promise<void> {
    await this.#host(name).setConnected(isConnected);
    if (!isConnected) this.#resetConnectionsTo(this.#host(name));
  }

  isListening(address: Address): Promise<boolean> {
    return acceptsConnections(this.#network.broker, address);
  }

  isCurrent({ metadata, status }: Node): boolean {
    return (
      status?.nodeInfo?.['bootID'] ===
      readTextIfExists(join(this.#network.diskOf(metadata.name), 'boot-id'))?.trim()
    );
  }

  async prepareAgents(): Promise<void> {
    await this.#network.machine.opened();
  }

  async withService<T>(
    { nodeName }: AgentConfig,
    { clusterIP, ports }: Service['spec'],
    use: (address: Address) => Promise<T>,
  ): Promise<T> {
    const broker = new SocketBroker(() => this.#host(nodeName).networkPrefix);
    const relay = new PortRelay(this.#platform, broker, () => [{ host: clusterIP!, port: ports![0]!.port }]);
    try {
      return await use(await relay.listen({ host: '127.0.0.1', port: 0 }));
    } finally {
      await relay.close();
      broker.close();
    }
  }

  async run(access: ClusterAccess, signal: AbortSignal): Promise<void> {
    await Promise.all([
      this.#api.run(access.platform, signal),
      this.#services.run(access, signal),
      this.#keepMounts(access, signal),
    ]);
  }

  async close(): Promise<void> {
    this.#unwatchResolver();
    await this.#api.close();
    await this.#network.close();
  }

  #host(name: string): NamespaceHost {
    return must(this.#hosts.get(name));
  }

  #updateResolvers(): void {
    const update = async (host: NamespaceHost): Promise<void> => {
      const disk = this.#network.diskOf(host.name);
      writeHostResolver(disk, this.#network.machine.nameserver);
      if (host.isUp) requireSuccess('mount it', await host.run(remountResolverCommand(disk)));
    };
    for (const host of this.#hosts.values())
      update(host).catch((error: Error) =>
        this.#platform.logger.warn('failed to update resolv.conf', {
          host: host.name,
          problem: error.message,
        }),
      );
  }

  #resetConnectionsTo({ address }: NamespaceHost): void {
    this.#api.resetConnectionsTo(address);
    this.#services.resetConnectionsTo(address);
  }
}
