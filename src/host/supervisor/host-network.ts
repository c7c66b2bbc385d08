/**
 * What surrounds the hosts of a cluster in namespaces: their cgroups, their switch with its gateway and DNS, and the
 * machine's files that they have. It boots no host. The supervisor and `sim --real` both put their hosts on it.
 */

import { existsSync, realpathSync } from 'node:fs';
import { homedir, tmpdir } from 'node:os';
import { join } from 'node:path';

import { must } from '../../base/assert.ts';
import { fnv1a64 } from '../../base/hash.ts';
import { UserError } from '../../base/user-error.ts';
import { SocketBroker } from '../../platform/os/net/socket-broker.ts';
import { createOsPlatform } from '../../platform/os/os-platform.ts';
import { disksDirectory, localHostVariable } from '../data-directory.ts';
import { sharedStoresOf } from '../images/cluster-link.ts';
import { childCgroups, claimCgroups, type Cgroup } from '../namespaces/cgroups.ts';
import { isInstalled, toolEnvironment } from '../namespaces/commands.ts';
import { openGateway } from '../namespaces/gateway.ts';
import { bridgeName, HostSwitch } from '../namespaces/host-switch.ts';
import type { NamespaceHostOptions } from '../namespaces/namespace-host.ts';
import { missingControllers, optionalParts, type Missing } from '../namespaces/support.ts';
import { packageDirectory } from '../program.ts';
import { hasOciRuntime } from '../runtime/node-runtime.ts';
import { roleOf, type ClusterParts } from './cluster-hosts.ts';
import { hostAddressOf } from './cluster-plan.ts';
import { hostCompileCache } from './host-compile-cache.ts';
import { MachineAccess } from './machine-access.ts';
import { mountEnvironment, planNodeRoots } from './node-files.ts';

/** The variables that name the user's session, whose directories a host does not have. */
const sessionVariables = {
  TMPDIR: undefined,
  XDG_RUNTIME_DIR: undefined,
  DBUS_SESSION_BUS_ADDRESS: undefined,
};

type NetworkParts = Omit<ClusterParts, 'children'>;

export class HostNetwork {
  readonly switch: HostSwitch;
  /** Opens sockets on the switch. */
  readonly broker: SocketBroker;
  readonly machine: MachineAccess;
  /** What the machine lacks for these hosts. */
  readonly missing: Missing[] = [];
  readonly #parts: NetworkParts;
  readonly #cgroups: readonly Cgroup[];
  readonly #platform = createOsPlatform({ hostname: 'drydock-local' });
  #nodes: Awaited<ReturnType<typeof planNodeRoots>> | undefined;
  #closeGateway: (() => Promise<void>) | undefined;

  private constructor(parts: NetworkParts, hostSwitch: HostSwitch, cgroups: readonly Cgroup[]) {
    this.#parts = parts;
    this.#cgroups = cgroups;
    this.switch = hostSwitch;
    this.broker = new SocketBroker(() => hostSwitch.prefix);
    this.machine = new MachineAccess(this.#platform, parts.plan.settings.definition);
  }

  /**
   * Creates the network, with whatever the machine has. Root can do without a user namespace, and must in order to mount
   * disks.
   *
   * @throws UserError
   */
  static async open(parts: NetworkParts, { hasUserNamespace = true } = {}): Promise<HostNetwork> {
    // The cgroups come first, so that all further processes are in the cluster's scope.
    const cgroups = await attempt(() => claimCgroups(`drydock-${fnv1a64(parts.dataDirectory).toString(16)}`));
    parts.leftovers.recordCgroups(cgroups.value?.map(({ directory }) => directory) ?? []);
    const ids = hasUserNamespace ? must(parts.plan.settings.namespaces).ids : undefined;
    const network = new HostNetwork(parts, await HostSwitch.open(ids), cgroups.value ?? []);
    try {
      await network.#connect();
    } catch (error) {
      await network.close();
      throw error;
    }
    if (cgroups.cause !== undefined) network.missing.push({ ...optionalParts.cgroups, cause: cgroups.cause });
    else network.missing.push(...missingControllers(cgroups.value!));
    return network;
  }

  async #connect(): Promise<void> {
    const { dataDirectory, plan } = this.#parts;
    const { definition } = plan.settings;
    const [gateway, nftables] = await Promise.all([
      attempt(() => openGateway(this.switch, hostAddressOf(definition, 255 * 256))),
      attempt(() => this.switch.run('use nftables', ['nft', 'list', 'tables'])),
      this.switch.run('enable forwarding', ['sh', '-c', 'echo 1 >/proc/sys/net/ipv4/ip_forward']),
      // Without nftables, a node cannot masquerade, so the replies from outside are addressed to its pods.
      this.switch.configure('configure the router', [
        `address add ${hostAddressOf(definition, 1)}/24 dev ${bridgeName}`,
        `address add ${this.machine.machineAddress}/24 dev ${bridgeName}`,
        ...plan.agents.map(({ podCidr, kubeletListen }) => `route add ${podCidr} via ${kubeletListen.host}`),
      ]),
    ]);
    this.#closeGateway = gateway.value;
    this.machine.open(this.broker);
    if (gateway.cause !== undefined) this.missing.push({ ...optionalParts.gateway, cause: gateway.cause });
    if (nftables.cause !== undefined)
      this.missing.push({
        ...optionalParts.nftables,
        cause: isInstalled('nft') ? nftables.cause : 'nft is not installed',
      });
    if (!hasOciRuntime())
      this.missing.push({ ...optionalParts.runtime, cause: 'neither runc nor crun is installed' });
    const stores = sharedStoresOf(dataDirectory);
    this.#nodes = await planNodeRoots(this.#platform.disk, dataDirectory, plan.settings, stores);
    this.missing.push(...this.#nodes.missing);
  }

  /** Returns the layout of a host. Only an agent has cgroups and a private root. */
  layoutOf(name: string, address: string): NamespaceHostOptions {
    const { dataDirectory, plan } = this.#parts;
    const { definition } = plan.settings;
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
    const isAgent = plan.agents.some(({ nodeName }) => nodeName === name);
    return {
      name,
      address,
      cgroups: isAgent ? childCgroups(this.#cgroups, name) : [],
      root: isAgent ? must(this.#nodes).rootOf(name) : undefined,
      sharedPaths: paths.filter(existsSync).flatMap((path) => [path, realpathSync(path)]),
      disk: this.diskOf(name),
      gateway: hostAddressOf(definition, 1),
      hasOwnResolver: true,
    };
  }

  diskOf(name: string): string {
    return join(this.#parts.dataDirectory, disksDirectory, name);
  }

  /** Returns the arguments of drydock for a host's server or agent, and the changes to this process's environment. */
  commandOf(name: string): { readonly args: readonly string[]; readonly environment: NodeJS.ProcessEnv } {
    const { dataDirectory, plan } = this.#parts;
    const environment = {
      ...toolEnvironment(),
      ...sessionVariables,
      ...this.machine.proxyExceptions(),
      ...mountEnvironment(plan.settings),
      NODE_COMPILE_CACHE: hostCompileCache(),
      [localHostVariable]: name,
    };
    return { args: [roleOf(name), '--data-dir', join(dataDirectory, name)], environment };
  }

  async close(): Promise<void> {
    await this.machine.close();
    this.broker.close();
    await this.#closeGateway?.();
    await this.switch.close();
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
