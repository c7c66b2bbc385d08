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

import { existsSync, realpathSync } from 'node:fs';
import { homedir, tmpdir } from 'node:os';
import { join } from 'node:path';

import type { Node } from '../../api/types/node.ts';
import type { Service } from '../../api/types/service.ts';
import { must } from '../../base/assert.ts';
import { fnv1a64 } from '../../base/hash.ts';
import { UserError } from '../../base/user-error.ts';
import type { Address } from '../../platform/network.ts';
import { serveMachineLoopback } from '../../platform/os/net/machine-loopback.ts';
import { SocketBroker } from '../../platform/os/net/socket-broker.ts';
import { createOsPlatform } from '../../platform/os/os-platform.ts';
import { disksDirectory, localHostVariable } from '../data-directory.ts';
import { readTextIfExists } from '../files/config-file.ts';
import { sharedStoresOf } from '../images/cluster-link.ts';
import { childCgroups, claimCgroups, type Cgroup } from '../namespaces/cgroups.ts';
import { isInstalled, requireSuccess, toolEnvironment } from '../namespaces/commands.ts';
import { openGateway } from '../namespaces/gateway.ts';
import { remountResolverCommand } from '../namespaces/host-script.ts';
import { bridgeName, HostSwitch } from '../namespaces/host-switch.ts';
import { NamespaceHost } from '../namespaces/namespace-host.ts';
import { missingControllers, optionalParts, type Missing } from '../namespaces/support.ts';
import { packageDirectory } from '../program.ts';
import { hasOciRuntime } from '../runtime/node-runtime.ts';
import { ApiRelays } from './api-relays.ts';
import { stopMillisMax, type Child } from './children.ts';
import {
  podGraceMillis,
  roleOf,
  type ClusterHosts,
  type ClusterParts,
  type HostState,
} from './cluster-hosts.ts';
import {
  hostsOf,
  hostAddressOf,
  publicationsOf,
  type AgentConfig,
  type ClusterPlan,
} from './cluster-plan.ts';
import { watchMachineResolver, writeHostResolver } from './host-resolvers.ts';
import { MachineAccess } from './machine-access.ts';
import { mountEnvironment, planNodeRoots } from './node-files.ts';
import { acceptsConnections, PortRelay } from './port-relay.ts';
import { parsePublications } from './publications.ts';
import { ServiceRelays, type ClusterAccess, type RelayedPort } from './service-relays.ts';
import { hostCompileCache } from './host-compile-cache.ts';

/** The variables that name the user's session, whose directories a host does not have. */
const sessionVariables = {
  TMPDIR: undefined,
  XDG_RUNTIME_DIR: undefined,
  DBUS_SESSION_BUS_ADDRESS: undefined,
};

export class NamespaceHosts implements ClusterHosts {
  readonly plan: ClusterPlan;
  readonly missing: Missing[] = [];
  readonly #parts: ClusterParts;
  readonly #switch: HostSwitch;
  readonly #broker: SocketBroker;
  readonly #platform = createOsPlatform({ hostname: 'drydock-local' });
  readonly #hosts = new Map<string, NamespaceHost>();
  readonly #api: ApiRelays;
  readonly #services: ServiceRelays;
  readonly #machine: MachineAccess;
  readonly #unwatchResolver = watchMachineResolver(() => this.#updateResolvers());
  /** The hosts that have been started, and that no stop has reached since. */
  readonly #started = new Set<string>();
  #closeGateway: (() => Promise<void>) | undefined;

