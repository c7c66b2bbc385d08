/**
 * sim/cluster boots src/cluster on simulated hosts. differences.ts lists what differs from a real cluster.
 */

import { UserError } from '../../src/base/user-error.ts';
import type { ApiClient } from '../../src/client/api-client.ts';
import { createApiClient } from '../../src/client/http-api-client.ts';
import type { FailoverProfile } from '../../src/cluster/timing.ts';
import type { KubeletTiming } from '../../src/kubelet/kubelet-options.ts';
import { serverCommitMillis } from '../../src/etcd/member/options.ts';
import type { Platform } from '../../src/platform/platform.ts';
import type { PolicySource } from '../../src/scheduler/framework.ts';
import { PolicyError } from '../../src/scheduler/policies/policy-error.ts';
import type { Host, HostMain } from '../engine/host.ts';
import type { World } from '../engine/world.ts';
import type { Guest, GuestLookup } from './guests/scenario-guest.ts';
import { NodePool, type PoolSpec } from './pools/pool.ts';
import { AgentHost, type AgentHostOptions } from './agent-host.ts';
import type { Behaviour } from './containers/behaviour.ts';
import { ClusterContainers } from './containers/cluster-containers.ts';
import { CertificateExpiry } from './credentials/certificate-expiry.ts';
import { JoinCommand } from './credentials/join-command.ts';
import { defaults } from './defaults.ts';
import { differences } from './differences.ts';
import { ClusterLoad } from './load/cluster-load.ts';
import type { Counters } from './load/counters.ts';
import type { NodeTemplate } from './node-groups.ts';
import type { FactSink } from './observations.ts';
import { helloServer } from '../engine/core/programs.ts';
import {
  apiAddressesFrom,
  moveServer,
  runServer,
  serverAddressOf,
  type ServerObservers,
  type ServerTuning,
} from './server-host.ts';
import { StoreHosts, type StoreHostsOptions } from './store-hosts.ts';
import { leanClients, type LeanOptions } from './lean/lean-clients.ts';
import type { Cloud } from './cloud/cloud.ts';
import { ClusterState } from './cluster-state.ts';
import { ModelledWebhooks } from './traffic/modelled-webhooks.ts';
import { ServiceNetwork } from './traffic/service-network.ts';
import { DependencyCalls } from './traffic/dependency-calls.ts';
import { Requests } from './traffic/requests.ts';
import { SimulatedRootKeys } from './credentials/simulated-root-keys.ts';
import { caBundleOf } from '../../src/cluster/ca-rotation/root-keys.ts';

export interface ClusterOptions
  extends Omit<StoreHostsOptions, 'isStoreOnly'>, Partial<ServerObservers>, ServerTuning {
  /** If undefined, the hosts run only store members, without API servers. */
  readonly agents: number | undefined;
  readonly cloud?: Cloud;
  /** Whether hosts take part in CA rotations. Their requests for it change the timing of a seed. */
  readonly rotatesCa?: boolean;
  /** The template of each agent, in order. */
  readonly nodes?: readonly NodeTemplate[];
  readonly pools?: readonly PoolSpec[];
  readonly behaviours?: readonly Behaviour[];
  readonly counters?: Counters | undefined;
  /** Whether containers also follow what their manifests reveal. */
  readonly infers?: boolean;
  /** Returns the `start` of a container that starts now, if its behaviour has neither that nor `ready`. */
  readonly startDefaultNow?: () => string | undefined;
  /** Whether a user wrote the scenario, as opposed to a generator. */
  readonly isWritten?: boolean;
  /** The objects by which the application's traffic is routed. */
  readonly state?: ClusterState;
  /** The scenario's controllers, some of which run in containers. */
  readonly guests?: GuestLookup;
  /** Whether a request can take time, because of a program, a cost or a retry. */
  readonly timesRequests?: boolean;
  /** Receives the changes of containers and proxies. */
  readonly facts?: FactSink;
  /** Wraps the platform of each server. */
  readonly observeServer?: (platform: Platform) => Platform;
  /** Without this, a lean control plane receives every request. */
  readonly lean?: LeanOptions;
  /** Defaults to the timeouts of Kubernetes. */
  readonly timing?: FailoverProfile;
  /** Replaces parts of `timing`. */
  readonly kubeletTiming?: Partial<KubeletTiming>;
  /** Defaults to `kube-default`. */
  readonly policy?: PolicySource;
  /** Whether the hosts enforce revocations. Defaults to `differences.revocations`. */
  readonly revokes?: boolean;
  /** Whether API servers log audit events. Defaults to false. */
  readonly audits?: boolean;
  /** Whether the servers suspect silent hosts. Defaults to `differences.suspicion`. */
  readonly suspicion?: boolean | undefined;
  /** Whether each agent runs on the machine of the server with its number. Defaults to false. */
  readonly sharesHosts?: boolean;
}

