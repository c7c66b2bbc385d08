/** Tests the groups of an input, and repeats their runs to verify remedies. */

import { Semaphore } from '../../../src/base/semaphore.ts';
import { invocation, quoteArgument } from '../../../src/host/command-line.ts';
import { subjectOf } from '../../checks/operations/damage.ts';
import { workloadId } from '../../cluster/containers/behaviour.ts';
import { titleOf } from '../../manifests/manifest.ts';
import {
  dependsOnAllRuns,
  inheritedResults,
  seedsToCompare,
  withExisting,
  withRegressions,
} from '../change/new-findings.ts';
import { faultKinds } from '../application.ts';
import { withoutUpgrade, type Planned } from '../change/plan-change.ts';
import { idleFaults, isOfCopy, workloadGap, workloadLabel } from '../findings/workload-coverage.ts';
import { isGuessedFailure } from '../findings/undecided.ts';
import { mergeFindings } from '../findings/run-findings.ts';
import { mergeReports, type GroupReport } from '../groups/merge-reports.ts';
import type { PlannedGroup } from '../groups/plan-groups.ts';
import { planApplication, type TestPlan } from '../plan-application.ts';
import { withSafeAdvice } from '../remedies/advice.ts';
import type { Change } from '../remedies/draft.ts';
import { mergeChanges } from '../remedies/merge-changes.ts';
import { repeatedSeeds } from '../remedies/repeated-seeds.ts';
import { replan } from '../remedies/replan.ts';
import { verifyRemedies, type Verification } from '../remedies/verify.ts';
import { withRemedies } from '../remedies/with-remedies.ts';
import {
  emptyReport,
  isDrydockViolation,
  TestSummary,
  withVerdict,
  type Gate,
  type RunReport,
  type TestReport,
} from '../test-report.ts';
import { defaultSeeds, trialOf, upgradeSeed } from '../trials.ts';
import { ApplicationRunner } from './application-runner.ts';
import type { TestCache } from '../../runner/test-cache.ts';
import { seedCount, seedsIn, type Seeds } from '../../runner/seeds.ts';
import { testText, type ApplicationSource } from './source.ts';

/** `rest` has the notes and gaps that belong to no group. */
export interface ApplicationTest extends Planned {
  /** Whether the input has several groups, so that a replay command has to name one. */
  readonly isSplit: boolean;
  readonly source: Omit<ApplicationSource, 'application'>;
}

/** What has finished so far. */
export interface TestProgress {
  groups: number;
  failed: number;
  runs: number;
}

export interface RunOptions extends Gate {
  /** If undefined, the faults that can affect a group select its seeds. */
  readonly seeds: Seeds | readonly number[] | undefined;
  readonly jobs: number;
  readonly failFast: boolean;
  readonly verify: 'always' | 'on-failure' | 'never';
  readonly cache?: TestCache<RunReport> | undefined;
  readonly onProgress: (progress: Readonly<TestProgress>) => void;
}

interface TestResult {
  readonly report: TestReport;
  readonly changes: readonly Change[];
}

/**
 * A test of up to about this many runs uses the main thread as one of its jobs, because that has already loaded the
 * simulator. A longer one uses only workers, which can be replaced if they retain too much memory.
 */
const mainThreadRunsMax = 100;

export async function runApplicationTest(test: ApplicationTest, given: RunOptions): Promise<TestResult> {
  const { acceptance } = test;
  const options = {
    ...given,
    ...(acceptance && { baseline: acceptance.select(given.baseline) }),
  };
  const { jobs, seeds, cache, onProgress } = options;
  const runs =
    test.groups.length * (seeds === undefined ? Object.keys(test.rest.faults).length : seedCount(seeds));
  const runner = new ApplicationRunner(jobs, runs <= mainThreadRunsMax);
  const progress = { groups: 0, failed: 0, runs: 0 };
  const lanes = new Semaphore(jobs);
  const testGroup = async (group: PlannedGroup) => {
    const result = await new GroupTest(group, test, { ...options, runner, progress }).run();
    progress.groups++;
    if (result.report.outcome === 'failed') progress.failed++;
    onProgress(progress);
    return result;
  };
  try {
    const results = await Promise.all(test.groups.map((group) => lanes.run(() => testGroup(group))));
    const report = mergeReports(results, test.rest, options);
    const isOpen = (id: string): boolean =>
      [...report.findings, ...report.untested].some((one) => one.id === id && one.isAccepted !== true);
    const others = given.baseline.filter((one) => !options.baseline.includes(one)).map(({ id }) => id);
    return {
      report: { ...report, unusedBaseline: [...report.unusedBaseline, ...new Set(others.filter(isOpen))] },
      changes: mergeChanges(results.flatMap(({ changes }) => changes)),
    };
  } finally {
    await runner.close();
    cache?.prune();
  }
}

