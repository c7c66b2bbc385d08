import { neverAnsweredName } from '../checks/metrics/check-bounds.ts';
import type { ApplicationReport, Cause, DamageReason, Diagnosis } from '../cluster/service-report.ts';
import { targetLabel } from '../checks/availability/service-workload.ts';
import { workloadId } from '../cluster/containers/behaviour.ts';
import { durationMillis } from '../cluster/input/schema.ts';
import type { Violation } from '../cluster/observations.ts';
import type { PodProblem } from '../cluster/pod-problems.ts';
import type { SimulationReport } from '../scenario/report.ts';
import { recoveryName, zonesOf } from './application-scenario.ts';
import type { FaultKind, TestSettings } from './application.ts';
import { cronMinutesOf, isLongRunning } from './exposure.ts';
import { withBlockedStages } from './input-checks/sync-waves.ts';
import type { TestPlan } from './plan-application.ts';
import { compareStrings } from '../../src/base/order.ts';
import { downtimes } from './trial-steps.ts';
import { defaultSeeds, startsJobs, trialOf, trialText, whyInapplicable, type Origin } from './trials.ts';
import { HealthSummary, type HealthResult } from './health-summary.ts';
import {
  classifyGaps,
  decideOutcome,
  reaches,
  thresholdsOf,
  type FailFlags,
  type FailLevel,
  type GapLevel,
  type Outcome,
} from '../search/fail-on.ts';
import { accepts, hasId, type Baseline } from './findings/baseline.ts';
import { isAdvisoryFault } from './findings/classify.ts';
import { allAssumptions, testGap, untestedOf, type TestGap, type Untested } from './findings/coverage.ts';
import type { Finding } from './findings/finding.ts';
import { undecidedGaps } from './findings/undecided.ts';
import { locate } from './findings/locate.ts';
import { causeFindings, findingOf, mergeFindings, withoutConsequences } from './findings/run-findings.ts';
import {
  coverageOf,
  idleFaults,
  isOfCopy,
  workloadLabel,
  type Coverage,
} from './findings/workload-coverage.ts';
import type { PlannedGroup } from './groups/plan-groups.ts';
import type { RunResult } from './remedies/verify.ts';
import { ServiceSummary, unmeasured, type Limits, type ServiceResult } from './service-summary.ts';
import { isGapAccepted } from '../manifests/gap.ts';

/** Which findings fail the test. */
export interface Gate extends FailFlags {
  readonly baseline: Baseline;
}

export type RunReport = Pick<
  SimulationReport,
  'seed' | 'violations' | keyof ApplicationReport | 'podProblems' | 'steps' | 'stepNotices'
>;

export interface GroupResult {
  readonly name: string;
  readonly outcome: TestReport['outcome'];
  /** The IDs of its workloads and findings. */
  readonly workloads: readonly string[];
  readonly findings: readonly string[];
  /** Whether all its runs came from the cache. */
  readonly isCached: boolean;
}

/** The application did not start or did not recover, or an operation damaged it. */
interface Problem extends Origin {
  readonly type: 'start' | 'recovery' | DamageReason;
  /** Set for the damage of an operation. */
  readonly diagnosis?: Diagnosis;
  readonly message: string;
  readonly pods: readonly PodProblem[];
}

interface ChangeSummary {
  readonly since: string;
  /** The deleted workloads, releases, routes and claims, as `Kind namespace/name`. */
  readonly deleted: readonly string[];
  /** The number of workloads that were not tested, because the change does not affect them. */
  readonly unchanged: number;
  /** The number of releases and custom resources whose workloads are unknown, and so may have changed. */
  readonly unsimulated: number;
}

