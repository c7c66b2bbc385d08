import { AssertionError, must } from '../../src/base/assert.ts';
import type { DecisionRecord } from '../../src/scheduler/cycle/decision-record.ts';
import type { Platform } from '../../src/platform/platform.ts';
import { ScenarioError } from '../actions/action.ts';
import { perturbationActions } from '../actions/registry.ts';
import { RunExpectations } from '../assertions/run-expectations.ts';
import { ServiceClients } from '../availability/service-clients.ts';
import { boundCheckers } from '../checkers/bounds.ts';
import { checkers, clusterCheckers } from '../checkers/registry.ts';
import { observeApiClient, observeStoreClient } from '../cluster/cluster-observations.ts';
import { Cluster } from '../cluster/cluster.ts';
import type { Engine, RunFailure, RunResult } from '../core/event-loop.ts';
import { withRaftTrace } from '../history/raft-trace.ts';
import { awaitProgress, healCore, healAllMembers, restartDownHosts } from '../checkers/liveness.ts';
import { observeMembers } from '../cluster/member-observations.ts';
import { ObservationBus, tickMillis, type Checker, type Violation } from '../cluster/observations.ts';
import { RequestTracker } from '../cluster/request-tracker.ts';
import { podProblems } from '../cluster/pod-problems.ts';
import { Probes } from '../probes/probes.ts';
import { Recorder } from '../recording/recorder.ts';
import type { Recording } from '../recording/recording.ts';
import type { Scenario } from './scenario.ts';
import { SettlePhase } from './settle-phase.ts';
import { Timeline } from '../core/timeline.ts';
import { compareRuns, type TracedEvent } from '../core/trace.ts';
import { bootWorkloads } from '../workloads/boot-workloads.ts';
import { needsGrpc } from '../workloads/registry.ts';
import type { StoreConnection } from '../workloads/workload.ts';
import { World } from '../core/world.ts';
import { firstElectionGate } from './first-election.ts';
import { outcomesOf, type SimulationReport } from './report.ts';

export interface SimulationOptions {
  readonly seed: number;
  readonly engine: Engine;
  /** Called with each line of the cluster's log, prefixed with its virtual time. */
  readonly onLog?: (line: string) => void;
  /** Reseeds all random streams at the given virtual time. */
  readonly reseed?: { readonly atMillis: number; readonly seed: number };
  /** Stops the run at this virtual time, without checking the final expectations. */
  readonly untilMillis?: number;
  /**
   * Wraps the workload clients' store connections. Tests use it to inject bugs and verify that they are
   * detected.
   */
  readonly storeClient?: (etcd: StoreConnection) => StoreConnection;
  /** Observers whose violations are ignored, such as the history recorder (sim/history). */
  readonly recorders?: readonly Checker[];
  /** Retains every event, for comparison with another run. */
  readonly keepEvents?: boolean;
  /**
   * Called with one line for each Raft step that the TLA+ specification models (sim/history/raft-trace.ts).
   */
  readonly raftTrace?: (line: string) => void;
  /** Called with each scheduling decision and its reasons. */
  readonly onDecision?: (record: DecisionRecord) => void;
}

/**
 * Interval between checks of the members' internal invariants. They read the whole store, so it grows with
 * the key count.
 */
const invariantsEveryMillis = { least: 5000, perKey: 2 };

/**
 * Whole clusters send bursts of messages, which real sockets mostly deliver in one read. In a `store:` cluster
 * each message travels alone, so that a fault can fall between any two of them.
 */
const clusterNetwork = { coalesceProbability: 0.97 };

/** Runs and checks a scenario with one seed. */
export async function simulate(scenario: Scenario, options: SimulationOptions): Promise<SimulationReport> {
  const simulation = new Simulation(scenario, options);
  return simulation.run();
}

/**
 * Runs a seed twice and returns the first run's report. If the runs differ, it adds a `determinism` violation
 * that names the first differing event.
 */
export async function simulateTwice(
  scenario: Scenario,
  options: SimulationOptions,
): Promise<SimulationReport> {
  const first = new Simulation(scenario, { ...options, keepEvents: true });
  const report = await first.run();
  const { onLog: _, ...withoutLog } = options;
  const second = new Simulation(scenario, { ...withoutLog, keepEvents: true });
  const secondReport = await second.run();
  const violation = first.differenceFrom(second) ?? differenceOfReports(report, secondReport);
  if (violation === undefined) return report;
  return { ...report, verdict: 'failed', violations: [...report.violations, violation] };
}

