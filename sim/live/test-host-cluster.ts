import { appendFileSync, existsSync, readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';

import type { TargetHost } from '../engine/fault-target.ts';
import type { NodeTemplate } from '../cluster/node-groups.ts';
import type { Scenario, ScenarioCluster } from '../scenario/scenario.ts';
import { worstPlacementSource } from '../scenario/scheduling/worst-placement.ts';
import { assert, must } from '../../src/base/assert.ts';
import { UserError } from '../../src/base/user-error.ts';
import { findProgram } from '../../src/host/namespaces/commands.ts';
import { isOutside, outsideHost } from '../checks/availability/service-workload.ts';
import type { ApiClient } from '../../src/client/api-client.ts';
import type { Address } from '../../src/platform/network.ts';
import { GrpcError } from '../../src/grpc/status.ts';
import type { Platform } from '../../src/platform/platform.ts';
import { noMember, type MemberId } from '../../src/raft/types.ts';
import { formatJoinToken, parseJoinToken, type JoinToken } from '../../src/cluster/join/join-token.ts';
import { expireAgentCertificates } from './test-hosts/host-faults.ts';
import { findImage, type StoredImage } from '../../src/kubelet/runtime/images/image-list.ts';
import { ScenarioError } from '../cluster/input/scenario-error.ts';
import { isStandIn, standInExpression } from '../scenario/images.ts';
import type { RunImage } from './images/run-image.ts';
import { imagesOf } from './images/wanted-images.ts';
import { adminKubeconfig, apiPort, HostedCluster } from './test-hosts/hosted-cluster.ts';
import type { TestHost } from './test-hosts/test-host.ts';
import { TestHosts } from './test-hosts/test-hosts.ts';
import { ClientHost } from './client-host.ts';
import { ClusterHost, type ClusterHostOptions } from './cluster-host.ts';
import { HostPath } from './host-path.ts';
import { MemberClient } from './member-client.ts';
import type { LiveCluster, LiveClusterOptions } from './live-cluster.ts';
import type { RealMember } from './real-member.ts';
import { divideCpus, enforceCapacity, hasCpuQuotas, reservationFlags, type NodeCpu } from './node-cpus.ts';
import { installStandIns } from './stand-in/admission-policy.ts';
import { Orders } from './stand-in/orders.ts';
import { StoreView } from './store-view.ts';
import { RealTimeTarget } from './real-time-target.ts';

/** This socket is on the host's disk, so it can be reached from outside regardless of network faults. */
const storeSocket = '/var/lib/etcd.sock';
const diskMegabytes = 1024;
const requestTimeoutMillis = 3000;
const statusMillisMax = 10_000;
const retryMillis = 50;

/** What a scenario needs of this machine. */
interface Needs {
  readonly cpus: ReadonlyMap<string, NodeCpu>;
  readonly traefik: string | undefined;
}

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
 * Runs `drydock server` and `drydock agent` on test hosts named `server-1`, `agent-1` and so on. API clients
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
  readonly #needs: Needs;
  readonly #machines: TestHosts;
  readonly #cluster: HostedCluster;
  readonly #clientHosts: readonly ClientHost[];
  readonly #apiAddresses: Address[] = [];
  readonly #fail: LiveClusterOptions['onEnded'];
  readonly #scenario: Scenario;
  readonly #folder: string;
  #images: readonly RunImage[] = [];
  #hasBegun = false;
  #isClosed = false;

  private constructor(
    platform: Platform,
    machines: TestHosts,
    scenario: Scenario,
    needs: Needs,
    { seed, drydock, folder, onLog, onEnded, agentFlags = [] }: LiveClusterOptions,
  ) {
    super(seed);
    const settings = scenario.cluster;
    const { servers, timing, nodes, agents = 0 } = settings;
    this.#needs = needs;
    this.#scenario = scenario;
    this.#folder = folder;
    this.orders = new Orders(scenario, join(folder, 'orders'), {
      seed,
      now: () => this.now,
      cpus: needs.cpus,
    });
    this.outside = machines.all.find(({ name }) => name === outsideHost);
    this.#clientHosts = machines.all.slice(servers + agents).map(({ name }) => new ClientHost(name));
    this.#machines = machines;
    this.#fail = onEnded;
    const { hits } = this;
    const cluster = new HostedCluster({
      drydock,
      first: must(machines.all[0]),
      failover: timing,
      isLocal: true,
      serverFlags: ['--etcd-socket', storeSocket, ...policyFlags(settings, folder)],
      onOutput: ({ name }, text) => {
        appendFileSync(join(folder, `${name}.log`), text);
        for (const line of text.trimEnd().split('\n'))
          onLog(`${(this.now / 1000).toFixed(3)} ${name} ${line}`);
      },
    });
    this.#cluster = cluster;
    const optionsOf = (machine: TestHost, launch: ClusterHostOptions['launch']): ClusterHostOptions => ({
      machine,
      launch,
      hits,
      changeAddress: async () => {
        const previous = machine.address;
        await machine.changeAddress();
        must(machines.all.at(-1)).redirectForwards(previous, machine.address);
      },
      renew: async () => {
        const { code, stderr } = await cluster.run(machine, 'certs', 'rotate');
        assert(code === 0, stderr);
      },
      onFailed: (what) => onEnded(machine.name, what),
    });
    // A scenario's tokens have the pin of the simulated CA.
    const tokenFlags = (token: JoinToken | undefined): readonly string[] =>
      token === undefined
        ? []
        : ['--token', formatJoinToken({ ...token, pin: parseJoinToken(cluster.token('agent')).pin })];
    this.members = machines.all.slice(0, servers).map(
      (host) =>
        new ServerHost(
          platform,
          optionsOf(host, () => cluster.launchServer(host, ['--advertise-address', host.address])),
        ),
    );
    this.agents = machines.all.slice(servers, servers + agents).map(
      (host, i) =>
        new ClusterHost({
          ...optionsOf(host, (token) =>
            cluster.launchAgent(host, undefined, [
              ...nodeFlags(nodes[i]!),
              ...reservationFlags(needs.cpus.get(host.name)),
              ...tokenFlags(token),
              ...agentFlags,
            ]),
          ),
          expireCertificates: () => expireAgentCertificates(host, must(machines.all[0])),
        }),
    );
    this.view = new StoreView(this.members);
    this.store = {
      hosts: this.members,
      leader: () => this.view.leader(),
      followers: () => this.view.followers(),
    };
  }

  /** Boots the hosts. `notes` lists the scenario settings that have no effect on them. */
  static async open(
    platform: Platform,
    scenario: Scenario,
    options: LiveClusterOptions,
  ): Promise<{ readonly site: TestHostCluster; readonly notes: readonly string[] }> {
    const { cluster, file, workload } = scenario;
    const needs = { cpus: divideCpus(scenario), traefik: findTraefik(scenario) };
    const names = [
      ...Array.from({ length: cluster.servers }, (_, i) => `server-${i + 1}`),
      ...Array.from({ length: cluster.agents ?? 0 }, (_, i) => `agent-${i + 1}`),
      ...(workload.service?.some(isOutside) === true ? [outsideHost] : []),
      'clients',
    ];
    // A node's own processes reach a cluster IP only if it has a default route.
    const router = workload.service && { behindRouter: [] };
    const machines = await TestHosts.create(names, { diskMegabytes, ids: options.ids, ...router });
    const usesCpu = cluster.behaviours.some(({ cpu, serve }) => (cpu ?? serve?.cpu) !== undefined);
    if ((usesCpu || needs.cpus.size > 0) && !hasCpuQuotas(must(machines.all[0]))) {
      await machines.close();
      const remedy = 'run it as root, or delegate the cgroup controller `cpu` to this user';
      throw new UserError(`cannot run ${file}, because CPU limits cannot be enforced; ${remedy}`, {
        exitCode: 2,
      });
    }
    const settings = Object.keys(cluster.settings);
    return {
      site: new TestHostCluster(platform, machines, scenario, needs, options),
      notes:
        settings.length === 0
          ? []
          : [`${settings.join(', ')}: ignored, because servers use their own settings`],
    };
  }

  /** Milliseconds since `begin`, and 0 before it. */
  override get now(): number {
    return this.#hasBegun ? super.now : 0;
  }

  override begin(): void {
    super.begin();
    this.#hasBegun = true;
  }

  /** Empty before `start`. */
  get images(): readonly RunImage[] {
    return this.#images;
  }

  /** The path of an administrator's kubeconfig, which works on this machine after `start`. */
  get kubeconfig(): string {
    return join(this.#folder, 'kubeconfig');
  }

  /** The switch that connects the hosts, with its faults. */
  get machines(): TestHosts {
    return this.#machines;
  }

  get servers(): readonly TargetHost[] {
    return this.members;
  }

  get hosts(): readonly TargetHost[] {
    return [...this.members, ...this.agents, ...this.#clientHosts];
  }

  /** Starts the servers one at a time, because each joins the earlier ones, and then all agents. */
  async start(): Promise<void> {
    for (const host of this.members) {
      host.restart();
      await host.settled;
      await host.fetchId();
    }
    for (const host of this.agents) host.restart();
    await Promise.all(this.agents.map(({ settled }) => settled));
    const clientMachine = must(this.#machines.all.at(-1));
    for (const { machine } of this.members)
      this.#apiAddresses.push({
        host: '127.0.0.1',
        port: await clientMachine.forwardPort(apiPort, machine.address),
      });
    const clients = this.members.map((_, i) => this.apiClient(i));
    const config = readFileSync(this.members[0]!.machine.pathOf(adminKubeconfig), 'utf8');
    const server = `https://127.0.0.1:${this.#apiAddresses[0]!.port}`;
    writeFileSync(this.kubeconfig, config.replaceAll(/https:\/\/[^\s"]+/g, server), { mode: 0o600 });
    const images = this.#scenario.images.standIns.map(({ pattern }) => standInExpression(pattern));
    const files = { images, orders: resolve(this.orders.directory), traefik: this.#needs.traefik };
    if (this.agents.length > 0 && images.length > 0) await installStandIns(clients, files);
    if (this.agents.length > 0) await this.#importImages();
    if (this.#needs.cpus.size > 0) this.#enforceCapacities();
  }

  async #importImages(): Promise<void> {
    const { images, versions } = this.#scenario;
    for (const { path, name } of images.archives)
      for (const { machine } of this.agents) {
        const args = ['image', 'import', resolve(path), ...(name === undefined ? [] : ['--name', name])];
        const { code, stderr } = await this.#cluster.run(machine, ...args);
        if (code !== 0) throw new ScenarioError(stderr.trim());
      }
    const list = this.agents[0]!.machine.pathOf('/var/lib/drydock/agent/images/images.json');
    const stored = existsSync(list) ? (JSON.parse(readFileSync(list, 'utf8')) as StoredImage[]) : [];
    this.#images = [...new Set(versions.flatMap(imagesOf))].map((image) => {
      if (isStandIn(images, image)) return { image, source: 'stand-in' };
      const digest = findImage(stored, image)?.id;
      if (digest === undefined) throw new ScenarioError(`no archive has the image ${image}`);
      return { image, source: 'archive', digest };
    });
  }

  #enforceCapacities(): void {
    for (const [name, cpu] of this.#needs.cpus) {
      try {
        enforceCapacity(this.machineOf({ name }), cpu);
      } catch (error) {
        return this.#fail(name, `failed to limit the CPU of its pods: ${String(error)}`);
      }
    }
    this.schedule(retryMillis, 'capacity', () => this.#enforceCapacities());
  }

  directAddress(member: RealMember): Address {
    return storeOf(this.machineOf(member));
  }

  addActor(): Promise<readonly Address[]> {
    return Promise.resolve(this.members.map(({ machine }) => storeOf(machine)));
  }

  apiClient(first: number): ApiClient {
    const at = first % this.#apiAddresses.length;
    return this.#cluster.clientAt(
      [...this.#apiAddresses.slice(at), ...this.#apiAddresses.slice(0, at)],
      requestTimeoutMillis,
    );
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.endTimers();
    for (const host of [...this.members, ...this.agents]) host.close();
    for (const { client } of this.members) client.close();
    await this.#machines.close();
  }

  protected override makePath(from: TargetHost, to: TargetHost): HostPath {
    const link = [this.machineOf(from), this.machineOf(to)] as const;
    return new HostPath(link, (percent) => {
      if (percent > 0) this.hits.hit(percent === 100 ? 'packet-cut' : 'packet-lost');
      this.#machines.lose([link], percent).catch((error: unknown) => {
        // Ignore failures of timeline steps that run after the end.
        if (!this.#isClosed) this.#fail(from.name, `failed to change a network path: ${String(error)}`);
      });
    });
  }

  /** Returns the namespaces of a server, an agent or a client host. */
  machineOf({ name }: Pick<TargetHost, 'name'>): TestHost {
    return must(this.#machines.all.find((machine) => machine.name === name));
  }
}

function findTraefik({ workload, file }: Scenario): string | undefined {
  if (workload.service?.some(({ via }) => via === 'ingress') !== true) return undefined;
  const path = findProgram('traefik');
  if (path !== undefined) return realpathSync(path);
  throw new UserError(`cannot run ${file} without an ingress controller; put \`traefik\` on the PATH`, {
    exitCode: 2,
  });
}

function policyFlags({ policy, placement }: ScenarioCluster, folder: string): readonly string[] {
  if (placement === undefined) return policy === undefined ? [] : ['--policy', policy.text];
  const file = join(folder, 'worst-placement.js');
  writeFileSync(file, worstPlacementSource());
  // With the highest weight, one point of the file outweighs the scores of all others.
  return ['--policy', `${policy?.text ?? 'kube-default'}+${file}(weight=1000000)`];
}

function nodeFlags({ labels, taints }: NodeTemplate): readonly string[] {
  return [
    ...Object.entries(labels).map(([key, value]) => `--node-label=${key}=${value}`),
    ...taints.map(({ key, value = '', effect }) => `--node-taint=${key}=${value}:${effect}`),
  ];
}

function storeOf(machine: TestHost): Address {
  return { host: machine.pathOf(storeSocket), port: 0 };
}
