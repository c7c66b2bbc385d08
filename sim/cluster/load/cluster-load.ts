/**
 * The processors and capacities of all nodes, and the containers that use them. It samples their use, and
 * reports demand that has no effect. A run whose behaviours state no use has no such container, and no events
 * for it.
 *
 * Invariants:
 * - A node has one processor, from its first container with a load until the end of the run.
 * - Samples are taken on the agenda, at the multiples of `sampleMillis`.
 */

import { objectLabel } from '../cluster-state.ts';
import type { RunningContainer } from '../containers/running-container.ts';
import { workloadOf } from '../pod-owner.ts';
import type { Agenda } from '../traffic/agenda.ts';
import type { ServiceNetwork } from '../traffic/service-network.ts';
import { ClusterCapacities } from './cluster-capacities.ts';
import { ContainerLoad } from './container-load.ts';
import type { Counters } from './counters.ts';
import { exhaustionsOf, type Exhaustion } from './growth.ts';
import { Holdings } from './holdings.ts';
import { NodeCpus } from './node-cpus.ts';
import { Processor } from './processor.ts';
import { sampleMillis, UsageLog } from './usage-log.ts';
import { overfilledVolumes, sizeLimitGap } from './size-limits.ts';

/** A container whose threads run for less of their time than this would respond noticeably late. */
const speedMin = 0.9;

export interface NodeSize {
  readonly cpus: number;
  readonly memoryBytes: number;
  readonly diskBytes: number;
}

export class ClusterLoad {
  readonly log = new UsageLog();
  readonly capacities: ClusterCapacities;
  readonly #network: ServiceNetwork;
  readonly #agenda: Agenda;
  /** By the name of a node. */
  readonly #nodes = new Map<string, { readonly cgroups: NodeCpus; readonly memoryBytes: number }>();
  readonly #containers = new Set<RunningContainer>();

  constructor(network: ServiceNetwork, agenda: Agenda, counters: Counters = {}) {
    this.capacities = new ClusterCapacities(network, counters);
    this.#network = network;
    this.#agenda = agenda;
  }

  /** Gives a container its `load`, if its behaviour states any use. */
  add(running: RunningContainer, { cpus, memoryBytes, diskBytes }: NodeSize): void {
    const { behaviour = {}, facts, pod } = running;
    const { cpu, memory, uses, serve } = behaviour;
    const { world, state, isWritten } = this.#network;
    // Memory that does not grow needs samples only for the report of a written scenario.
    const grows = typeof memory === 'object' && memory.some((step) => 'per-second' in step);
    if ((cpu ?? uses ?? serve) === undefined && !grows && !(isWritten && memory !== undefined)) return;
    for (const volume of overfilledVolumes(pod.spec, running.container, behaviour))
      state.gaps.add(sizeLimitGap(objectLabel(workloadOf(pod, state)), volume));
    if (this.#nodes.size === 0) this.#scheduleSample();
    const cgroups = this.#nodes.get(facts.node)?.cgroups ?? new NodeCpus(new Processor(this.#agenda, cpus));
    this.#nodes.set(facts.node, { cgroups, memoryBytes });
    const neighbours = this.#network.containers().filter((one) => one.facts.node === facts.node);
    this.#agenda.run(() => cgroups.update([running, ...neighbours].map((one) => this.#network.podOf(one))));
    const place = {
      agenda: this.#agenda,
      processor: cgroups.processor,
      podCgroup: cgroups.cgroupOf(pod),
      random: world.random.stream(`load/${facts.node}`),
      node: facts.node,
      disk: world.host(facts.node).disk,
      claim: running.claim,
      workload: workloadOf(pod, state),
      dependencies: running.calls
        .filter(({ isExternal }) => isExternal !== true)
        .map(({ service }) => service),
    };
    const holdings =
      (uses ?? serve?.memory ?? serve?.holds ?? serve?.leaves) === undefined
        ? undefined
        : new Holdings(behaviour, (name) => this.capacities.holdingOf(running, name, diskBytes));
    this.#agenda.run(() => (running.load = new ContainerLoad(place, serve, holdings)));
    this.#containers.add(running);
  }

  remove(running: RunningContainer): void {
    const {
      load,
      facts: { kill },
    } = running;
    if (this.#containers.delete(running)) load!.stop(this.log, kill?.type === 'memory' ? kill.bytes : 0);
  }

  /** Returns when each growing amount will reach its limit. */
  exhaustions(): readonly Exhaustion[] {
    if (this.#containers.size === 0) return [];
    return exhaustionsOf(this.#network, (node) => this.#nodes.get(node)!.memoryBytes);
  }

  #scheduleSample(): void {
    const { world } = this.#network;
    world.schedule(sampleMillis - (world.now % sampleMillis), 'load sample', () => {
      this.#agenda.run(() => this.#sample());
      this.#scheduleSample();
    });
  }

  #sample(): void {
    const used = new Map<string, number>();
    const starved = new Set<string>();
    for (const { load, model, facts } of this.#containers) {
      load!.sample(this.log, model?.memoryBytes ?? 0);
      model?.update();
      used.set(facts.node, (used.get(facts.node) ?? 0) + load!.recent.cpus);
      if (load!.recent.speed < speedMin) starved.add(facts.node);
    }
    const placed = Map.groupBy(this.#network.containers(), ({ facts }) => facts.node);
    for (const [node, { cgroups, memoryBytes }] of this.#nodes) {
      const { cpus } = cgroups.processor;
      cgroups.update((placed.get(node) ?? []).map((one) => this.#network.podOf(one)));
      const use = used.get(node) ?? 0;
      this.log.record(
        this.#agenda.now,
        { subject: `Node ${node}`, resource: 'CPU', unit: 'cpus' },
        { use, capacity: cpus },
      );
      const { residentBytes } = this.#network.world.host(node).processes;
      this.log.recordMemory(this.#agenda.now, `Node ${node}`, 'memory', residentBytes, memoryBytes);
      if (starved.has(node)) this.#checkFreeServers(node, use >= speedMin * cpus);
    }
  }

  /** Adds a gap for each server that lacks CPU, but whose requests cost nothing. */
  #checkFreeServers(node: string, isNodeFull: boolean): void {
    const { state } = this.#network;
    for (const { facts, load, model, hasClients, container, pod } of this.#network.containers()) {
      if (facts.node !== node || load?.pool !== undefined || model?.isStarting !== false) continue;
      const isStarved = load !== undefined && Math.max(load.recent.speed, load.speed) < speedMin;
      const isProbed = (container.livenessProbe ?? container.readinessProbe) !== undefined;
      if (hasClients === true ? isStarved || isNodeFull : isStarved && isProbed)
        state.gaps.add({
          subject: `${objectLabel(workloadOf(pod, state))} ${isNodeFull ? 'ran on a node without spare CPU' : 'wanted more CPU than its limit'}, but its requests and probes cost nothing`,
          remedy: 'give its behaviour a cost, such as `serve: {cpu: 10ms}`',
        });
    }
  }
}
