/**
 * The pod network of one node: a bridge, and for each pod a network namespace that holds one end of a veth
 * pair.
 *
 * This code changes the host only through linux/. NodeRoutes supplies the routes to other nodes. Services and
 * network policies are implemented elsewhere.
 *
 * Invariants:
 * - B1: The kernel is the source of truth: a pod is attached if it has an interface on the bridge. A
 *   restarted agent reads the state from the kernel, and no stale record survives a power loss.
 * - B2: An interface's name contains the host number of its address, so the kernel grants an address to only
 *   one pod even if several processes allocate concurrently.
 * - B3: Pods have only a host address on the link and reach each other through the node. The nftables rules
 *   for Services and network policies therefore also apply between pods on the same node.
 * - B4: Every command is idempotent.
 */

import { assert, must } from '../../base/assert.ts';
import { Batcher } from '../../base/batcher.ts';
import { fnv1a32 } from '../../base/hash.ts';
import { cmd, joinLines, joinScripts } from '../../linux/command-text.ts';
import type { CommandText } from '../../linux/command-text.ts';
import { parseAbsolutePath, parseIpAddress, parseMacAddress, parseName } from '../../linux/command-values.ts';
import type { AbsolutePath, IpAddress, IpPrefix, MacAddress, Name } from '../../linux/command-values.ts';
import { NetworkCommandError } from '../../linux/network-commands.ts';
import type { NetworkCommands } from '../../linux/network-commands.ts';
import { familyOf } from '../../linux/nft-family.ts';
import { SkippedValueLog, skipInto } from '../../linux/skipped-values.ts';
import type { SkippedValue } from '../../linux/skipped-values.ts';
import { ProcessError } from '../../platform/errors.ts';
import type { Logger } from '../../platform/logger.ts';
import type { PodAddress, PodNetwork } from '../runtime/pod-network.ts';
import { RuntimeError } from '../runtime/runtime.ts';
import type { HostPort } from '../runtime/runtime.ts';
import { AddressBlock } from './address-block.ts';
import { bridgeTable } from './bridge-table.ts';
import { closeHostPorts, deleteHostPortFlows, openHostPorts, parseHostPorts } from './host-ports.ts';
import { connectLinks, listPorts, portName } from './pod-links.ts';
import type { BridgePort, PodLink } from './pod-links.ts';
import { applyNodeRoutes } from './route-table.ts';
import type { NodeRoute } from './route-table.ts';

/** The maximum number of addresses to try when other processes take them first. */
const attemptsMax = 16;
/** Linux limits interface names to 15 characters, and five are reserved for `-` and the host number. */
export const bridgeNameLengthMax = 10;
/** The directory in which `ip netns` mounts named namespaces. */
const namespaceDirectory = '/run/netns';
/** Larger batches save few processes, and delay the first pod of each. */
const batchPodsMax = 16;
const defaultBridge = must(parseName('drydock0'));
const podInterface = must(parseName('eth0'));
/** Stands for a pod's UID in the names of the DNS server's namespace and link. */
const dnsUid = 'dns';

export interface BridgeNetworkOptions {
  /** The node's pod CIDRs, primary first, with at most one per IP family. */
  readonly podCidrs: readonly [string, ...string[]];
  /**
   * The name of the bridge and its nftables table, and the prefix of its pods' namespace names. Defaults to
   * `drydock0`.
   */
  readonly bridge?: Name;
  /** Runs commands in the network namespace that contains the bridge. */
  readonly commands: NetworkCommands;
  /**
   * The MTU of the default route of new pods, so that their packets fit into a VXLAN tunnel. Their interfaces
   * still receive full-sized packets. It is recorded in the bridge's alias, where the CNI plugin finds it.
   */
  readonly routeMtu?: number | undefined;
  /**
   * Whether the bridge has its nftables table. Without it there are no host ports, and no masquerading, so the
   * surrounding network must route the pod CIDR. Defaults to true.
   */
  readonly hasTable?: boolean;
  /** Receives warnings about pod settings that were skipped as invalid. */
  readonly logger?: Pick<Logger, 'warn'>;
}

export class BridgeNetwork implements PodNetwork {
  readonly #commands: NetworkCommands;
  readonly #logger: Pick<Logger, 'warn'>;
  readonly #bridge: Name;
  readonly #hasTable: boolean;
  readonly #blocks: readonly [AddressBlock, ...AddressBlock[]];
  /** Host numbers whose allocation is in progress. */
  readonly #pending = new Set<number>();
  #routeMtu: number | undefined;
  readonly #attachments = new Batcher(batchPodsMax, (pods: readonly PlugRequest[]) => this.#plugBatch(pods));
  readonly #detachments = new Batcher(batchPodsMax, (uids: readonly string[]) => this.#detachBatch(uids));

