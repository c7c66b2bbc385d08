/**
 * sim/live/evidence observes what the faults of a real run hit, if the run has clients of an application. This file
 * follows each fault from its step to its end, and counts the packets that it affects.
 *
 * Invariants:
 * - Counts are taken one at a time, and after each start or end of a fault. Each belongs to the faults that were in
 *   effect before it was requested.
 * - It changes no host and no link, except for the tables that count.
 */

import { pods } from '../../../src/client/resources.ts';
import { isOutside, outsideHost } from '../../checks/availability/service-workload.ts';
import type { Flow, ObservedFault } from '../../checks/evidence/observations.ts';
import { whyUnsettled } from '../../checks/operations/settled.ts';
import type { TargetHost } from '../../engine/fault-target.ts';
import type { Performed } from '../../scenario/actions/action.ts';
import { exec } from '../../scenario/actions/exec.ts';
import { isDegraded } from '../../scenario/actions/link-effects.ts';
import type { Step } from '../../scenario/scenario.ts';
import { isDataKind } from '../../scenario/workloads/data-workloads.ts';
import type { HostPath } from '../host-path.ts';
import type { CreateParts, LiveAccess, LivePart, PartResult } from '../live-access.ts';
import { faultKindOf } from './fault-kind.ts';
import { PacketCounter, type CountedPackets } from './packet-counter.ts';
import { PodObserver } from './pod-observer.ts';
import { findEmptyClaims, findIdleContainers } from './unused-parts.ts';

const scanMillis = 50;
/** While a fault is open, packets are counted this often, because a host that crashes loses its count. */
const countMillis = 2000;
/** A fault that is not one of links lasts at least this long, so that the status of its pods can show it. */
const reactionMillis = 1000;

interface OpenFault {
  readonly step: Step;
  readonly kind: ObservedFault['kind'];
  readonly fromMillis: number;
  /** The state of each link before the step. */
  readonly before: ReadonlyMap<HostPath, string>;
  readonly links: Set<HostPath>;
  /** The UIDs of the claims that were full before the step, and of those that it has filled. */
  readonly fullBefore: ReadonlySet<string>;
  filled: readonly string[];
  readonly flows: Map<string, Flow>;
  hosts: readonly string[];
  /** Undefined while the step is being performed. */
  performedMillis?: number;
  untilMillis: number;
  /** Whether it has been in effect since the last count. */
  isUncounted: boolean;
}

const isOfApplication = (workload: string): boolean => workload === 'service' || isDataKind(workload);

export const evidenceParts: CreateParts = (live) =>
  Object.keys(live.scenario.workload).some(isOfApplication) ? [new FaultObserver(live)] : [];

class FaultObserver implements LivePart {
  readonly #live: LiveAccess;
  readonly #pods: PodObserver;
  readonly #counters: readonly PacketCounter[];
  /** In the order of their starts. */
  readonly #faults = new Map<Step, OpenFault>();
  readonly #open = new Set<OpenFault>();
  readonly #connections = new Map<string, readonly [string, string]>();
  #idleContainers: ReadonlySet<string | undefined> = new Set();
  readonly #failure = Promise.withResolvers<never>();
  #counting: Promise<void> = Promise.resolve();
  /** When the last count ended. Infinity while one is pending. */
  #countedMillis = 0;
  #problem: string | undefined;
  #timer: NodeJS.Timeout | undefined;

