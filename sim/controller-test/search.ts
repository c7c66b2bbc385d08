import { UserError } from '../../src/base/user-error.ts';
import { Baseline, firstSeed, type RunSettings } from './baseline.ts';
import type { ControllerTest } from './controller-test.ts';
import type { Executor } from './executor.ts';
import { changeTitle, explainFault } from './explain.ts';
import { randomFaults, systematicFaults, type Strategy } from './generate-plans.ts';
import type { Plan } from './plan.ts';
import { symptomsOf } from './run/run-plan.ts';
import type { RunRecord, RunRequest } from './run/run-record.ts';
import type { Finding, SearchReport } from './search-report.ts';
import { shrinkFailure, type Failure } from './shrink-failure.ts';
import { signatureOf } from './state/symptom.ts';

export interface SearchOptions extends RunSettings {
  readonly strategies: readonly Strategy[];
  /** The seeds of the random plans. It may be endless. */
  readonly seeds: Iterable<number>;
  readonly failFast: boolean;
  readonly notices: readonly string[];
  /** Reports whether the time budget is used up. */
  isOver(): boolean;
  /** Returns the commands that repeat a plan. */
  commandsFor(plan: Plan): Pick<Finding, 'replay' | 'view'>;
  onProgress(text: string): void;
}

/** One plan in this many is random, so that a search that is cut short has some. */
const randomEvery = 10;
const logLinesShownMax = 10;

/** Searches for the bugs of one controller. */
export class Search {
  readonly #test: ControllerTest;
  readonly #executor: Executor;
  readonly #options: SearchOptions;
  readonly #baseline: Baseline;
  /** By the signature of the main symptom. */
  readonly #findings = new Map<string, Finding>();
  readonly #runs: Record<Strategy, number> = { crash: 0, stale: 0, hide: 0, interrupt: 0, random: 0 };
  readonly #notices: string[];
  #first: RunRecord | undefined;
  #error: string | undefined;
  #ineffectiveRuns = 0;
  #skippedPlans = 0;

  constructor(test: ControllerTest, executor: Executor, options: SearchOptions) {
    this.#test = test;
    this.#executor = executor;
    this.#options = options;
    this.#baseline = new Baseline(executor, options, test.changes.length);
    this.#notices = [...options.notices];
  }