  private constructor(parts: ClusterParts, hostSwitch: HostSwitch) {
    const { plan } = parts;
    this.plan = plan;
    this.#parts = parts;
    this.#switch = hostSwitch;
    this.#broker = new SocketBroker(() => hostSwitch.prefix);
    const isReachable = (name: string): boolean => this.#started.has(name) && this.#host(name).isConnected;
    const createRelay = (targets: () => readonly Address[]): PortRelay =>
      new PortRelay(this.#platform, this.#broker, targets);
    const addresses = new Map(
      plan.agents.map(({ nodeName, kubeletListen }) => [nodeName, kubeletListen.host]),
    );
    const publications = parsePublications(publicationsOf(plan.settings));
    this.#machine = new MachineAccess(this.#platform, plan.settings.definition);
    this.#api = new ApiRelays(plan, isReachable, createRelay);
    this.#services = new ServiceRelays({ addresses, isReachable, createRelay }, publications);
  }

  /** Creates the network, with whatever the machine has. It boots no host. @throws UserError, NetworkError */
  static async open(parts: ClusterParts): Promise<NamespaceHosts> {
    // The cgroups come first, so that all further processes are in the cluster's scope.
    const cgroups = await attempt(() => claimCgroups(`drydock-${fnv1a64(parts.dataDirectory).toString(16)}`));
    parts.leftovers.recordCgroups(cgroups.value?.map(({ directory }) => directory) ?? []);
    const hosts = new NamespaceHosts(parts, await HostSwitch.open(must(parts.plan.settings.namespaces).ids));
    try {
      await hosts.#connect(cgroups.value ?? []);
    } catch (error) {
      await hosts.close();
      throw error;
    }
    if (cgroups.cause !== undefined) hosts.missing.push({ ...optionalParts.cgroups, cause: cgroups.cause });
    else hosts.missing.push(...missingControllers(cgroups.value!));
    return hosts;
  }

  async #connect(cgroups: readonly Cgroup[]): Promise<void> {
    const { dataDirectory, plan } = this.#parts;
    const { definition } = plan.settings;
    const switchAddress = hostAddressOf(definition, 1);
    const [gateway, nftables] = await Promise.all([
      attempt(() => openGateway(this.#switch, hostAddressOf(definition, 255 * 256))),
      attempt(() => this.#switch.run('use nftables', ['nft', 'list', 'tables'])),
      this.#switch.run('enable forwarding', ['sh', '-c', 'echo 1 >/proc/sys/net/ipv4/ip_forward']),
      // Without nftables, a node cannot masquerade, so the replies from outside are addressed to its pods.
      this.#switch.configure('configure the router', [
        `address add ${switchAddress}/24 dev ${bridgeName}`,
        `address add ${this.#machine.machineAddress}/24 dev ${bridgeName}`,
        ...plan.agents.map(({ podCidr, kubeletListen }) => `route add ${podCidr} via ${kubeletListen.host}`),
      ]),
    ]);
    this.#closeGateway = gateway.value;
    this.#machine.open(this.#broker);
    if (gateway.cause !== undefined) this.missing.push({ ...optionalParts.gateway, cause: gateway.cause });
    if (nftables.cause !== undefined)
      this.missing.push({
        ...optionalParts.nftables,
        cause: isInstalled('nft') ? nftables.cause : 'nft is not installed',
      });
    if (!hasOciRuntime())
      this.missing.push({ ...optionalParts.runtime, cause: 'neither runc nor crun is installed' });
    const stores = sharedStoresOf(dataDirectory);
    const nodes = await planNodeRoots(this.#platform.disk, dataDirectory, plan.settings, stores);
    this.missing.push(...nodes.missing);
    // These are for the servers. Policy files are often in the working directory or the home directory.
    const paths = [
      dataDirectory,
      packageDirectory,
      process.execPath,
      process.cwd(),
      homedir(),
      tmpdir(),
      ...(definition?.paths ?? []),
    ];
    const sharedPaths = paths.filter(existsSync).flatMap((path) => [path, realpathSync(path)]);
    for (const { name, listen } of hostsOf(plan)) {
      const own = roleOf(name) === 'agent' ? childCgroups(cgroups, name) : [];
      const root = roleOf(name) === 'agent' ? nodes.rootOf(name) : undefined;
      const layout = {
        name,
        address: listen.host,
        cgroups: own,
        root,
        sharedPaths,
        disk: this.#diskOf(name),
      };
      const network = { gateway: switchAddress, hasOwnResolver: true };
      this.#hosts.set(name, new NamespaceHost(this.#switch, { ...layout, ...network }));
    }
    await this.#api.listen();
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
    const { dataDirectory, children, leftovers } = this.#parts;
    const host = this.#host(name);
    writeHostResolver(this.#diskOf(name), this.#machine.nameserver);
    if (!host.isUp) leftovers.recordProcess(name, await host.boot());
    if (!host.isConnected) await host.setConnected(true);
    const environment = {
      ...toolEnvironment(),
      ...sessionVariables,
      ...this.#machine.proxyExceptions(),
      ...mountEnvironment(this.plan.settings),
      NODE_COMPILE_CACHE: hostCompileCache(),
      [localHostVariable]: name,
    };
    const args = [roleOf(name), '--data-dir', join(dataDirectory, name)];
    const hasChannel = roleOf(name) === 'agent';
    const child = children.start(name, args, { prefix: host.prefix, environment, isHeld, hasChannel });
    if (hasChannel) serveMachineLoopback(child.child, () => host.isConnected);
    this.#started.add(name);
    return child;
  }

  async stop(name: string, isForced: boolean): Promise<void> {
    const host = this.#host(name);
    const child = this.#parts.children.find(name);
    this.#started.delete(name);
    if (isForced && host.isUp) await host.setConnected(false);
    else if (host.isUp) {
      await child?.stop(stopMillisMax);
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
    return acceptsConnections(this.#broker, address);
  }

  isCurrent({ metadata, status }: Node): boolean {
    return (
      status?.nodeInfo?.['bootID'] === readTextIfExists(join(this.#diskOf(metadata.name), 'boot-id'))?.trim()
    );
  }

  async prepareAgents(): Promise<void> {
    await this.#machine.opened();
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
    await Promise.all([this.#api.run(access.platform, signal), this.#services.run(access, signal)]);
  }

  async close(): Promise<void> {
    this.#unwatchResolver();
    await this.#api.close();
    await this.#machine.close();
    this.#broker.close();
    await this.#closeGateway?.();
    await this.#switch.close();
  }

  #host(name: string): NamespaceHost {
    return must(this.#hosts.get(name));
  }

  #diskOf(name: string): string {
    return join(this.#parts.dataDirectory, disksDirectory, name);
  }

  #updateResolvers(): void {
    const update = async (host: NamespaceHost): Promise<void> => {
      const disk = this.#diskOf(host.name);
      writeHostResolver(disk, this.#machine.nameserver);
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

/** Returns the result of something that the cluster can do without, or else why it failed. */
async function attempt<T>(work: () => Promise<T>): Promise<{ readonly value?: T; readonly cause?: string }> {
  try {
    return { value: await work() };
  } catch (error) {
    if (!(error instanceof UserError)) throw error;
    return { cause: error.message };
  }
}