function differenceOfReports(a: SimulationReport, b: SimulationReport): Violation | undefined {
  if (JSON.stringify(a) === JSON.stringify(b)) return undefined;
  const message = 'two runs of the seed have the same events but different reports';
  return { checker: 'determinism', atMillis: a.simulatedMillis, message };
}

/** Runs a scenario and records it for the viewer. `text` is the contents of the scenario file. */
export async function recordSimulation(
  scenario: Scenario,
  text: string,
  options: SimulationOptions,
): Promise<Recording> {
  const simulation = new Simulation(scenario, options, text);
  const report = await simulation.run();
  return must(simulation.recorder).recording(report);
}

class Simulation {
  readonly #scenario: Scenario;
  readonly #seed: number;
  readonly #storeClient: (etcd: StoreConnection) => StoreConnection;
  readonly #world: World;
  readonly #bus: ObservationBus;
  readonly #cluster: Cluster;
  readonly recorder: Recorder | undefined;
  readonly #untilMillis: number;
  readonly #probes = new Probes();
  readonly #notices: string[] = [];
  readonly #steps = new Map<string, number>();
  readonly #checkers: readonly Checker[];
  readonly #expectations: RunExpectations;
  readonly #serviceClients: ServiceClients | undefined;
  readonly #settlePhase: SettlePhase;
  /** Set when the scenario's own expectations are decided. The settle phase does not change them. */
  #conclusion:
    | { readonly services: SimulationReport['services']; readonly unmet: readonly Violation[] }
    | undefined;
  /** The liveness violation, if the healthy majority made no progress. */
  #livenessViolation: Violation | undefined;
  /** Set when the timeline, the workload and the liveness check have finished. */
  #finishedAtMillis: number | undefined;

