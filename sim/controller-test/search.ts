import { sum } from '../../src/base/lists.ts';
import { listOf } from '../../src/base/text.ts';
import { UserError } from '../../src/base/user-error.ts';
import { behaviourLines, type UnscriptedCall } from '../cluster/guests/unscripted-calls.ts';
import { Baseline, firstSeed, type RunSettings } from './baseline.ts';
import { Coverage, type FaultState } from './coverage.ts';
import type { ControllerTest } from '../scenario/controller-run/controller-test.ts';
import type { Executor } from '../scenario/controller-run/executor.ts';
import { changeTitle, explainFault } from './explain.ts';
import {
  majorGaps,
  minorGap,
  openSearchGaps,
  untriedFaults,
  untriedGaps,
  warningGap,
  type SearchGap,
} from './search-gaps.ts';
import {
  classifyGaps,
  decideOutcome,
  thresholdsOf,
  type FailFlags,
  type Severity,
} from '../search/fail-on.ts';
import { comparisonOf, errorOf, mayHaveSchedule, noticesOf, scheduleGaps, warningsOf } from './first-run.ts';
import { randomFaults, systematicFaults, type Strategy } from './generate-plans.ts';
import { faultText, type Plan } from '../scenario/controller-run/plan.ts';
import { symptomsOf } from '../scenario/controller-run/run-plan.ts';
import type { RunRecord, RunRequest } from '../scenario/controller-run/run-record.ts';
import { findRace } from './races.ts';
import type { DrydockViolation, Finding, SearchReport } from './search-report.ts';
import { shrinkFailure, withoutUnreached, type Failure } from './shrink-failure.ts';
import { signatureOf, type Symptom } from '../scenario/controller-run/state/symptom.ts';
import { isGapAccepted } from '../manifests/gap.ts';

export interface SearchOptions extends RunSettings, FailFlags {
  readonly strategies: readonly Strategy[];
  /** The seeds of the random plans. It may be endless. */
  readonly seeds: Iterable<number>;
  /** The number of `seeds`, unless it is endless. */
  readonly seedCount?: number;
  readonly failFast: boolean;
  readonly notices: readonly string[];
  /** The IDs of the gaps that the baseline accepts. */
  readonly accepted?: readonly string[];
  /** Reports whether the time budget is used up. */
  isOver(): boolean;
  /** Returns the commands that repeat a plan. */
  commandsFor(plan: Plan): Pick<Finding, 'replay' | 'view'>;
  onProgress(text: string): void;
  /** Returns the progress of the search that this one continues. It is called after the first runs. */
  loadProgress?(): SearchProgress | undefined;
  /** Returns the command that continues the search. */
  saveProgress?(progress: SearchProgress): string | undefined;
}

export interface SearchProgress {
  readonly states: Readonly<Record<string, FaultState>>;
  readonly tally: Tally;
  readonly notices: readonly string[];
  /** They are run again, so that the next report has their findings. */
  readonly failedPlans: readonly Plan[];
}

interface Tally {
  readonly runs: Record<Strategy, number>;
  /** The faults that happened, by the strategy of their run. */
  readonly happened: Partial<Record<Strategy, number>>;
  /** The random plans of which no fault happened. */
  emptyPlans: number;
}

interface PlannedRun {
  readonly strategy: Strategy;
  readonly plan: Plan;
}

/** A random plan follows this many systematic ones, so that a search that is cut short has its share. */
const randomEvery = 8;
const noticesMax = 100;

