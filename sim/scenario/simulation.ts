import { must } from '../../src/base/assert.ts';
import { Member } from '../../src/etcd/member/member.ts';
import { perturbationActions } from './action-registry.ts';
import { isControllerTest } from './controller-run/test-controller.ts';
import { RunExpectations } from './run-expectations.ts';
import { ApplicationMonitor } from '../checks/availability/application-monitor.ts';
import { healthChecker } from '../checks/availability/health-checker.ts';
import type { ApplicationReport } from '../cluster/service-report.ts';
import { checkers, clusterCheckers } from '../checks/checkers/registry.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { endlessEventWatchdog } from '../engine/core/endless-event.ts';
import type { RunResult } from '../engine/core/event-loop.ts';
import { ObservationBus, tickMillis, type Checker, type Violation } from '../cluster/observations.ts';
import { podProblems } from '../cluster/pod-problems.ts';
import { guestNotices } from '../cluster/guests/guest-report.ts';
import { replacementNotices } from '../cluster/guests/replaced-components.ts';
import { Guests, loadGuests, type LoadedGuest } from '../cluster/guests/guests.ts';
import { Perturbations } from '../cluster/perturbations/perturbations.ts';
import { Probes } from '../checks/probes/probes.ts';
import { recordWorld, type Recorder } from './recording/recorder.ts';
import type { Recording } from './recording/recording.ts';
import type { Scenario } from './scenario.ts';
import { SettlePhase } from './settle-phase.ts';
import { apiAddressesFrom } from '../cluster/server-host.ts';
import { bootWorkloads } from './workloads/boot-workloads.ts';
import { dataEntriesOf, needsRealRun } from './workloads/data-workloads.ts';
import type { StoreConnection } from './workloads/workload.ts';
import { World } from '../engine/world.ts';
import { runTwice } from './determinism.ts';
import { createObservedCluster } from './observed-cluster.ts';
import { violationOfFailure, type SimulationReport } from './report.ts';
import { ScenarioOperator } from './scenario-operator.ts';
import { trackProfiles } from './scenario-policy.ts';
import type { SimulationOptions } from './simulation-options.ts';
import { Cloud } from '../cluster/cloud/cloud.ts';
import { ScenarioError } from '../cluster/input/scenario-error.ts';
import { coverageOf } from './run-coverage.ts';
import { impliedCheckers } from './implied-checkers.ts';
import { failedHook } from '../checks/operations/failed-hook.ts';
import { HookError } from '../cluster/admin/apply-manifests.ts';
import { itemEffect, type ItemEffect } from './effects.ts';
import { ChainBuilder } from './chain/chain-builder.ts';
import { clusterAccess } from './extensions/cluster-access.ts';
import { DumpPlacement } from './dump/dump-placement.ts';
import { checkBounds, type BoundResult } from '../checks/metrics/check-bounds.ts';
import { endedEarlyText, RunMeters, type Measurement } from '../checks/metrics/run-meters.ts';
import { LostAddOns } from './model-gaps/lost-add-ons.ts';
import { PathGaps } from './model-gaps/path-gaps.ts';
import { Reaction } from './reaction.ts';
import { writtenEffects } from './written-effects.ts';
import { defaultsOf } from './run-defaults.ts';
import { differencesAndGaps } from './run-differences.ts';
import { labelsText } from '../cluster/input/scenario-scope.ts';
import { withCheckerRequirement } from '../checks/rules/checker-table.ts';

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

/** The least time for the second check of `finally`, because `converged` is false during each write. */
const recheckMillis = 1000;

/** Runs and checks a scenario with one seed. */
export async function simulate(scenario: Scenario, options: SimulationOptions): Promise<SimulationReport> {
  const simulation = new Simulation(scenario, await loadGuests(scenario.guests), options);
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
  const guests = await loadGuests(scenario.guests);
  return runTwice((each) => new Simulation(scenario, guests, each), options);
}

