/**
 * Grows and shrinks the node pools of a scenario, as decisions.ts decides.
 *
 * Invariants:
 * - It acts only while the API responds. If the input has had an autoscaler's pod, one must also be running.
 * - A machine is a new host that has joined, and never returns after its removal.
 * - A node is removed only after its pods have been evicted, within their disruption budgets.
 */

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
import { TrialCluster } from './decisions.ts';
import { flaggedLimitsOf, isNodeAutoscaler, needsNode, removalKindOf } from './pod-rules.ts';
import type { Machine, NodePool } from './pool.ts';
import { addNode, findUnneeded, planGrowth, type Trial } from './scan.ts';

/** The default of the Cluster Autoscaler. */
export const scanMillis = 10_000;
/** The kubelet retries a sandbox within this time. */
const refusalMillisMax = 60_000;
/** Every machine stays in memory as a host, and has an address range by its number. */
const hostsMax = 1000;

export class NodeAutoscaler {
  readonly #cluster: Cluster;
  readonly #platform: Platform;
  readonly #api: ApiClient;
  readonly #explain: (subject: string, what: string) => void;
  #hasOwnPod = false;

  constructor(cluster: Cluster, platform: Platform, explain: (subject: string, what: string) => void) {
    this.#cluster = cluster;
    this.#platform = platform;
    this.#api = cluster.apiClient(platform, 'node-autoscaler');
    this.#explain = explain;
  }