/** The generated scenario is not a file, so a position in it becomes that of the object which the message names. */
function withUserLocations(report: RunReport, { manifests }: TestPlan): RunReport {
  const position = /\bapplication-\d+\.yaml:\d+: (?=(?:[a-z ]*([A-Z]\w+ [\w.:-]*\w))?)/g;
  const prefixOf = (_: string, title: string | undefined): string => {
    const [named, other] = new Set(
      manifests.flatMap((one) => (titleOf(one.object) === title ? one.location : [])),
    );
    return named === undefined || other !== undefined ? '' : `${named}: `;
  };
  return JSON.parse(JSON.stringify(report), (_, value: unknown) =>
    typeof value === 'string' ? value.replaceAll(position, prefixOf) : value,
  ) as RunReport;
}

type SharedOptions = RunOptions & { readonly runner: ApplicationRunner; readonly progress: TestProgress };

class GroupTest {
  readonly #group: PlannedGroup;
  readonly #source: ApplicationTest['source'];
  readonly #options: SharedOptions;
  #isCached = true;

  constructor(group: PlannedGroup, { source, isSplit }: ApplicationTest, options: SharedOptions) {
    // The checkers do not change a run, so its replay shows whether drydock itself caused a finding.
    const trustsCluster =
      options.seeds === undefined &&
      group.options.settings.controlPlane === 'lean' &&
      (source.replace ?? source.policy) === undefined;
    const words = isSplit ? `${source.words} --group ${quoteArgument(group.name)}` : source.words;
    this.#group = group;
    this.#source = { ...source, words, trustsCluster };
    this.#options = options;
  }

  async run(): Promise<GroupReport & TestResult> {
    const group = this.#group;
    const { failFast, verify, progress } = this.#options;
    if (!group.plan.ok) return this.#skip(group.plan.error);
    if (failFast && progress.failed > 0) return this.#skip('--fail-fast ended the test');
    let plan = group.plan.value;
    let summary = await this.#test(plan);
    const failedStart = summary.report().problems.find(({ type }) => type === 'start');
    // The change may repair an old version that does not start.
    if (
      group.change !== undefined &&
      plan.application.previous !== undefined &&
      failedStart?.fault === 'rollout'
    ) {
      plan = withoutUpgrade(plan);
      summary = await this.#test(plan);
    }
    const found = withVerdict(await this.#compareWithOld(summary.report()), this.#options);
    const isVerified = verify === 'always' || (verify === 'on-failure' && found.outcome === 'failed');
    const verification = isVerified ? await this.#verify(plan, found, summary) : undefined;
    const report = withSafeAdvice(verification ? withRemedies(found, verification, plan) : found, plan);
    return { group, report, changes: verification?.changes ?? [], isCached: this.#isCached };
  }

  /** Whether the change leaves out some faults. */
  get #isPartial(): boolean {
    const { change } = this.#group;
    return change !== undefined && !faultKinds.every((kind) => change.faults.includes(kind));
  }

  #test(plan: TestPlan): Promise<TestSummary> {
    const { change } = this.#group;
    const { seeds, failFast } = this.#options;
    const { application } = plan;
    const all = defaultSeeds(application, idleFaults(plan));
    const isAffected = (seed: number) =>
      change?.faults.includes(trialOf(application.settings, seed).kind) ?? true;
    const planned = this.#isPartial
      ? [...new Set([...all.filter(isAffected), upgradeSeed(application)])]
      : all;
    // An error that the old version has too must not end the runs.
    return this.#runSeeds(plan, seeds ?? planned, failFast && change === undefined);
  }