  constructor(live: LiveAccess) {
    this.#live = live;
    this.#pods = new PodObserver(live);
    live.bus.add([this.#pods]);
    const { agents, outside } = live.cluster;
    const senders = [...agents.map(({ machine }) => machine), ...(outside ? [outside] : [])];
    this.#counters = senders.map((host) => new PacketCounter(host));
    // `run` reports a failure from before the start.
    this.#failure.promise.catch(() => {});
    this.#count();
  }

  async prepare(): Promise<boolean> {
    this.#pods.scan();
    this.#idleContainers = await findIdleContainers(this.#live);
    await this.#counting;
    return true;
  }

  run(): Promise<never> {
    this.#timer = setInterval(() => this.#scan(), scanMillis);
    return this.#failure.promise;
  }

  stepStarted(step: Step): void {
    const kind = faultKindOf(step, this.#live.bus.state);
    if (kind === undefined) return;
    this.#scan();
    this.#count();
    // A fault with timers stays open between its phases, but must not go on with the links of a later step.
    for (const one of this.#open)
      if (kind === 'links' && one.untilMillis > (one.performedMillis ?? Infinity) && !this.#isActive(one))
        this.#open.delete(one);
    const { now, fabric } = this.#live.cluster;
    const before = new Map([...fabric.paths()].map((path) => [path, stateOf(path)]));
    const fault = { step, kind, fromMillis: now, untilMillis: now, before, hosts: [], isUncounted: true };
    const fullBefore = new Set(this.#live.bus.state.fullClaims.keys());
    this.#faults.set(step, { ...fault, fullBefore, filled: [], links: new Set(), flows: new Map() });
    this.#open.add(this.#faults.get(step)!);
  }

  stepEnded(step: Step, performed: Performed<TargetHost> | undefined): void {
    const fault = this.#faults.get(step);
    if (fault !== undefined && (performed === undefined || (performed.isHarmless && step.action !== exec))) {
      this.#faults.delete(step);
      this.#open.delete(fault);
    }
    this.#scan();
    if (fault === undefined) return;
    fault.hosts = performed?.hosts.map(({ name }) => name) ?? [];
    fault.filled = [...this.#live.bus.state.fullClaims.keys()].filter((uid) => !fault.fullBefore.has(uid));
    fault.performedMillis = this.#live.cluster.now;
  }

  async close(): Promise<PartResult> {
    const { cluster, scenario, notice } = this.#live;
    clearInterval(this.#timer);
    this.#scan();
    if (this.#faults.size > 0) this.#count();
    await this.#counting;
    if (this.#problem !== undefined && this.#faults.size > 0)
      notice(`failed to count packets: ${this.#problem}`);
    const faults = [...this.#faults.values()].map(({ step, kind, links, flows, ...fault }) => ({
      index: scenario.timeline.indexOf(step),
      action: step.action.name,
      line: step.line,
      // A reset is over at once, and so has no links.
      kind: kind === 'links' && links.size === 0 ? ('hosts' as const) : kind,
      fromMillis: fault.fromMillis,
      untilMillis: fault.untilMillis,
      hosts: fault.hosts,
      flows: [...flows.values()],
    }));
    // Without packets, any pod may belong to the application.
    if (this.#problem !== undefined)
      for (const { metadata } of this.#live.bus.state.list(pods)) this.#pods.tie(metadata.uid, outsideHost);
    const { backends, events, ...ofPods } = this.#pods.observations;
    const emptyClaims = await findEmptyClaims(
      this.#live,
      new Set(events.flatMap(({ claim }) => claim ?? [])),
    );
    const hasOutside = scenario.workload.service?.some(isOutside) === true;
    return {
      observations: {
        ...ofPods,
        events: events.filter(
          ({ container, claim = '' }) => !this.#idleContainers.has(container) && !emptyClaims.has(claim),
        ),
        // A proxy of outside requests may appear only to open connections, because their source is translated.
        connections: hasOutside ? [] : [...this.#connections.values()],
        faults,
        backends: hasOutside ? [...backends, outsideHost] : backends,
        servers: cluster.members.map(({ name }) => name),
        testsServers: Object.keys(scenario.workload).some((name) => !isOfApplication(name)),
      },
    };
  }

  #scan(): void {
    const { now, fabric } = this.#live.cluster;
    this.#pods.scan();
    const ended = [...this.#open].filter((fault) => {
      if (fault.kind === 'links' && fault.performedMillis === undefined)
        for (const path of fabric.paths())
          if (isFaulty(path) && stateOf(path) !== fault.before.get(path)) fault.links.add(path);
      const isActive = this.#isActive(fault);
      if (isActive) [fault.untilMillis, fault.isUncounted] = [now, true];
      return !isActive && fault.links.values().every(({ recurringFaultCount }) => recurringFaultCount === 0);
    });
    const isDue = ({ isUncounted, untilMillis }: OpenFault): boolean =>
      isUncounted && now > this.#countedMillis + (untilMillis < now ? 0 : countMillis);
    if (ended.some(({ isUncounted }) => isUncounted) || this.#open.values().some(isDue)) this.#count();
    for (const fault of ended) this.#open.delete(fault);
  }

  #isActive({ links, hosts, filled, performedMillis }: OpenFault): boolean {
    const { cluster, bus } = this.#live;
    if (performedMillis === undefined) return true;
    if (links.size > 0) return links.values().some((path) => path.isBlocked || isDegraded(path));
    return (
      cluster.now < performedMillis + reactionMillis ||
      hosts.some((name) => this.#isUnavailable(name)) ||
      filled.some((uid) => bus.state.fullClaims.has(uid)) ||
      whyUnsettled(bus.state) !== undefined
    );
  }

  /** The pods of a node do not need its agent, but those that use the API need the process of a server. */
  #isUnavailable(host: string): boolean {
    const { members, agents } = this.#live.cluster;
    return (
      members.some(({ name, isUp }) => name === host && !isUp) ||
      [...members, ...agents].some(
        ({ name, hasPower, pausedUntilMillis }) => name === host && (!hasPower || pausedUntilMillis > 0),
      )
    );
  }

  #count(): void {
    const { cluster } = this.#live;
    const open = [...this.#open]
      .filter(({ isUncounted }) => isUncounted)
      .map((fault) => {
        fault.isUncounted = this.#isActive(fault);
        const { step, links, hosts } = fault;
        const reachesLinks = links.size === 0 && step.action.touches(step.written).requests !== 'none';
        return { fault, hosts: hosts.filter((name) => reachesLinks || this.#isUnavailable(name)) };
      });
    const count = async (): Promise<void> => {
      const counts =
        this.#problem === undefined ? await Promise.all(this.#counters.map((one) => one.take())) : [];
      for (const [i, counted] of counts.entries()) {
        if (typeof counted === 'string') this.#problem = counted;
        else for (const one of counted) this.#addPackets(this.#counters[i]!.host.name, one, open);
      }
      this.#countedMillis = cluster.now;
    };
    this.#countedMillis = Infinity;
    this.#counting = this.#counting.then(count).catch(this.#failure.reject);
  }

  #addPackets(
    sender: string,
    counted: CountedPackets,
    open: readonly { readonly fault: OpenFault; readonly hosts: readonly string[] }[],
  ): void {
    const { cluster } = this.#live;
    const hostAt = (address: string) => cluster.machines.all.find((one) => one.address === address)?.name;
    const receiver = hostAt(counted.to) ?? this.#pods.podAt(counted.to)?.spec.nodeName;
    // A pod in the network of its host shares its address with the agent, whose packets go to the servers.
    if (hostAt(counted.from) !== undefined && cluster.members.some(({ name }) => name === receiver)) return;
    const [from, to] = [counted.from, counted.to].map((address) =>
      hostAt(address) === outsideHost ? outsideHost : this.#pods.podAt(address)?.metadata.uid,
    );
    if (from !== undefined && to !== undefined) {
      this.#pods.tie(from, to);
      if (counted.areOpening) this.#connections.set(`${from} ${to}`, [from, to]);
    }
    if (counted.areOpening || receiver === undefined || receiver === sender) return;
    for (const { fault, hosts } of open) {
      const isOnLink = fault.links
        .values()
        .some((path) => path.from.name === sender && path.to.name === receiver);
      if (!isOnLink && !hosts.includes(sender) && !hosts.includes(receiver)) continue;
      const packets = (fault.flows.get(`${from} ${to}`)?.packets ?? 0) + counted.packets;
      fault.flows.set(`${from} ${to}`, { from, to, packets });
    }
  }
}

function isFaulty(path: HostPath): boolean {
  return path.isBlocked || isDegraded(path) || path.recurringFaultCount > 0;
}

function stateOf({ isBlocked, faults, recurringFaultCount }: HostPath): string {
  return JSON.stringify([isBlocked, faults, recurringFaultCount]);
}