/** The servers and agents of a World, each on its own host. */
export class Cluster {
  readonly store: StoreHosts;
  /** The same list throughout the run. Node pools add and remove hosts. */
  readonly agents: Host[] = [];
  readonly pools: NodePool[] = [];
  readonly network: ServiceNetwork;
  readonly behaviours: readonly Behaviour[];
  readonly calls: DependencyCalls;
  readonly requests: Requests;
  readonly containers: ClusterContainers;
  readonly webhooks: ModelledWebhooks;
  /** Called before a node that a pool has added boots. */
  onAgentAdded: ((host: Host) => void) | undefined;
  readonly #world: World;
  readonly #replacements: readonly Guest[];
  /** Includes those that a pool has removed. */
  readonly #agentHosts: AgentHost[] = [];
  readonly #agentOptions: Omit<AgentHostOptions, 'template' | 'pool'>;
  readonly #expiry = new CertificateExpiry();
  readonly #isStoreOnly: boolean;
  readonly #revokes: boolean;
  readonly #audits: boolean;
  readonly #suspicion: boolean;
  readonly #rootKeys = new Map<Host, SimulatedRootKeys>();
  readonly #failover: FailoverProfile;
  readonly #tuning: ServerTuning;
  readonly #observers: ServerObservers;
  readonly #observeServer: (platform: Platform) => Platform;
  readonly #policy: PolicySource | undefined;

