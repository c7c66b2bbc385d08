import { sampleMillis, saturationText } from '../../cluster/load/usage-log.ts';
import { leases } from '../../../src/client/resources.ts';
import { outageText } from '../../checks/availability/service-text.ts';
import { isFromUser } from '../../checks/checkers/control-plane-users.ts';
import { actorOf, type ApiRequest } from '../../cluster/api-request.ts';
import { isKind, type ClusterState } from '../../cluster/cluster-state.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import type { Checker, Observation, Violation } from '../../cluster/observations.ts';
import type { ApplicationReport, Outage } from '../../cluster/service-report.ts';
import type { LogLine } from '../../engine/core/logger.ts';
import type { Host } from '../../engine/host.ts';
import type { World } from '../../engine/world.ts';
import type { Scenario, Step } from '../scenario.ts';
import { FaultLog } from './fault-log.ts';
import { HealthLog } from './health-log.ts';
import { inOrder, shorten, type ChainLink } from './link.ts';
import { changeSymptoms, containerSymptom, eventSymptom, pileUps, type Author } from './object-symptoms.ts';
import { withRequestSymptoms } from './request-symptoms.ts';
import { Symptoms, type Symptom } from './symptoms.ts';
import type { ItemEffect } from '../effects.ts';

const healthEveryMillis = 250;
const errorsEveryMillis = 5000;
const servicesShownMax = 2;
const textLengthMax = 320;

/**
 * Collects what the scenario did and what the components reported, to explain a violation. It schedules no event
 * and uses no randomness, so it does not change the trace.
 */
export class ChainBuilder implements Checker {
  readonly name = 'chain';
  readonly factTypes = ['object-changed', 'container-changed', 'warning-stored', 'role-changed'] as const;
  readonly health: HealthLog;
  readonly #world: World;
  readonly #cluster: Cluster;
  readonly #symptoms = new Symptoms();
  readonly #faults: FaultLog;
  readonly #hasExtensionWorkloads: boolean;
  /** How many operations of each member's disk had been delayed at the last sample. */
  readonly #diskDelays = new Map<string, number>();
  #hasElected = false;
  #healthDueMillis = 0;
  #errorsDueMillis = 0;