/** The result of `drydock sim test`. It does not depend on the order in which runs finish. */
export interface TestReport extends Omit<HealthResult, 'notTested'> {
  /** `failed` if the exit code is 1. */
  readonly verdict: 'passed' | 'failed';
  /** The verdict, or `incomplete` if `untested` has a gap and nothing reaches `failOn`. */
  readonly outcome: Outcome;
  readonly failOn: FailLevel;
  readonly failOnGaps: GapLevel;
  /** Present if open gaps fail the test. It is the command that accepts them. */
  readonly accept?: string;
  /** Set with `--since`. */
  readonly change?: ChangeSummary;
  readonly coverage: Coverage;
  readonly groups: readonly GroupResult[];
  /** The worst first. */
  readonly findings: readonly Finding[];
  /** Set if remedies were tried. `remaining` has the findings of the test with all verified patches. */
  readonly verification?: {
    readonly rounds: number;
    readonly verified: number;
    readonly followUps: readonly Finding[];
    readonly remaining: readonly Pick<Finding, 'id' | 'severity'>[];
  };
  /** The IDs in the baseline that no finding or gap has, or with `--since` those of other changes. */
  readonly unusedBaseline: readonly string[];
  readonly untested: readonly Untested[];
  readonly seeds: number;
  /** The number of runs of each kind of fault. */
  readonly faults: Readonly<Partial<Record<FaultKind, number>>>;
  /** The number of runs with a lean control plane, which test neither Raft nor the store's disk. */
  readonly leanRuns: number;
  /** The kinds of fault that cannot affect the application. */
  readonly skipped: TestPlan['skipped'];
  readonly assumptions: TestPlan['assumptions'];
  readonly cluster: {
    readonly nodes: number;
    readonly zones: readonly string[];
    readonly failover: TestSettings['failover'];
    readonly nodeDowntimeMillis: number;
  };
  readonly limits: Limits;
  readonly services: readonly ServiceResult[];
  readonly problems: readonly Problem[];
  /** Violations of drydock's own guarantees, which the application did not cause. One for each checker. */
  readonly drydockViolations: readonly (Violation & Origin)[];
  readonly notices: readonly string[];
}

const boundNames = new Set([
  'availability',
  'longest-outage',
  'lost-requests',
  'longest-downtime',
  'health',
  neverAnsweredName,
]);

/** A notice of one of these actions means that a part of a fault was left out. */
const faultActions = new Set(['fail-in-turn', 'upgrade-nodes', 'take-down', 'chaos']);

/** These faults can reach a workload whose pods all stay ready. */
const indirectFaults = new Set<FaultKind>(['chaos', 'dependency', 'registry', 'spot']);

/** Reports whether a violation is drydock's fault, and not the application's. */
export function isDrydockViolation({ checker, diagnosis }: Violation): boolean {
  return diagnosis === undefined && ![...boundNames, 'scenario', recoveryName].includes(checker);
}

/** Returns the gaps that make a test incomplete. */
export function openGaps({ untested }: Pick<TestReport, 'untested'>): readonly TestGap[] {
  return untested.filter((one): one is TestGap => one.isGap && one.isAccepted !== true);
}

export function withVerdict(
  report: Omit<TestReport, 'verdict' | 'outcome' | 'failOn' | 'failOnGaps' | 'unusedBaseline'>,
  { failOn, failOnGaps, baseline }: Gate,
): TestReport {
  const { findings, drydockViolations } = report;
  const thresholds = thresholdsOf({ failOn, failOnGaps });
  const gaps = [...report.untested.filter(({ topic }) => topic !== 'finding'), ...undecidedGaps(findings)];
  const ids = baseline.map(({ id }) => id);
  const untested = gaps.map((gap): Untested =>
    gap.isGap && isGapAccepted(gap, ids) ? { ...gap, isAccepted: true } : gap,
  );
  const severities = [
    ...findings.flatMap(({ severity, isAccepted }) => (isAccepted === true ? [] : severity)),
    ...drydockViolations.map(() => 'error' as const),
  ];
  const unusedBaseline = (report.change === undefined ? baseline : [])
    .map(({ id }) => id)
    .filter((id) => !findings.some((one) => hasId(one, id)) && !untested.some((gap) => gap.id === id));
  return {
    ...report,
    ...decideOutcome(severities, classifyGaps(openGaps({ untested })), thresholds),
    failOn: failOn ?? 'error',
    failOnGaps: thresholds.gaps,
    untested,
    unusedBaseline,
  };
}

