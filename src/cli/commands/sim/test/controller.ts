/** `drydock sim test --controller`. */

import { existsSync, statSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { dirname, isAbsolute, join } from 'node:path';

import { durationMillis } from '../../../../../sim/cluster/input/schema.ts';
import { placeController } from '../../../../../sim/controller-test/assemble-test.ts';
import { creationOf, defaultChanges } from '../../../../../sim/controller-test/default-changes.ts';
import type { Change, ControllerTest } from '../../../../../sim/scenario/controller-run/controller-test.ts';
import type { Executor } from '../../../../../sim/scenario/controller-run/executor.ts';
import { standInsForController } from '../../../../../sim/application/stand-ins.ts';
import { parseChanges } from '../../../../../sim/controller-test/parse-changes.ts';
import { installObjects, prepareTest } from '../../../../../sim/scenario/controller-run/prepare-test.ts';
import { runPlan } from '../../../../../sim/scenario/controller-run/run-plan.ts';
import {
  findingLines,
  gapLines,
  scriptLines,
  searchJunit,
  summaryText,
  violationText,
  type SearchReport,
} from '../../../../../sim/controller-test/search-report.ts';
import { Search } from '../../../../../sim/controller-test/search.ts';
import { isIgnoreRule } from '../../../../../sim/scenario/controller-run/state/ignore-rules.ts';
import { testScenario } from '../../../../../sim/controller-test/test-scenario.ts';
import { findWebhooks } from '../../../../../sim/scenario/controller-run/webhooks.ts';
import { leanNotice } from '../../../../../sim/scenario/lean-control-plane.ts';
import { isNativeProgram } from '../../../../../sim/controller-test/native/program.ts';
import type { ObjectCatalog } from '../../../../../sim/manifests/object-catalog.ts';
import {
  loadBehaviours,
  type ApplicationInput,
} from '../../../../../sim/application/runner/application-input.ts';
import {
  parseReplaceFlags,
  replaceFlagsText,
  replacementsOf,
} from '../../../../../sim/runner/replace-flags.ts';
import { acceptCommandLines } from '../../../../../sim/search/accept-gaps.ts';
import { openSearchGaps } from '../../../../../sim/controller-test/search-gaps.ts';
import { BaselineFile } from './baseline.ts';
import { verdictText } from '../../../../../sim/runner/report-text.ts';
import { loadProgress, saveProgress } from '../../../../../sim/controller-test/runner/search-progress.ts';
import {
  announceSearch,
  chooseFirstSeed,
  parseMinutes,
  parseSeed,
  parseSeeds,
  seedCount,
  seedsIn,
} from '../../../../../sim/runner/seeds.ts';
import { SimulatedExecutor } from '../../../../../sim/controller-test/runner/simulated-executor.ts';
import { rebaseManifests } from '../../../../../sim/runner/source.ts';
import { invocation, quoteArgument } from '../../../../host/command-line.ts';
import { readConfinedInput } from '../../../../host/files/confined-file.ts';
import { integerOption, usageError } from '../../../../host/options.ts';
import { stdoutColors } from '../../../../host/terminal/colors.ts';
import { requirePosix } from '../../../system-support.ts';
import {
  flagsText,
  minutesDefault,
  parseEnvironment,
  parsePlan,
  parseStrategies,
  replayText,
  settleDefaults,
} from '../controller-options.ts';
import { argumentsText, parseSettings, requireDuration, type TestOptions } from './options.ts';
import { progressPrinter } from './progress.ts';
import { testOutput, writeTestOutput } from './output.ts';
import { checkOutputs } from '../../../../host/files/output-path.ts';
import { recordProgram } from '../../../../../sim/runner/guest-programs.ts';
import { exporterFor } from '../../../../../sim/runner/exported-scenario.ts';
import { recordCredentials } from '../../../../../sim/runner/output-guard.ts';

const randomSeedsDefault = '1..20';
/** A real container does not exit at once, and a controller may count on seeing its pod terminate. */
const stopDefault = '500ms';
/** Native runs settle quickly, but a difference must outlast the usual intervals after which controllers retry. */
const nativeDifferenceMillis = 35_000;
const nodesMax = 50;
const ignoredShownMax = 3;
/** The flags that the commands for repeating and continuing a search have, besides those of a run. */
const searchFlags = [
  'faults',
  'seed',
  'seeds',
  'minutes',
  'jobs',
  'failOn',
  'failOnGaps',
  'failFast',
  'json',
  'junit',
  'baseline',
] as const;
/** The flags that the command for accepting gaps repeats, besides those of a run. */
const acceptFlags = [
  'faults',
  'seed',
  'seeds',
  'minutes',
  'jobs',
  'failOn',
  'failOnGaps',
  'plan',
  'onlyChanges',
  'continue',
] as const;

/** Returns whether it printed a command that reads the input again. */
export async function testController(
  program: string,
  paths: readonly string[],
  input: ApplicationInput,
  options: TestOptions,
): Promise<boolean> {
  if (!existsSync(program))
    throw usageError(`invalid --controller ${JSON.stringify(program)}: it does not exist`);
  const isNative = options.native === true || isNativeProgram(program);
  const isExport = options.print === true || options.save !== undefined;
  if (isNative) requirePosix('testing a native controller');
  if (isNative && isExport)
    throw usageError(
      '--print and --save write a scenario for the simulator, which cannot run a native program',
    );
  if (isNative && options.controlPlane !== undefined)
    throw usageError('--control-plane configures the simulator, which cannot run a native program');
  if (isNative && options.replace !== undefined)
    throw usageError('--replace configures the simulator, which cannot run a native program');
  const isLean = !isNative && options.controlPlane !== 'full';
  const firstSeed = chooseFirstSeed(options);
  const settings = parseSearchSettings(options, isNative, firstSeed);
  const minutes = parseMinutes(options.minutes ?? minutesDefault);
  const jobs = options.jobs === undefined ? undefined : integerOption('--jobs', options.jobs, 1, 1024);
  for (const path of paths) await input.add(path);
  const { test, notices } = loadTest(program, input, options);
  if (isNative && test.behaviours.some(({ exec, http }) => (exec ?? http) !== undefined))
    throw usageError(
      'invalid --behaviours: `exec` and `http` need the simulator, which cannot run a native program',
    );
  const isReplay = isExport || options.plan !== undefined || options.onlyChanges !== undefined;
  const plan = isReplay ? parsePlan(options, settings.seed, test.changes.length) : undefined;
  const baseline = new BaselineFile(options);
  recordProgram(program);
  const outputs = Object.entries({ '--junit': options.junit, '--save': options.save });
  checkOutputs(...outputs.flatMap(([flag, file]) => (file === undefined ? [] : testOutput(flag, file))));
  const executor = isNative
    ? await openNative(test, jobs ?? 1)
    : new SimulatedExecutor(test, jobs ?? availableParallelism(), {
        reusesRuns: isReplay || options.continue !== undefined,
      });
  const deadline = performance.now() + minutes * 60_000;
  const { faults: _, ...runOptions } = options;
  const command = `${invocation()} sim test ${argumentsText(input.paths, runOptions)}${replaceFlagsText(options)}`;
  const searchCommand = `${command} ${flagsText(options, searchFlags)}`;
  const start = firstSeed === undefined || isReplay ? undefined : announceSearch(firstSeed, searchCommand);
  const identity = () => [
    test,
    executor.programHashes,
    flagsText(options, ['faults', 'seed', 'seeds', 'nodes', 'wait']),
  ];
  const search = new Search(test, executor, {
    ...settings,
    accepted: baseline.entries().map(({ id }) => id),
    notices: [...notices, ...(isLean ? [leanNotice] : [])],
    isOver: () => performance.now() >= deadline,
    onProgress: progressPrinter(),
    loadProgress: () =>
      options.continue === undefined ? undefined : loadProgress(identity(), options.continue),
    saveProgress(progress) {
      const file = saveProgress(identity(), progress);
      return file && `${start?.repeat ?? searchCommand} --continue ${quoteArgument(file)}`;
    },
    commandsFor(found) {
      const replay = `${command} ${replayText(options, found)}`;
      const view = `${replay} --save finding.yaml && ${invocation()} sim view finding.yaml --seed ${found.seed}`;
      return { replay, ...(!isNative && { view }) };
    },
  });
  let report: SearchReport;
  try {
    if (plan !== undefined && isExport) {
      const raw = testScenario(test, await search.requestFor(plan));
      const scenario = rebaseManifests(raw, '.', dirname(options.save ?? '.'));
      const text = `# Run this scenario with --seed ${plan.seed}.\n${exporterFor(undefined, raw, options)(scenario)}`;
      if (options.save === undefined) process.stdout.write(text);
      else writeTestOutput('--save', options.save, text);
      return false;
    }
    report = await (plan === undefined
      ? search.run()
      : search.replay(plan, (line) => process.stderr.write(`${line}\n`)));
  } finally {
    await executor.close();
  }
  if (report.error === undefined) baseline.save(report.namedGaps);
  if (report.outcome === 'incomplete') {
    const seedFlag = start === undefined ? '' : ` --first-seed ${firstSeed}`;
    const repeat = `${command} ${flagsText(options, acceptFlags)}${seedFlag}`;
    report = { ...report, ...baseline.acceptField(repeat, openSearchGaps(report), report.failOnGaps) };
  }
  if (options.junit !== undefined) writeTestOutput('--junit', options.junit, searchJunit(report));
  if (report.error !== undefined)
    process.stderr.write([...scriptLines(report), `error: ${report.error}\n`].join('\n'));
  if (options.json === true) process.stdout.write(`${JSON.stringify({ ...start, ...report }, null, 2)}\n`);
  else if (report.error === undefined) process.stdout.write(renderSearch(report));
  process.exitCode = { passed: 0, failed: 1, error: 2 }[report.verdict];
  return (
    report.findings.length + report.drydockViolations.length > 0 ||
    (start ?? report.continue ?? report.accept) !== undefined
  );
}

function parseSearchSettings(options: TestOptions, isNative: boolean, firstSeed: number | undefined) {
  const {
    faults,
    ignore = [],
    settle = settleDefaults[isNative ? 'real' : 'simulated'],
    ...others
  } = options;
  requireDuration('--settle', settle);
  const invalid = ignore.find((rule) => !isIgnoreRule(rule));
  if (invalid !== undefined)
    throw usageError(
      `invalid --ignore ${JSON.stringify(invalid)}: expected KIND[/NAME][:FIELD], such as Database:status.history`,
    );
  const seeds = parseSeeds(
    options.seeds ?? (options.minutes === undefined ? randomSeedsDefault : undefined),
    undefined,
    firstSeed,
  );
  return {
    seed: parseSeed(options.seed),
    seeds: seedsIn(seeds),
    ...(seeds.to < Infinity && { seedCount: seedCount(seeds) }),
    failOn: options.failOn,
    failOnGaps: options.failOnGaps,
    strategies: parseStrategies(faults),
    nodes: options.nodes === undefined ? undefined : integerOption('--nodes', options.nodes, 1, nodesMax),
    settleMillis: Math.round(durationMillis(settle)),
    ...(isNative && options.settle === undefined && { differenceMillis: nativeDifferenceMillis }),
    waitMillis: Math.round(durationMillis(parseSettings(others).wait)),
    ignore,
    failFast: options.failFast === true,
  };
}

function loadTest(
  program: string,
  input: ApplicationInput,
  options: TestOptions,
): { readonly test: ControllerTest; readonly notices: readonly string[] } {
  const { catalog, notices } = input.load(options, { hasControllers: true, callsWebhooks: true });
  const placed = placeController(catalog.versions, options);
  if (!placed.ok) throw usageError(placed.error);
  const { objects, notice, ...identity } = placed.value;
  const { webhooks, notices: uncalled } = findWebhooks(catalog.versions, identity.image);
  const resources = catalog.versions.filter(({ resource }) => resource.isCustom === true);
  if (resources.length === 0 && options.changes === undefined)
    throw usageError(
      'the manifests have no custom resource for the controller to act on; add a sample, or use --changes',
    );
  const derived =
    options.changes === undefined ? defaultChanges(catalog.versions, identity.image) : undefined;
  const changes = derived?.changes ?? [
    ...(resources.length > 0 ? [creationOf(resources)] : []),
    ...loadChanges(options.changes!, catalog, options.namespace),
  ];
  const standIns = standInsForController(catalog.versions, changes);
  const controller = {
    name: 'controller',
    program,
    args: options.controllerArg ?? [],
    env: parseEnvironment(options.controllerEnv),
    ...identity,
  };
  recordCredentials({ scenario: { controllers: [controller], timeline: changes.flat() } });
  return {
    test: {
      controller,
      replacements: replacementsOf(parseReplaceFlags(options)),
      objects: [...standIns.map(({ object }) => object), ...objects],
      ...(webhooks && { webhooks }),
      ...(options.controlPlane && { controlPlane: options.controlPlane }),
      changes,
      ...(derived && { defaults: derived.defaults }),
      behaviours: [
        ...(options.behaviours === undefined ? [] : loadBehaviours(options.behaviours, catalog)),
        { image: '*', stop: stopDefault },
      ],
    },
    notices: [
      ...notices,
      ...standIns.map(({ note }) => `${note.object} ${note.text}`),
      ...uncalled,
      ...(derived?.notices ?? []),
      ...(notice === undefined ? [] : [notice]),
    ],
  };
}

function loadChanges(file: string, catalog: ObjectCatalog, namespace: string | undefined): readonly Change[] {
  const text = existsSync(file) && statSync(file).isFile() ? readConfinedInput(file) : undefined;
  if (text === undefined)
    throw usageError(`invalid --changes ${JSON.stringify(file)}: expected the path of a YAML file`);
  recordCredentials({ files: [text] });
  const parsed = parseChanges(
    text,
    file,
    catalog,
    (path) => (isAbsolute(path) ? path : join(dirname(file), path)),
    namespace,
  );
  if (!parsed.ok) throw usageError(parsed.error);
  return parsed.value;
}

async function openNative(test: ControllerTest, jobs: number): Promise<Executor> {
  const { openNativeExecutor } = await import('../../../../../sim/controller-test/native/native-executor.ts');
  const prepared = prepareTest(test);
  return openNativeExecutor(
    test,
    {
      install: (cluster) => installObjects(prepared, cluster),
      run: (request, cluster) => runPlan(prepared.changes, request, cluster),
    },
    jobs,
  );
}

function renderSearch(report: SearchReport): string {
  const { notices, ignored, findings, changes, verdict, outcome } = report;
  const more = ignored.length - ignoredShownMax;
  const ignoredText = `${ignored.slice(0, ignoredShownMax).join(', ')}${more > 0 ? ` and ${more} more (--json lists all)` : ''}`;
  const notes = [
    ...notices.filter((text) => !report.gaps.includes(text)),
    ...report.unusedBaseline.map((id) => `${id} is accepted, but matches no gap`),
    ...(ignored.length > 0 ? [`not compared, because fault-free runs differ there: ${ignoredText}`] : []),
  ];
  const shown = verdictText({ verdict: verdict === 'passed' ? verdict : 'failed', outcome });
  const paragraphs = [
    scriptLines(report),
    notes.map((text) => `note: ${text}`),
    ...findings.map((finding) => [
      `${stdoutColors.red('✘')} ${finding.type}: ${finding.message}`,
      ...findingLines(finding, changes).map((line) => `  ${line}`),
    ]),
    ...report.drydockViolations.map((one) => [`${stdoutColors.red('✘')} ${violationText(one)}`]),
    [
      ...gapLines(report).map((text) => `${stdoutColors.yellow('!')} ${text}`),
      ...acceptCommandLines(report.accept),
    ],
    [`${shown}  ${summaryText(report)}`],
  ];
  return `${paragraphs.flatMap((lines) => (lines.length === 0 ? [] : [lines.join('\n')])).join('\n\n')}\n`;
}