  /** Call this before the cluster boots. */
  constructor(scenario: Scenario, world: World, cluster: Cluster) {
    this.#world = world;
    this.#cluster = cluster;
    this.#faults = new FaultLog(scenario);
    this.#hasExtensionWorkloads = scenario.extensions.workloads.some(({ name }) => name in scenario.workload);
    cluster.containers.effects.onFirst = (...args) => {
      if (this.#faults.behaviourActed(world.now, ...args)) this.#symptoms.endStartUp(world.now);
    };
    this.health = new HealthLog(world, cluster, scenario.cluster.agents !== undefined);
    const { fabric, logs } = world;
    fabric.httpListener &&= withRequestSymptoms(fabric.httpListener, world, this.#symptoms, this.health);
    logs.onRetained = (line) => this.#logged(line);
    for (const host of [...cluster.store.all, ...cluster.agents]) host.publishesErrors = true;
  }

  observe(observation: Observation, state: ClusterState): undefined {
    if (observation.type === 'warning-stored') this.#add(eventSymptom(observation, state));
    else if (observation.type === 'object-changed') {
      const { object, change, request } = observation;
      if (isKind(object, leases) && change === 'MODIFIED') this.health.leaseUpdated(object);
      else
        for (const symptom of changeSymptoms(observation, request && this.#authorOf(request), state))
          this.#add(symptom);
    } else if (observation.type === 'container-changed') {
      const { node } = observation.process;
      this.#add(containerSymptom(observation.process, this.#world.host(node).hasPower, state));
    } else if (observation.type === 'role-changed' && observation.role === 'leader') {
      if (this.#hasElected)
        this.#add({ source: 'health', subject: 'store', what: 'elects a new Raft leader' });
      this.#hasElected = true;
    }
  }

  stepStarted(step: Step): void {
    this.health.sample();
    this.#symptoms.endStartUp(this.#world.now);
    this.#faults.stepStarted(this.#world.now, step);
  }

  stepCompleted(action: string, hosts: readonly Host[]): void {
    this.#faults.stepCompleted(action, hosts);
    this.health.sample();
  }

  /** Adds a link of an extension. */
  explained(subject: string, what: string): void {
    this.#add({ source: 'extension', subject, what });
  }

  /** Takes the samples that are due. Call it after each event. */
  poll(): void {
    const { now } = this.#world;
    if (now < this.#healthDueMillis) return;
    this.#healthDueMillis = now + healthEveryMillis;
    this.health.sample();
    this.#sampleDisks();
    if (now >= this.#errorsDueMillis) this.#sampleErrors();
  }

  /** Returns the chain that ends with `violation`. Call it once, when the run has ended. */
  build(
    violation: Violation,
    application: ApplicationReport,
    stepEffects: readonly ItemEffect[],
    state: ClusterState,
  ): readonly ChainLink[] {
    const { checker, message } = violation;
    const [firstEndMillis, atMillis] = endMillisOf(violation, application);
    this.health.sample();
    this.#sampleErrors();
    this.#addDowntimes();
    for (const [symptom, sinceMillis] of pileUps(state)) this.#symptoms.add(symptom, sinceMillis);
    const faults = this.#faults.links(atMillis, stepEffects);
    // A saturation begins at some time of its first sample, so it follows the steps in that sample, which may be its cause.
    const beginningOf = (fromMillis: number): number =>
      faults
        .filter((one) => one.atMillis < fromMillis + sampleMillis && one.atMillis <= firstEndMillis)
        .reduce((latest, one) => Math.max(latest, one.atMillis), fromMillis);
    for (const resource of application.resources ?? [])
      for (const { fromMillis, untilMillis } of resource.saturated)
        this.#symptoms.add(
          { source: 'resource', subject: resource.subject, what: saturationText(resource) },
          beginningOf(fromMillis),
          untilMillis,
        );
    const links: readonly ChainLink[] = [
      ...faults,
      ...this.#symptoms.links(firstEndMillis, atMillis),
      ...outageLinks(application, violation),
      { atMillis, kind: 'violation', text: `${checker}: ${message}` },
    ];
    return inOrder(links, atMillis).map((link) => ({
      ...link,
      text: shorten(this.#cluster.store.withNames(link.text), textLengthMax),
    }));
  }

  /** The built-in workloads write only objects of their own, which explain no failure. */
  #authorOf(request: ApiRequest): Author | undefined {
    const { host, guest } = request;
    if (!isFromUser(request) || host === 'cloud') return undefined;
    if (guest !== undefined) return { name: actorOf(request), isListed: false };
    return host === 'operator' ? this.#faults.author : { name: host, isListed: !this.#hasExtensionWorkloads };
  }

  #add(symptom: Symptom | undefined): void {
    if (symptom !== undefined) this.#symptoms.add(symptom, this.#world.now);
  }

  #logged(line: LogLine): void {
    this.health.logged(line);
    const { host, level, message, fields } = line;
    // The health log has the alarms, and a lost Event only repeats that requests fail.
    if ((level !== 'warn' && level !== 'error') || /^(?:alarm|event dropped)/.test(message)) return;
    // The application's requests pass no socket of the simulated proxy, so its limits cause none of their failures.
    if (message.startsWith('userspace proxy')) return;
    const error = (fields['error'] ?? fields['problem'] ?? fields['reason'])?.toString();
    this.#add({ source: 'log', subject: host, what: message, error });
  }

  /** A real member logs its slow fsyncs, but a simulated one does not measure its disk. */
  #sampleDisks(): void {
    for (const { name, disk } of this.#cluster.store.hosts) {
      const delays = disk.hits.count('sync-slow') + disk.hits.count('disk-stalled');
      if (delays > (this.#diskDelays.get(name) ?? 0))
        this.#add({ source: 'health', subject: name, what: "the store's log waits for the disk" });
      this.#diskDelays.set(name, delays);
    }
  }

  #sampleErrors(): void {
    const { now, hosts } = this.#world;
    this.#errorsDueMillis = now + errorsEveryMillis;
    for (const { name, platform } of hosts.filter(({ isUp }) => isUp))
      for (const { component, object, cause, ageSeconds } of platform.lastingErrors?.list() ?? []) {
        const what = `${component} (${object}) keeps failing`;
        this.#symptoms.add(
          { source: 'error', subject: name, what, error: cause },
          now - 1000 * ageSeconds,
          now,
        );
      }
  }

  #addDowntimes(): void {
    for (const { name, kind, downtimes } of this.health.parts.values())
      for (const { problem, fromMillis, untilMillis = Infinity } of downtimes) {
        // The API's failures are listed with their errors, and a step names the hosts that it stops.
        const isListed = kind === 'api' || (kind === 'host' && this.#faults.hasStepAt(fromMillis));
        if (!isListed)
          this.#symptoms.add({ source: 'health', subject: name, what: problem }, fromMillis, untilMillis);
      }
  }
}

/**
 * A violated bound has the time at which its outage began. The chain must also show what prolonged that, and where
 * it spread. This returns the end of that outage, and the end of the same Service's last one.
 */
function endMillisOf(
  { atMillis }: Violation,
  { services = [] }: ApplicationReport,
): readonly [number, number] {
  const isViolation = ({ startMillis }: Outage): boolean => startMillis === atMillis;
  const outages = services.flatMap((one) =>
    one.status === 'measured' && one.outages.some(isViolation) ? one.outages : [],
  );
  const endOf = (some: readonly Outage[]): number => Math.max(atMillis, ...some.map((one) => one.endMillis));
  return [endOf(outages.filter(isViolation)), endOf(outages)];
}

/** Returns the worst outage of each of the Services that lost the most requests. */
function outageLinks({ services = [] }: ApplicationReport, { message }: Violation): readonly ChainLink[] {
  return services
    .flatMap((one) => (one.status === 'measured' && one.outages.length > 0 ? one : []))
    .toSorted((a, b) => b.failures - a.failures)
    .slice(0, servicesShownMax)
    .map(({ service, outages }) => {
      const worst = outages.toSorted((a, b) => b.failures - a.failures)[0]!;
      const cause = message.includes(worst.cause) ? '' : `: ${worst.cause}`;
      const text = `Service ${service}: ${outageText(worst)}${cause}`;
      return { atMillis: worst.startMillis, kind: 'effect', text };
    });
}
