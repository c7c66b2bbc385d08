import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { nodeCommand } from '../../src/platform/os/process/signals.ts';
import type { TargetHost } from '../engine/fault-target.ts';
import { outsideHost } from '../checks/availability/service-workload.ts';
import { countFaults, hasDisturbed } from '../checks/evidence/fault-counts.ts';
import { dataEntriesOf } from '../scenario/workloads/data-workloads.ts';
import { withEvidence, withTimelineEvidence } from './fault-verdict.ts';
import { ScenarioError } from '../cluster/input/scenario-error.ts';
import type { Checker, Violation } from '../cluster/observations.ts';
import { OfflineChecker } from '../checks/checkers/offline/offline-checker.ts';
import { checkBounds } from '../checks/metrics/check-bounds.ts';
import { endedEarlyText, RunMeters } from '../checks/metrics/run-meters.ts';
import { checkersForRealRun } from '../checks/checkers/offline/supported-checkers.ts';
import { must } from '../../src/base/assert.ts';
import { UserError } from '../../src/base/user-error.ts';
import { reportDamage, type Damage } from '../checks/operations/damage.ts';
import { whyUnsettled } from '../checks/operations/settled.ts';
import { RunRecord } from './record/run-record.ts';
import { awaitSettled } from './await-settled.ts';
import type { CreateParts, LiveAccess, LivePart, PartResult, StepTimes } from './live-access.ts';
import { liveParts } from './live-parts.ts';
import { runExecStep } from './data/exec-step.ts';
import type { Performed } from '../scenario/actions/action.ts';
import { exec, type ExecContext } from '../scenario/actions/exec.ts';
import { LiveObjects } from './live-objects.ts';
import { HistoryCollector } from '../checks/checkers/offline/history-collector.ts';
import { coverageOf } from '../scenario/run-coverage.ts';
import type { Scenario } from '../scenario/scenario.ts';
import { Timeline, type Roles } from '../scenario/timeline.ts';
import { auditor } from '../scenario/workloads/auth-workload.ts';
import type { StoreConnection } from '../scenario/workloads/workload.ts';
import { GrpcEtcdClient } from '../../src/etcd/client/grpc-client.ts';
import { ConsoleLogger } from '../../src/platform/os/console-logger.ts';
import { createOsPlatform } from '../../src/platform/os/os-platform.ts';
import type { Platform } from '../../src/platform/platform.ts';
import { scriptPath } from '../../src/host/program.ts';
import type { ServiceReport } from '../cluster/service-report.ts';
import { choosePrivileges } from './host-privileges.ts';
import { findCrashGaps } from './crash-gaps.ts';
import { LiveServices } from './services/live-services.ts';
import { TestHostCluster } from './test-host-cluster.ts';
import { openLiveCluster } from './open-live-cluster.ts';
import { performLive } from './perform-live.ts';
import { RealActors } from './real-actors.ts';
import { awaitProgress, checkConverged, healCore, healAllHosts } from './real-liveness.ts';
import { violationOf, type RealReport } from './real-report.ts';
import type { LiveCluster } from './live-cluster.ts';
import type { RealMember } from './real-member.ts';
import { timingOf } from '../../src/cluster/timing.ts';
import type { ItemEffect } from '../scenario/effects.ts';
import { createGap, type Gap } from '../manifests/gap.ts';
import { detectionMillisOf, quietMillis } from '../scenario/reaction.ts';
import { writtenEffects, type FinishedRun } from '../scenario/written-effects.ts';
import { withCheckerRequirement } from '../checks/rules/checker-table.ts';

export interface RealOptions {
  readonly seed: number;
  /** The program and leading arguments of drydock. Defaults to this build. */
  readonly drydock?: readonly string[];
  /** The command that accepts etcd's flags, for scenarios with only a store. Defaults to `drydock etcd`. */
  readonly command?: readonly string[];
  /** An empty directory for data and logs. The default is a temporary one that is kept only on failure. */
  readonly directory?: string;
  /**
   * Adapts the run to the machine's speed: a leader counts as present only while all members respond, and the
   * clients stop after the last step.
   */
  readonly isPaced?: boolean;
  /** Receives every log line of every process. */
  readonly onLog?: (line: string) => void;
  /** Receives progress messages. */
  readonly onProgress?: (line: string) => void;
  /** Ends the run early. Its report is then meaningless. */
  readonly signal?: AbortSignal;
  /** After a failure, leaves the servers and agents running for as long as this process does. */
  readonly keeps?: boolean;
  /** Further workloads and observers, for a scenario with servers and agents. */
  readonly parts?: readonly CreateParts[];
  /** Wraps the workload's store clients. Tests inject bugs here to verify that the checkers find them. */
  readonly storeClient?: (etcd: StoreConnection) => StoreConnection;
}

