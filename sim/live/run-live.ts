import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { ScenarioError } from '../actions/action.ts';
import type { GroundHost } from '../actions/fault-target.ts';
import { judgesOf } from '../checkers/bounds.ts';
import type { Checker, Violation } from '../cluster/observations.ts';
import { Hindsight } from '../checkers/offline/offline-checker.ts';
import { judgesForReal } from '../checkers/offline/supported-checkers.ts';
import { LiveObjects } from '../checkers/offline/live-objects.ts';
import { TrueRevisions } from '../checkers/offline/history-collector.ts';
import { createObjects } from '../scenario/create-objects.ts';
import type { Scenario } from '../scenario/scenario.ts';
import { Timeline } from '../core/timeline.ts';
import { auditor } from '../workloads/auth-workload.ts';
import type { StoreConnection } from '../workloads/workload.ts';
import { GrpcEtcdClient } from '../../src/etcd/client/grpc-client.ts';
import { ConsoleLogger } from '../../src/platform/os/console-logger.ts';
import { createOsPlatform } from '../../src/platform/os/os-platform.ts';
import type { Platform } from '../../src/platform/platform.ts';
import { UserError } from '../../src/base/user-error.ts';
import { scriptPath } from '../../src/host/program.ts';
import { missingForHosts } from './test-hosts/test-hosts.ts';
import { openSite } from './open-live-cluster.ts';
import { performForReal } from './perform-live.ts';
import { RealActors } from './real-actors.ts';
import { awaitFinals, awaitProgress, healCore, healEveryone } from './real-liveness.ts';
import { violationOf, type RealReport } from './real-report.ts';
import type { RealMember, RealSite } from './live-cluster.ts';

export interface RealOptions {
  readonly seed: number;
  /** The program and leading arguments of drydock. Defaults to this build. */
  readonly drydock?: readonly string[];
  /** The command that accepts etcd's flags, for scenarios with only a store. Defaults to `drydock etcd`. */
  readonly command?: readonly string[];
  /** Receives every log line of every process. */
  readonly onLog?: (line: string) => void;
  /** Receives progress messages. */
  readonly onProgress?: (line: string) => void;
  /** Wraps the workload's store clients. Tests inject bugs here to verify that the checkers find them. */
  readonly storeClient?: (etcd: StoreConnection) => StoreConnection;
}

const startMillisMax = 60_000;
const lookEveryMillis = 100;
const findLeaderMillisMax = 2000;
const readUpMillisMax = 20_000;
const pollMillis = 50;

/**
 * Runs a scenario on this machine in real time and checks the result. Store members run as plain processes,
 * and servers and agents run on test hosts.
 *
 * @throws UserError with exit code 2 and a remedy if test hosts are needed but unavailable
 */
export async function playForReal(scenario: Scenario, options: RealOptions): Promise<RealReport> {
  const missing = scenario.cluster.agents === undefined ? undefined : missingForHosts();
  if (missing !== undefined)
    throw new UserError(`cannot run ${scenario.file} on this machine: ${missing}`, { exitCode: 2 });
  const run = new RealRun(scenario, options);
  return run.play();
}

class RealRun {
  readonly #scenario: Scenario;
  readonly #options: RealOptions;
  readonly #platform: Platform;
  readonly #folder = mkdtempSync(join(tmpdir(), 'drydock-real-'));
  readonly #violations: Violation[] = [];
  readonly #steps = new Map<string, number>();
  readonly #elected = new Set<string>();
  readonly #hindsight = new Hindsight(() => this.#ground?.now ?? 0);
  readonly #live: LiveObjects;
  readonly #truth: TrueRevisions;
  readonly #readers: GrpcEtcdClient[] = [];
  readonly #ended: Promise<void>;
  #endEarly: () => void = () => {};
  #ground: RealSite | undefined;
  #over = false;

