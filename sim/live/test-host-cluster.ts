import { appendFileSync, realpathSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { nodeOf } from '../../src/apiserver/authentication/well-known-users.ts';
import { ApiError } from '../../src/api/meta/status.ts';
import { assert, must } from '../../src/base/assert.ts';
import { UserError } from '../../src/base/user-error.ts';
import type { ApiClient } from '../../src/client/api-client.ts';
import { createApiClient } from '../../src/client/http-api-client.ts';
import { nodes } from '../../src/client/resources.ts';
import { formatJoinToken, type JoinToken } from '../../src/cluster/join/join-token.ts';
import { GrpcError } from '../../src/grpc/status.ts';
import { disksDirectory } from '../../src/host/data-directory.ts';
import { writeFileAtomically } from '../../src/host/files/atomic-file.ts';
import { kubeconfig } from '../../src/host/files/kubeconfig.ts';
import { findProgram } from '../../src/host/namespaces/commands.ts';
import { optionalParts } from '../../src/host/namespaces/support.ts';
import { widestIdMapping } from '../../src/host/namespaces/user-namespace.ts';
import { pinOf } from '../../src/host/pki/ca-pin.ts';
import { roleOf } from '../../src/host/supervisor/cluster-hosts.ts';
import { nodesOf } from '../../src/host/supervisor/cluster-plan.ts';
import { updatePlannedNodes } from '../../src/host/supervisor/planned-nodes.ts';
import { isReady } from '../../src/host/supervisor/verify.ts';
import { NetworkError } from '../../src/platform/errors.ts';
import type { Address } from '../../src/platform/network.ts';
import { ConsoleLogger } from '../../src/platform/os/console-logger.ts';
import { createOsPlatform } from '../../src/platform/os/os-platform.ts';
import type { Platform } from '../../src/platform/platform.ts';
import { noMember, type MemberId } from '../../src/raft/types.ts';
import { isOutside, outsideHost } from '../checks/availability/service-workload.ts';
import { ScenarioError } from '../cluster/input/scenario-error.ts';
import type { TargetHost } from '../engine/fault-target.ts';
import { clusterSettings } from '../scenario/cluster-settings.ts';
import { traefikImage } from '../scenario/real-entrance.ts';
import { imagesOf, isStandIn, standInExpression } from '../scenario/images.ts';
import type { Scenario } from '../scenario/scenario.ts';
import { ClientHost } from './client-host.ts';
import { ClusterHost, type ClusterHostOptions } from './cluster-host.ts';
import { HostPath } from './host-path.ts';
import type { InstalledImages } from './images/install-images.ts';
import { checkImageFiles, prepareImages } from './images/prepare-images.ts';
import type { LiveCluster, LiveClusterOptions } from './live-cluster.ts';
import { LocalHosts } from './local-hosts.ts';
import { hasSharedClaims, planScenario } from './local-plan.ts';
import { MemberClient } from './member-client.ts';
import { divideCpus, hasCpuQuotas } from './node-cpus.ts';
import type { RealMember } from './real-member.ts';
import { RealTimeTarget } from './real-time-target.ts';
import { installStandIns, standInMounts } from './stand-in/admission-policy.ts';
import { Orders } from './stand-in/orders.ts';
import { StoreView } from './store-view.ts';
import { expireAgentCertificates } from '../test-hosts/host-faults.ts';
import type { HostGroup } from '../test-hosts/host-group.ts';
import type { HostProcess } from '../test-hosts/host-process.ts';
import { apiPort } from '../test-hosts/hosted-cluster.ts';
import type { TestHost } from '../test-hosts/test-host.ts';

/** This socket is on the host's disk, so it can be reached from outside regardless of network faults. */
const storeSocket = '/var/lib/etcd.sock';
const clientsHost = 'clients';
const requestTimeoutMillis = 3000;
const statusMillisMax = 10_000;
/** Many times the start of a server or an agent on a busy machine. */
const startMillisMax = 120_000;
const retryMillis = 50;

/** A server's host, with its store member. */
class ServerHost extends ClusterHost implements RealMember {
  readonly client: MemberClient;
  /** The member ID that the cluster assigned. It is set once the member runs. */
  id: MemberId = noMember;

  constructor(platform: Platform, options: ClusterHostOptions) {
    super(options);
    this.client = new MemberClient(platform, storeOf(options.machine));
  }

  async fetchId(): Promise<void> {
    const until = performance.now() + statusMillisMax;
    for (;;) {
      try {
        this.id = (await this.client.status(statusMillisMax)).id;
        return;
      } catch (error) {
        // The store's socket opens shortly after the API's.
        if (!(error instanceof GrpcError) || performance.now() > until) throw error;
        await new Promise((resume) => setTimeout(resume, retryMillis));
      }
    }
  }
}

/**
 * Runs a scenario's servers and agents as a local cluster, on hosts named `server-1`, `agent-1` and so on. API clients
 * connect from an extra host, `clients`, so network faults affect them. Store clients connect locally to their
 * member.
 */
export class TestHostCluster extends RealTimeTarget<HostPath> implements LiveCluster {
  readonly members: readonly ServerHost[];
  readonly agents: readonly ClusterHost[];
  readonly view: StoreView;
  readonly store: LiveCluster['store'];
  readonly orders: Orders;
  readonly outside: TestHost | undefined;
  /** The hosts with their switch. */
  readonly machines: HostGroup;
  /** Empty before `start`. */
  installed: InstalledImages = { images: [], notices: [] };
  readonly #scenario: Scenario;
  readonly #options: LiveClusterOptions;
  readonly #local: LocalHosts;
  readonly #clientHosts: readonly ClientHost[];
  readonly #apiAddresses: Address[] = [];
  /** The agents that wait for the servers. Undefined once those are ready. */
  #held: HostProcess[] | undefined = [];
  #hasBegun = false;
  #closing: Promise<void> | undefined;

  private constructor(
    platform: Platform,
    local: LocalHosts,
    scenario: Scenario,
    options: LiveClusterOptions,
  ) {
    super(options.seed);
    const { servers, agents } = local.plan;
    this.#scenario = scenario;
    this.#options = options;
    this.#local = local;
    this.machines = local.group;
    this.orders = new Orders(scenario, ordersIn(local.directory), options.seed);
    this.outside = this.machines.all.find(({ name }) => name === outsideHost);
    this.#clientHosts = clientsOf(scenario).map((name) => new ClientHost(name));
    this.members = servers.map(({ name }) => new ServerHost(platform, this.#hostOptions(name)));
    this.agents = agents.map(({ nodeName: name }) => {
      const expireCertificates = (): Promise<void> =>
        expireAgentCertificates(this.machineOf({ name }), this.members[0]!.machine, undefined, (host) =>
          local.dataDirectoryOf(host.name),
        );
      return new ClusterHost({ ...this.#hostOptions(name), expireCertificates });
    });
    this.view = new StoreView(this.members);
    this.store = {
      hosts: this.members,
      leader: () => this.view.leader(),
      followers: () => this.view.followers(),
    };
  }

  /** Creates the cluster's files and its network. `notes` lists what has no effect there. @throws UserError */
  static async open(
    platform: Platform,
    scenario: Scenario,
    options: LiveClusterOptions,
  ): Promise<{ readonly site: TestHostCluster; readonly notes: readonly string[] }> {
    await checkImageFiles(scenario);
    if (scenario.images.standIns.length > 0) divideCpus(scenario);
    const traefik = findTraefik(scenario);
    const hasDisks = options.ids === undefined;
    const sharesVolumes = hasSharedClaims(scenario);
    const local = new LocalHosts(
      (directory) =>
        planScenario(scenario, directory, {
          ids: options.ids ?? widestIdMapping(),
          mounts: scenario.images.standIns.length === 0 ? [] : standInMounts(ordersIn(directory), traefik),
          sharesVolumes,
        }),
      { drydock: options.drydock, hasDisks, clients: clientsOf(scenario) },
    );
    try {
      const notices = await local.open();
      const ignored = Object.keys(scenario.cluster.given).filter(
        (key) => key === 'raft' || clusterSettings[key]?.option !== undefined,
      );
      const notes = [
        ...notices,
        // The choice of privileges reports a missing packet filter.
        ...local.missing.flatMap(({ what, cost }) =>
          what === optionalParts.nftables.what ? [] : `without ${what}, ${cost}`,
        ),
        ...(hasDisks && sharesVolumes
          ? [
              'all claims are in one directory, because some are shared, so a crash keeps their unsynced writes',
            ]
          : []),
        ...(ignored.length === 0
          ? []
          : [`${ignored.join(', ')}: ignored, because servers use their own settings`]),
      ];
      return { site: new TestHostCluster(platform, local, scenario, options), notes };
    } catch (error) {
      await local.close();
      throw error;
    }
  }

  /** Milliseconds since `begin`, and 0 before it. */
  override get now(): number {
    return this.#hasBegun ? super.now : 0;
  }

  override begin(): void {
    super.begin();
    this.#hasBegun = true;
    this.orders.begin();
  }

  /** The directory of the local cluster. */
  get directory(): string {
    return this.#local.directory;
  }

  /** The path of an administrator's kubeconfig, which works on this machine after `start`, whatever the network faults. */
  get kubeconfig(): string {
    return join(this.directory, 'kubeconfig');
  }

  get servers(): readonly TargetHost[] {
    return this.members;
  }

  get hosts(): readonly TargetHost[] {
    return [...this.members, ...this.agents, ...this.#clientHosts];
  }

  /** Returns the directory of a server or an agent, as its host sees it. */
  dataDirectoryOf(name: string): string {
    return this.#local.dataDirectoryOf(name);
  }

  /** Starts all hosts at once, and gets the images meanwhile. @throws UserError if an image is unavailable */
  async start(): Promise<void> {
    [this.installed] = await Promise.all([prepareImages(this.#scenario, this.#local), this.#startHosts()]);
  }

  async #startHosts(): Promise<void> {
    for (const host of [...this.members, ...this.agents]) host.restart();
    await Promise.all([
      ...this.#clientHosts.map((host) => this.machineOf(host).boot()),
      ...this.members.map(({ settled }) => settled),
      this.#local.awaitNameserver(),
    ]);
    if (this.#closing !== undefined) return;
    await this.#forwardApi();
    const platform = this.#createClientPlatform();
    // An agent that calls a server too early backs off.
    for (const address of this.#apiAddresses)
      await this.#until('start the servers', () => isReady(platform, address));
    for (const { child } of must(this.#held)) child.stdin!.destroy();
    this.#held = undefined;
    await Promise.all(this.members.map((host) => host.fetchId()));
    const images = this.#scenario.images.standIns.map(({ pattern }) => standInExpression(pattern));
    const clients = this.members.map((_, i) => this.apiClient(i));
    if (this.agents.length === 0) return;
    const hasTraefik = findTraefik(this.#scenario) !== undefined;
    if (images.length > 0)
      await this.#until('set up the stand-ins', () => installStandIns(clients, images, hasTraefik));
    await Promise.all(this.agents.map(({ settled }) => settled));
    this.#requireCpuQuotas();
    await this.#completeNodes(clients[0]!);
    this.#local.rememberProbe();
  }

  async #forwardApi(): Promise<void> {
    const servers: { name: string; apiListen: Address }[] = [];
    for (const { name, machine } of this.members) {
      const port = await this.machines.host(clientsHost).forwardPort(apiPort, machine.address);
      this.#apiAddresses.push({ host: '127.0.0.1', port });
      servers.push({ name, apiListen: { host: '127.0.0.1', port: await machine.forwardPort(apiPort) } });
    }
    writeFileAtomically(this.kubeconfig, kubeconfig(servers, this.#local.admin, undefined, this.directory));
  }

  #requireCpuQuotas(): void {
    const { cluster, file, images } = this.#scenario;
    const usesCpu =
      images.standIns.length > 0 &&
      cluster.behaviours.some(({ cpu, serve }) => (cpu ?? serve?.cpu) !== undefined);
    if (!usesCpu && !cluster.nodes.some(({ capacity }) => 'cpu' in capacity)) return;
    if (hasCpuQuotas(this.agents[0]!.machine)) return;
    const remedy = 'run it as root, or delegate the cgroup controller `cpu` to this user';
    throw new UserError(`cannot run ${file}, because CPU limits cannot be enforced; ${remedy}`, {
      exitCode: 2,
    });
  }

  /** Waits for all nodes to register, and gives them the labels that a kubelet may not set. */
  #completeNodes(client: ApiClient): Promise<void> {
    return this.#until('set up the nodes', async () => {
      if ((await client.resource(nodes).list()).items.length < this.agents.length) return false;
      await updatePlannedNodes(client, nodesOf(this.#local.plan.settings));
      return true;
    });
  }

  /** Retries a step of the start until it returns true. @throws ScenarioError */
  async #until(operation: string, attempt: () => Promise<boolean>): Promise<void> {
    const until = performance.now() + startMillisMax;
    // On a busy machine, frequent attempts would delay what they wait for.
    const pause = (): Promise<void> =>
      sleep(Math.max(retryMillis, (performance.now() + startMillisMax - until) / 10));
    for (let problem = "see the hosts' logs"; this.#closing === undefined; await pause()) {
      try {
        if (await attempt()) return;
      } catch (error) {
        if (!(error instanceof ApiError || error instanceof NetworkError)) throw error;
        problem = error.message;
      }
      if (performance.now() > until)
        throw new ScenarioError(`failed to ${operation} within ${startMillisMax / 1000} s: ${problem}`);
    }
    throw new ScenarioError(`failed to ${operation}, because the run has ended`);
  }

  #hostOptions(name: string): ClusterHostOptions {
    const { drydock, onEnded } = this.#options;
    const machine = this.machineOf({ name });
    return {
      machine,
      hits: this.hits,
      now: () => this.now,
      launch: (token) => this.#launch(machine, token),
      changeAddress: async () => {
        const previous = machine.address;
        await machine.changeAddress();
        this.machines.host(clientsHost).redirectForwards(previous, machine.address);
      },
      renew: async () => {
        const args = ['certs', 'rotate', `--${roleOf(name)}-dir`, this.dataDirectoryOf(name)];
        const { code, stderr } = await machine.run(drydock[0]!, [...drydock.slice(1), ...args]);
        assert(code === 0, stderr);
      },
      onFailed: (what) => onEnded(name, what),
    };
  }

  #launch(machine: TestHost, token: JoinToken | undefined): ReturnType<ClusterHostOptions['launch']> {
    const { name, address } = machine;
    const { folder, onLog } = this.#options;
    const isServer = roleOf(name) === 'server';
    const flags = isServer
      ? ['--etcd-socket', storeSocket, '--advertise-address', address]
      : // A scenario's tokens have the pin of the simulated CA.
        token === undefined
        ? []
        : ['--token', formatJoinToken({ ...token, pin: pinOf(this.#local.admin.ca) })];
    // A local node otherwise reports the machine's loopback, which no outside client reaches.
    if (!isServer && this.outside !== undefined) flags.push('--node-external-ip', address);
    const held = isServer ? undefined : this.#held;
    const log = (text: string): void => {
      appendFileSync(join(folder, `${name}.log`), text);
      for (const line of text.trimEnd().split('\n')) onLog(`${(this.now / 1000).toFixed(3)} ${name} ${line}`);
    };
    const process = this.#local.launch(machine, flags, log, held !== undefined);
    held?.push(process);
    const readyText = isServer ? 'ready to serve client requests' : 'kubelet started';
    return { process, ready: process.waitForOutput(readyText, startMillisMax) };
  }

  directAddress(member: RealMember): Address {
    return storeOf(this.machineOf(member));
  }

  addActor(): Promise<readonly Address[]> {
    return Promise.resolve(this.members.map(({ machine }) => storeOf(machine)));
  }

  /** Each result has connections of its own. */
  #createClientPlatform(): Platform {
    return createOsPlatform({
      hostname: clientsHost,
      tls: this.#local.admin,
      logger: new ConsoleLogger({ level: 'warn' }),
    });
  }

  apiClient(first: number, user?: string): ApiClient {
    const at = first % this.#apiAddresses.length;
    return createApiClient(this.#createClientPlatform(), {
      servers: [...this.#apiAddresses.slice(at), ...this.#apiAddresses.slice(0, at)],
      tls: 'mutual',
      userAgent: 'test-hosts',
      requestTimeoutMillis,
      // The server adds the groups of a service account by itself.
      ...(user !== undefined && {
        headers: { 'impersonate-user': user, ...(nodeOf(user) && { 'impersonate-group': 'system:nodes' }) },
      }),
    });
  }

  /** Ends the run, but leaves the hosts as they are for as long as this process runs. */
  async keep(): Promise<void> {
    this.#endRun();
    await this.#local.keep();
  }

  close(): Promise<void> {
    this.#endRun();
    return (this.#closing ??= this.#local.close());
  }

  #endRun(): void {
    this.endTimers();
    for (const host of [...this.members, ...this.agents]) host.close();
    for (const { client } of this.members) client.close();
  }

  protected override makePath(from: TargetHost, to: TargetHost): HostPath {
    const link = [this.machineOf(from), this.machineOf(to)] as const;
    return new HostPath(link, (percent) => {
      if (percent > 0) this.hits.hit(percent === 100 ? 'packet-cut' : 'packet-lost');
      this.machines.lose([link], percent).catch((error: unknown) => {
        // Ignore failures of timeline steps that run after the end.
        if (this.#closing === undefined)
          this.#options.onEnded(from.name, `failed to change a network path: ${String(error)}`);
      });
    });
  }

  /** Returns the namespaces of a server, an agent or a client host. */
  machineOf({ name }: Pick<TargetHost, 'name'>): TestHost {
    return this.machines.host(name);
  }
}

function findTraefik({ workload, file, images, versions }: Scenario): string | undefined {
  if (workload.service?.some(({ via }) => via === 'ingress') !== true) return undefined;
  const isReplaced = (image: string): boolean =>
    new RegExp(traefikImage).test(image) && isStandIn(images, image);
  if (!versions.flatMap(imagesOf).some(isReplaced)) return undefined;
  const path = findProgram('traefik');
  if (path !== undefined) return realpathSync(path);
  throw new UserError(`cannot run ${file} without an ingress controller; put \`traefik\` on the PATH`, {
    exitCode: 2,
  });
}

function clientsOf({ workload }: Scenario): readonly string[] {
  return [...(workload.service?.some(isOutside) === true ? [outsideHost] : []), clientsHost];
}

function ordersIn(directory: string): string {
  return join(directory, disksDirectory, 'orders');
}

function storeOf(machine: TestHost): Address {
  return { host: machine.pathOf(storeSocket), port: 0 };
}