/** Searches for the bugs of one controller. */
export class Search {
  readonly #test: ControllerTest;
  readonly #executor: Executor;
  readonly #options: SearchOptions;
  readonly #baseline: Baseline;
  /** By the signature of the main symptom. */
  readonly #findings = new Map<string, Finding>();
  /** The first violation of each checker. */
  readonly #violations = new Map<string, DrydockViolation>();
  #tally: Tally = {
    runs: { crash: 0, stale: 0, hide: 0, interrupt: 0, random: 0 },
    happened: {},
    emptyPlans: 0,
  };
  readonly #unscripted = new Map<string, UnscriptedCall>();
  /** What was not tested, although more time would not help. */
  readonly #gaps: SearchGap[] = [];
  readonly #notices: string[];
  readonly #blockedChanges = new Set<number>();
  #first: RunRecord | undefined;
  #error: string | undefined;
  /** The signatures of the symptoms of fault-free runs. */
  readonly #usual = new Set<string>();
  /** Undefined unless a search has begun. */
  #coverage: Coverage | undefined;

  constructor(test: ControllerTest, executor: Executor, options: SearchOptions) {
    this.#test = test;
    this.#executor = executor;
    this.#options = options;
    this.#baseline = new Baseline(executor, options, test);
    this.#notices = [...options.notices];
  }

  async run(): Promise<SearchReport> {
    const first = await this.#runWithoutFaults();
    if (first === undefined) return this.#report();
    const { strategies, seeds } = this.#options;
    const earlier = this.#options.loadProgress?.();
    const systematic = systematicFaults(first, this.#test.defaults).filter(({ fault }) =>
      strategies.includes(fault as Strategy),
    );
    const coverage = (this.#coverage = new Coverage(systematic, earlier?.states));
    this.#options.onProgress(`the fault-free run gives ${systematic.length} systematic faults`);
    if (earlier !== undefined) await this.#resume(earlier);
    const random = this.#randomRuns(first, strategies.includes('random') ? seeds : []);
    // The fault-free runs may have used up the time, and a verdict without any crash would mean little.
    await this.#runAll(this.#sampleRuns(random), () => false);
    // A run ends at its first difference, which leaves its later faults for another round.
    while (coverage.pendingCount > 0 && !this.#isDone()) await this.#runAll(this.#systematicRuns(random));
    await this.#runAll(random);
    const { runs, happened } = this.#tally;
    const notices = [...this.#notices];
    if (runs.stale > 0 && happened.stale === undefined)
      this.#notices.push(
        'a stale API server had no effect, because the controller only makes consistent reads',
      );
    const unreached = coverage.select('unreached').map(faultText);
    if (unreached.length > 0)
      this.#gaps.push(minorGap(untriedFaults, `no run reached ${listOf(unreached, 3)}`));
    this.#gaps.push(...scheduleGaps(first, this.#test));
    const report = this.#report();
    const hasWorkLeft =
      coverage.pendingCount > 0 ||
      report.faults.some(({ kind, tried, total }) => kind === 'random' && tried < total) ||
      report.findings.some(({ isReduced }) => isReduced === false);
    if (!hasWorkLeft || !this.#options.isOver()) return report;
    const failedPlans = [...report.findings, ...report.drydockViolations].map(({ plan }) => plan);
    const progress = { states: coverage.states, tally: this.#tally, notices, failedPlans };
    return { ...report, continue: this.#options.saveProgress?.(progress) };
  }

  async #resume({ tally, notices, failedPlans }: SearchProgress): Promise<void> {
    this.#tally = tally;
    this.#addNotices(notices);
    for (const plan of failedPlans) {
      await this.#baseline.confirm(plan.seed);
      this.#addFaultFreeFindings();
      const request = this.#baseline.requestOf(plan, await this.#baseline.referenceFor(plan.changes));
      const record = await this.#executor.run(request);
      this.#addViolation(plan, record);
      const symptoms = symptomsOf(record, request).filter((one) => !this.#usual.has(signatureOf(one)));
      if (symptoms.length > 0) await this.#addShrunk({ plan, record, symptoms });
    }
  }

  /** Returns the request that repeats a plan. @throws UserError if the test does not work without faults */
  async requestFor(plan: Plan): Promise<RunRequest> {
    const first = await this.#runWithoutFaults();
    if (this.#error !== undefined) throw new UserError(this.#error, { exitCode: 2 });
    // If even the fault-free run does not end, there is no reference, and that run is the finding.
    if (first === undefined) return this.#baseline.requestOf(plan);
    await this.#baseline.confirm(plan.seed);
    const changes = plan.changes.filter((change) => this.#baseline.changes.includes(change));
    const reference = await this.#baseline.referenceFor(changes);
    if (reference !== undefined) return this.#baseline.requestOf({ ...plan, changes }, reference);
    throw new UserError(`the changes ${plan.changes.join(', ')} do not work without the others`, {
      exitCode: 2,
    });
  }

  /** Runs one plan instead of searching. @throws UserError */
  async replay(plan: Plan, onLog: (line: string) => void): Promise<SearchReport> {
    const request = await this.requestFor(plan);
    if (plan.faults.length === 0) this.#addFaultFreeFindings();
    const record = await this.#executor.run(request, onLog);
    this.#noteRefusals(record);
    const [fault, another] = plan.faults.map((one) => one.fault);
    const isSystematic = another === undefined && fault !== undefined && fault in this.#tally.runs;
    if (fault !== undefined)
      this.#count({ strategy: isSystematic ? (fault as Strategy) : 'random', plan }, record);
    this.#addViolation(plan, record);
    const symptoms = symptomsOf(record, request);
    if (symptoms.length > 0) this.#addFinding({ plan, record, symptoms });
    else if (record.error !== undefined) this.#error = record.error;
    else if (record.ineffective.length > 0)
      this.#gaps.push(
        minorGap(
          'plan',
          `no effect: ${record.ineffective.map((i) => faultText(plan.faults[i]!)).join(', ')}`,
        ),
      );
    return this.#report();
  }

  /** Returns the first run, unless it shows that no search is possible. */
  async #runWithoutFaults(): Promise<RunRecord | undefined> {
    const first = (this.#first = await this.#baseline.runFirst(mayHaveSchedule(this.#test)));
    this.#error = errorOf(first, this.#test);
    this.#noteRefusals(first);
    if (this.#error !== undefined) return undefined;
    this.#addNotices(this.#baseline.notices);
    this.#addNotices(noticesOf(first, this.#baseline.periodic));
    this.#addFaultFreeFindings();
    if (first.checkpoints.length < this.#baseline.changes.length) return undefined;
    await this.#baseline.calibrate();
    this.#addFaultFreeFindings();
    return first;
  }

  #noteRefusals({ checkpoints, notices, unscripted = [] }: RunRecord): void {
    for (const { change, isBlocked } of checkpoints) if (isBlocked) this.#blockedChanges.add(change);
    for (const call of unscripted)
      if (this.#unscripted.size < noticesMax) this.#unscripted.set(JSON.stringify(call), call);
    this.#addNotices(notices);
  }

  #addNotices(notices: Iterable<string>): void {
    const limit = this.#options.notices.length + noticesMax;
    for (const text of notices)
      if (this.#notices.length < limit && !this.#notices.includes(text)) this.#notices.push(text);
  }

  #addFaultFreeFindings(): void {
    for (const [seed, record] of this.#baseline.records) {
      this.#addViolation(this.#baseline.planOf([], seed), record);
      const symptoms = record.symptoms.filter((one) => !this.#usual.has(signatureOf(one)));
      for (const symptom of symptoms) this.#usual.add(signatureOf(symptom));
      if (symptoms.length > 0)
        this.#addFinding(withoutUnreached({ plan: this.#baseline.planOf([], seed), record, symptoms }));
    }
    // In real time, a run can also differ because the machine was slow.
    const race = this.#executor.isSimulated ? findRace(this.#baseline.records) : undefined;
    if (race === undefined) return;
    const { seed, change, symptoms } = race;
    const record = { ...this.#baseline.records.get(seed)!, change };
    this.#addFinding(withoutUnreached({ plan: this.#baseline.planOf([], seed), record, symptoms }));
  }

  *#randomRuns(first: RunRecord, seeds: Iterable<number>): Iterator<PlannedRun, void> {
    let earlierRuns = this.#tally.runs.random;
    for (const seed of seeds) {
      if (earlierRuns-- > 0) continue;
      const faults = randomFaults(first, seed, this.#executor.isSimulated);
      yield { strategy: 'random', plan: this.#baseline.planOf(faults, seed) };
    }
  }

  /** Yields the most promising run of each strategy. */
  *#sampleRuns(random: Iterator<PlannedRun, void>): Iterator<PlannedRun, void> {
    const sampled = new Set<Strategy>();
    for (const run of this.#nextRuns()) {
      if (!sampled.has(run.strategy)) yield run;
      sampled.add(run.strategy);
    }
    const { done, value } = random.next();
    if (done !== true) yield value;
  }

  *#systematicRuns(random: Iterator<PlannedRun, void>): Iterator<PlannedRun, void> {
    for (const [i, run] of this.#nextRuns().entries()) {
      yield run;
      if ((i + 1) % randomEvery !== 0) continue;
      const { done, value } = random.next();
      if (done !== true) yield value;
    }
  }

  #nextRuns(): readonly PlannedRun[] {
    return this.#coverage!.nextRuns().map((faults) => ({
      strategy: faults[0]!.fault as Strategy,
      plan: this.#baseline.planOf(faults, faults[0]!.unhurried ? firstSeed : undefined),
    }));
  }

  get #hasFailedFast(): boolean {
    return this.#options.failFast && this.#findings.size + this.#violations.size > 0;
  }

  #isDone(): boolean {
    return this.#hasFailedFast || this.#options.isOver();
  }

  /** Results are handled in the order of the plans, so that the report does not depend on the machine. */
  async #runAll(runs: Iterator<PlannedRun, void>, isOver = () => this.#options.isOver()): Promise<void> {
    const started: (PlannedRun & { readonly record: Promise<RunRecord> })[] = [];
    while (!this.#hasFailedFast) {
      while (started.length < 2 * this.#executor.concurrency - 1 && !isOver()) {
        const { done, value } = runs.next();
        if (done === true) break;
        if (!(await this.#baseline.prepare(value.plan))) {
          this.#coverage!.giveUp(value.plan.faults);
          continue;
        }
        const record = this.#executor.run(this.#baseline.requestOf(value.plan));
        // It is awaited later, or never if the search stops.
        record.catch(() => {});
        started.push({ ...value, record });
      }
      const next = started.shift();
      if (next === undefined) return;
      const record = await next.record;
      this.#count(next, record);
      this.#addViolation(next.plan, record);
      this.#noteRefusals(record);
      await this.#examine(next.plan, record);
      const total = sum(Object.values(this.#tally.runs));
      this.#options.onProgress(
        `${total} runs, ${this.#coverage!.pendingCount} systematic faults left, ${this.#findings.size} findings`,
      );
    }
  }

  #count({ strategy, plan }: PlannedRun, record: RunRecord): void {
    const { runs, happened } = this.#tally;
    runs[strategy]++;
    // A simulation that was aborted shows only that some fault has happened.
    const count =
      record.events.length === 0 && record.error === undefined
        ? 1
        : plan.faults.length - record.ineffective.length;
    if (count > 0) happened[strategy] = (happened[strategy] ?? 0) + count;
    else if (strategy === 'random') this.#tally.emptyPlans++;
    const hasEndedEarly =
      (record.error ?? record.violation) !== undefined || this.#newSymptomsOf(plan, record).length > 0;
    if (strategy !== 'random') this.#coverage?.add(plan.faults, record, hasEndedEarly);
  }

  /** A panic of a fault-free run may be in every run, and must not hide the other symptoms. */
  #newSymptomsOf(plan: Plan, record: RunRecord): readonly Symptom[] {
    return symptomsOf(record, this.#baseline.requestOf(plan)).filter(
      (one) => !this.#usual.has(signatureOf(one)),
    );
  }

  async #examine(plan: Plan, record: RunRecord): Promise<void> {
    const baseline = this.#baseline;
    let symptoms = this.#newSymptomsOf(plan, record);
    if (symptoms[0] === undefined) return;
    if (!this.#findings.has(signatureOf(symptoms[0]))) {
      await baseline.confirm(plan.seed);
      this.#addFaultFreeFindings();
      if (this.#newSymptomsOf(plan, record).length > 0) await this.#excludeLateActions(record.change);
      symptoms = this.#newSymptomsOf(plan, record);
    }
    if (symptoms[0] === undefined) return;
    const known = this.#findings.get(signatureOf(symptoms[0]));
    if (known !== undefined) {
      known.runs++;
      return;
    }
    await this.#addShrunk({ plan, record, symptoms });
  }

  async #addShrunk(found: Failure): Promise<void> {
    const failure = await shrinkFailure(found, this.#baseline, this.#executor, () => this.#options.isOver());
    this.#addFinding(failure, this.#executor.isSimulated ? undefined : await this.#failsAgain(failure));
  }

  /** A fault prolongs a run, so the run may show an action that the fault-free runs did not wait for. */
  async #excludeLateActions(change: number): Promise<void> {
    const longer = await this.#baseline.runLonger(change);
    const late = longer === undefined ? [] : this.#newSymptomsOf(this.#baseline.planOf([]), longer);
    for (const symptom of late) this.#usual.add(signatureOf(symptom));
    if (late[0] === undefined) return;
    this.#notices.push(
      `not reported, because it also happens in a longer run without faults: ${late[0].message}; raise --settle to test the changes after ${longer!.change}`,
    );
  }

  async #failsAgain({ plan }: Failure): Promise<boolean> {
    const request = this.#baseline.requestOf(plan, await this.#baseline.referenceFor(plan.changes));
    return symptomsOf(await this.#executor.run(request), request).length > 0;
  }

  #addFinding({ plan, record, symptoms, isReduced }: Failure, isReproduced?: boolean): void {
    const [main, ...otherSymptoms] = symptoms;
    const causes = plan.faults.map(
      (fault) => `in change ${fault.change}, ${explainFault(fault, record.events, this.#first!.events)}`,
    );
    this.#findings.set(signatureOf(main!), {
      ...main!,
      explanation: causes.length > 0 ? causes : ['it happens without any fault'],
      otherSymptoms,
      reconcileErrors: record.reconcileErrors
        .filter(({ change }) => change === record.change)
        .map(({ message }) => message),
      plan,
      runs: 1,
      ...(isReduced !== undefined && { isReduced }),
      ...(isReproduced !== undefined && { isReproduced }),
      ...this.#options.commandsFor(plan),
    });
  }

  #addViolation(plan: Plan, { violation }: RunRecord): void {
    if (violation !== undefined && !this.#violations.has(violation.checker))
      this.#violations.set(violation.checker, { ...violation, plan, ...this.#options.commandsFor(plan) });
  }

  #countFaults(): SearchReport['faults'] {
    const coverage = this.#coverage;
    if (coverage === undefined) return [];
    const { runs, emptyPlans } = this.#tally;
    const { strategies, seedCount = runs.random } = this.#options;
    return [...new Set(strategies)].map((kind) => {
      if (kind === 'random') return { kind, tried: runs.random - emptyPlans, total: seedCount - emptyPlans };
      const count = (...states: FaultState[]): number =>
        coverage.select(...states).filter(({ fault }) => fault === kind).length;
      const tried = count('happened');
      return { kind, tried, total: tried + count('shared', 'alone', 'unhurried', 'unreached') };
    });
  }

  #report(): SearchReport {
    const findings = [...this.#findings.values()];
    const { reference, periodic } = this.#baseline;
    const { noise, states = [] } = reference ?? {};
    const { masks = [], counts = [], fields = {} } = noise ?? {};
    const isCompared = (key: string): boolean =>
      states.some(({ objects }) => objects[key]?.isDerived === false);
    const { failOn, ignore, accepted = [] } = this.#options;
    const { runs, happened } = this.#tally;
    const injectedFaults = sum(Object.values(happened));
    const compared = reference && comparisonOf(this.#first!, reference, [...ignore, ...periodic]);
    const untested = this.#coverage === undefined ? [] : majorGaps(injectedFaults, compared!);
    const faults = this.#countFaults();
    const warnings = warningsOf(this.#first!);
    const drydockViolations = [...this.#violations.values()];
    const severities: Severity[] = warnings.map(() => 'warning');
    if (findings.length + drydockViolations.length > 0) severities.push('error');
    const gaps = [
      ...this.#gaps,
      ...blockedNotices(this.#blockedChanges).map((text) => minorGap('calls', text)),
    ];
    const all: readonly SearchGap[] = [
      ...untested,
      ...warnings.map(warningGap),
      ...gaps,
      ...untriedGaps(faults),
    ];
    const namedGaps = all.map((gap) =>
      isGapAccepted(gap, accepted) ? { ...gap, isAccepted: true as const } : gap,
    );
    const thresholds = thresholdsOf(this.#options);
    return {
      ...decideOutcome(severities, classifyGaps(openSearchGaps({ namedGaps })), thresholds),
      failOn: failOn ?? 'error',
      failOnGaps: thresholds.gaps,
      ...(this.#error !== undefined && { verdict: 'error', outcome: 'error', error: this.#error }),
      controller: this.#test.controller.program,
      changes: this.#test.changes.map(changeTitle),
      nodes: this.#baseline.nodes,
      findings,
      warnings,
      drydockViolations,
      faults,
      runs: { 'fault-free': this.#baseline.runs, ...runs },
      injectedFaults,
      happened,
      skippedFaults: sum(faults.map(({ kind, tried, total }) => (kind === 'random' ? 0 : total - tried))),
      comparedKinds: compared?.kinds ?? [],
      untested: untested.map(({ subject }) => subject),
      gaps: gaps.map(({ text }) => text),
      namedGaps,
      unusedBaseline: accepted.filter((id) => !all.some((gap) => gap.id === id)),
      behaviours: behaviourLines([...this.#unscripted.values()]).join('\n'),
      ignored: [
        ...masks.filter(isCompared).map((mask) => `the name of ${mask}`),
        ...counts.map((key) => `the existence of ${key}`),
        ...Object.entries(fields).flatMap(([key, paths]) => paths.map((path) => `${path} of ${key}`)),
      ],
      notices: [...blockedNotices(this.#blockedChanges), ...this.#notices],
    };
  }
}

function blockedNotices(changes: ReadonlySet<number>): readonly string[] {
  if (changes.size === 0) return [];
  const numbers = [...changes].toSorted((a, b) => a - b).join(', ');
  return [
    `only deletions are compared where reconciles keep failing at a call that is not simulated: after change ${numbers}`,
  ];
}
