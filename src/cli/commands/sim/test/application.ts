/** `drydock sim test` without `--controller`. */

import { availableParallelism } from 'node:os';
import { dirname } from 'node:path';

import {
  checkMeasured,
  loadBehaviours,
  type ApplicationInput,
} from '../../../../../sim/application/runner/application-input.ts';
import {
  runApplicationTest,
  type ApplicationTest,
} from '../../../../../sim/application/runner/application-test.ts';
import { renderTest } from '../../../../../sim/application/runner/application-text.ts';
import { replacesScheduler } from '../../../../../sim/runner/replace-flags.ts';
import { parseSeed, parseSeeds } from '../../../../../sim/runner/seeds.ts';
import {
  loadRawScenario,
  loadScenario,
  parseOverrides,
  rebaseManifests,
} from '../../../../../sim/runner/source.ts';
import { behavioursText } from '../../../../../sim/application/guesses/guess-text.ts';
import { workloadId } from '../../../../../sim/cluster/containers/behaviour.ts';
import type { Unsimulated } from '../../../../../sim/manifests/manifest.ts';
import type { ObjectNote } from '../../../../../sim/manifests/notices.ts';
import { TestCache } from '../../../../../sim/runner/test-cache.ts';
import { nameIn, withoutUnread } from '../../../../../sim/application/change/inventory.ts';
import { withChange, type Planned } from '../../../../../sim/application/change/plan-change.ts';
import { inputAssumptions, objectGaps } from '../../../../../sim/application/findings/coverage.ts';
import { workloadGap } from '../../../../../sim/application/findings/workload-coverage.ts';
import {
  guessesOf,
  planGroups,
  type PlannedGroup,
} from '../../../../../sim/application/groups/plan-groups.ts';
import { readerFindings } from '../../../../../sim/application/input-checks/reader-findings.ts';
import { isNamed } from '../../../../../sim/application/select-services.ts';
import { emptyReport, openGaps, type RunReport } from '../../../../../sim/application/test-report.ts';
import { suggestion } from '../../../../base/nearest.ts';
import { planApplication, type TestPlan } from '../../../../../sim/application/plan-application.ts';
import { printableLines } from '../../../../base/printable.ts';
import { integerOption, usageError } from '../../../../host/options.ts';
import { argumentsText, parseCluster, parseSettings, type TestOptions } from './options.ts';
import { BaselineFile } from './baseline.ts';
import { flagsText } from '../controller-options.ts';
import { invocation } from '../../../../host/command-line.ts';
import { checkTestOutputs, writeBehaviours, writeOutputs } from './outputs.ts';
import { groupProgress } from './progress.ts';
import { loadVersions } from './versions.ts';
import { writeTestOutput } from './output.ts';
import { exporterFor } from '../../../../../sim/runner/exported-scenario.ts';
import {
  generatedSourceOf,
  testText,
  type ApplicationSource,
} from '../../../../../sim/application/runner/source.ts';

const placementNotice =
  'The scheduler is replaced, so no run tests the worst placement that the manifests allow';

/** The flags that the command for accepting gaps repeats, besides those that select the scenarios. */
const runFlags = ['seed', 'seeds', 'group', 'cache', 'jobs', 'failOn', 'failOnGaps', 'skipRemedies'] as const;

/** Returns whether it printed a command that reads the input again. */
export async function testApplication(
  paths: readonly string[],
  input: ApplicationInput,
  oldInput: ApplicationInput,
  options: TestOptions,
): Promise<boolean> {
  const seed = options.seed === undefined ? undefined : parseSeed(options.seed);
  const range = seed === undefined ? options.seeds : `${seed}..${seed}`;
  const chosen = range === undefined ? undefined : parseSeeds(range, undefined);
  const jobs = integerOption('--jobs', options.jobs ?? String(availableParallelism()), 1, 1024);
  for (const path of paths) await input.add(path);
  if (options.from !== undefined) await oldInput.add(options.from);
  if (options.print === true || options.save !== undefined) {
    exportScenario(input, oldInput, options, chosen?.from ?? 1);
    return false;
  }
  const baseline = new BaselineFile(options);
  const cache = options.cache === undefined ? undefined : new TestCache<RunReport>(options.cache, 'runs');
  const test = loadGroups(input, oldInput, options);
  const { groups, current, behaviours } = test;
  const plans = groups.flatMap(({ plan }) => (plan.ok ? plan.value : []));
  if (plans[0] !== undefined && (!test.isSplit || (options.policy ?? options.replace) !== undefined))
    validateScenarios({ ...test.source, application: plans[0].application }, chosen?.from ?? 1);
  checkTestOutputs(input.paths, options);
  if (options.writeBehaviours !== undefined)
    writeBehaviours(options.writeBehaviours, behavioursText(guessesOf(groups), behaviours));
  const progress = groupProgress(groups.length);
  const whenUseful = options.patch === undefined ? 'on-failure' : 'always';
  const { report: tested, changes } = await runApplicationTest(test, {
    seeds: chosen,
    jobs,
    baseline: baseline.entries(test.acceptance?.digestOf),
    failOn: options.failOn,
    failOnGaps: options.failOnGaps,
    failFast: options.failFast === true,
    verify: options.skipRemedies === true ? 'never' : whenUseful,
    onProgress: progress.show,
    cache,
  }).finally(progress.stop);
  const unmatched = baseline.save(tested.untested, test.acceptance?.digestOf);
  const command = `${invocation()} sim ${testText(test.source)} ${flagsText(options, runFlags)}`;
  // The gaps that --fail-fast leaves close once the failure is gone.
  const gaps = options.failFast === true && tested.outcome === 'failed' ? [] : openGaps(tested);
  const report = {
    ...tested,
    unusedBaseline: [...new Set([...tested.unusedBaseline, ...unmatched])],
    ...baseline.acceptField(command, gaps, tested.failOnGaps),
  };
  writeOutputs(report, changes, current.sources.flat()[0] ?? {}, options, test.acceptance?.digestOf);
  const json = printableLines(JSON.stringify(report, null, 2));
  process.stdout.write(options.json === true ? `${json}\n` : renderTest(report, options.details));
  if (report.verdict === 'failed') process.exitCode = 1;
  return report.accept !== undefined || json.includes('"replay":');
}