  constructor(scenario: Scenario, options: RealOptions) {
    this.#scenario = scenario;
    this.#options = options;
    this.#platform = createOsPlatform({
      hostname: 'operator',
      logger: new ConsoleLogger({ level: 'warn', write: (line) => options.onLog?.(line.trimEnd()) }),
    });
    this.#ended = new Promise((resolve) => {
      this.#endEarly = resolve;
    });
    this.#live = new LiveObjects(scenario);
    this.#truth = new TrueRevisions(
      this.#platform.clock,
      (message) => this.#found('no-lost-ack', message),
      (revision, events) => {
        this.#hindsight.read(revision);
        this.#live.read(revision, events);
      },
    );
  }

  async play(): Promise<RealReport> {
    const { seed, drydock = [process.execPath, scriptPath('drydock')], command, onLog } = this.#options;
    const { expect } = this.#scenario;
    const startedAt = performance.now();
    const { site: ground, notes } = await openSite(this.#platform, this.#scenario, {
      seed,
      drydock,
      etcd: command ?? [...drydock, 'etcd'],
      folder: this.#folder,
      onLog: onLog ?? (() => {}),
      onEnded: (host, how) => {
        this.#found('crash', `${host} ${how}`, host);
        this.#endEarly();
      },
    });
    this.#ground = ground;
    // Make sure that child processes do not outlive this one, however it exits.
    const killAll = (): void => void ground.close();
    process.once('exit', killAll);
    const { judges, notJudged } = judgesForReal(expect.always);
    let playedMillis = 0;
    try {
      await Promise.race([this.#run(ground), this.#ended]);
      playedMillis = ground.now;
    } catch (error) {
      this.#violations.push(violationOf(error, ground.now));
    } finally {
      this.#over = true;
      this.#hindsight.close();
      this.#truth.close();
      for (const reader of this.#readers) reader.close();
      await ground.close();
      process.off('exit', killAll);
    }
    this.#say('judging');
    this.#judge([...judges, ...judgesOf(expect.bounds)]);
    const violations = this.#violations
      .map((violation) => ({ ...violation, message: ground.view.withNames(violation.message) }))
      .toSorted((a, b) => a.atMillis - b.atMillis);
    const passed = violations.length === 0;
    if (passed) rmSync(this.#folder, { recursive: true, force: true });
    return {
      mode: 'real',
      scenario: this.#scenario.name,
      seed,
      verdict: passed ? 'passed' : 'failed',
      violations,
      simulatedMillis: playedMillis || ground.now,
      events: this.#hindsight.count,
      traceHash: '',
      steps: Object.fromEntries(this.#steps),
      faults: Object.fromEntries(ground.hits.counts),
      points: {},
      branches: {},
      probes: {},
      realMillis: performance.now() - startedAt,
      notJudged,
      notes,
      ...(passed ? {} : { folder: this.#folder }),
    };
  }

  /**
   * Runs the timeline, checks that a healthy majority makes progress, and then clears all faults, as the
   * simulator does.
   */
  async #run(ground: RealSite): Promise<void> {
    const scenario = this.#scenario;
    await this.#start(ground);
    if (this.#over) return;
    const actors = new RealActors(ground, this.#hindsight, {
      durationMillis: scenario.durationMillis,
      storeClient: this.#options.storeClient ?? ((etcd) => etcd),
    });
    const failed = actors.boot(scenario.workload);
    const api = ground.apiClient(0);
    const { clock } = this.#platform;
    const watching = this.#keepLooking(ground);
    const timeline = new Timeline<GroundHost>(this.#platform, {
      scenario,
      world: ground,
      cluster: ground,
      perform: (step, stage) => performForReal(step, stage, api),
      refreshRoles: () => this.#findLeader(ground),
      conditions: this.#live.conditions,
      done: (action, hosts) => {
        this.#steps.set(action, (this.#steps.get(action) ?? 0) + 1);
        this.#say([action, ...hosts.map(({ name }) => name)].join(' '));
      },
    });
    const played = async (): Promise<void> => {
      const { objects } = scenario;
      if (api !== undefined) await createObjects(objects, { api, sleep: (millis) => clock.sleep(millis) });
      await timeline.run();
    };
    try {
      await Promise.race([played(), failed, watching]);
      await this.#settle(ground);
    } finally {
      // Do this even after a failed step, or a revision that was not read yet would look lost.
      actors.close();
      await this.#readUp(ground);
    }
  }

  async #settle(ground: RealSite): Promise<void> {
    const { expect } = this.#scenario;
    const { livenessMillis } = expect;
    if (livenessMillis !== undefined) {
      const core = healCore(ground);
      this.#say(`clearing faults on a majority: ${core.map(({ name }) => name).join(' ')}`);
      const stuck = await awaitProgress(ground, core, livenessMillis);
      if (stuck !== undefined) this.#found('liveness', stuck);
      healEveryone(ground);
    }
    this.#violations.push(...(await awaitFinals(ground, expect, this.#live.finals)));
  }

  async #start(ground: RealSite): Promise<void> {
    this.#say(`starting ${[...ground.members, ...ground.agents].length} hosts; logs are in ${this.#folder}`);
    await ground.start();
    const { clock } = this.#platform;
    const startedAt = performance.now();
    const ready = (): boolean =>
      ground.view.leader() !== undefined &&
      ground.members.every((member) => ground.view.statusOf(member) !== undefined);
    while (!ready() && !this.#over) {
      if (performance.now() - startedAt > startMillisMax) {
        throw new ScenarioError(
          `the members were not ready within ${startMillisMax} ms; see ${this.#folder}`,
        );
      }
      await clock.sleep(pollMillis);
      await this.#look(ground);
    }
    if (this.#over) return;
    ground.begin();
    const credentials = this.#scenario.workload.auth === undefined ? {} : { credentials: auditor };
    for (const member of ground.members) {
      const endpoints = [ground.directAddress(member)];
      const reader = new GrpcEtcdClient(this.#platform, { endpoints, ...credentials });
      this.#readers.push(reader);
      this.#truth.follow(member.name, reader);
    }
    this.#say('run started');
  }

  /** Polls briefly until there is a leader, because responses and elections are slow on a busy machine. */
  async #findLeader(ground: RealSite): Promise<void> {
    const startedAt = performance.now();
    for (;;) {
      await this.#look(ground);
      if (ground.view.leader() !== undefined || performance.now() - startedAt > findLeaderMillisMax) return;
      await this.#platform.clock.sleep(pollMillis);
    }
  }

  /** Polls the members continuously, so that elections are recorded even when no step needs the leader. */
  async #keepLooking(ground: RealSite): Promise<never> {
    for (;;) {
      await this.#platform.clock.sleep(lookEveryMillis);
      if (this.#over) return await new Promise<never>(() => {});
      await this.#look(ground);
    }
  }

  #look(ground: RealSite): Promise<void> {
    return ground.view.look((_member, { leader, term, revision }) => {
      this.#hindsight.know(revision);
      const election = `${term} ${leader}`;
      if (ground.view.memberOf(leader) === undefined || this.#elected.has(election)) return;
      this.#elected.add(election);
      this.#hindsight.emit({ type: 'role-changed', member: leader, role: 'leader', term, leader });
    });
  }

  /** Waits until every acknowledged revision has been read, then records each member's hash. */
  async #readUp(ground: RealSite): Promise<void> {
    await this.#look(ground);
    const { revisions } = this.#truth;
    const startedAt = performance.now();
    while (this.#hindsight.missing(revisions) !== undefined) {
      if (performance.now() - startedAt > readUpMillisMax) break;
      await this.#platform.clock.sleep(pollMillis);
    }
    for (const member of ground.members.filter(({ isUp }) => isUp)) await this.#tellHash(member);
  }

  async #tellHash(member: RealMember): Promise<void> {
    try {
      const { hash, revision, compactRevision } = await member.client.hashKv(0, readUpMillisMax);
      this.#hindsight.emit({ type: 'kv-hashed', member: member.id, hash, revision, compactRevision });
    } catch (error) {
      if (!(error instanceof Error && error.name === 'GrpcError')) throw error;
    }
  }

  /**
   * Runs the checkers. They are skipped if revisions are missing, which is expected if the run was cut short.
   */
  #judge(judges: readonly Checker[]): void {
    const { revisions } = this.#truth;
    const cutShort = this.#violations.some(({ checker }) => checker === 'crash' || checker === 'assertion');
    const missing = this.#hindsight.missing(revisions);
    if (missing === undefined) this.#violations.push(...this.#hindsight.judge(judges, revisions));
    else if (!cutShort) {
      this.#found(
        'no-lost-ack',
        `no member has revision ${missing}, although it or a later one was acknowledged; if it was compacted before it could be read, retain more revisions`,
      );
    }
  }

  #found(checker: string, message: string, where?: string): void {
    const atMillis = this.#ground?.now ?? 0;
    this.#violations.push({ checker, atMillis, message, ...(where === undefined ? {} : { where }) });
  }

  #say(what: string): void {
    this.#options.onProgress?.(`${((this.#ground?.now ?? 0) / 1000).toFixed(1)} s  ${what}`);
  }
}