  constructor(
    scenario: Scenario,
    {
      seed,
      engine,
      onLog,
      reseed,
      storeClient,
      recorders = [],
      raftTrace,
      onDecision,
      keepEvents = false,
      untilMillis = Infinity,
    }: SimulationOptions,
    recordedText?: string,
  ) {
    this.#scenario = scenario;
    this.#seed = seed;
    this.#untilMillis = untilMillis;
    this.#storeClient = storeClient ?? ((etcd) => etcd);
    this.#world = new World({
      seed,
      engine,
      trace: { keepEvents },
      ...(scenario.cluster.agents !== undefined && { network: clusterNetwork }),
      ...(onLog === undefined ? {} : { onLog }),
    });
    if (reseed !== undefined) {
      this.#world.schedule(reseed.atMillis, 'reseed', () => this.#world.random.reseed(reseed.seed));
    }
    this.#expectations = new RunExpectations(scenario, this.#world, () => this.#cluster);
    const defaults = scenario.cluster.agents === undefined ? [] : clusterCheckers;
    this.#checkers = [
      ...[...new Set([...scenario.expect.always, ...defaults])].map((name) => checkers[name]()),
      ...this.#expectations.checkers,
      ...boundCheckers(scenario.expect.bounds),
    ];
    const observers = [...this.#expectations.observers, ...[this.#probes, ...recorders].map(observeOnly)];
    if (scenario.workload.service !== undefined) {
      this.#serviceClients = new ServiceClients(scenario.workload.service);
      observers.push(this.#serviceClients.history);
    }
    if (recordedText !== undefined) {
      this.recorder = new Recorder(this.#world, () => this.#cluster.store, recordedText);
      observers.push(this.recorder);
    }
    this.#bus = new ObservationBus(() => this.#world.now, [...this.#checkers, ...observers]);
    const requests = new RequestTracker(this.#world);
    this.#world.fabric.httpListener = requests;
    const observer = observeMembers(this.#bus, requests);
    this.#cluster = new Cluster(this.#world, {
      ...scenario.cluster,
      grpc: needsGrpc(scenario.workload),
      facts: this.#bus,
      observer: raftTrace === undefined ? observer : withRaftTrace(observer, raftTrace),
      observeClient: (client, user) => observeApiClient(client, this.#bus, user),
      observeStore: (etcd, server) =>
        observeStoreClient(requests.observeStore(etcd, server), this.#bus, server),
      ...(onDecision !== undefined && { onDecision }),
    });
    this.#settlePhase = new SettlePhase(
      this.#world,
      this.#cluster,
      scenario.cluster,
      this.#bus,
      this.#checkers,
    );
    if (scenario.timeline.some(({ action }) => perturbationActions.includes(action))) {
      const { store } = this.#cluster;
      this.#world.perturbations.enable(() =>
        Math.max(...store.hosts.map((host) => store.member(host)?.store.revision ?? 0)),
      );
    }
  }

  async run(): Promise<SimulationReport> {
    const world = this.#world;
    this.#cluster.boot();
    this.#bootWorkload();
    this.#serviceClients?.start(world, this.#cluster.agents, this.#bus.state);
    const operator = world.addHost('operator', {
      identity: { user: 'kubernetes-admin', groups: ['system:masters'] },
    });
    operator.boot((platform) => this.#operate(platform));
    this.#scheduleInvariants();
    if (this.#scenario.cluster.agents !== undefined) this.#scheduleTick();
    const result = await world.run({
      until: () => this.#bus.violations.length > 0 || this.#isOver() || this.#isCutShort,
    });
    const services = this.#conclusion?.services ?? this.#serviceClients?.finish();
    const violations = this.#violations(result);
    return {
      scenario: this.#scenario.name,
      seed: this.#seed,
      verdict: violations.length === 0 ? 'passed' : 'failed',
      violations,
      checkers: outcomesOf(this.#checkers, violations),
      simulatedMillis: result.nowMillis,
      events: result.events,
      traceHash: result.traceHash,
      steps: Object.fromEntries(this.#steps),
      faults: Object.fromEntries(world.hits.counts),
      points: Object.fromEntries(world.hits.points),
      branches: Object.fromEntries(world.hits.branches),
      probes: this.#probes.counts,
      notices: [...this.#scenario.notices, ...this.#notices],
      podProblems: podProblems(this.#bus.state),
      ...(services !== undefined && { services }),
    };
  }

  /** Returns a violation for the first event that differs from another run of the same seed. */
  differenceFrom(other: Simulation): Violation | undefined {
    const divergence = compareRuns(this.#world.record(), other.#world.record());
    if (divergence === undefined) return undefined;
    const { index, events } = divergence;
    const [one, another] = events.map((event) => this.#eventText(event));
    const what =
      one === another
        ? `${one} behaves differently in each`
        : `it is ${one} in one, and ${another} in the other`;
    const atMillis = Math.min(...events.map((event) => event?.atMillis ?? Infinity));
    const message = `two runs of the seed diverge at event ${index}: ${what}`;
    return { checker: 'determinism', atMillis, message };
  }

  #eventText(event: TracedEvent | undefined): string {
    if (event === undefined) return 'the end';
    const { atMillis, host, kind } = event;
    return `"${kind}" of ${this.#world.hosts[host]?.name ?? 'the world'} at ${atMillis.toFixed(6)} ms`;
  }

  /** Runs the timeline, checks that a healthy majority makes progress, and then clears all faults. */
  async #operate(platform: Platform): Promise<void> {
    const scenario = this.#scenario;
    const world = this.#world;
    const { store } = this.#cluster;
    const api = this.#cluster.apiClient(platform, 'operator');
    const { state } = this.#bus;
    const timeline = new Timeline(platform, {
      scenario,
      world,
      cluster: this.#cluster,
      api,
      state,
      notice: (text) => this.#notices.push(text),
      perform: ({ action, value }, context) => action.perform(value, { ...context, world, api, state }),
      conditions: this.#expectations.conditions,
      stepsEnded: () => this.#expectations.stepsEnded(world.now),
      ...(scenario.cluster.hasDefaultRaftTiming && {
        refreshRoles: firstElectionGate(platform.clock, world, store),
      }),
      done: (action, hosts) => {
        world.trace('step', undefined, `${action} ${hosts.map(({ name }) => name).join(' ')}`);
        this.#steps.set(action, (this.#steps.get(action) ?? 0) + 1);
        this.recorder?.step(action, hosts);
      },
    });
    await timeline.run();
    const { livenessMillis } = scenario.expect;
    if (livenessMillis !== undefined) {
      const core = healCore(world, store);
      let healthy = core;
      restartDownHosts(world, () => healthy);
      platform.logger.info('cleared faults on a majority for the liveness check', {
        hosts: core.map(({ name }) => name).join(' '),
      });
      const message = await awaitProgress(platform, store, core, livenessMillis);
      if (message !== undefined)
        this.#livenessViolation = { checker: 'liveness', atMillis: world.now, message };
      healAllMembers(world, store);
      healthy = store.hosts;
    }
    await timeline.finish();
    this.#finishedAtMillis = world.now;
  }

  /** Returns all violations in time order. Final expectations are not checked if the run stopped early. */
  #violations(result: RunResult): readonly Violation[] {
    const found = [...this.#bus.finish(), ...(this.#conclusion?.unmet ?? [])];
    if (result.failure !== undefined) found.push(violationOf(result.failure));
    const { store } = this.#cluster;
    return found
      .map((violation) => ({
        ...violation,
        message: store.withNames(violation.message),
        ...(violation.where === undefined ? {} : { where: store.withNames(violation.where) }),
      }))
      .toSorted((a, b) => a.atMillis - b.atMillis);
  }

  get #isCutShort(): boolean {
    return this.#world.now >= this.#untilMillis;
  }

  /** Reports whether the final expectations have failed, or have held and the settle phase is over. */
  #isOver(): boolean {
    if (this.#conclusion === undefined) this.#conclude();
    if (this.#conclusion === undefined) return false;
    const over =
      this.#conclusion.unmet.length > 0 || this.#settlePhase.isOver || this.#bus.violations.length > 0;
    if (over) this.#cluster.store.checkInvariants();
    return over;
  }

  /** Records the results of the scenario's expectations if they are decided, and starts the settle phase. */
  #conclude(): void {
    const finishedAt = this.#finishedAtMillis;
    if (finishedAt === undefined) return;
    const { now } = this.#world;
    const liveness = this.#livenessViolation;
    if (liveness === undefined && !this.#expectations.isDecided(now, finishedAt)) return;
    const services = this.#serviceClients?.finish();
    if (services !== undefined) this.#bus.emit({ type: 'services-measured', services });
    const unmet = liveness === undefined ? this.#expectations.finalViolations(now, finishedAt) : [liveness];
    this.#conclusion = { services, unmet };
    if (unmet.length === 0) this.#settlePhase.start();
  }

  #bootWorkload(): void {
    const { store } = this.#cluster;
    bootWorkloads(this.#scenario.workload, {
      world: this.#world,
      bus: this.#bus,
      endpoints: {
        linkAddresses: () => store.hosts.map((host) => store.etcdAddress(host)),
        grpcAddresses: () => store.grpcAddresses,
        membership: store.hasMembershipChanges ? store : undefined,
        apiClient:
          this.#scenario.cluster.agents === undefined
            ? undefined
            : (platform, first) => this.#cluster.apiClient(platform, platform.hostname, first),
      },
      durationMillis: this.#scenario.durationMillis,
      storeClient: this.#storeClient,
    });
  }

  #scheduleTick(): void {
    this.#world.schedule(tickMillis, 'tick', () => {
      this.#bus.emit({ type: 'tick' });
      this.#settlePhase.sample();
      this.#scheduleTick();
    });
  }

  #scheduleInvariants(): void {
    const { store } = this.#cluster;
    const keys = Math.max(...store.hosts.map((host) => store.member(host)?.store.keyCount ?? 0));
    const delayMillis = Math.max(invariantsEveryMillis.least, keys * invariantsEveryMillis.perKey);
    this.#world.schedule(delayMillis, 'invariants', () => {
      this.#cluster.store.checkInvariants();
      this.#scheduleInvariants();
    });
  }
}

/** Wraps a checker to discard its violations, because probes and recorders never fail a run. */
function observeOnly(checker: Checker): Checker {
  return {
    name: checker.name,
    ...(checker.factTypes === undefined ? {} : { factTypes: checker.factTypes }),
    observe: (observation, state) => {
      checker.observe(observation, state);
      return undefined;
    },
    finish: () => undefined,
  };
}

function violationOf({ host, atMillis, error }: RunFailure): Violation {
  const at = { where: host, atMillis };
  if (error instanceof AssertionError) return { checker: 'assertion', ...at, message: error.message };
  if (error instanceof ScenarioError) return { checker: 'scenario', ...at, message: error.message };
  const message = error instanceof Error ? (error.stack ?? error.message) : String(error);
  return { checker: 'crash', ...at, message };
}