/** Reads the whole input. */
function loadInput(
  input: ApplicationInput,
  oldInput: ApplicationInput,
  options: TestOptions,
  isExport: boolean,
) {
  const [settings, cluster] = [parseSettings(options), parseCluster(options)];
  const [current, old, history] = loadVersions(input, oldInput, options, isExport);
  const from = old && { ...old, ...withoutUnread(old, current, options.namespace) };
  const { catalog, notes } = current;
  const { nodes, experiments, foreign } = catalog;
  const faults = settings.faults.concat(
    options.faults === undefined && experiments.length > 0 ? 'chaos' : [],
  );
  // Behaviours may describe the containers of either version.
  for (const manifest of old?.manifests ?? []) catalog.record(manifest);
  const behaviours = options.behaviours === undefined ? [] : loadBehaviours(options.behaviours, catalog);
  const measured = checkMeasured(options.behaviours, behaviours, catalog);
  const planOptions = {
    settings: { ...settings, faults, behaviours },
    input: { nodes, experiments, foreign, notes },
    cluster,
    isComplete: options.complete === true,
    services: options.service ?? [],
    ...(from && { from }),
  };
  const notices = [
    ...current.notices,
    ...measured.notices,
    ...(replacesScheduler(options) ? [placementNotice] : []),
  ];
  const source: ApplicationTest['source'] = {
    words: argumentsText(input.paths, { ...options, ...(from && { from: oldInput.paths[0]! }) }),
    ...parseOverrides(options),
  };
  return { current, from, history, planOptions, source, notices, staleGaps: measured.gaps };
}

/** Plans the whole input as one application. */
export function loadTest(
  input: ApplicationInput,
  oldInput: ApplicationInput,
  options: TestOptions,
  isExport: boolean,
) {
  const loaded = loadInput(input, oldInput, options, isExport);
  const { current, planOptions, source } = loaded;
  const plan = planWhole(loaded);
  return {
    plan,
    planOptions,
    source: { ...source, application: plan.application },
    sources: current.sources,
  };
}

function planWhole({ current, planOptions, notices }: ReturnType<typeof loadInput>): TestPlan {
  const planned = planApplication(current.manifests, current.objects, planOptions);
  if (!planned.ok) throw usageError(planned.error);
  return { ...planned.value, notices: [...notices, ...planned.value.notices] };
}