  /**
   * Creates the bridge if necessary and configures it. Rejects with the command's error if that is not
   * permitted.
   */
  static async open(options: BridgeNetworkOptions): Promise<BridgeNetwork> {
    const network = new BridgeNetwork(options);
    await network.createBridge();
    return network;
  }

  /** Returns a handle to a bridge that another process has set up. */
  static existing(options: BridgeNetworkOptions): BridgeNetwork {
    return new BridgeNetwork(options);
  }

  private constructor(options: BridgeNetworkOptions) {
    const { podCidrs, bridge = defaultBridge, commands, logger = { warn() {} } } = options;
    assert(
      bridge.length <= bridgeNameLengthMax,
      `bridge name must have at most ${bridgeNameLengthMax} characters`,
    );
    const [first, ...others] = podCidrs;
    this.#blocks = [new AddressBlock(first), ...others.map((cidr) => new AddressBlock(cidr))];
    this.#bridge = bridge;
    this.#hasTable = options.hasTable ?? true;
    this.#commands = commands;
    this.#logger = logger;
    this.#routeMtu = options.routeMtu;
  }

  async attach(uid: string, hostPorts: readonly HostPort[], existingPath?: string): Promise<PodAddress> {
    const id = parseName(uid);
    if (id === undefined) {
      throw new RuntimeError(
        'StartFailed',
        `pod UID ${JSON.stringify(uid)} is not a valid network namespace name`,
      );
    }
    const ownNamespace = this.#namespaceOf(id);
    const namespacePath = must(parseAbsolutePath(`${namespaceDirectory}/${ownNamespace}`));
    const ports = this.#parsePorts(id, hostPorts);
    if (ports.length > 0 && !this.#hasTable) {
      throw new RuntimeError(
        'Unsupported',
        'cannot open a hostPort, because the node cannot use nftables: install nftables and restart the node, or use a NodePort Service',
      );
    }
    const existing = existingPath === undefined ? undefined : must(parseAbsolutePath(existingPath));
    const plugged = this.#attachments
      .run({ uid: id, namespacePath, interfaceName: podInterface, ownNamespace, existing, ports })
      .then(valueOf);
    return await asRuntimeError(`failed to set up the network of pod ${uid}`, plugged);
  }