const startMillisMax = 60_000;
const statusIntervalMillis = 100;
const findLeaderMillisMax = 2000;
const readRemainingMillisMax = 20_000;
const reactionMillisMax = 60_000;
const pollMillis = 50;
const catchUp = { pollMillis: 2, millisMax: 5000 };
/** The time in which a change of endpoints reaches the proxies, and a client sends its next requests. */
const propagationMillis = 1000;

/**
 * Runs a scenario on this machine in real time and checks the result. Store members run as plain processes,
 * and servers and agents run as a local cluster.
 *
 * @throws UserError with exit code 2 and a remedy if this machine lacks something that the scenario needs, such as an image
 */
export async function runLive(scenario: Scenario, options: RealOptions): Promise<RealReport> {
  const privileges = scenario.cluster.agents === undefined ? { notes: [] } : await choosePrivileges(scenario);
  // Measured behaviours describe the images, which run themselves here.
  const behaviours = scenario.cluster.behaviours.filter(({ measured }) => measured === undefined);
  return new LiveRun({ ...scenario, cluster: { ...scenario.cluster, behaviours } }, options).run(privileges);
}

function isReady({ view, members }: LiveCluster): boolean {
  return view.leader() !== undefined && members.every((member) => view.statusOf(member) !== undefined);
}

function pacedRoles(cluster: LiveCluster): Roles<TargetHost> {
  const { servers, agents, store } = cluster;
  return {
    servers,
    agents,
    store: { ...store, leader: () => (isReady(cluster) ? store.leader() : undefined) },
  };
}

class LiveRun {
  readonly #scenario: Scenario;
  readonly #options: RealOptions;
  readonly #platform: Platform;
  readonly #directory: string;
  readonly #violations: Violation[] = [];
  readonly #notices: string[] = [];
  readonly #steps = new Map<string, number>();
  readonly #elected = new Set<string>();
  #leader: { readonly member: RealMember; readonly term: number } | undefined;
  /** The revision that each member last reported. */
  readonly #revisions = new Map<RealMember, number>();
  readonly #offlineChecker = new OfflineChecker(() => this.#cluster?.now ?? 0);
  readonly #live: LiveObjects;
  readonly #truth: HistoryCollector;
  readonly #readers: GrpcEtcdClient[] = [];
  readonly #ended: Promise<void>;
  #endEarly: () => void = () => {};
  #cluster: LiveCluster | undefined;
  /** The same cluster, if it has servers and agents. */
  #hosts: TestHostCluster | undefined;
  #timeline: Timeline<TargetHost> | undefined;
  readonly #gaps: Gap[] = [];
  #services: LiveServices | undefined;
  #measured: { readonly services?: readonly ServiceReport[] } = {};
  #parts: readonly LivePart[] = [];
  readonly #results: PartResult[] = [];
  readonly #stepTimes = new Set<StepTimes>();
  readonly #damages: Violation[] = [];
  #record: RunRecord | undefined;
  readonly #stopping = new AbortController();
  #settleMillis: number | undefined;
  #timelineEndMillis = Infinity;
  #hasConcluded = false;
  #over = false;