  constructor(world: World, options: ClusterOptions) {
    const {
      observeClient: observe = (client) => client,
      observeStore = (etcd) => etcd,
      onDecision,
    } = options;
    world.programs.set('node', helloServer());
    const isStoreOnly = options.agents === undefined;
    this.store = new StoreHosts(world, {
      ...options,
      isStoreOnly,
      settings: { ...(!isStoreOnly && { backendCommitMillis: serverCommitMillis }), ...options.settings },
    });
    for (const host of this.store.all) {
      world.addAddress(host, serverAddressOf(host));
      if (!isStoreOnly) host.commands.changeAddress = () => moveServer(world, host);
      if (options.rotatesCa !== true) continue;
      const keys = new SimulatedRootKeys(options.facts);
      this.#rootKeys.set(host, keys);
      host.commands.readCa = () => caBundleOf(keys.stored);
    }
    // An overloaded server can fail the requests that lean clients leave out.
    const lean =
      this.store.isLean && options.apiCapacity === undefined
        ? options.lean && leanClients(world, this.store, options.lean)
        : undefined;
    const observeClient: typeof observe = (client, user) => observe(lean?.wrap(client, user) ?? client, user);
    this.#world = world;
    this.#replacements = options.guests?.replacements ?? [];
    this.#isStoreOnly = isStoreOnly;
    this.#failover = options.timing ?? defaults.timing;
    this.#observeServer = options.observeServer ?? ((platform) => platform);
    this.#tuning = { ...options, apiServer: lean?.apiServer };
    this.#policy = options.policy;
    this.#revokes = options.revokes ?? differences.revocations.value;
    this.#audits = options.audits === true;
    this.#suspicion = options.suspicion ?? differences.suspicion.value;
    this.#observers = { observeClient, observeStore, onDecision };
    this.network = new ServiceNetwork(
      world,
      options.state ?? new ClusterState(),
      options.infers === true,
      options.isWritten,
    );
    this.behaviours = options.behaviours ?? [];
    this.calls = new DependencyCalls(this.network);
    this.requests = new Requests(this.calls, () => this.agents, options.timesRequests === true);
    this.webhooks = new ModelledWebhooks(this.network);
    this.containers = new ClusterContainers(
      this.behaviours,
      this.calls,
      new ClusterLoad(this.network, this.requests.agenda, options.counters),
      options.facts,
      options.guests,
      options.startDefaultNow,
    );
    this.#agentOptions = {
      cloud: options.cloud,
      revokes: this.#revokes,
      opensTunnels: this.#suspicion,
      release: options.release,
      rotatesCa: options.rotatesCa === true,
      failover: this.#failover,
      kubeletTiming: options.kubeletTiming,
      apiServers: apiAddressesFrom(this.servers, 0),
      observeClient,
      facts: options.facts,
      containers: this.containers,
    };
    for (const spec of options.pools ?? []) this.pools.push(new NodePool(spec, this.pools));
    for (let i = 0; i < (options.agents ?? 0); i++) this.#createAgent(options.nodes?.[i]);
    if (options.sharesHosts === true)
      for (const [i, server] of this.servers.entries()) this.agents[i]?.shareMachine(server);
  }

  get servers(): readonly Host[] {
    return this.store.hosts;
  }

  /** Boots every host. */
  boot(): void {
    const { store } = this;
    const expiry = this.#expiry;
    for (const host of store.all) {
      expiry.addServer(host);
      const join = new JoinCommand(() => apiAddressesFrom(this.servers, 0));
      host.commands.join = (token) => join.start(token);
      const server = {
        world: this.#world,
        replacements: this.#replacements,
        host,
        store,
        join,
        keyFiles: this.#rootKeys.get(host),
        failover: this.#failover,
        tuning: this.#tuning,
        log: this.containers.load.log,
        observers: this.#observers,
        policy: this.#policy,
        audits: this.#audits,
        suspicion: this.#suspicion,
        revokes: this.#revokes,
      };
      host.boot(
        this.#isStoreOnly
          ? (platform, signal) => store.runStandalone(host, platform, signal)
          : asProcess(host, (platform, signal) =>
              runServer(
                this.#observeServer(this.webhooks.divert(expiry.enforce(platform, host))),
                server,
                signal,
              ),
            ),
      );
    }
    for (const agent of this.#agentHosts) this.#bootAgent(agent);
  }

  /** Boots a new node. */
  addAgent(template: NodeTemplate): void {
    const agent = this.#createAgent(template);
    agent.host.publishesErrors = this.servers[0]!.publishesErrors;
    this.onAgentAdded?.(agent.host);
    this.#bootAgent(agent);
  }

  /** Does nothing for a machine that has not booted yet. */
  removeAgent(name: string): void {
    const host = this.agents.find((one) => one.name === name);
    if (host === undefined) return;
    host.crash();
    this.agents.splice(this.agents.indexOf(host), 1);
  }

  #createAgent(template: NodeTemplate | undefined): AgentHost {
    const pool = this.pools.find(({ machines }) => [...machines].some(({ name }) => name === template?.name));
    const agent = new AgentHost(this.#world, this.#agentHosts.length, {
      ...this.#agentOptions,
      template,
      pool,
    });
    this.#agentHosts.push(agent);
    this.agents.push(agent.host);
    return agent;
  }

  #bootAgent(agent: AgentHost): void {
    agent.registerCertificates(this.#expiry);
    agent.host.boot(asProcess(agent.host, (platform, signal) => agent.run(platform, signal)));
  }

  /**
   * Returns a client of all API servers that tries the one at index `first` first. Its host must have an
   * identity.
   */
  apiClient(platform: Platform, userAgent: string, first = 0): ApiClient {
    const { servers } = this;
    return createApiClient(platform, {
      servers: () => apiAddressesFrom(servers, first % servers.length),
      tls: 'mutual',
      userAgent,
      requestTimeoutMillis: 3000,
    });
  }
}

/**
 * Exits the host's process after a graceful shutdown or a UserError, as `drydock` does. Other errors fail the
 * run, and so does the error of a policy.
 */
function asProcess(host: Host, main: HostMain): HostMain {
  return async (platform, signal) => {
    const { epoch } = host;
    try {
      await main(platform, signal);
    } catch (error) {
      if (!(error instanceof UserError) || error instanceof PolicyError) throw error;
      platform.logger.error('process exited', { error: error.message });
    }
    if (host.epoch === epoch) host.kill();
  };
}