/** Returns the report of a test without runs. */
export function emptyReport(settings: TestSettings): TestReport {
  const { failover, faults, outageMax, lostRequestsMax = 0, availabilityMin = '0' } = settings;
  const report = {
    findings: [],
    groups: [],
    coverage: { tested: [], untested: [], jobs: [], idle: [] },
    untested: [],
    seeds: 0,
    faults: Object.fromEntries(faults.map((kind) => [kind, 0])),
    leanRuns: 0,
    skipped: [],
    assumptions: [],
    cluster: {
      nodes: 0,
      zones: [],
      failover,
      nodeDowntimeMillis: durationMillis(downtimes[failover]['node-loss']),
    },
    limits: {
      outageMillisMax: durationMillis(outageMax),
      lostRequestsMax,
      availabilityMin: Number.parseFloat(availabilityMin) / 100,
    },
    services: [],
    problems: [],
    causes: [],
    workloads: [],
    cronJobs: [],
    drydockViolations: [],
    notices: [],
  };
  return withVerdict(report, { baseline: [] });
}

type Scope = Pick<PlannedGroup, 'name' | 'workloads' | 'copies' | 'input'>;

/** Accumulates the reports of a group's runs. */
export class TestSummary {
  /** By seed. */
  readonly runs = new Map<number, RunResult>();
  readonly #gate: Gate;
  readonly #plan: TestPlan;
  readonly #replayOf: (seed: number) => string;
  readonly #scope: Scope;
  /** The objects that a fault reached, as `Kind namespace/name`. */
  readonly #reached = new Set<string>();
  readonly #ran = new Set<string>();
  readonly #faults: Partial<Record<FaultKind, number>> = {};
  readonly #services: ReadonlyMap<string, ServiceSummary>;
  readonly #problems = new Map<string, Problem>();
  readonly #violations = new Map<string, Violation & Origin>();
  /** What the steps of the runs left out. */
  readonly #gaps = new Map<string, FaultKind>();
  readonly #health: HealthSummary;
  #leanRuns = 0;

