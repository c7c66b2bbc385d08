/**
 * Grows and shrinks the node pools of a scenario, as decisions.ts decides.
 *
 * Invariants:
 * - It acts only while the API responds. If the input has had an autoscaler's pod, one must also be running, except
 *   for the provider's replacement of a machine that is down.
 * - A machine is a new host that has joined, and never returns after its removal.
 * - A ready node is removed only after its pods have been evicted, within their disruption budgets, or at a deadline.
 */

import type { ApiObject, NewObject } from '../../../src/api/types/meta.ts';
import type { Node } from '../../../src/api/types/node.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import { isPodActive, isPodTerminal } from '../../../src/api/pods/state.ts';
import { isNodeReady } from '../../../src/api/nodes/node-state.ts';
import { ApiError } from '../../../src/api/meta/status.ts';
import type { ApiClient } from '../../../src/client/api-client.ts';
import { evictPod } from '../../../src/client/evict-pod.ts';
import { daemonSets, namespaces, nodes, pods } from '../../../src/client/resources.ts';
import type { Platform } from '../../../src/platform/platform.ts';
import { loadCache } from '../../../src/scheduler/driver/dry-run.ts';
import { kubeDefault } from '../../../src/scheduler/policies/kube-default.ts';
import { PodViews } from '../../../src/scheduler/state/pod-view.ts';
import { isRequestFailure } from '../credentials/join-command.ts';
import { plannedNodeOf } from '../agent-host.ts';
import type { Cluster } from '../cluster.ts';
import { sampleMillis } from '../load/usage-log.ts';
import { isReallyRunning } from '../pod-problems.ts';
import { configurePools } from './configure-pools.ts';
import { TrialCluster } from './decisions.ts';
import { needsRepair, repairMillis } from './machine-health.ts';
import { isDaemon, isExpendable, isNodeAutoscaler, isPinned, isProtected, needsNode } from './pod-rules.ts';
import type { Machine, NodePool } from './pool.ts';
import { addNode, findUnneeded, planGrowth, wasteOf, type GrowingPool, type Trial } from './scan.ts';
import type { AutoscalerSettings, Decision } from './settings.ts';

/** A new Node that is not ready counts as booting for this long. */
const startupMillis = 20_000;
/** The kubelet retries a sandbox within this time. */
const refusalMillisMax = 60_000;
/** Every machine stays in memory as a host, and has an address range by its number. */
const hostsMax = 1000;

interface AutoscalerOptions {
  /** The NodePools of Karpenter that the input has without their definition. */
  readonly karpenterPools: readonly NewObject<ApiObject>[];
  /** Whether a step has yet to restart a host. The scenario then states how long its machines are down. */
  readonly isRestartPending: () => boolean;
  readonly explain: (subject: string, what: string) => void;
}

export class NodeAutoscaler {
  readonly #cluster: Cluster;
  readonly #platform: Platform;
  readonly #api: ApiClient;
  readonly #explain: (subject: string, what: string) => void;
  readonly #options: AutoscalerOptions;
  /** When it last added a node for a pod, removed a node, and abandoned a drain. */
  readonly #lastMillis = { add: -Infinity, delete: -Infinity, failure: -Infinity };
  #hasOwnPod = false;

  constructor(cluster: Cluster, platform: Platform, options: AutoscalerOptions) {
    this.#cluster = cluster;
    this.#platform = platform;
    this.#api = cluster.apiClient(platform, 'node-autoscaler');
    this.#options = options;
    this.#explain = options.explain;
  }