  /** Runs the old version only while a result may still be new. */
  async #compareWithOld(found: TestReport): Promise<TestReport> {
    const {
      change,
      options: { from, ...options },
    } = this.#group;
    if (from === undefined || (change === undefined && !found.findings.some(isGuessedFailure))) return found;
    const planned =
      change === undefined
        ? planApplication(from.manifests, from.objects, { ...options, inputCauses: [] })
        : undefined;
    const plan = planned?.ok === true ? planned.value : change?.oldPlan;
    if (plan === undefined) return found;
    const workloads = plan.workloads.filter((one) => this.#group.objects.includes(workloadLabel(one)));
    const summary = new TestSummary(plan, () => '', this.#options, { ...this.#group, workloads });
    const given = this.#isPartial
      ? withExisting(found, inheritedResults(found, change?.faults.length === 0))
      : found;
    const all = [...seedsIn(this.#options.seeds ?? defaultSeeds(plan.application, idleFaults(plan)))];
    for (;;) {
      const old = summary.report();
      const isDone = summary.hasFailedToStart || all.every((seed) => summary.runs.has(seed));
      // Until all its runs have ended, the old version has gaps that they may close.
      const report = withExisting(given, {
        ...old,
        untested: old.untested.filter(({ topic }) => isDone || !dependsOnAllRuns(topic)),
      });
      const seed = seedsToCompare(report, all).find((one) => !summary.runs.has(one));
      if (seed === undefined || summary.hasFailedToStart || old.drydockViolations.length > 0) {
        const objects = new Set(from.manifests.flatMap((one) => subjectOf(one).objects));
        return withRegressions(change === undefined ? found : report, old, objects);
      }
      await this.#runSeeds(plan, [seed], false, summary);
    }
  }

  #skip(reason: string): GroupReport & TestResult {
    const group = this.#group;
    const manifests = group.workloads.map(({ manifest }) => manifest);
    const report = {
      ...emptyReport(group.options.settings),
      coverage: {
        tested: [],
        jobs: [],
        idle: [],
        untested: manifests.map(({ object }) => workloadId(object)),
      },
      untested: manifests.map(({ object, location }) => workloadGap(workloadId(object), location, reason)),
    };
    return { group, report: withVerdict(report, this.#options), changes: [], isCached: false };
  }

  #verify(plan: TestPlan, { findings }: TestReport, { runs }: TestSummary): Promise<Verification> {
    const { newDraft, options, copies } = this.#group;
    return verifyRemedies(
      { findings, runs },
      {
        plan,
        newDraft,
        // Only the caller's group shows that a policy blocks its calls.
        isExcluded: (finding) => isOfCopy(finding, copies) && finding.culprit?.kind !== 'NetworkPolicy',
        test: async (draft, patched) => {
          const next = replan(draft, plan, options);
          if (!next.ok) return undefined;
          const seeds = repeatedSeeds(plan.application, runs, patched);
          const same = plan.application.previous === undefined ? withoutUpgrade(next.value) : next.value;
          const repeated = await this.#runSeeds(same, seeds, false);
          const existing = findings.filter(({ isExisting }) => isExisting);
          const after = withExisting(repeated.report(), { findings: existing, untested: [] });
          if (after.drydockViolations.length > 0) return undefined;
          const others = findings.filter(({ seed }) => seed !== undefined && !seeds.includes(seed));
          return { findings: mergeFindings([...after.findings, ...others]), runs: repeated.runs };
        },
      },
    );
  }

  async #runSeeds(
    plan: TestPlan,
    seeds: Seeds | readonly number[],
    failFast: boolean,
    earlier?: TestSummary,
  ): Promise<TestSummary> {
    const { jobs, progress, onProgress } = this.#options;
    const source = { ...this.#source, application: plan.application };
    const replayOf = (seed: number) => `${invocation()} sim ${testText(source)} --seed ${seed}`;
    const summary = earlier ?? new TestSummary(plan, replayOf, this.#options, this.#group);
    const pending = seedsIn(seeds);
    // Leaving one loop closes the generator, which ends the loops of the other jobs.
    const work = async (): Promise<void> => {
      for (const seed of pending) {
        try {
          summary.add(withUserLocations(await this.#simulate(source, seed), plan));
        } catch (error) {
          // The user's own policy or program would fail in every group.
          if ((source.policy ?? source.replace) !== undefined) throw error;
          return summary.addCrash(seed, String(error));
        }
        progress.runs++;
        onProgress(progress);
        if (summary.hasFailedToStart || (failFast && summary.hasFailed(seed))) return;
      }
    };
    await Promise.all(Array.from({ length: jobs }, work));
    return summary;
  }

  async #simulate(source: ApplicationSource, seed: number): Promise<RunReport> {
    const { cache, runner } = this.#options;
    // The source has the objects themselves, so the paths on the command line do not matter.
    const input = { ...source, words: undefined, seed };
    const stored = cache?.get(input);
    if (stored !== undefined) return stored;
    this.#isCached = false;
    const report = await runner.run(source, seed);
    // A limit of real time or memory may have ended the run, and need not do so again.
    if (!report.violations.some(isDrydockViolation)) cache?.set(input, report);
    return report;
  }
}