/** Runs a scenario and records it for the viewer. `text` is the contents of the scenario file. */
export async function recordSimulation(
  scenario: Scenario,
  text: string,
  options: SimulationOptions,
): Promise<Recording> {
  const simulation = new Simulation(scenario, await loadGuests(scenario.guests), options, text);
  const report = await simulation.run();
  return must(simulation.recorder).recording(report, [...(simulation.chain?.health.parts.values() ?? [])]);
}

class Simulation {
  readonly #scenario: Scenario;
  readonly #seed: number;
  readonly #storeClient: (etcd: StoreConnection) => StoreConnection;
  readonly world: World;
  readonly #bus: ObservationBus;
  readonly #cluster: Cluster;
  readonly #guests: Guests;
  readonly #policy: ReturnType<typeof trackProfiles> | undefined;
  readonly recorder: Recorder | undefined;
  readonly chain: ChainBuilder | undefined;
  readonly #untilMillis: number;
  readonly #isFatal: (violation: Violation) => boolean;
  readonly #probes = new Probes();
  readonly #checkers: readonly Checker[];
  readonly #expectations: RunExpectations;
  readonly #application: ApplicationMonitor;
  readonly #pathGaps: PathGaps | undefined;
  readonly #settlePhase: SettlePhase;
  readonly #operator: ScenarioOperator;
  /** Undefined if the run does not wait for the cluster's reaction. */
  readonly #reaction: Reaction | undefined;
  readonly #meters = new RunMeters();
  /** Set when the final expectations have held for the first time. */
  #isExtended = false;
  #reactedAtMillis: number | undefined;
  /** Set when the scenario's own expectations are decided. The settle phase does not change them. */
  #conclusion: { readonly application: ApplicationReport; readonly unmet: readonly Violation[] } | undefined;