  constructor(plan: TestPlan, replayOf: (seed: number) => string, gate: Gate, scope?: Scope) {
    this.#scope = scope ?? {
      name: 'all',
      workloads: plan.workloads,
      copies: new Set(),
      input: plan.manifests,
    };
    this.#gate = gate;
    const { settings, services } = plan.application;
    this.#plan = plan;
    this.#replayOf = replayOf;
    this.#health = new HealthSummary(plan);
    const { limits } = emptyReport(settings);
    this.#services = new Map(
      services.map(targetLabel).map((label) => [label, new ServiceSummary(label, plan, limits)]),
    );
  }

  /** Whether the application failed to start in a run, in which case more runs would only repeat that. */
  get hasFailedToStart(): boolean {
    return this.#problems.has('start');
  }

  /** Reports whether the test fails, as far as the run of this seed shows. */
  hasFailed(seed: number): boolean {
    const { failOn = 'error', baseline } = this.#gate;
    return (
      this.#violations.size > 0 ||
      this.runs.get(seed)!.findings.some((one) => reaches(one.severity, failOn) && !accepts(baseline, one))
    );
  }

  /** Records a run that ended without a report. */
  addCrash(seed: number, message: string): void {
    keepFirst(this.#violations, 'crash', { checker: 'crash', atMillis: 0, message, ...this.#originOf(seed) });
  }

  add(report: RunReport): void {
    const { seed, violations, services = [], workloads = [], stepNotices = [] } = report;
    const trial = trialOf(this.#plan.application.settings, seed);
    const origin = this.#originOf(seed);
    this.#faults[trial.kind] = (this.#faults[trial.kind] ?? 0) + 1;
    if (this.#plan.application.settings.controlPlane === 'lean') this.#leanRuns++;
    const found: Finding[] = [];
    const hooks: Cause[] = [];
    let stalled: Parameters<typeof causeFindings>[1];
    const others = violations.filter(({ checker }) => !boundNames.has(checker));
    for (const violation of others) {
      const { diagnosis, message } = violation;
      if (diagnosis !== undefined && violation.checker !== 'scenario') {
        const type = diagnosis.reason as DamageReason;
        found.push(findingOf(diagnosis, 'error', this.#plan));
        keepFirst(this.#problems, `${type} ${diagnosis.objects[0]}`, {
          type,
          message,
          diagnosis,
          pods: [],
          ...origin,
        });
      } else if (violation.checker === 'scenario' || violation.checker === recoveryName) {
        const problem = this.#problemOf(violation, report);
        const [pod] = problem.pods;
        if (diagnosis !== undefined) hooks.push({ ...diagnosis, severity: 'error' });
        stalled = {
          stall: problem.type,
          message: `${problem.message}${pod === undefined ? '' : `: ${pod.object}: ${pod.reason}`}`,
        };
        const key = problem.type === 'start' ? problem.type : `${problem.type} ${trial.kind}`;
        keepFirst(this.#problems, key, { ...problem, ...origin });
      } else keepFirst(this.#violations, violation.checker, { ...violation, ...origin });
    }
    const hasTargets =
      this.#plan.workloads.some(isLongRunning) && !idleFaults(this.#plan).includes(trial.kind);
    const omissions = stepNotices.filter(({ action }) => hasTargets && faultActions.has(action));
    for (const { action, text } of omissions) this.#gaps.set(`${trial.kind}: ${action} ${text}`, trial.kind);
    found.push(...causeFindings([...hooks, ...this.#health.add(report, origin)], stalled, this.#plan));
    const outageMillis = new Map(workloads.map((one) => [one.workload, one.longestOutageMillis]));
    for (const service of services) {
      const summary = this.#services.get(service.service)!;
      if (service.status === 'measured') {
        found.push(...summary.addMeasurement(service, services, origin));
        outageMillis.set(`Service ${service.service.split(':')[0]}`, service.longestOutageMillis);
      }
      // If the run ended early, that is the finding.
      else if (others.length === 0) found.push(summary.addSilence(service, origin));
      else if (
        service.role !== 'metrics' &&
        service.diagnosis !== undefined &&
        !['unknown', 'no-pods', 'quorum'].includes(service.diagnosis.reason)
      )
        found.push({ ...findingOf(service.diagnosis, 'error', this.#plan), stall: 'response' });
    }
    const isAdvisory = stalled?.stall === 'recovery' && isAdvisoryFault(trial.kind, this.#plan);
    const common = { ...origin, ...(isAdvisory && { severity: 'warning' as const }) };
    const findings = mergeFindings(withoutConsequences(found.map((one) => ({ ...one, ...common }))));
    this.runs.set(seed, { findings: findings.filter((one) => this.#concerns(one)), outageMillis });
    for (const id of report.ran ?? []) this.#ran.add(id);
    if (stalled?.stall !== 'start' && whyInapplicable(this.#plan.application, trial.kind) === undefined)
      this.#addReached(report, indirectFaults.has(trial.kind) && omissions.length === 0, findings);
  }

  #addReached(
    { disrupted = [], ran = [], violations }: RunReport,
    reachesAll: boolean,
    findings: readonly Finding[],
  ): void {
    // A workload that blocks a drain or a rollout keeps its pods.
    const blocking = [
      ...violations.flatMap(({ diagnosis }) => diagnosis ?? []),
      ...findings.filter(({ stall }) => stall === 'recovery'),
    ];
    const affected = new Set([
      ...disrupted,
      ...blocking.flatMap(({ objects, details }) => [...objects, details?.workload]),
    ]);
    for (const one of this.#plan.workloads) {
      const [label, hasRun] = [workloadLabel(one), ran.includes(workloadId(one.manifest.object))];
      const isReached = isLongRunning(one)
        ? affected.has(label) || (reachesAll && hasRun)
        : hasRun && cronMinutesOf(one) > 0;
      if (isReached) this.#reached.add(label);
    }
  }

  /** The finding of a copy belongs to the group of its original, unless it also harms this one. */
  #concerns(finding: Finding): boolean {
    const { copies, workloads } = this.#scope;
    return (
      !isOfCopy(finding, copies) ||
      finding.stall !== undefined ||
      finding.services.some((service) => !copies.has(`Service ${service}`)) ||
      workloads.map(workloadLabel).some((label) => [...finding.objects, finding.details.from].includes(label))
    );
  }

  #originOf(seed: number): Origin {
    const { application } = this.#plan;
    const trial = trialOf(application.settings, seed);
    return { seed, fault: trial.kind, trial: trialText(trial, application), replay: this.#replayOf(seed) };
  }

  report(): TestReport {
    const { application, notices } = this.#plan;
    const { name, workloads, copies } = this.#scope;
    const empty = emptyReport(application.settings);
    const skip = (service: string, reason: string): ServiceResult => ({
      ...unmeasured,
      service,
      verdict: 'not-tested',
      reason,
    });
    const services = [
      ...[...this.#services.values()]
        .map((summary) => summary.result())
        .map((one) =>
          this.hasFailedToStart && one.verdict === 'passed'
            ? skip(one.service, 'its group did not start')
            : one,
        ),
      ...this.#plan.untested.map(({ service, reason }) => skip(service, reason)),
    ].filter(({ service }) => !copies.has(`Service ${service}`));
    const problems = [...this.#problems.values()].toSorted(bySeed);
    const drydockViolations = [...this.#violations.values()].toSorted(bySeed);
    const { notTested, ...health } = this.#health.result();
    const findings = this.#findings();
    const steps = [...this.#gaps.keys()].toSorted(compareStrings);
    const untested = untestedOf(this.#plan, {
      faults: this.#faults,
      hasStarted: !this.hasFailedToStart,
      hasMeasured:
        services.some(({ requests }) => requests > 0) || health.workloads.length + health.cronJobs.length > 0,
      services: this.hasFailedToStart ? [] : services.filter(({ requests }) => requests === 0),
      traffic: notTested,
    });
    const crash = this.#violations.has('crash') ? 'a run of its group crashed' : undefined;
    const hasJobs = (seed: number): boolean =>
      startsJobs(this.#plan.application, trialOf(this.#plan.application.settings, seed));
    const { coverage, gaps } = coverageOf(workloads, this.#plan, {
      reached: this.#reached,
      ran: this.#ran,
      skipsJobs: defaultSeeds(this.#plan.application).some(hasJobs) && ![...this.runs.keys()].some(hasJobs),
      silent: services.flatMap(({ service, requests, verdict, role }) =>
        requests === 0 && verdict !== 'not-tested' && role === undefined ? service : [],
      ),
      findings,
      stop: this.hasFailedToStart ? 'its group did not start' : crash,
    });
    const stepGaps = steps.map((subject) =>
      testGap('step', { id: `untested/${this.#gaps.get(subject)}/${name}`, subject }),
    );
    const report = {
      ...empty,
      findings,
      coverage,
      untested: [...gaps, ...stepGaps, ...untested],
      seeds: Object.values(this.#faults).reduce((sum, runs) => sum + runs, 0),
      faults: { ...empty.faults, ...this.#faults },
      leanRuns: this.#leanRuns,
      skipped: this.#plan.skipped,
      assumptions: allAssumptions(this.#plan),
      cluster: {
        ...empty.cluster,
        nodes: application.nodeGroups.reduce((sum, { count }) => sum + count, 0),
        zones: zonesOf(application),
      },
      services,
      problems,
      ...health,
      causes: health.causes.filter((one) => !isOfCopy(one, copies)),
      workloads: health.workloads.filter(({ workload }) => !copies.has(workload)),
      drydockViolations,
      notices: [...notices, ...steps],
    };
    return withVerdict(report, this.#gate);
  }

  #findings(): readonly Finding[] {
    const plan = this.#plan;
    const all = [
      ...causeFindings(plan.doubts, undefined, plan).filter((one) => this.#concerns(one)),
      ...[...this.runs.values()].flatMap(({ findings }) => findings),
    ];
    return mergeFindings(all).map((finding) => ({
      ...withBlockedStages(finding, this.#scope.input),
      ...locate(finding, plan.manifests),
      ...(accepts(this.#gate.baseline, finding) && { isAccepted: true }),
    }));
  }

  #problemOf(
    { checker, message, isTimeout = checker === recoveryName }: Violation,
    { steps, podProblems }: Pick<SimulationReport, 'steps' | 'podProblems'>,
  ): Omit<Problem, keyof Origin> & { readonly type: 'start' | 'recovery' } {
    const hasStarted = Object.keys(steps).length > 0;
    const { wait } = this.#plan.application.settings;
    return {
      type: hasStarted ? 'recovery' : 'start',
      message: `the application did not ${hasStarted ? 'recover' : 'start'}${isTimeout ? ` within ${wait}` : `: ${message}`}`,
      pods: podProblems,
    };
  }
}

/** Keeps the value of the lowest seed. */
function keepFirst<T extends Origin>(values: Map<string, T>, key: string, value: T): void {
  if (value.seed < (values.get(key)?.seed ?? Infinity)) values.set(key, value);
}

function bySeed(a: Origin, b: Origin): number {
  return a.seed - b.seed;
}