  /** The settings that concern all pools are taken from the first. */
  get #settings(): AutoscalerSettings {
    return this.#cluster.pools[0]!.settings;
  }

  async run(): Promise<never> {
    const { clock, logger } = this.#platform;
    const record = (): void => {
      this.#recordUse();
      clock.setTimer(sampleMillis, record);
    };
    record();
    for (;;) {
      await clock.sleep(this.#settings.scanMillis);
      await this.#scan().catch((error: unknown) => {
        if (!isRequestFailure(error)) throw error;
        logger.warn('failed to scale the node pools', { error: error.message });
      });
    }
  }

  async #scan(): Promise<void> {
    const { pools, network } = this.#cluster;
    const { state } = network;
    for (const pool of pools) await this.#repair(pool);
    const own = state.list(pods).filter(isNodeAutoscaler);
    const running = own.filter((pod) => isReallyRunning(pod, state));
    this.#hasOwnPod ||= own.length > 0;
    if (this.#hasOwnPod && running.length === 0)
      return this.#explain('the node autoscaler', 'has no running pod');
    await this.#api.resource(namespaces).get('default');
    const unread = configurePools(pools, running, this.#options.karpenterPools, state);
    const wallMillis = this.#platform.clock.wallMillis();
    const pending = state.list(pods).filter((pod) => needsNode(pod, this.#settings, wallMillis));
    const isDue: Readonly<Record<Decision, boolean>> = {
      growth: pending.length > 0,
      choice: pending.length > 0 && pools.length > 1,
      removal: pools.some(
        ({ machines, limits, settings }) => settings.removesNodes && machines.size > limits.min,
      ),
    };
    for (const { gap, decisions } of unread)
      if (decisions?.some((one) => isDue[one]) ?? true) state.gaps.add(gap);
    for (const pool of pools) this.#giveUpOnLateMachines(pool);
    for (const pool of pools) this.#order(pool, pool.limits.min - pool.machines.size);
    if (this.#hasTooManyUnreadyNodes())
      this.#explain('the node autoscaler', 'pauses, because too many nodes are not ready');
    else {
      if (isDue.growth) await this.#grow(pending);
      if (isDue.removal) await this.#findUnneeded();
    }
    for (const pool of pools)
      for (const machine of pool.machines) if (isDraining(machine)) await this.#drain(pool, machine);
  }

  /** Does the provider's part: it removes a machine whose Node was deleted, and replaces one that stays down. */
  async #repair(pool: NodePool): Promise<void> {
    const { state, world } = this.#cluster.network;
    for (const machine of pool.machines) {
      const exists = state.get(nodes, undefined, machine.name) !== undefined;
      const isBroken = needsRepair(machine, world);
      if (machine.hasRegistered && !exists) this.#remove(pool, machine);
      else if (isBroken && !this.#options.isRestartPending()) {
        await this.#api.resource(nodes).delete(machine.name);
        this.#remove(pool, machine);
        this.#explain(
          `Pool ${pool.spec.name}`,
          `removes ${machine.name}, which was down for ${repairMillis / 1000} s`,
        );
        this.#order(pool, 1);
      }
      machine.hasRegistered ||= exists;
    }
  }

  #giveUpOnLateMachines(pool: NodePool): void {
    const { now } = this.#cluster.network.world;
    const { provisionMillisMax } = pool.settings;
    for (const machine of pool.machines) {
      if (
        machine.hasRegistered ||
        machine.orderedAtMillis < 0 ||
        now - machine.orderedAtMillis < provisionMillisMax
      )
        continue;
      this.#explain(
        `Pool ${pool.spec.name}`,
        `gives up on a node that did not register in ${provisionMillisMax / 1000} s`,
      );
      this.#remove(pool, machine);
      pool.backOff(now);
    }
  }

  #hasTooManyUnreadyNodes(): boolean {
    const { pools, network } = this.#cluster;
    const booting = pools.flatMap(({ machines }) => [...machines].filter((one) => this.#isBooting(one)));
    const all = network.state.list(nodes);
    const unready = all.filter(
      (node) => !isNodeReady(node) && !booting.some(({ name }) => name === node.metadata.name),
    );
    return unready.length > Math.max(this.#settings.unreadyMax, this.#settings.unreadyShareMax * all.length);
  }

  /** Returns a copy of the cluster in which the nodes that are booting exist. */
  async #trial(): Promise<Trial> {
    const { pools, network } = this.#cluster;
    const { state } = network;
    const booting = pools.flatMap(({ spec, machines }) =>
      [...machines]
        .filter((one) => this.#isBooting(one))
        .map(({ name }) => plannedNodeOf(spec.template, name)),
    );
    const existing = state
      .list(nodes)
      .filter(({ metadata }) => !booting.some((one) => one.metadata.name === metadata.name));
    const known = {
      nodes: existing,
      pods: state
        .list(pods)
        .filter((pod) => !isExpendable(pod, this.#settings))
        .filter(({ spec }) => existing.some(({ metadata }) => metadata.name === spec.nodeName)),
    };
    const views = new PodViews();
    const trial: Trial = {
      cluster: new TrialCluster(await loadCache(this.#platform, this.#api, known, kubeDefault)),
      daemonsOf: (node) =>
        state.list(daemonSets).map(({ metadata, spec: { template } }) =>
          views.of({
            ...template,
            metadata: {
              ...metadata,
              labels: template.metadata?.labels ?? {},
              uid: `${metadata.uid}/${node}`,
            },
          } as Pod),
        ),
    };
    trial.cluster.useProfile(kubeDefault);
    for (const node of booting) addNode(trial, node);
    return trial;
  }

  /** A new Node is not schedulable for its first seconds. */
  #isBooting({ name, bootsAtMillis, hasRegistered }: Machine): boolean {
    const { state, world } = this.#cluster.network;
    const node = state.get(nodes, undefined, name);
    const isNew =
      node === undefined ||
      !isNodeReady(node) ||
      node.spec.taints?.some(({ key }) => key === 'node.kubernetes.io/not-ready') === true;
    return isNew && (!hasRegistered || world.now < bootsAtMillis + startupMillis);
  }

  /** Prefers the pool that wastes least. Of pools with the same capacity, the earlier one is used. */
  async #grow(pending: readonly Pod[]): Promise<void> {
    const { pools, agents, network } = this.#cluster;
    const { now } = network.world;
    const views = new PodViews();
    const waiting = pending
      .toSorted((a, b) => (b.spec.priority ?? 0) - (a.spec.priority ?? 0))
      .map((pod) => views.of(pod));
    const growingOf = ({ spec, room }: NodePool): GrowingPool => ({
      room: Math.min(...Object.values(room)),
      nodeNamed: (name) => plannedNodeOf(spec.template, name),
    });
    const usable = pools.filter(({ backoff }) => now >= backoff.untilMillis);
    let counts = planGrowth(await this.#trial(), usable.map(growingOf), waiting);
    const sizes = new Set(usable.map(({ spec }) => JSON.stringify(spec.template.capacity)));
    if (sizes.size > 1 && usable.some((pool, i) => Math.min(counts[i]!, growingOf(pool).room) > 0)) {
      const wastes = new Map<NodePool, number>();
      for (const pool of usable) wastes.set(pool, wasteOf(await this.#trial(), growingOf(pool), waiting));
      usable.sort((a, b) => wastes.get(a)! - wastes.get(b)! || 0);
      counts = planGrowth(await this.#trial(), usable.map(growingOf), waiting);
    }
    for (const [i, pool] of usable.entries()) {
      const booting = pools.flatMap(({ machines }) => [...machines].filter((one) => one.bootsAtMillis > now));
      const room = Math.max(0, this.#settings.nodesMax - agents.length - booting.length);
      if (room < counts[i]!)
        this.#explain('the node autoscaler', `has reached its limit of ${this.#settings.nodesMax} nodes`);
      const { size } = pool.machines;
      this.#order(pool, Math.min(counts[i]!, room));
      if (pool.machines.size > size) this.#lastMillis.add = now;
    }
  }

  #order(pool: NodePool, wanted: number): void {
    const cluster = this.#cluster;
    const { world, state } = cluster.network;
    const count = Math.min(wanted, ...Object.values(pool.room));
    if (count < wanted) pool.blockedAtMillis = world.now;
    if (count <= 0) return;
    if (cluster.pools.reduce((sum, { totals }) => sum + totals.ordered, count) > hostsMax)
      return void state.gaps.add({
        id: 'the node pools needed more than * machines',
        subject: `the node pools needed more than ${hostsMax} machines`,
        remedy: 'shorten the run',
      });
    this.#explain(
      `Pool ${pool.spec.name}`,
      `adds ${count === 1 ? 'a node' : `${count} nodes`}, with a boot time of ${pool.limits.bootMillis / 1000} s`,
    );
    for (let i = 0; i < count; i++) {
      const machine = pool.order(world.now);
      world.schedule(machine.bootsAtMillis - world.now, 'node boot', () => {
        if (pool.machines.has(machine)) cluster.addAgent({ ...pool.spec.template, name: machine.name });
      });
    }
  }

  async #findUnneeded(): Promise<void> {
    const { pools, network } = this.#cluster;
    const { state, world } = network;
    const trial = await this.#trial();
    const wallMillis = this.#platform.clock.wallMillis();
    const candidates = pools.flatMap(({ machines, limits, settings }) => {
      const staying = [...machines].filter((one) => !isDraining(one));
      const surplus = { count: settings.removesNodes ? staying.length - limits.min : 0 };
      return staying
        .filter((machine) => !this.#isBooting(machine))
        .toSorted((a, b) => a.pods.size - b.pods.size)
        .flatMap(({ name }) => state.get(nodes, undefined, name) ?? [])
        .filter((node) => !isProtected(node, settings) && (settings.removesUnreadyNodes || isNodeReady(node)))
        .map((node) => ({ node, settings, surplus }));
    });
    const unneeded = findUnneeded(trial, candidates, ({ uid }, settings) => {
      const pod = state.byUid(uid) as Pod | undefined;
      if (pod === undefined || isDaemon(pod)) return 'daemon';
      return isPinned(pod, settings, state, wallMillis) ? 'pinned' : 'movable';
    });
    for (const pool of pools)
      for (const machine of pool.machines) {
        machine.unneededSinceMillis = unneeded.includes(machine.name)
          ? (machine.unneededSinceMillis ?? world.now)
          : undefined;
        if (!this.#mayDrain(pool, machine)) continue;
        machine.drainingSinceMillis = world.now;
        this.#explain(`Pool ${pool.spec.name}`, `drains the idle node ${machine.name}`);
      }
  }

  #mayDrain({ settings, limits }: NodePool, machine: Machine): boolean {
    const { pools, network } = this.#cluster;
    const { state, world } = network;
    if (machine.unneededSinceMillis === undefined) return false;
    const idleMillis = isNodeReady(state.get(nodes, undefined, machine.name)!)
      ? (settings.statedIdleMillis ?? limits.idleMillis ?? settings.idleMillis)
      : settings.unreadyIdleMillis;
    const dueMillis = Math.max(
      machine.unneededSinceMillis + idleMillis,
      this.#lastMillis.add + settings.afterAddMillis,
      this.#lastMillis.delete + settings.afterDeleteMillis,
      this.#lastMillis.failure + settings.afterFailureMillis,
    );
    if (world.now < dueMillis) return false;
    const isEmpty = (one: Machine): boolean => this.#podsOn(one).length === 0;
    const alike = pools
      .flatMap(({ machines }) => [...machines])
      .filter((one) => isDraining(one) && isEmpty(one) === isEmpty(machine));
    return alike.length < (isEmpty(machine) ? settings.emptyRemovalsMax : settings.drainsMax);
  }

  #podsOn({ name }: Machine): readonly Pod[] {
    const { state } = this.#cluster.network;
    return state
      .list(pods)
      .filter((pod) => pod.spec.nodeName === name && !isPodTerminal(pod) && !isDaemon(pod));
  }

  async #drain(pool: NodePool, machine: Machine): Promise<void> {
    const { state, world } = this.#cluster.network;
    const { graceMillisMax, evictionMillisMax, drainMillisMax } = pool.settings;
    const client = this.#api.resource(nodes);
    const node: Node | undefined = state.get(nodes, undefined, machine.name);
    if (node === undefined) return;
    const millis = world.now - machine.drainingSinceMillis!;
    const active = this.#podsOn(machine).filter(isPodActive);
    if (active.length > 0 && millis > evictionMillisMax) {
      await client.update({ ...node, spec: { ...node.spec, unschedulable: false } });
      [machine.drainingSinceMillis, machine.unneededSinceMillis] = [undefined, undefined];
      this.#lastMillis.failure = world.now;
      return this.#explain(
        `Pool ${pool.spec.name}`,
        `keeps ${machine.name}, because its pods cannot be evicted`,
      );
    }
    if (node.spec.unschedulable !== true)
      await client.update({ ...node, spec: { ...node.spec, unschedulable: true } });
    const secondsMax = Math.floor(graceMillisMax / 1000);
    for (const { metadata, spec } of active) {
      const isCutShort = (spec.terminationGracePeriodSeconds ?? 0) > secondsMax;
      await evictPod(this.#api, metadata, isCutShort ? secondsMax : undefined).catch((error: unknown) => {
        // The next scan tries again if a budget forbids it.
        if (!(error instanceof ApiError && [404, 409, 429].includes(error.code))) throw error;
      });
    }
    if (this.#podsOn(machine).length > 0 && isNodeReady(node) && millis < drainMillisMax) return;
    await client.delete(machine.name);
    this.#remove(pool, machine);
    this.#lastMillis.delete = world.now;
  }

  #remove(pool: NodePool, machine: Machine): void {
    pool.remove(machine);
    const cluster = this.#cluster;
    cluster.network.world.schedule(0, 'node removal', () => cluster.removeAgent(machine.name));
  }

  #recordUse(): void {
    const { pools, containers, network } = this.#cluster;
    const { now } = network.world;
    for (const pool of pools) {
      const { spec, limits, machines, room } = pool;
      const isBlocked = now - pool.blockedAtMillis <= this.#settings.scanMillis + sampleMillis;
      const record = (resource: string, use: number, capacity: number, isSaturated: boolean): void =>
        containers.load.log.record(
          now,
          { subject: `Pool ${spec.name}`, resource, unit: 'count' },
          { use, capacity },
          isSaturated,
        );
      record('nodes', machines.size, pool.sizeMax, isBlocked && room.nodes <= 0);
      if (limits.stock < Infinity)
        record(
          'stock of machines',
          machines.size,
          machines.size + limits.stock,
          isBlocked && room.stock <= 0,
        );
      const isShort = room.addresses <= 0 && (isBlocked || pool.refusedAtMillis > now - refusalMillisMax);
      if (spec.addresses !== undefined)
        record('pod addresses', pool.usedAddresses, spec.addresses.size, isShort);
    }
  }
}

function isDraining({ drainingSinceMillis }: Machine): boolean {
  return drainingSinceMillis !== undefined;
}