  /** Attaches the namespace of the node's DNS server like a pod, or repairs its link. `list` omits it. */
  async attachDns(): Promise<{ readonly address: IpAddress; readonly namespacePath: AbsolutePath }> {
    const bridge = this.#bridge;
    const port = (await this.#interfaces()).find(({ uid }) => uid === dnsUid);
    const { ips, namespacePath } = await this.attach(dnsUid, []);
    const address = must(parseIpAddress(ips[0]));
    if (port !== undefined)
      await this.#commands.ip([cmd`link set ${portName(bridge, port.host)} master ${bridge} up`]);
    return { address, namespacePath: must(parseAbsolutePath(namespacePath)) };
  }

  /** Like `attach`, for a namespace that the container runtime created, as in CNI. */
  async plug(
    uid: Name,
    namespacePath: AbsolutePath,
    interfaceName: Name,
    hostPorts: readonly HostPort[],
  ): Promise<PodAddress> {
    const ports = this.#parsePorts(uid, hostPorts);
    return await this.#plug({ uid, namespacePath, interfaceName, ownNamespace: undefined, ports });
  }

  async ensureBridge(): Promise<void> {
    const found = await this.#findBridge();
    if (found === undefined) return await this.createBridge();
    const [, mtu] = /^pod route mtu (\d+)$/.exec(found.ifalias ?? '') ?? [];
    if (mtu !== undefined) this.#routeMtu ??= Number(mtu);
  }

  /** Undoes `plug`, leaving the namespace to its creator. Idempotent. */
  async unplug(uid: string): Promise<void> {
    const interfaces = await this.#interfaces();
    const port = interfaces.find((each) => each.uid === uid);
    if (port !== undefined) await this.#unplug(port);
  }

  detach(uid: string): Promise<void> {
    return asRuntimeError(
      `failed to tear down the network of pod ${uid}`,
      this.#detachments.run(uid).then(valueOf),
    );
  }

  /** Detaches pods together. If that fails, detaches each alone, which also accepts a missing link or namespace. */
  async #detachBatch(uids: readonly string[]): Promise<readonly PromiseSettledResult<void>[]> {
    const [commands, bridge, blocks] = [this.#commands, this.#bridge, this.#blocks];
    try {
      const ports = (await this.#interfaces()).filter(({ uid }) => uids.includes(uid));
      for (const { host, hasPorts } of ports)
        if (hasPorts) await closeHostPorts(commands, { bridge, blocks, host });
      await commands.ip([
        ...ports.map(({ host }) => cmd`link delete ${portName(bridge, host)}`),
        ...uids
          .flatMap((uid) => parseName(uid) ?? [])
          .map((id) => cmd`netns delete ${this.#namespaceOf(id)}`),
      ]);
      return uids.map(() => ({ status: 'fulfilled', value: undefined }));
    } catch (error) {
      if (!(error instanceof NetworkCommandError)) throw error;
      return await Promise.allSettled(uids.map((uid) => this.#detach(uid)));
    }
  }

  async #detach(uid: string): Promise<void> {
    await this.unplug(uid);
    const id = parseName(uid);
    // `attach` creates no namespace for such a UID.
    if (id === undefined) return;
    const name = this.#namespaceOf(id);
    const exists = (await this.#commands.ipJson(cmd`netns`, cmd`list`)).some(
      (each) => (each as { name: string }).name === name,
    );
    if (exists) await ignoreCommandError(/No such file/, this.#commands.ip([cmd`netns delete ${name}`]));
  }

  async list(): Promise<ReadonlyMap<string, PodAddress>> {
    const interfaces = await asRuntimeError(
      'failed to list the pods attached to the bridge',
      this.#interfaces(),
    );
    return new Map(
      interfaces
        .filter(({ uid }) => uid !== dnsUid)
        .map(({ uid, host }) => [
          uid,
          { ips: this.#ipsOf(host), namespacePath: `${namespaceDirectory}/${this.#bridge}-${uid}` },
        ]),
    );
  }

  /** The name of the bridge and of its nftables table. */
  get name(): Name {
    return this.#bridge;
  }

  get blocks(): readonly AddressBlock[] {
    return this.#blocks;
  }

  /** Returns the host numbers of the attached pods that have host ports. */
  async hostsWithPorts(): Promise<readonly number[]> {
    return (await this.#interfaces()).flatMap(({ host, hasPorts }) => (hasPorts ? [host] : []));
  }

  /** The pods' default gateways, that of the primary CIDR first. */
  get gateways(): readonly IpAddress[] {
    return this.#blocks.map((block) => block.gateway);
  }

  get podCidrs(): readonly IpPrefix[] {
    return this.#blocks.map((block) => block.cidr);
  }

  /**
   * Routes other nodes' pod CIDRs to those nodes, and exempts traffic to them from masquerading. Returns the
   * errors by pod CIDR.
   */
  setRoutes(routes: readonly NodeRoute[]): Promise<ReadonlyMap<string, string>> {
    return applyNodeRoutes(this.#commands, this.#bridge, this.#blocks, routes, this.#hasTable);
  }

  /** Removes the bridge, its pods' namespaces, and all routes and rules. */
  async remove(): Promise<void> {
    for (const uid of [...(await this.list()).keys(), dnsUid]) await this.detach(uid);
    await this.setRoutes([]);
    await this.#commands.ip([cmd`link delete ${this.#bridge}`]);
    if (!this.#hasTable) return;
    await this.#commands.nft(
      joinLines(this.#blocks.map((block) => cmd`delete table ${familyOf(block.cidr).table} ${this.#bridge}`)),
    );
  }

  async #findBridge(): Promise<{ readonly address?: string; readonly ifalias?: string } | undefined> {
    const bridges = await this.#commands.ipJson(cmd`link`, cmd`show`, cmd`type`, cmd`bridge`);
    return (bridges as readonly { ifname: string; address?: string }[]).find(
      ({ ifname }) => ifname === this.#bridge,
    );
  }

  /** Creates the bridge if it is missing, and configures it. */
  async createBridge(): Promise<void> {
    const bridge = this.#bridge;
    // Without an explicit MAC address, a bridge takes the lowest one of its ports, and pods lose their
    // gateway when that pod leaves. An existing bridge keeps its address, because running pods have it
    // cached.
    const current = parseMacAddress((await this.#findBridge())?.address);
    const mac = current === undefined || current === '00:00:00:00:00:00' ? macOf(this.#blocks[0]) : current;
    await ignoreCommandError(
      /File exists/,
      this.#commands.ip([cmd`link add name ${bridge} address ${mac} type bridge`]),
    );
    await this.#commands.ip([
      cmd`link set ${bridge} address ${mac} alias "pod route mtu ${this.#routeMtu ?? cmd`unset`}"`,
      ...this.#blocks.flatMap(({ gateway, prefixLength, family }) =>
        family === 'IPv4'
          ? [cmd`address replace ${gateway}/${prefixLength} dev ${bridge}`]
          : [
              cmd`address replace ${gateway}/${prefixLength} dev ${bridge} nodad`,
              // Neighbor discovery for a forwarded packet needs a link-local address. The kernel's own is
              // tentative for up to two seconds after the first pod is attached.
              cmd`address replace fe80::1/64 dev ${bridge} nodad`,
            ],
      ),
      cmd`link set ${bridge} up`,
    ]);
    await this.enableForwarding();
    if (!this.#hasTable) return;
    const scripts = this.#blocks.flatMap((block) => [
      bridgeTable(bridge, block),
      joinLines([cmd`add element ${familyOf(block.cidr).table} ${bridge} cluster { ${block.cidr} }`]),
    ]);
    await this.#commands.nft(joinScripts(scripts));
  }

  async enableForwarding(): Promise<void> {
    const bridge = this.#bridge;
    const hasIpv6 = this.#blocks.some(({ family }) => family === 'IPv6');
    await this.#commands.sysctl([
      [cmd`net/ipv4/ip_forward`, cmd`1`],
      [cmd`net/ipv4/conf/${bridge}/forwarding`, cmd`1`],
      ...noRedirects(bridge),
      ...(hasIpv6 ? [[cmd`net/ipv6/conf/all/forwarding`, cmd`1`] as const] : []),
    ]);
  }

  disableRedirects(): Promise<void> {
    return this.#commands.sysctl(noRedirects(this.#bridge));
  }

  /** Connects pods together. If that fails, connects each alone, so that one pod cannot fail the others. */
  async #plugBatch(pods: readonly PlugRequest[]): Promise<readonly PromiseSettledResult<PodAddress>[]> {
    if (pods.length > 1) {
      let links: readonly PodLink[] = [];
      try {
        links = this.#allocate(pods, await this.#interfaces());
        return (await this.#connect(pods, links)).map((value) => ({ status: 'fulfilled', value }));
      } catch (error) {
        if (!(error instanceof NetworkCommandError) && !(error instanceof RuntimeError)) throw error;
        for (const { uid, isNew } of links) if (isNew) await this.#detach(uid);
      }
    }
    return await Promise.allSettled(pods.map((pod) => this.#plug(pod)));
  }

  async #plug(pod: PlugRequest): Promise<PodAddress> {
    for (let attempt = 0; attempt < attemptsMax; attempt++) {
      const links = this.#allocate([pod], await this.#interfaces());
      try {
        return must((await this.#connect([pod], links))[0]);
      } catch (error) {
        if (!(error instanceof NetworkCommandError)) throw error;
        // Either another process took the address, or an interrupted earlier run left a partly configured
        // pod.
        const isTaken = error.stderr.includes('File exists');
        if (pod.ownNamespace !== undefined) await this.#detach(pod.uid);
        if (!isTaken || !must(links[0]).isNew) throw error;
      }
    }
    throw new RuntimeError(
      'NoAddress',
      `failed to allocate an address for pod ${pod.uid}: ${attemptsMax} attempts conflicted`,
    );
  }

  /** Chooses a host number for each pod that has none. Call `#connect` next, which reserves the numbers. */
  #allocate(pods: readonly PlugRequest[], interfaces: readonly BridgePort[]): readonly PodLink[] {
    const taken = new Set([...interfaces.map(({ host }) => host), ...this.#pending]);
    return pods.map(({ ports, ...pod }) => {
      const known = interfaces.find(({ uid }) => uid === pod.uid);
      const host = known?.host ?? this.#freeHost(pod.uid, taken);
      taken.add(host);
      return { ...pod, host, hasPorts: ports.length > 0, isNew: known === undefined };
    });
  }

  async #connect(pods: readonly PlugRequest[], links: readonly PodLink[]): Promise<readonly PodAddress[]> {
    const [commands, bridge, blocks] = [this.#commands, this.#bridge, this.#blocks];
    for (const { host } of links) this.#pending.add(host);
    try {
      for (const rejected of await connectLinks(commands, bridge, blocks, links, this.#routeMtu)) {
        const [sandbox, sysctl] = rejected.split(' ');
        this.#logger.warn('failed to set a default sysctl of a pod', { sandbox, sysctl });
      }
      for (const [i, { host }] of links.entries()) {
        await openHostPorts(commands, { bridge, blocks, host }, must(pods[i]).ports);
      }
      const problem = await deleteHostPortFlows(
        commands,
        blocks,
        pods.flatMap(({ ports }) => ports),
      );
      if (problem !== undefined)
        this.#logger.warn('failed to run conntrack, UDP flows may not reach a new host port', { problem });
      return links.map(({ host, namespacePath }) => ({ ips: this.#ipsOf(host), namespacePath }));
    } finally {
      for (const { host } of links) this.#pending.delete(host);
    }
  }

  #parsePorts(uid: Name, hostPorts: readonly HostPort[]): PlugRequest['ports'] {
    const skipped: SkippedValue[] = [];
    const ports = parseHostPorts(hostPorts, skipInto(skipped, `Pod sandbox ${uid}`));
    new SkippedValueLog(this.#logger).update(skipped);
    return ports;
  }

  async #unplug({ host, hasPorts }: BridgePort): Promise<void> {
    if (hasPorts) await closeHostPorts(this.#commands, { bridge: this.#bridge, blocks: this.#blocks, host });
    await ignoreCommandError(
      /Cannot find device/,
      this.#commands.ip([cmd`link delete ${portName(this.#bridge, host)}`]),
    );
  }

  #interfaces(): Promise<readonly BridgePort[]> {
    return listPorts(this.#commands, this.#bridge);
  }

  /**
   * Returns a free host number. The search starts at a hash of the UID, so that a released address is not
   * reused immediately.
   */
  #freeHost(uid: string, taken: ReadonlySet<number>): number {
    const count = Math.min(...this.#blocks.map(({ lastHost }) => lastHost)) - 1;
    const start = fnv1a32(uid) % count;
    for (let i = 0; i < count; i++) {
      const host = 2 + ((start + i) % count);
      if (!taken.has(host)) return host;
    }
    throw new RuntimeError('NoAddress', `all pod addresses of ${this.#blocks[0].cidr} are in use`);
  }

  #ipsOf(host: number): readonly [string, ...string[]] {
    const [first, ...others] = this.#blocks;
    return [first.at(host), ...others.map((block) => block.at(host))];
  }

  #namespaceOf(uid: Name): CommandText {
    return cmd`${this.#bridge}-${uid}`;
  }
}

/**
 * Returns a locally administered MAC address that depends only on the CIDR, so that concurrent CNI calls
 * agree on it.
 */
function macOf({ cidr }: AddressBlock): MacAddress {
  const bytes = (fnv1a32(cidr) >>> 0).toString(16).padStart(8, '0').replaceAll(/../g, ':$&');
  return must(parseMacAddress(`02:dd${bytes}`));
}

/** Redirects would give pods a direct route to their neighbors, which bypasses the node's rules. */
function noRedirects(bridge: Name): readonly (readonly [CommandText, CommandText])[] {
  return [cmd`all`, bridge].map((link) => [cmd`net/ipv4/conf/${link}/send_redirects`, cmd`0`]);
}

interface PlugRequest extends Pick<
  PodLink,
  'uid' | 'namespacePath' | 'interfaceName' | 'ownNamespace' | 'existing'
> {
  readonly ports: ReturnType<typeof parseHostPorts>;
}

function valueOf<T>(result: PromiseSettledResult<T>): T {
  if (result.status === 'rejected') throw result.reason;
  return result.value;
}

/**
 * Awaits `work` and ignores a command error that matches the pattern, because the desired state already
 * holds.
 */
async function ignoreCommandError(pattern: RegExp, work: Promise<void>): Promise<void> {
  try {
    await work;
  } catch (error) {
    if (!(error instanceof NetworkCommandError) || !pattern.test(error.stderr)) throw error;
  }
}

/** Converts command failures to RuntimeError, so that they fail the pod instead of the agent. */
async function asRuntimeError<T>(problem: string, work: Promise<T>): Promise<T> {
  try {
    return await work;
  } catch (error) {
    if (!(error instanceof NetworkCommandError) && !(error instanceof ProcessError)) throw error;
    throw new RuntimeError('StartFailed', `${problem}: ${error.message}`, { cause: error });
  }
}