  constructor(scenario: Scenario, options: RealOptions) {
    this.#scenario = scenario;
    this.#options = options;
    this.#directory = options.directory ?? mkdtempSync(join(tmpdir(), 'drydock-real-'));
    this.#platform = createOsPlatform({
      hostname: 'operator',
      logger: new ConsoleLogger({ level: 'warn', write: (line) => options.onLog?.(line.trimEnd()) }),
    });
    this.#ended = new Promise((resolve) => {
      this.#endEarly = resolve;
    });
    this.#live = new LiveObjects(scenario, () => this.#cluster?.now ?? 0);
    this.#truth = new HistoryCollector(
      this.#platform.clock,
      (message) => this.#addViolation('no-lost-ack', message),
      (revision, events) => {
        this.#offlineChecker.read(revision);
        for (const event of this.#live.read(revision, events)) this.#record?.addEvent(event);
      },
    );
  }

  async run(privileges: Awaited<ReturnType<typeof choosePrivileges>>): Promise<RealReport> {
    const { seed, drydock = [...nodeCommand, scriptPath('drydock')], command, onLog, signal } = this.#options;
    const startedAt = performance.now();
    const { site: cluster, notes } = await openLiveCluster(this.#platform, this.#scenario, {
      seed,
      drydock,
      etcd: command ?? [...drydock, 'etcd'],
      ids: privileges.ids,
      folder: this.#directory,
      onLog: onLog ?? (() => {}),
      onEnded: (host, how) => {
        this.#addViolation('crash', `${host} ${how}`, host);
        this.#endEarly();
      },
    }).catch((error: unknown) => {
      if (this.#options.directory === undefined) rmSync(this.#directory, { recursive: true, force: true });
      throw error;
    });
    this.#cluster = cluster;
    // Make sure that child processes do not outlive this one, however it exits.
    const killAll = (): void => void cluster.close();
    process.once('exit', killAll);
    let closing: Promise<void> | undefined;
    const close = (): Promise<void> =>
      (closing ??= cluster.close().finally(() => process.off('exit', killAll)));
    if (cluster instanceof TestHostCluster) {
      this.#hosts = cluster;
      this.#record = new RunRecord(this.#scenario, cluster, this.#live.bus.state);
      this.#live.bus.add([this.#record]);
    }
    signal?.addEventListener('abort', this.#endEarly);
    let playedMillis = 0;
    try {
      if (signal?.aborted === true) this.#endEarly();
      await Promise.race([this.#run(cluster), this.#ended]);
      playedMillis = cluster.now;
    } catch (error) {
      // The machine lacks something, so there is no result.
      if (error instanceof UserError && this.#timeline === undefined) {
        await this.#stopObserving();
        await close();
        throw error;
      }
      this.#violations.push(violationOf(error, cluster.now));
    }
    let kept: RealReport['kept'];
    try {
      await this.#stopObserving();
      this.#progress('checking');
      const hosts = this.#hosts;
      this.#gaps.push(
        ...findCrashGaps(this.#scenario, {
          members: cluster.members,
          agents: hosts?.agents ?? [],
          hasDisks: privileges.ids === undefined,
          images: hosts?.installed.images ?? [],
        }),
      );
      const report = this.#report(cluster, playedMillis || cluster.now);
      const hasFailed = report.verdict === 'failed';
      if (hasFailed && this.#options.keeps === true && signal?.aborted !== true && this.#timeline && hosts) {
        await hosts.keep();
        kept = { dataDir: hosts.directory, kubeconfig: hosts.kubeconfig };
      } else await close();
      const isSaved = this.#options.directory !== undefined || (hasFailed && signal?.aborted !== true);
      const complete = {
        ...report,
        realMillis: performance.now() - startedAt,
        notes: [...privileges.notes, ...notes],
        ...(isSaved && { folder: this.#directory }),
        ...(kept && { kept }),
      };
      if (!isSaved) rmSync(this.#directory, { recursive: true, force: true });
      else
        this.#record?.write(
          this.#directory,
          complete,
          this.#results.flatMap(({ calls = [] }) => calls),
        );
      return complete;
    } finally {
      if (kept === undefined) await close();
      else process.off('exit', killAll);
    }
  }

  async #stopObserving(): Promise<void> {
    this.#over = true;
    this.#stopping.abort();
    await this.#stopServices();
    for (const part of this.#parts) this.#results.push(await part.close());
    this.#record?.stop();
    this.#offlineChecker.close();
    this.#truth.close();
    for (const reader of this.#readers) reader.close();
  }

  /** Runs the checkers on what the run has observed. */
  #report(cluster: LiveCluster, playedMillis: number): Omit<RealReport, 'realMillis' | 'notes'> {
    const { expect, workload, name, notices } = this.#scenario;
    const { bus, expectations } = this.#live;
    const { checkers, skippedCheckers } = checkersForRealRun(expect.always);
    const meters = new RunMeters();
    this.#check([...checkers, ...meters.observers, ...(this.#record ? [this.#record.storeObserver] : [])]);
    const run = { ...this.#measured, nowMillis: playedMillis, hasEndedEarly: !this.#hasConcluded };
    const { readings, fields } = meters.measure({
      ...run,
      kvUntilMillis: workload.kv && Math.min(this.#scenario.durationMillis, this.#timelineEndMillis),
      raft: 'polled',
      nameOf: (member) => member,
    });
    const bounds = checkBounds(expect.limits, readings, run);
    const measured = { readings, bounds: bounds.results, responses: meters.clients.responses };
    const all = [...checkers, ...expectations.checkers];
    const observations = this.#results.find((one) => one.observations)?.observations;
    const clients = this.#results.flatMap((one) => one.clients ?? []);
    const observed = observations && { ...observations, clients };
    const evidence = observed && countFaults(observed);
    const isUndisturbed =
      observed !== undefined && dataEntriesOf(workload).length > 0 && !hasDisturbed(observed);
    const redact = (text: string): string => this.#record?.redact(text) ?? text;
    const violations = [
      ...this.#violations,
      ...bus.finish(),
      ...bounds.violations,
      ...this.#damages,
      ...this.#results.flatMap((one) => one.violations ?? []),
    ]
      .map((violation) => ({ ...violation, message: redact(cluster.view.withNames(violation.message)) }))
      .toSorted((a, b) => a.atMillis - b.atMillis);
    return {
      mode: 'real',
      scenario: name,
      seed: this.#options.seed,
      verdict: violations.length === 0 ? 'passed' : 'failed',
      violations: violations.map(withCheckerRequirement),
      ...coverageOf(all, violations, expectations.emptySelections, this.#scenario, {
        effects: expect.checksEffects
          ? withTimelineEvidence(
              withEvidence(this.#effects(all, skippedCheckers, measured), evidence ?? []),
              evidence ?? [],
              !isUndisturbed,
            )
          : undefined,
        bounds: bounds.results,
        gaps: [...this.#gaps, ...bus.state.gaps],
      }),
      ...fields,
      simulatedMillis: playedMillis,
      ...(this.#settleMillis !== undefined && { settleMillis: this.#settleMillis }),
      events: this.#offlineChecker.count,
      traceHash: '',
      steps: Object.fromEntries(this.#steps),
      faults: Object.fromEntries(cluster.hits.counts),
      points: {},
      branches: {},
      probes: {},
      notices: [...notices, ...this.#notices],
      skippedCheckers,
      ...(evidence && { evidence }),
      ...this.#measured,
      ...(Object.assign({}, ...this.#results.map(({ report }) => report)) as Partial<RealReport>),
    };
  }

  /**
   * Runs the timeline, checks that a healthy majority makes progress, and then clears all faults, as the
   * simulator does.
   */
  async #run(cluster: LiveCluster): Promise<void> {
    const scenario = this.#scenario;
    await this.#start(cluster);
    if (this.#over) return;
    const { isPaced = false } = this.#options;
    const actors = new RealActors(cluster, this.#offlineChecker, {
      isOver: () => cluster.now >= Math.min(scenario.durationMillis, this.#timelineEndMillis),
      awaitRead: (revision) => this.#awaitHistory(() => revision <= 1 || this.#truth.revisions.has(revision)),
      storeClient: this.#options.storeClient ?? ((etcd) => etcd),
    });
    const { service } = scenario.workload;
    const hosts = this.#hosts;
    const { promise: failed, reject: fail } = Promise.withResolvers<never>();
    const live = hosts && this.#accessOf(hosts);
    if (live !== undefined) {
      this.#notices.push(...live.cluster.installed.notices);
      this.#live.followSecrets(live.api, this.#platform, this.#stopping.signal).catch(fail);
      this.#live.bus.add([live.cluster.orders]);
      live.cluster.orders.refusal.promise.catch(fail);
      if (service) this.#services = new LiveServices(scenario, live.cluster, this.#live.bus);
      this.#parts = [...liveParts, ...(this.#options.parts ?? [])].flatMap((create) => create(live));
    }
    const start = async (): Promise<void> => {
      const appliedAt = performance.now();
      if (live !== undefined) {
        const { state } = live.bus;
        const { podLogs } = must(this.#record);
        await awaitSettled(scenario, {
          state,
          podLogs,
          catchUp: () => live.catchUp(),
          isOver: () => this.#over,
        });
      }
      if (this.#over) return await failed;
      if ((await Promise.all(this.#parts.map(async (part) => await part.prepare?.()))).includes(false)) {
        this.#endEarly();
        return await failed;
      }
      if (live !== undefined) this.#settleMillis = performance.now() - appliedAt;
      cluster.begin();
      this.#record?.begin();
      this.#progress('run started');
      actors.boot(scenario.workload).catch(fail);
      for (const part of [this.#services, ...this.#parts]) part?.run?.().catch(fail);
    };
    const done = (action: string, targets: readonly TargetHost[], index?: number): void => {
      this.#steps.set(action, (this.#steps.get(action) ?? 0) + 1);
      this.#record?.recorder.step(action, targets, index);
      if (this.#hosts !== undefined) this.#noteHosts(this.#hosts);
      this.#progress([action, ...targets.map(({ name }) => name)].join(' '));
    };
    const procedures = {
      ...(live && { live, catchUp: () => live.catchUp() }),
      state: this.#live.bus.state,
      record: done,
      report: (damage: Damage) => reportDamage(this.#damages, damage, cluster.now),
      fail,
    };
    const api = cluster.apiClient(0);
    const watching = this.#pollContinuously(cluster);
    const timeline = new Timeline<TargetHost>(this.#platform, {
      scenario: isPaced ? { ...scenario, durationMillis: 0 } : scenario,
      world: cluster,
      cluster: isPaced ? pacedRoles(cluster) : cluster,
      api,
      state: this.#live.bus.state,
      isReal: true,
      notice: (text) => this.#notices.push(text),
      perform: async (step, stage) => {
        // A cluster that is kept must stay as it is.
        if (this.#over) return await new Promise<never>(() => {});
        const times: StepTimes = { step, atMillis: cluster.now };
        const commands: ExecContext | undefined = live && {
          runCommand: (one, context) => runExecStep(one, context, live),
        };
        this.#stepTimes.add(times);
        for (const part of this.#parts) part.stepStarted?.(step);
        let performed: Performed<TargetHost> | undefined;
        try {
          const client = step.user === undefined ? api : hosts?.apiClient(0, step.user);
          return (performed = await performLive(step, { ...stage, ...procedures, ...commands }, client));
        } catch (error) {
          this.#stepTimes.delete(times);
          throw error;
        } finally {
          times.endMillis = cluster.now;
          for (const part of this.#parts) part.stepEnded?.(step, performed);
        }
      },
      refreshRoles: () => this.#findLeader(cluster).then(() => this.#readObjects(cluster)),
      stepsEnded: () => this.#live.expectations.stepsEnded(cluster.now),
      guestHosts: (name) => (name === outsideHost ? [cluster.host(name)] : undefined),
      conditions: this.#live.expectations.conditions,
      haveResponded: () => [this.#services, ...this.#parts].every((part) => part?.haveResponded !== false),
      start,
      done,
    });
    this.#timeline = timeline;
    try {
      await Promise.race([timeline.run(), failed, watching]);
      this.#timelineEndMillis = cluster.now;
      for (const part of this.#parts) await Promise.race([part.timelineEnded?.(), failed]);
      await Promise.race([this.#settle(cluster, timeline), failed]);
      await this.#stopServices();
      for (const part of this.#parts) await Promise.race([part.conclude?.(), failed]);
    } finally {
      // Do this even after a failed step, or a revision that was not read yet would look lost.
      actors.close();
      await this.#readRemaining(cluster);
    }
  }

  #accessOf(cluster: TestHostCluster): LiveAccess {
    return {
      scenario: this.#scenario,
      cluster,
      api: cluster.apiClient(0),
      bus: this.#live.bus,
      containers: this.#live.containers,
      catchUp: () => this.#pollStatus(cluster).then(() => this.#readObjects(cluster)),
      directory: this.#directory,
      images: cluster.installed.images,
      disruptions: () => this.#timeline?.disruptions ?? [],
      faults: () => this.#timeline?.faults ?? [],
      steps: () => [...this.#stepTimes],
      notice: (text) => this.#notices.push(text),
    };
  }

  async #settle(cluster: LiveCluster, timeline: Timeline<TargetHost>): Promise<void> {
    const { expect } = this.#scenario;
    const { livenessMillis } = expect;
    if (livenessMillis !== undefined) {
      const core = healCore(cluster);
      this.#progress(`clearing faults on a majority: ${core.map(({ name }) => name).join(' ')}`);
      const stuck = await awaitProgress(cluster, core, livenessMillis);
      if (stuck !== undefined) this.#addViolation('liveness', stuck);
      healAllHosts(cluster);
    }
    await timeline.finish();
    this.#services?.extend();
    if (expect.checksEffects) await this.#awaitReaction(cluster, timeline);
    await this.#pollStatus(cluster);
    await this.#readObjects(cluster);
    const unmet = await this.#live.awaitFinals(() => this.#over);
    this.#violations.push(...(unmet ?? []), ...(await checkConverged(cluster, expect)));
    this.#hasConcluded = unmet !== undefined;
  }

  /** Waits until the objects are as new as the members' latest status, so that no condition holds on an older state. */
  async #readObjects({ view, members, agents }: LiveCluster): Promise<void> {
    if (agents.length === 0) return;
    const revision = Math.max(...members.map((member) => view.statusOf(member)?.revision ?? 0));
    const until = performance.now() + catchUp.millisMax;
    while (this.#live.revision < revision && !this.#over && performance.now() < until)
      await this.#platform.clock.sleep(catchUp.pollMillis);
  }

  /** Passes on what no status reports yet: the nodes that have lost their containers, and those that are paused. */
  #noteHosts(cluster: TestHostCluster): void {
    const { bus, containers } = this.#live;
    const off = cluster.agents.filter(({ hasPower }) => !hasPower).map(({ name }) => name);
    if (off.length > 0) containers.end(({ node }) => off.includes(node));
    const paused = cluster.agents
      .filter((host) => host.pausedUntilMillis > cluster.now)
      .map(({ name }) => name);
    if (paused.join() === bus.state.pausedNodes.join()) return;
    bus.state.pausedNodes = paused;
    bus.emit({ type: 'pauses-changed' });
  }

  async #stopServices(): Promise<void> {
    const services = this.#services;
    this.#services = undefined;
    // Clients that have not started would report their Services as missing.
    if (services === undefined || this.#settleMillis === undefined) return;
    this.#measured = { services: await services.stop() };
    this.#results.push({ clients: services.observedClients });
  }

  /**
   * Waits for the effects of the last step, and then for the Services. A fault that is still in effect gets a fixed time,
   * because real processes have no ground truth.
   */
  async #awaitReaction(cluster: LiveCluster, timeline: Timeline<TargetHost>): Promise<void> {
    const { file, lineAt, cluster: settings } = this.#scenario;
    const timing = timingOf[settings.timing];
    const mayEvict = this.#live.hasFinals && timeline.hasFaults();
    const evictionMillis = mayEvict ? detectionMillisOf(timing) + timing.controllers.evictionAfterMillis : 0;
    const millis = timeline.lastStepMillis + evictionMillis + quietMillis - cluster.now;
    if (millis > reactionMillisMax)
      this.#gaps.push(
        createGap({
          location: `${file}:${lineAt(['duration'])}`,
          subject: 'the run ended before the eviction of pods from a lost node',
          remedy: 'increase `duration`',
        }),
      );
    else {
      const last = timeline.disruptions.at(-1)?.step;
      const final = this.#scenario.timeline.at(-1);
      const isOngoing =
        (last !== undefined && last === final && last.action.isOperation !== true) ||
        (final?.action === exec && this.#services !== undefined);
      const mayEndEarly = cluster.agents.length > 0 && !timeline.hasFaults() && !isOngoing;
      const leastMillis = last === undefined ? 0 : timeline.lastStepMillis + propagationMillis;
      const isAtRest = (): boolean =>
        mayEndEarly && cluster.now >= leastMillis && whyUnsettled(this.#live.bus.state) === undefined;
      for (const until = cluster.now + millis; cluster.now < until && !isAtRest();)
        await this.#platform.clock.sleep(pollMillis);
    }
    const until = cluster.now + reactionMillisMax;
    // A rollout may be meant to stall, but the pods that a fault has stopped must return.
    const awaitsPods =
      this.#services !== undefined &&
      !timeline.hasFaults() &&
      [...this.#stepTimes].some(({ step }) => step.action === exec || step.action.isOperation !== true);
    const isUnsettled = (): boolean => awaitsPods && whyUnsettled(this.#live.bus.state) !== undefined;
    while ((this.#services?.hasOutage === true || isUnsettled()) && cluster.now < until)
      await this.#platform.clock.sleep(pollMillis);
    if (isUnsettled())
      this.#gaps.push(
        createGap({
          location: `${file}:${lineAt(['duration'])}`,
          subject: 'the run ended before the application had settled again',
          cause: must(whyUnsettled(this.#live.bus.state)).message,
          remedy: 'increase `duration`',
        }),
      );
    if (this.#services?.hasOutage === true)
      this.#gaps.push(
        createGap({
          location: `${file}:${lineAt(['duration'])}`,
          subject: 'the run ended during an outage',
          remedy: 'increase `duration`',
        }),
      );
  }

  #effects(
    checkers: readonly Checker[],
    skipped: readonly string[],
    measured: Pick<FinishedRun, 'readings' | 'bounds' | 'responses'>,
  ): readonly ItemEffect[] {
    const { effects = [], disruptions = [] } = this.#timeline ?? {};
    const { modes } = this.#scenario;
    const written = writtenEffects(this.#scenario, {
      checkers,
      disruptions,
      ...measured,
      ...this.#measured,
      assertionEffect: ({ path, condition }) =>
        this.#hasConcluded || path[0] === 'always'
          ? this.#live.expectations.effectOf(condition, this.#live.bus.state)
          : endedEarlyText,
    });
    // A scenario for both modes leaves these checkers to the simulation.
    return [
      ...effects,
      ...this.#results.flatMap((one) => one.effects ?? []),
      ...written.filter(({ name }) => !modes.includes('sim') || !skipped.includes(name)),
    ];
  }

  async #start(cluster: LiveCluster): Promise<void> {
    this.#progress(
      `starting ${[...cluster.members, ...cluster.agents].length} hosts; logs are in ${this.#directory}`,
    );
    await cluster.start();
    const { clock } = this.#platform;
    const startedAt = performance.now();
    while (!isReady(cluster) && !this.#over) {
      if (performance.now() - startedAt > startMillisMax) {
        throw new ScenarioError(
          `the members were not ready within ${startMillisMax} ms; see ${this.#directory}`,
        );
      }
      await this.#pollStatus(cluster);
      if (!isReady(cluster)) await clock.sleep(pollMillis);
    }
    if (this.#over) return;
    const credentials = this.#scenario.workload.auth === undefined ? {} : { credentials: auditor };
    for (const member of cluster.members) {
      const endpoints = [cluster.directAddress(member)];
      const reader = new GrpcEtcdClient(this.#platform, { endpoints, ...credentials });
      this.#readers.push(reader);
      this.#truth.follow(member.name, reader);
    }
  }

  /** Polls briefly until there is a leader, because responses and elections are slow on a busy machine. */
  async #findLeader(cluster: LiveCluster): Promise<void> {
    const startedAt = performance.now();
    for (;;) {
      await this.#pollStatus(cluster);
      if (cluster.view.leader() !== undefined || performance.now() - startedAt > findLeaderMillisMax) return;
      await this.#platform.clock.sleep(pollMillis);
    }
  }

  /** Polls the members continuously, so that elections are recorded even when no step needs the leader. */
  async #pollContinuously(cluster: LiveCluster): Promise<never> {
    for (;;) {
      await this.#platform.clock.sleep(statusIntervalMillis);
      if (this.#over) return await new Promise<never>(() => {});
      if (this.#hosts !== undefined) this.#noteHosts(this.#hosts);
      this.#live.bus.emit({ type: 'tick' });
      await this.#pollStatus(cluster);
    }
  }

  #pollStatus(cluster: LiveCluster): Promise<void> {
    // Polls overlap, so a response is compared only with those that arrived before its request.
    const earlier = new Map(this.#revisions);
    if (this.#leader?.member.isUp === false) this.#loseLeader();
    return cluster.view.refresh((member, { leader, term, revision }) => {
      this.#checkRevision(member, earlier.get(member) ?? 0, revision);
      this.#offlineChecker.noteRevision(revision);
      const [elected, last] = [cluster.view.memberOf(leader), this.#leader];
      if (member === last?.member && elected !== member && term >= last.term) this.#loseLeader();
      const election = `${term} ${leader}`;
      if (elected === undefined || this.#elected.has(election)) return;
      this.#elected.add(election);
      if (term > (last?.term ?? 0)) this.#leader = { member: elected, term };
      this.#offlineChecker.emit({ type: 'role-changed', member: leader, role: 'leader', term, leader });
    });
  }

  /** Records that the leader has stopped or stepped down, which counts as a change even if no member succeeds it. */
  #loseLeader(): void {
    this.#offlineChecker.emit({ type: 'member-stopped', member: must(this.#leader).member.id });
    this.#leader = undefined;
  }

  /** A member of a store serves only after it has caught up, so not even a restart may lower its revision. */
  #checkRevision(member: RealMember, earlier: number, revision: number): void {
    const { cluster, expect } = this.#scenario;
    if (cluster.agents !== undefined || !expect.always.includes('no-time-travel')) return;
    this.#revisions.set(member, revision);
    if (revision < earlier)
      this.#addViolation(
        'no-time-travel',
        `the revision of ${member.name} fell from ${earlier} to ${revision}`,
      );
  }

  /** Waits until every acknowledged revision has been read, then records each member's hash. */
  async #readRemaining(cluster: LiveCluster): Promise<void> {
    await this.#pollStatus(cluster);
    await this.#awaitHistory();
    for (const member of cluster.members.filter(({ isUp }) => isUp)) await this.#recordHash(member);
    // A write that was still in flight can have been observed in the meantime.
    this.#offlineChecker.close();
    await this.#awaitHistory();
  }

  async #awaitHistory(
    isRead = (): boolean => this.#offlineChecker.missing(this.#truth.revisions) === undefined,
  ): Promise<void> {
    const startedAt = performance.now();
    while (!isRead() && !this.#over) {
      if (performance.now() - startedAt > readRemainingMillisMax) break;
      await this.#platform.clock.sleep(pollMillis);
    }
  }

  async #recordHash(member: RealMember): Promise<void> {
    try {
      const { hash, revision, compactRevision } = await member.client.hashKv(0, readRemainingMillisMax);
      this.#offlineChecker.emit({ type: 'kv-hashed', member: member.id, hash, revision, compactRevision });
    } catch (error) {
      if (!(error instanceof Error && error.name === 'GrpcError')) throw error;
    }
  }

  /**
   * Runs the checkers. They are skipped if revisions are missing, which is expected if the run was cut short.
   */
  #check(checkers: readonly Checker[]): void {
    const { revisions } = this.#truth;
    const cutShort = this.#violations.some(({ checker }) =>
      ['crash', 'assertion', 'scenario', 'step-denied'].includes(checker),
    );
    const missing = this.#offlineChecker.missing(revisions);
    if (missing === undefined) this.#violations.push(...this.#offlineChecker.check(checkers, revisions));
    else if (!cutShort) {
      this.#addViolation(
        'no-lost-ack',
        `no member has revision ${missing}, although it or a later one was acknowledged; if it was compacted before it could be read, retain more revisions`,
      );
    }
  }

  #addViolation(checker: string, message: string, where?: string): void {
    const atMillis = this.#cluster?.now ?? 0;
    this.#violations.push({ checker, atMillis, message, ...(where === undefined ? {} : { where }) });
  }

  #progress(what: string): void {
    this.#options.onProgress?.(`${((this.#cluster?.now ?? 0) / 1000).toFixed(1)} s  ${what}`);
  }
}
