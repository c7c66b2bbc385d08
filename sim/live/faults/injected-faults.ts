/**
 * Makes the hosts of a real run have the faults that its paths and its `ClusterState` record.
 *
 * Invariants:
 * - Changes of the hosts happen one at a time, and at most one update waits, which covers all requests so far.
 * - A fault outlasts a boot of its host, as in simulation.
 * - A change that fails ends the run, so no run passes without its fault.
 */

import { must } from '../../../src/base/assert.ts';
import { sum } from '../../../src/base/lists.ts';
import { persistentVolumeClaims, persistentVolumes, pods } from '../../../src/client/resources.ts';
import type { PodNetworkFault } from '../../cluster/chaos/pod-network-faults.ts';
import { isKind, type ClusterState, type ContainerProcess } from '../../cluster/cluster-state.ts';
import { ScenarioError } from '../../cluster/input/scenario-error.ts';
import type { TargetPath } from '../../engine/fault-target.ts';
import type { RealFaults } from '../../scenario/actions/action.ts';
import type { HostPath } from '../host-path.ts';
import type { CreateParts, LiveAccess, LivePart, PartResult } from '../live-access.ts';
import { killContainers } from './container-processes.ts';
import { runOn, type FaultHost } from './fault-host.ts';
import { needsOf } from './fault-support.ts';
import { isFillable, MemoryVolumes } from './memory-volumes.ts';
import { NetworkShaper } from './network-shaper.ts';
import { pathShape, pathStage, podFaultsMax, podStages, type PlacedStage } from './network-stages.ts';
import { resetConnections } from './reset-connections.ts';

/** Boots of hosts, new pods and the end of the run's faults are noticed within this time. */
const pollMillis = 100;

const instances = new WeakMap<LiveAccess, InjectedFaults>();

export const createFaultParts: CreateParts = (live) => {
  const faults = new InjectedFaults(live);
  instances.set(live, faults);
  return [faults];
};

export function faultsOf(live: LiveAccess): RealFaults {
  return must(instances.get(live));
}

class InjectedFaults implements RealFaults, LivePart {
  readonly #live: LiveAccess;
  readonly #state: ClusterState;
  readonly #hosts: ReadonlyMap<string, FaultHost>;
  readonly #shaper: NetworkShaper;
  readonly #volumes: MemoryVolumes | undefined;
  /** Each keeps its index while it is active, because the marks of packets refer to it. */
  readonly #podFaults = new Map<PodNetworkFault, number>();
  /** A host keeps its hardware address for the whole run. */
  readonly #hardwareAddresses = new Map<FaultHost, string>();
  readonly #failure = Promise.withResolvers<never>();
  readonly #timer: NodeJS.Timeout | undefined;
  #work: Promise<void> = Promise.resolve();
  #isUpdateWaiting = false;
  #isClosed = false;