  constructor(
    scenario: Scenario,
    guests: readonly LoadedGuest[],
    options: SimulationOptions,
    recordedText?: string,
  ) {
    const {
      seed,
      engine,
      onLog,
      reseed,
      storeClient,
      recorders = [],
      keepEvents = false,
      untilMillis = Infinity,
    } = options;
    scenario.extensions.reset();
    this.#scenario = scenario;
    this.#seed = seed;
    this.#isFatal = options.isFatal ?? (() => true);
    this.#untilMillis = untilMillis;
    this.#storeClient = storeClient ?? ((etcd) => etcd);
    this.world = new World({
      seed,
      engine: {
        ...engine,
        macrotask: (callback) => {
          options.onProgress?.(this.world.now);
          engine.macrotask(callback);
        },
      },
      trace: { keepEvents },
      loop: { limits: scenario.cluster.limits },
      disk: { reordersDirectories: scenario.cluster.given['reorder-directories'] === true },
      network: {
        ...(scenario.cluster.latencyOf && { latencyOf: scenario.cluster.latencyOf }),
        ...(scenario.cluster.agents !== undefined && {
          ...clusterNetwork,
          carriesValues: scenario.cluster.controlPlane === 'lean',
        }),
      },
      ...(onLog === undefined ? {} : { onLog }),
    });
    if (reseed !== undefined) {
      this.world.schedule(reseed.atMillis, 'reseed', () => this.world.random.reseed(reseed.seed));
    }
    this.#expectations = new RunExpectations(scenario, this.world, () => this.#cluster);
    const { trustsCluster = false } = scenario;
    // The search has its own checks, and must not end because the user's controller breaks a rule of ours.
    const defaults =
      scenario.cluster.agents === undefined || trustsCluster || isControllerTest(scenario.timeline)
        ? []
        : clusterCheckers;
    const model = {
      hasOwnSchedulingRules: scenario.cluster.policy?.hasOwnRules === true,
      raft: scenario.cluster.settings,
    };
    this.#checkers = [
      ...[...new Set([...scenario.expect.always, ...defaults, ...impliedCheckers(scenario)])].map((name) =>
        checkers[name](model),
      ),
      ...scenario.expect.extensionCheckers.map((create) => create()),
      ...this.#expectations.checkers,
      ...(scenario.workload.health === true ? [healthChecker()] : []),
    ];
    const observers = [
      ...this.#expectations.observers,
      ...this.#meters.observers,
      ...[...(trustsCluster ? [] : [this.#probes]), ...recorders].map(observeOnly),
    ];
    if (scenario.expect.checksEffects && scenario.cluster.agents !== undefined)
      observers.push((this.#pathGaps = new PathGaps(() => this.#application.haveResponded)));
    this.#application = new ApplicationMonitor(
      { ...scenario.workload, rates: scenario.rates, behaviours: scenario.cluster.behaviours },
      () => this.#cluster,
      this.#pathGaps?.visit,
    );
    if (scenario.cluster.agents !== undefined) observers.push(this.#application);
    if (scenario.expect.checksEffects && !isControllerTest(scenario.timeline)) {
      this.#reaction = new Reaction(scenario, {
        cluster: () => this.#cluster,
        snapshot: () => this.#settlePhase.snapshot(this.#bus.state),
        lastStepMillis: () => this.#operator.timeline?.lastStepMillis ?? 0,
        lastRateStepMillis: () => this.#application.lastRateStepMillis,
        pendingSinceMillis: () => this.#application.pendingSinceMillis,
        outageSinceMillis: () => this.#application.outageSinceMillis,
      });
      observers.push(this.#reaction);
    }
    if (scenario.addOnGaps?.size) observers.push(new LostAddOns(scenario.addOnGaps));
    if (recordedText !== undefined) {
      this.recorder = recordWorld(this.world, () => this.#cluster.store, recordedText);
      observers.push(this.recorder);
    }
    this.#bus = new ObservationBus(() => this.world.now, [...this.#checkers, ...observers]);
    if (this.#bus.wants('logged'))
      this.world.logs.inspect = (line) => this.#bus.emit({ type: 'logged', line });
    this.#policy = scenario.cluster.policy && trackProfiles(scenario.cluster.policy);
    this.#guests = new Guests(
      this.world,
      guests,
      () => this.#cluster,
      this.#bus,
      isControllerTest(scenario.timeline),
    );
    const cloud = new Cloud(this.world, this.#bus.state, scenario.cluster.provider);
    const placement = scenario.dump && new DumpPlacement(scenario.dump, this.#bus.state);
    this.#cluster = createObservedCluster(
      this.world,
      scenario,
      this.#bus,
      options,
      this.#policy,
      this.#guests,
      cloud,
      placement,
      () => this.#application.haveResponded,
    );
    this.#guests.addHosts();
    // An application test reports its own findings, so it does not pay for a chain.
    if (!trustsCluster || scenario.expect.checksEffects) {
      this.chain = new ChainBuilder(scenario, this.world, this.#cluster);
      this.#bus.add([this.chain]);
    }
    this.world.loop.watchdog = this.#guests.watchdog ?? endlessEventWatchdog;
    this.#settlePhase = new SettlePhase(
      this.world,
      this.#cluster,
      scenario.cluster,
      this.#bus,
      this.#checkers,
    );
    this.#operator = new ScenarioOperator({
      scenario,
      world: this.world,
      cluster: this.#cluster,
      guests: this.#guests,
      cloud,
      placement,
      state: this.#bus.state,
      facts: this.#bus,
      expectations: this.#expectations,
      snapshot: () => this.#settlePhase.snapshot(this.#bus.state),
      haveResponded: () =>
        this.#application.haveResponded &&
        (scenario.workload.kv === undefined || this.#meters.clients.responses > 0),
      haveStarted: () => this.#application.haveStarted,
      recorder: this.recorder,
      chain: this.chain,
      access: clusterAccess(this.#cluster, this.#application, this.chain),
    });
    // An extension's action can perform any other.
    const perturbing = new Set([...perturbationActions, ...scenario.extensions.actions]);
    if (scenario.timeline.some(({ action }) => perturbing.has(action))) {
      const { store } = this.#cluster;
      this.world.interceptor = new Perturbations(this.world, () =>
        Math.max(...store.hosts.map((host) => store.member(host)?.store.revision ?? 0)),
      );
    }
  }

  async run(): Promise<SimulationReport> {
    const world = this.world;
    this.#cluster.boot();
    this.#bootWorkload();
    this.#application.start();
    this.#operator.boot();
    // A lean control plane does not test the store, so its invariants are checked only at the end.
    if (!this.#cluster.store.isLean) this.#scheduleInvariants();
    if (this.#scenario.cluster.agents !== undefined) this.#scheduleTick();
    // A recording receives every observation, but must not add events to the run.
    if (this.#bus.checkers.some(({ factTypes }) => factTypes?.includes('leader-sampled')))
      this.#sampleLeader();
    const result = await world.run({
      until: () => {
        this.chain?.poll();
        return this.#hasFailed || this.#isOver() || this.#isCutShort;
      },
    });
    this.#policy?.dispose();
    const application =
      this.#conclusion?.application ??
      this.#application.report(result.failure?.error instanceof ScenarioError);
    this.#pathGaps?.report(this.#bus.state, this.#cluster.network.containers());
    const measured = this.#measure(application);
    const violations = this.#violations(result, measured.violations);
    const controllers = this.#guests.reports;
    const apiLoads = this.#bus.state.apiLoads.map((tally) => tally.report());
    const chain =
      violations[0] &&
      this.chain?.build(violations[0], application, this.#operator.timeline?.effects ?? [], this.#bus.state);
    const finished = {
      ...application,
      scenario: this.#scenario,
      state: this.#bus.state,
      hosts: world.hosts,
      hasPassed: violations.length === 0,
    };
    const { differences, gaps } = differencesAndGaps(finished);
    const defaults = defaultsOf(finished);
    return {
      scenario: this.#scenario.name,
      seed: this.#seed,
      verdict: violations.length === 0 ? 'passed' : 'failed',
      violations: violations.map(withCheckerRequirement),
      ...(defaults.length > 0 && { defaults }),
      ...(chain && { chain }),
      ...coverageOf(this.#checkers, violations, this.#expectations.emptySelections, this.#scenario, {
        effects: this.#reaction && this.#effects(application, measured),
        bounds: measured.results,
        gaps,
        differences,
      }),
      ...measured.fields,
      simulatedMillis: result.nowMillis,
      events: result.events,
      traceHash: result.traceHash,
      steps: Object.fromEntries(this.#operator.steps),
      faults: Object.fromEntries(world.hits.counts),
      points: Object.fromEntries(world.hits.points),
      branches: Object.fromEntries(world.hits.branches),
      probes: this.#probes.counts,
      ...(this.#operator.stepNotices.length > 0 && { stepNotices: this.#operator.stepNotices }),
      notices: [
        ...this.#scenario.notices,
        ...this.#operator.notices,
        ...this.#application.notices,
        ...this.#cluster.pools.map(
          ({ spec, totals }) =>
            `pool ${spec.name}: size ${spec.count} at the start, added ${totals.ordered - spec.count} and removed ${totals.removed}`,
        ),
        ...this.#settlePhase.notices,
        ...controllers.flatMap(guestNotices),
        ...replacementNotices(this.#scenario.guests, this.#checkers),
      ],
      podProblems: podProblems(this.#bus.state),
      ...application,
      ...(apiLoads.length > 0 && { apiLoads }),
      ...(controllers.length > 0 && { controllers }),
    };
  }

  #measure(application: ApplicationReport) {
    const [{ store }, { workload, durationMillis, expect }] = [this.#cluster, this.#scenario];
    const run = { ...application, nowMillis: this.world.now, hasEndedEarly: this.#conclusion === undefined };
    const { readings, fields } = this.#meters.measure({
      ...run,
      kvUntilMillis: workload.kv && durationMillis,
      raft: store.isLean ? 'none' : 'observed',
      apiLoads: this.#bus.state.apiLoads,
      nameOf: (member) => store.nameOf(member),
    });
    return { readings, fields, ...checkBounds(expect.limits, readings, run) };
  }

  #effects(
    application: ApplicationReport,
    { readings, results }: Pick<Measurement, 'readings'> & { readonly results: readonly BoundResult[] },
  ): readonly ItemEffect[] {
    const { effects = [], disruptions = [] } = this.#operator.timeline ?? {};
    const { cluster, lineAt, isRemedy } = this.#scenario;
    return [
      ...effects,
      ...cluster.behaviours.flatMap((behaviour, i) => {
        const { guessed, workload, image, container, labels, exit, fail } = behaviour;
        const isDefault = image === '*' && (workload ?? container ?? labels ?? exit ?? fail) === undefined;
        if ((guessed ?? behaviour.measured) !== undefined || isDefault) return [];
        const name = `behaviour of ${workload ?? container ?? image ?? labelsText(labels ?? {})}`;
        return itemEffect(
          { kind: 'behaviour', name, line: lineAt(['behaviours', i]), ...(isRemedy && { isOptional: true }) },
          this.#cluster.containers.effects.missing(behaviour) ?? true,
        );
      }),
      ...dataEntriesOf(this.#scenario.workload).map(({ kind, index, name }) =>
        itemEffect({ kind: 'expectation', name, line: lineAt(['workload', kind, index]) }, needsRealRun),
      ),
      ...writtenEffects(this.#scenario, {
        ...application,
        checkers: this.#checkers,
        disruptions,
        responses: this.#meters.clients.responses,
        readings,
        bounds: results,
        assertionEffect: ({ path, condition }) =>
          this.#conclusion === undefined && path[0] !== 'always'
            ? endedEarlyText
            : this.#expectations.effectOf(condition, this.#bus.state),
      }),
    ];
  }

  /** Returns all violations in time order. Final expectations are not checked if the run stopped early. */
  #violations(result: RunResult, ofBounds: readonly Violation[]): readonly Violation[] {
    const found = [...this.#bus.finish(), ...this.#operator.violations, ...(this.#conclusion?.unmet ?? [])];
    if (result.failure !== undefined) {
      const { error } = result.failure;
      const diagnosis =
        error instanceof HookError && failedHook(error, this.#scenario.manifests, this.#bus.state);
      found.push({ ...violationOfFailure(result.failure), ...(diagnosis && { diagnosis }) });
    }
    const { store } = this.#cluster;
    return [...found, ...ofBounds]
      .map((violation) => ({
        ...violation,
        message: store.withNames(violation.message),
        ...(violation.where === undefined ? {} : { where: store.withNames(violation.where) }),
      }))
      .toSorted((a, b) => a.atMillis - b.atMillis);
  }

  get #hasFailed(): boolean {
    return this.#bus.violations.some(this.#isFatal);
  }

  get #isCutShort(): boolean {
    return this.world.now >= this.#untilMillis;
  }

  /** Reports whether the final expectations have failed, or have held and the settle phase is over. */
  #isOver(): boolean {
    if (this.#conclusion === undefined) this.#conclude();
    if (this.#conclusion === undefined) return false;
    const over = this.#conclusion.unmet.length > 0 || this.#settlePhase.isOver || this.#hasFailed;
    if (over) this.#cluster.store.checkInvariants();
    return over;
  }

  /**
   * Records the results of the scenario's expectations if they are decided. When they first hold, the settle phase
   * starts. They are checked again when the cluster has reacted to the last step.
   */
  #conclude(): void {
    const endMillis = this.#operator.finishedAtMillis;
    if (endMillis === undefined || (this.#isExtended && !this.#hasReacted(endMillis))) return;
    const { now } = this.world;
    const finishedAt = Math.max(endMillis, this.#reaction?.lastCauseMillis ?? 0);
    const liveness = this.#operator.livenessViolation;
    if (liveness === undefined && !this.#expectations.isDecided(now, finishedAt)) return;
    const unmet = liveness === undefined ? this.#expectations.finalViolations(now, finishedAt) : [liveness];
    if (unmet.length > 0 && now < (this.#reactedAtMillis ?? -Infinity) + recheckMillis) return;
    if (unmet.length === 0 && this.#reaction !== undefined && !this.#isExtended) {
      this.#isExtended = true;
      this.#application.extend();
      this.#settlePhase.start(this.#bus.state);
      return;
    }
    const application = this.#application.report(unmet.length > 0);
    if (application.causes !== undefined) this.#bus.emit({ type: 'services-measured', ...application });
    this.#conclusion = { application, unmet };
    if (unmet.length === 0 && !this.#isExtended) this.#settlePhase.start(this.#bus.state);
  }

  #hasReacted(finishedAtMillis: number): boolean {
    if (this.#reactedAtMillis !== undefined) return true;
    const reaction = must(this.#reaction);
    if (!this.#settlePhase.isOver || !reaction.isOver(this.world.now, finishedAtMillis)) return false;
    this.#reactedAtMillis = this.world.now;
    for (const gap of reaction.unfinished) this.#bus.state.gaps.add(gap);
    return true;
  }

  #bootWorkload(): void {
    const { store } = this.#cluster;
    bootWorkloads(this.#scenario.workload, {
      world: this.world,
      bus: this.#bus,
      endpoints: {
        linkAddresses: () => store.hosts.map((host) => store.etcdAddress(host)),
        grpcAddresses: () => store.grpcAddresses,
        membership: store.hasMembershipChanges ? store : undefined,
        apiAddresses: () => apiAddressesFrom(store.hosts, 0),
        apiClient:
          this.#scenario.cluster.agents === undefined
            ? undefined
            : (platform, first) => this.#cluster.apiClient(platform, platform.hostname, first),
      },
      durationMillis: this.#scenario.durationMillis,
      storeClient: this.#storeClient,
      access: clusterAccess(this.#cluster, this.#application, this.chain),
      extensionWorkloads: this.#scenario.extensions.workloads,
    });
  }

  #scheduleTick(): void {
    this.world.schedule(tickMillis, 'tick', () => {
      this.#samplePauses();
      this.#bus.emit({ type: 'tick' });
      if (this.#scenario.trustsCluster !== true || this.#bus.wants('health-sampled'))
        this.#settlePhase.sample(this.#bus.state);
      this.#scheduleTick();
    });
  }

  #samplePauses(): void {
    const { state } = this.#bus;
    const paused = this.#cluster.agents.filter((host) => host.pausedUntilMillis > this.world.now);
    const names = paused.map(({ name }) => name);
    if (names.join() === state.pausedNodes.join()) return;
    state.pausedNodes = names;
    this.#bus.emit({ type: 'pauses-changed' });
  }

  #sampleLeader(): void {
    const { store } = this.#cluster;
    const { autoCompaction } = this.#scenario.cluster.settings;
    const retentionMillis = autoCompaction?.mode === 'periodic' ? autoCompaction.retentionMillis : undefined;
    const host = store.leader();
    const leader = host && store.member(host);
    if (leader instanceof Member)
      this.#bus.emit({ type: 'leader-sampled', leader, clockRate: host!.clock.rate, retentionMillis });
    this.world.schedule(tickMillis, 'sample', () => this.#sampleLeader());
  }

  #scheduleInvariants(): void {
    const { store } = this.#cluster;
    const keys = Math.max(...store.hosts.map((host) => store.member(host)?.store.keyCount ?? 0));
    const delayMillis = Math.max(invariantsEveryMillis.least, keys * invariantsEveryMillis.perKey);
    this.world.schedule(delayMillis, 'invariants', () => {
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
  };
}