  async run(): Promise<never> {
    const { clock, logger } = this.#platform;
    const record = (): void => {
      this.#recordUse();
      clock.setTimer(sampleMillis, record);
    };
    record();
    for (;;) {
      await clock.sleep(scanMillis);
      await this.#scan().catch((error: unknown) => {
        if (!isRequestFailure(error)) throw error;
        logger.warn('failed to scale the node pools', { error: error.message });
      });
    }
  }

  async #scan(): Promise<void> {
    const { pools, network } = this.#cluster;
    const { state } = network;
    for (const pool of pools)
      for (const machine of pool.machines) {
        const exists = state.get(nodes, undefined, machine.name) !== undefined;
        if (machine.hasRegistered && !exists) this.#remove(pool, machine);
        machine.hasRegistered ||= exists;
      }
    const own = state.list(pods).filter(isNodeAutoscaler);
    const running = own.find((pod) => isReallyRunning(pod, state));
    this.#hasOwnPod ||= own.length > 0;
    if (this.#hasOwnPod && running === undefined)
      return this.#explain('the node autoscaler', 'has no running pod');
    await this.#api.resource(namespaces).get('default');
    for (const pool of pools)
      pool.limits = { ...pool.limits, ...(running && flaggedLimitsOf(running, pool.spec.name)) };
    for (const pool of pools) this.#order(pool, pool.limits.min - pool.machines.size);
    const pending = state.list(pods).filter(needsNode);
    if (pending.length > 0) await this.#grow(pending);
    if (pools.some(({ machines, limits }) => machines.size > limits.min)) await this.#findUnneeded();
    for (const pool of pools)
      for (const machine of pool.machines) if (machine.isDraining) await this.#drain(pool, machine);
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
    return isNew && (!hasRegistered || world.now < bootsAtMillis + 2 * scanMillis);
  }

  async #grow(pending: readonly Pod[]): Promise<void> {
    const { pools } = this.#cluster;
    const views = new PodViews();
    const growing = pools.map(({ spec, room }) => ({
      room: Math.min(...Object.values(room)),
      nodeNamed: (name: string) => plannedNodeOf(spec.template, name),
    }));
    const ordered = pending.toSorted((a, b) => (b.spec.priority ?? 0) - (a.spec.priority ?? 0));
    const counts = planGrowth(
      await this.#trial(),
      growing,
      ordered.map((pod) => views.of(pod)),
    );
    for (const [i, pool] of pools.entries()) this.#order(pool, counts[i]!);
  }

  #order(pool: NodePool, wanted: number): void {
    const cluster = this.#cluster;
    const { world, state } = cluster.network;
    const count = Math.min(wanted, ...Object.values(pool.room));
    if (count < wanted) pool.blockedAtMillis = world.now;
    if (count <= 0) return;
    if (cluster.pools.reduce((sum, { totals }) => sum + totals.ordered, count) > hostsMax)
      return void state.gaps.add(`the node pools needed more than ${hostsMax} machines; shorten the run`);
    this.#explain(
      `Pool ${pool.spec.name}`,
      `adds ${count === 1 ? 'a node' : `${count} nodes`}, with a boot time of ${pool.limits.bootMillis / 1000} s`,
    );
    for (let i = 0; i < count; i++) {
      const { name, bootsAtMillis } = pool.order(world.now);
      world.schedule(bootsAtMillis - world.now, 'node boot', () =>
        cluster.addAgent({ ...pool.spec.template, name }),
      );
    }
  }

  async #findUnneeded(): Promise<void> {
    const { pools, network } = this.#cluster;
    const { state, world } = network;
    const trial = await this.#trial();
    const candidates = pools.flatMap(({ machines, limits }) => {
      const staying = [...machines].filter(({ isDraining }) => !isDraining);
      const surplus = { count: staying.length - limits.min };
      return staying
        .filter((machine) => !this.#isBooting(machine))
        .toSorted((a, b) => a.pods.size - b.pods.size)
        .flatMap(({ name }) => state.get(nodes, undefined, name) ?? [])
        .filter(
          ({ metadata }) =>
            metadata.annotations?.['cluster-autoscaler.kubernetes.io/scale-down-disabled'] !== 'true',
        )
        .map((node) => ({ node, surplus }));
    });
    const unneeded = findUnneeded(trial, candidates, ({ uid }) => {
      const pod = state.byUid(uid) as Pod | undefined;
      return pod === undefined ? 'daemon' : removalKindOf(pod, state);
    });
    const all = pools.flatMap(({ machines }) => [...machines]);
    for (const { machines, limits, spec } of pools)
      for (const machine of machines) {
        machine.unneededSinceMillis = unneeded.includes(machine.name)
          ? (machine.unneededSinceMillis ?? world.now)
          : undefined;
        if (world.now - (machine.unneededSinceMillis ?? Infinity) < limits.idleMillis) continue;
        // Only one node with pods is drained at a time.
        if (
          this.#podsOn(machine).length > 0 &&
          all.some((one) => one.isDraining && this.#podsOn(one).length > 0)
        )
          continue;
        machine.isDraining = true;
        this.#explain(`Pool ${spec.name}`, `drains the idle node ${machine.name}`);
      }
  }

  #podsOn({ name }: Machine): readonly Pod[] {
    const { state } = this.#cluster.network;
    return state
      .list(pods)
      .filter(
        (pod) => pod.spec.nodeName === name && !isPodTerminal(pod) && removalKindOf(pod, state) !== 'daemon',
      );
  }

  async #drain(pool: NodePool, machine: Machine): Promise<void> {
    const { state } = this.#cluster.network;
    const client = this.#api.resource(nodes);
    const node: Node | undefined = state.get(nodes, undefined, machine.name);
    if (node === undefined) return;
    if (node.spec.unschedulable !== true)
      await client.update({ ...node, spec: { ...node.spec, unschedulable: true } });
    for (const { metadata } of this.#podsOn(machine).filter(isPodActive))
      await evictPod(this.#api, metadata).catch((error: unknown) => {
        // The next scan tries again if a budget forbids it.
        if (!(error instanceof ApiError && [404, 409, 429].includes(error.code))) throw error;
      });
    if (this.#podsOn(machine).length > 0 && isNodeReady(node)) return;
    await client.delete(machine.name);
    this.#remove(pool, machine);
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
      const isBlocked = now - pool.blockedAtMillis <= scanMillis + sampleMillis;
      const record = (resource: string, use: number, capacity: number, isSaturated: boolean): void =>
        containers.load.log.record(
          now,
          { subject: `Pool ${spec.name}`, resource, unit: 'count' },
          { use, capacity },
          isSaturated,
        );
      record('nodes', machines.size, limits.max, isBlocked && room.nodes <= 0);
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