  constructor(live: LiveAccess) {
    const { cluster, scenario, bus } = live;
    this.#live = live;
    this.#state = bus.state;
    this.#hosts = new Map(cluster.hosts.map((host) => [host.name, cluster.machineOf(host)]));
    this.#shaper = new NetworkShaper(this.#hosts, () =>
      this.#fail('the process that delays packets has exited'),
    );
    const needs = new Set(scenario.timeline.flatMap(needsOf));
    if (needs.has('volumes'))
      this.#volumes = new MemoryVolumes(
        new Map(cluster.agents.map((host) => [host.name, cluster.machineOf(host)])),
      );
    // `run` reports a failure from before the start.
    this.#failure.promise.catch(() => {});
    void this.#update();
    if (needs.has('volumes') || needs.has('shaping'))
      this.#timer = setInterval(() => void this.#update(), pollMillis);
  }

  run(): Promise<never> {
    return this.#failure.promise;
  }

  async resetConnections(paths: readonly TargetPath[]): Promise<number> {
    // A connection belongs to both directions, and its server can be at either end.
    const ends = new Map(
      (paths as readonly HostPath[])
        .flatMap(({ from, to }) => [[from, to] as const, [to, from] as const])
        .map(([host, other]) => [`${host.name} ${other.name}`, [host, other] as const]),
    );
    const byHost = Map.groupBy(ends.values(), ([host]) => host);
    const counts = await Promise.all(
      [...byHost].map(([host, pairs]) =>
        resetConnections(
          host,
          pairs.map(([, other]) => other),
        ),
      ),
    );
    const total = sum(counts);
    this.#live.cluster.hits.hit('connection-reset', total);
    return total;
  }

  async apply(): Promise<void> {
    const { podNetwork, fullClaims } = this.#state;
    if (podNetwork.active.size > podFaultsMax)
      throw new ScenarioError(
        `a real run supports ${podFaultsMax} network faults of pods at once, and \`direction: both\` counts twice; run the experiments one after another`,
      );
    for (const { from = [], to = [], title } of podNetwork.active) {
      const shared = this.#state
        .list(pods)
        .find(({ metadata, spec }) => spec.hostNetwork && [...from, ...to].includes(metadata.uid));
      if (shared !== undefined)
        throw new ScenarioError(
          `${title} selects Pod ${shared.metadata.name}, which uses the network of its host; use a \`network\` step`,
        );
    }
    for (const uid of fullClaims.keys()) {
      const volume = this.#volumeOf(uid);
      if (volume !== undefined && !isFillable(volume))
        throw new ScenarioError(
          `cannot fill the volume ${volume.metadata.name} on a real cluster; use a ReadWriteOnce claim of the default storage class`,
        );
    }
    await Promise.race([this.#failure.promise, this.#update()]);
  }

  async killContainers(containers: readonly ContainerProcess[]): Promise<number> {
    const { node, podUid } = must(containers[0]);
    const names = containers.map(({ container }) => container);
    const killed = await killContainers(this.#live, node, podUid, names);
    this.#live.cluster.hits.hit('kill', killed);
    this.#live.containers.end(
      (one) => one.podUid === podUid && containers.some(({ pid }) => pid === one.pid),
    );
    return killed;
  }

  async close(): Promise<PartResult> {
    this.#isClosed = true;
    clearInterval(this.#timer);
    await this.#work;
    this.#volumes?.close();
    await this.#shaper.close();
    return {};
  }

  #update(): Promise<void> {
    if (this.#isUpdateWaiting) return this.#work;
    this.#isUpdateWaiting = true;
    const update = async (): Promise<void> => {
      this.#isUpdateWaiting = false;
      if (this.#isClosed) return;
      const full = this.#state.fullClaims.keys().map((uid) => this.#volumeOf(uid)?.metadata.name ?? '');
      await this.#volumes?.apply(this.#state.list(persistentVolumes), new Set(full));
      await this.#shaper.apply([...this.#podStages(), ...(await this.#pathStages())]);
    };
    return (this.#work = this.#work
      .then(update)
      .catch((error: unknown) => this.#fail((error as Error).message)));
  }

  #fail(message: string): void {
    clearInterval(this.#timer);
    if (!this.#isClosed) this.#failure.reject(new ScenarioError(message));
  }

  #volumeOf(claimUid: string) {
    const claim = this.#state.byUid(claimUid);
    if (claim === undefined || !isKind(claim, persistentVolumeClaims)) return undefined;
    return this.#state.get(persistentVolumes, undefined, claim.spec.volumeName ?? '');
  }

  #podStages(): readonly PlacedStage[] {
    const { active } = this.#state.podNetwork;
    for (const fault of this.#podFaults.keys()) if (!active.has(fault)) this.#podFaults.delete(fault);
    for (const fault of active) {
      const taken = new Set(this.#podFaults.values());
      const free = Array.from({ length: podFaultsMax }, (_, i) => i).find((i) => !taken.has(i));
      if (free !== undefined && !this.#podFaults.has(fault)) this.#podFaults.set(fault, free);
    }
    const attached = this.#state.list(pods).filter(({ spec, status }) => status?.podIP && !spec.hostNetwork);
    return [...this.#podFaults].flatMap(([fault, index]) => podStages(fault, index, attached));
  }

  async #pathStages(): Promise<readonly PlacedStage[]> {
    const stages: PlacedStage[] = [];
    for (const { from, to, faults } of this.#live.cluster.fabric.paths()) {
      const shape = pathShape(faults);
      const address = shape && (await this.#hardwareAddressOf(to));
      if (shape !== undefined && address !== undefined) stages.push(pathStage(from.name, address, shape));
    }
    return stages;
  }

  async #hardwareAddressOf(host: FaultHost): Promise<string | undefined> {
    const address =
      this.#hardwareAddresses.get(host) ??
      (await runOn(host, 'read the hardware address', 'cat /sys/class/net/eth0/address'))?.trim();
    if (address !== undefined) this.#hardwareAddresses.set(host, address);
    return address;
  }
}