/** Plans the groups that the flags select. */
export function loadGroups(input: ApplicationInput, oldInput: ApplicationInput, options: TestOptions) {
  const loaded = loadInput(input, oldInput, options, false);
  const { current, from, history, planOptions, source, notices, staleGaps } = loaded;
  const { settings, services } = planOptions;
  const all = planGroups(from === undefined ? [current] : [current, from], planOptions, options.namespace);
  const isSelection = options.group !== undefined || services.length > 0;
  const unsimulated = isSelection ? [] : current.unsimulated;
  // An invalid object belongs to no group, so it may concern the selected ones.
  const findings = readerFindings(current.report, from?.report, planOptions.isComplete).filter(
    ({ cause }) => !isSelection || cause === 'invalid-object',
  );
  const planned = all.filter(({ plan }) => plan.ok);
  const isUnknown = (name: string) =>
    !planned.some((group) => group.services.some((one) => isNamed(one, name)));
  // The plan of the whole input explains an invalid flag, and why there is nothing to test.
  if (
    [...services, ...settings.quorums.map(({ service }) => service)].some(isUnknown) ||
    (options.since === undefined &&
      planned.length + unsimulated.length + findings.filter((one) => one.severity === 'error').length === 0)
  )
    planWhole(loaded);
  const groups = selectGroups(all, options);
  const notes = isSelection ? notesAround(groups, current.notes) : current.notes;
  const rest = {
    ...emptyReport(settings),
    findings,
    coverage: {
      tested: [],
      jobs: [],
      idle: [],
      untested: unsimulated.filter((one) => one.deploysPods).map(idOf),
    },
    untested: [
      ...unsimulated.map((one) => ({
        ...workloadGap(idOf(one), one.location, `it is not simulated, because ${one.reason}`),
        ...(one.isMinor && { isMinor: one.isMinor }),
      })),
      ...objectGaps(notes, unsimulated),
      ...staleGaps,
    ],
    assumptions: inputAssumptions(current.notes, notices).filter(
      ({ topic }) => !isSelection || topic === 'input',
    ),
    notices,
  };
  const whole = { groups, rest };
  const changed: Planned =
    from === undefined ? whole : withChange(whole, [current, from, history], options, settings.behaviours);
  const isSelected = (label: string) => groups.some(({ objects }) => objects.includes(label));
  const selected = {
    findings: changed.rest.findings.filter(
      ({ cause, objects }) => cause === 'invalid-object' || objects.some(isSelected),
    ),
    untested: changed.rest.untested.filter(({ id }) =>
      rest.untested.some((one) => one.id === id && one.isGap),
    ),
  };
  return {
    ...changed,
    isSplit: all.length + unsimulated.length > 1,
    rest: { ...changed.rest, ...(isSelection && selected) },
    source,
    current,
    behaviours: settings.behaviours,
  };
}

function idOf({ kind, namespace, name }: Unsimulated): string {
  return `${kind}/${namespace}/${name}`;
}

/** Which workloads an inactive object affects is unknown, so it may be any in its namespace or cluster. */
function notesAround(groups: readonly PlannedGroup[], notes: readonly ObjectNote[]): readonly ObjectNote[] {
  const namespaces = new Set(groups.flatMap(({ workloads }) => workloads.map((one) => one.namespace)));
  return notes.filter(({ inactive }) => {
    if (inactive === undefined) return false;
    const { namespace } = nameIn(inactive.namespace, inactive.kind, inactive.name);
    return namespace === undefined || namespaces.has(namespace);
  });
}

function selectGroups(
  all: readonly PlannedGroup[],
  { group: name, service }: TestOptions,
): readonly PlannedGroup[] {
  const groups = all.filter(
    ({ services }) => service?.some((one) => services.some((label) => isNamed(label, one))) ?? true,
  );
  if (name === undefined) return groups;
  const named = groups.filter(({ workloads }) =>
    workloads.some(({ manifest }) => isNamed(workloadId(manifest.object), name)),
  );
  if (named.length === 1) return named;
  const names = groups.flatMap(({ workloads }) =>
    workloads.flatMap(({ manifest }) => manifest.object.metadata.name ?? []),
  );
  const reason =
    named.length === 0
      ? `no tested workload has this name${suggestion(name, names)}`
      : `choose one of ${named.map((one) => one.name).join(', ')}`;
  throw usageError(`invalid --group ${JSON.stringify(name)}: ${reason}`);
}

/** Reports an invalid scenario or policy before any thread starts. */
function validateScenarios(source: ApplicationSource, seed: number): void {
  const { previous, settings } = source.application;
  loadScenario(generatedSourceOf(source), seed);
  if (previous !== undefined) loadScenario(generatedSourceOf(source), settings.faults.indexOf('rollout') + 1);
}

function groupSource({ groups: [group, other], source }: ApplicationTest) {
  if (group === undefined || other !== undefined)
    throw usageError('a scenario has one group; name one that the change affects with --group');
  if (!group.plan.ok) throw usageError(group.plan.error);
  return { ...source, application: group.plan.value.application };
}

function exportScenario(
  input: ApplicationInput,
  oldInput: ApplicationInput,
  options: TestOptions,
  seed: number,
): void {
  const { save: file, group } = options;
  const source =
    (group ?? options.since) === undefined
      ? loadTest(input, oldInput, options, true).source
      : groupSource(loadGroups(input, oldInput, options));
  validateScenarios(source, seed);
  const origin = generatedSourceOf(source);
  const raw = loadRawScenario(origin, seed);
  const scenario = rebaseManifests(raw, '.', dirname(file ?? '.'));
  const text = `# Run this scenario with --seed ${seed}.\n${exporterFor(origin, raw, options)(scenario)}`;
  if (file === undefined) process.stdout.write(text);
  else writeTestOutput('--save', file, text);
}