  async run(): Promise<SearchReport> {
    const first = await this.#runWithoutFaults();
    if (first === undefined) return this.#report();
    const systematic = systematicFaults(first).filter(({ fault }) =>
      this.#options.strategies.includes(fault as Strategy),
    );
    this.#skippedPlans = systematic.length;
    this.#options.onProgress(`the fault-free run gives ${systematic.length} systematic plans`);
    // Results are handled in the order of the plans, so that the report does not depend on the machine.
    const started: { strategy: Strategy; plan: Plan; record: Promise<RunRecord> }[] = [];
    const plans = this.#plans(first, systematic);
    let staleRuns = 0;
    while (!(this.#options.failFast && this.#findings.size > 0)) {
      while (started.length < 2 * this.#executor.concurrency - 1 && !this.#options.isOver()) {
        const { done, value } = plans.next();
        if (done === true) break;
        const record = this.#executor.run(this.#baseline.requestOf(value.plan));
        // It is awaited later, or never if the search stops.
        record.catch(() => {});
        started.push({ ...value, record });
      }
      const next = started.shift();
      if (next === undefined) break;
      const { strategy, plan } = next;
      const record = await next.record;
      this.#runs[strategy]++;
      if (strategy !== 'random') this.#skippedPlans--;
      if (strategy === 'stale' && record.isEffective) staleRuns++;
      await this.#examine(plan, record);
      const total = Object.values(this.#runs).reduce((sum, count) => sum + count);
      this.#options.onProgress(
        `${total} runs, ${this.#skippedPlans} systematic plans left, ${this.#findings.size} findings`,
      );
    }
    if (this.#runs.stale > 0 && staleRuns === 0)
      this.#notices.push(
        'a stale API server had no effect, because the controller only makes consistent reads',
      );
    if (this.#skippedPlans > 0 && this.#options.isOver())
      this.#notices.push(
        `the time ran out before ${this.#skippedPlans} systematic plans; raise --minutes to run them`,
      );
    return this.#report();
  }

  /** Returns the request that repeats a plan. @throws UserError if the test does not work without faults */
  async requestFor(plan: Plan): Promise<RunRequest> {
    const first = await this.#runWithoutFaults();
    if (this.#error !== undefined) throw new UserError(this.#error, { exitCode: 2 });
    // If even the fault-free run does not end, there is no reference, and that run is the finding.
    if (first === undefined) return this.#baseline.requestOf(plan);
    await this.#baseline.confirm(plan.seed);
    const reference = await this.#baseline.referenceFor(plan.changes);
    if (reference !== undefined) return this.#baseline.requestOf(plan, reference);
    throw new UserError(`the changes ${plan.changes.join(', ')} do not work without the others`, {
      exitCode: 2,
    });
  }

  /** Runs one plan instead of searching. @throws UserError */
  async replay(plan: Plan, onLog: (line: string) => void): Promise<SearchReport> {
    const request = await this.requestFor(plan);
    const record = await this.#executor.run(request, onLog);
    const [fault, another] = plan.faults.map((one) => one.fault);
    if (fault !== undefined)
      this.#runs[another === undefined && fault in this.#runs ? (fault as Strategy) : 'random']++;
    const symptoms = symptomsOf(record, request);
    if (symptoms.length > 0) this.#addFinding({ plan, record, symptoms });
    else if (record.error !== undefined) this.#error = record.error;
    else if (!record.isEffective) this.#ineffectiveRuns++;
    return this.#report();
  }

  /** Returns the first run, unless it shows that no search is possible. */
  async #runWithoutFaults(): Promise<RunRecord | undefined> {
    const first = (this.#first = await this.#baseline.runFirst());
    const denials = first.denials.filter((denial) => !denial.includes('resource "events"'));
    const error = errorOf(first, denials, this.#test);
    if (error !== undefined) {
      const log = denials.length > 0 ? [] : first.log.slice(-logLinesShownMax).map((line) => `  ${line}`);
      this.#error = [error, ...(log.length > 0 ? ['The end of its output:', ...log] : [])].join('\n');
      return undefined;
    }
    if (first.denials.length > 0)
      this.#notices.push(`RBAC denies events: the controller ${first.denials[0]}`);
    if (first.unschedulable.length > 0)
      this.#notices.push(`even without faults, no node can take ${first.unschedulable[0]}`);
    const stuck = first.checkpoints
      .flatMap(({ objects }) => objects)
      .find(({ fields }) => 'metadata.deletionTimestamp' in fields);
    if (stuck !== undefined) this.#notices.push(`even without faults, ${stuck.key} stays terminating`);
    if (first.symptoms.length > 0)
      this.#addFinding({
        plan: this.#baseline.planOf([], firstSeed),
        record: first,
        symptoms: first.symptoms,
      });
    if (first.checkpoints.length < this.#test.changes.length) return undefined;
    await this.#baseline.calibrate();
    return first;
  }

  *#plans(first: RunRecord, systematic: Plan['faults']): Generator<{ strategy: Strategy; plan: Plan }, void> {
    const { strategies, seeds } = this.#options;
    const left = (strategies.includes('random') ? seeds : [])[Symbol.iterator]();
    for (let i = 0; ; i++) {
      const fault = systematic[i];
      if (fault !== undefined)
        yield { strategy: fault.fault as Strategy, plan: this.#baseline.planOf([fault]) };
      if (fault !== undefined && (i + 1) % randomEvery !== 0) continue;
      const { done, value: seed } = left.next();
      if (done !== true)
        yield {
          strategy: 'random',
          plan: this.#baseline.planOf(randomFaults(first, seed, this.#executor.isSimulated), seed),
        };
      else if (fault === undefined) return;
    }
  }

  async #examine(plan: Plan, record: RunRecord): Promise<void> {
    const baseline = this.#baseline;
    // A panic of the fault-free run is in every run, and must not hide the other symptoms.
    const usual = new Set(this.#first!.symptoms.map(signatureOf));
    const symptomsNow = () =>
      symptomsOf(record, baseline.requestOf(plan)).filter((one) => !usual.has(signatureOf(one)));
    let symptoms = symptomsNow();
    if (symptoms[0] === undefined && (!record.isEffective || record.error !== undefined))
      this.#ineffectiveRuns++;
    if (symptoms[0] === undefined) return;
    if (!this.#findings.has(signatureOf(symptoms[0]))) {
      await baseline.confirm(plan.seed);
      symptoms = symptomsNow();
    }
    if (symptoms[0] === undefined) return;
    const known = this.#findings.get(signatureOf(symptoms[0]));
    if (known !== undefined) {
      known.runs++;
      return;
    }
    const failure = await shrinkFailure({ plan, record, symptoms }, baseline, this.#executor, () =>
      this.#options.isOver(),
    );
    this.#addFinding(failure, this.#executor.isSimulated ? undefined : await this.#failsAgain(failure));
  }

  async #failsAgain({ plan }: Failure): Promise<boolean> {
    const request = this.#baseline.requestOf(plan, await this.#baseline.referenceFor(plan.changes));
    return symptomsOf(await this.#executor.run(request), request).length > 0;
  }

  #addFinding({ plan, record, symptoms }: Failure, isReproduced?: boolean): void {
    const [main, ...otherSymptoms] = symptoms;
    const causes = plan.faults.map(
      (fault) => `in change ${fault.change}, ${explainFault(fault, record.events, this.#first!.events)}`,
    );
    this.#findings.set(signatureOf(main!), {
      ...main!,
      explanation: causes.length > 0 ? causes : ['it happens without any fault'],
      otherSymptoms,
      plan,
      runs: 1,
      ...(isReproduced !== undefined && { isReproduced }),
      ...this.#options.commandsFor(plan),
    });
  }

  #report(): SearchReport {
    const findings = [...this.#findings.values()];
    const { masks = [], counts = [], fields = {} } = this.#baseline.reference?.noise ?? {};
    return {
      verdict: this.#error !== undefined ? 'error' : findings.length > 0 ? 'failed' : 'passed',
      ...(this.#error !== undefined && { error: this.#error }),
      controller: this.#test.controller.program,
      changes: this.#test.changes.map(changeTitle),
      nodes: this.#baseline.nodes,
      findings,
      runs: { 'fault-free': this.#baseline.runs, ...this.#runs },
      ineffectiveRuns: this.#ineffectiveRuns,
      skippedPlans: this.#skippedPlans,
      ignored: [
        ...masks.map((mask) => `the name of ${mask}`),
        ...counts.map((key) => `the existence of ${key}`),
        ...Object.entries(fields).flatMap(([key, paths]) => paths.map((path) => `${path} of ${key}`)),
      ],
      notices: this.#notices,
    };
  }
}

/** Returns why the fault-free run cannot serve as the reference. A panic or a loop is a finding instead. */
function errorOf(
  first: RunRecord,
  denials: readonly string[],
  { controller }: ControllerTest,
): string | undefined {
  if (denials.length > 0) {
    const header = `RBAC denies requests of ServiceAccount ${controller.serviceAccount}; add these permissions to its roles:`;
    return [header, ...denials.map((denial) => `  ${denial}`)].join('\n');
  }
  if (first.error !== undefined) return `even without faults, ${first.error}`;
  if (first.symptoms.length > 0) return undefined;
  if (first.exits.length > 0) return `even without faults, the controller exits with code ${first.exits[0]}`;
  if (first.events.some(({ isByController }) => isByController)) return undefined;
  return 'the controller wrote nothing in response to the changes, so there is nothing to test; check that it watches their kinds and namespaces';
}
