import { availableParallelism } from 'node:os';

import { Option, type Command } from 'commander';

import { loadGuests } from '../../../../sim/cluster/guests/guests.ts';
import { isComponentScenario } from '../../../../sim/swarm/component/component-scenario.ts';
import { UserError } from '../../../base/user-error.ts';
import { invocation } from '../../../host/command-line.ts';
import { openSimulatedDecisionLog } from '../../../host/files/decision-log.ts';
import { integerOption } from '../../../host/options.ts';
import { requireLinux } from '../../system-support.ts';
import { flagsText } from './controller-options.ts';
import { addHistoryCommand } from './history.ts';
import { addListCommand } from './list.ts';
import { addMeasureCommand } from './measure.ts';
import { addReplayCommand } from './replay.ts';
import { runReal, type RealFlags } from './real.ts';
import { costHint, isCostly, startProgressBar } from '../../../../sim/runner/costly-run.ts';
import { tuneEngineForGuests } from '../../../../sim/runner/engine-tuning.ts';
import { missedProbes, renderRuns, renderRun, renderSweep } from '../../../../sim/runner/report-text.ts';
import type { RealReport } from '../../../../sim/live/real-report.ts';
import { renderReal } from '../../../../sim/live/report-text.ts';
import type { TimedReport } from '../../../../sim/runner/scenario-run.ts';
import { addScenarioArguments, parseSeed } from './scenario-arguments.ts';
import { addSchemaCommand } from './schema.ts';
import { announceSearch, chooseFirstSeed, parseMinutes, parseSeeds } from '../../../../sim/runner/seeds.ts';
import { addShrinkCommand } from './shrink.ts';
import { addTestCommand } from './test/test.ts';
import { addViewCommand } from './view.ts';
import { failLevels, gapLevels, type FailLevel, type GapLevel } from '../../../../sim/search/fail-on.ts';
import {
  exportedText,
  includeSecretsOption,
  type SecretsFlag,
} from '../../../../sim/runner/exported-scenario.ts';
import { published, withOutcome } from '../../../../sim/runner/run-outcome.ts';
import {
  loadAnyScenario,
  loadComponentScenario,
  scenarioSourceOf,
  selectSource,
  sourceThresholds,
  type AnySource,
  type SwarmFlags,
} from '../../../../sim/swarm/runner/source.ts';
import {
  baseDirectoryOf,
  checkMode,
  loadRawScenario,
  loadScenario,
  locateScenario,
  rebaseManifests,
  sourceText,
} from '../../../../sim/runner/source.ts';
import { runAnyScenario } from '../../../../sim/swarm/runner/scenario-run.ts';
import { sweepAny } from '../../../../sim/swarm/runner/sweep.ts';

interface SimOptions extends RealFlags, SecretsFlag, SwarmFlags {
  readonly seed?: string;
  readonly seeds?: string;
  readonly minutes?: string;
  readonly firstSeed?: string;
  readonly failFast?: boolean;
  readonly failOn?: FailLevel;
  readonly failOnGaps?: GapLevel;
  readonly details?: boolean;
  readonly jobs?: string;
  readonly shard?: string;
  readonly checkDeterminism?: boolean;
  readonly json?: boolean;
  readonly log?: boolean;
  readonly print?: boolean;
  readonly decisions?: string;
  readonly real?: boolean;
}

/** Adds `drydock sim` and its subcommands. */
export function addSimCommand(program: Command): void {
  const sim = addScenarioArguments(program.command('sim'))
    // Flags that follow a subcommand belong to the subcommand.
    .enablePositionalOptions()
    .hook('preAction', tuneEngineForGuests)
    .description(
      'run a failure scenario with a simulated network, disks and clocks; the seed determines the run',
    )
    .option('--seed <n>', 'seed of a single run (default: 1)')
    .option('--seeds <from..to>', 'sweep: run every seed in this range')
    .option(
      '--minutes <m>',
      'sweep: start new seeds until this many minutes have passed; with --swarm and without --seeds, components get about half of the time, and coverage steers the other seeds',
    )
    .option(
      '--first-seed <n>',
      'with --minutes: repeat the search that started at this seed (default: random)',
    )
    .option('--fail-fast', 'sweep: start no more seeds after the first failure')
    .option(
      '--details',
      'sweep: list the steps, faults, probes, checkers and code paths that the seeds reached',
    )
    .option('--jobs <n>', 'number of threads for a sweep (default: one per core)')
    .option(
      '--shard <i/n>',
      'run only shard i of n of a sweep: every nth seed, starting at offset i (from 0)',
    )
    .option('--check-determinism', 'run each seed twice and fail at the first event that differs')
    .addOption(
      new Option(
        '--fail-on <level>',
        'what fails a run or a sweep besides gaps: violations, or also warnings; incomplete is warning with --fail-on-gaps all (default: error)',
      ).choices(failLevels),
    )
    .addOption(
      new Option(
        '--fail-on-gaps <level>',
        'unless it is none, an incomplete run or sweep fails (default: all, or none with `expect.complete: false` or --swarm)',
      ).choices(gapLevels),
    )
    .option('--log', "print the cluster's log with simulated timestamps")
    .option(
      '--decisions <file>',
      'write scheduling decisions to this file, for `drydock explain pod NAME --log FILE`',
    )
    .option('--print', 'print the scenario instead of running it')
    .option(...includeSecretsOption)
    .option(
      '--real',
      'run in real time on this machine; servers and agents are a local cluster, in which each container runs its own image',
    )
    .option(
      '--out <dir>',
      "with --real: new directory for the run's logs and history (default: one below ~/.local/share/drydock/runs)",
    )
    .option('--keep', 'with --real: after a failure, leave the cluster running for inspection with kubectl')
    .option('--json', 'print the report as JSON')
    .addHelpText(
      'after',
      `
Examples:
  drydock sim test ./manifests
  drydock sim list
  drydock sim leader-crash --seed 7
  drydock sim ./my-scenario.yaml --seeds 1..100
  drydock sim pair-dns --only remedy
  drydock sim byzantine-switch --real
  drydock sim host-reboot --real
  drydock sim --swarm --minutes 10
  drydock sim --swarm --scope cluster --seeds 1..100
  drydock sim --swarm --component replicaset --seeds 1..1000
  drydock sim --swarm --seeds 1..20 --check-determinism
  drydock sim --swarm --seed 4711 --print
  drydock sim shrink --swarm --seed 4711
  drydock sim replay --swarm --seed 4711 --from 8s
  drydock sim view --swarm --seed 4711
  drydock sim history --swarm --seed 4711 --format edn

Exit codes:
  0  everything was tested and held, apart from accepted gaps, or an outage with a remedy was reproduced
  1  a checker reported a violation, the test is incomplete, the level of --fail-on was reached,
     an outage was not reproduced or not remedied, or a swarm sweep never reached a situation that it must cover
  2  the scenario or a flag is invalid
  130  a sweep was interrupted; it first reports the seeds that have finished`,
    )
    .action(async (file: string | undefined, options: SimOptions) => {
      const source = selectSource(file, options);
      for (const flag of ['keep', 'out'] as const)
        if (options[flag] !== undefined && options.real !== true)
          throw new UserError(`--${flag} applies to a real run; add --real`, { exitCode: 2 });
      if ((options.seeds ?? options.minutes ?? options.firstSeed) !== undefined)
        await runSweep(source, options);
      else await runOne(source, options);
    });
  addTestCommand(sim);
  addMeasureCommand(sim);
  addListCommand(sim);
  addShrinkCommand(sim);
  addReplayCommand(sim);
  addViewCommand(sim);
  addHistoryCommand(sim);
  addSchemaCommand(sim);
}

async function runOne(source: AnySource, options: SimOptions): Promise<void> {
  if (options.details === true)
    throw new UserError('--details applies to a sweep; add --seeds or --minutes', { exitCode: 2 });
  const seed = parseSeed(options.seed ?? '1');
  const component = loadComponentScenario(source, seed);
  if (options.print === true) {
    if (component !== undefined) return void process.stdout.write(exportedText(component, options));
    const raw = loadRawScenario(scenarioSourceOf(source), seed);
    // The printed copy of a shipped scenario must find its manifests when it is saved in this directory.
    const isShipped = source.type === 'file' && locateScenario(source.file).isShipped;
    process.stdout.write(
      exportedText(isShipped ? rebaseManifests(raw, baseDirectoryOf(source), '.') : raw, options),
    );
    return;
  }
  if (options.real === true && source.replace !== undefined)
    throw new UserError('--replace runs only in simulation, and cannot be combined with --real', {
      exitCode: 2,
    });
  if (component !== undefined && (options.real ?? options.decisions) !== undefined)
    throw new UserError('--real and --decisions need a cluster, but this scenario runs one component', {
      exitCode: 2,
    });
  const scenario = component ?? loadScenario(scenarioSourceOf(source), seed);
  const mode = options.real === true ? 'real' : 'sim';
  if (!isComponentScenario(scenario)) checkMode(scenario, mode);
  if (mode === 'real' && options.checkDeterminism === true) {
    throw new UserError(
      '--check-determinism cannot be combined with --real, because real runs are not deterministic',
      {
        exitCode: 2,
      },
    );
  }
  if (mode === 'real' && !isComponentScenario(scenario)) {
    requireLinux('drydock sim --real');
    await runReal(scenario, seed, options, (run) => {
      const report = withOutcome(run, sourceThresholds(source, options, scenario));
      process.stdout.write(
        options.json === true
          ? `${JSON.stringify(published(report), null, 2)}\n`
          : renderRuns<RealReport>(report, (one, title) => renderReal(scenario, one, title)),
      );
      return report.verdict === 'failed' ? 1 : 0;
    });
    return;
  }
  if (options.decisions !== undefined && 'remedy' in scenario && scenario.remedy !== undefined)
    throw new UserError('--decisions records one run; add --only outage or --only remedy', { exitCode: 2 });
  const onLog = options.log === true ? (line: string) => void process.stderr.write(`${line}\n`) : undefined;
  const decisions = options.decisions === undefined ? undefined : openSimulatedDecisionLog(options.decisions);
  const isLong = source.type === 'file' && !isComponentScenario(scenario) && isCostly(scenario);
  if (isLong) process.stderr.write(costHint(scenario));
  const bar = isLong && onLog === undefined ? startProgressBar(scenario) : undefined;
  const run = await runAnyScenario(scenario, {
    seed,
    twice: options.checkDeterminism === true,
    ...(onLog === undefined ? {} : { onLog }),
    ...(decisions && { onDecision: (record) => decisions.write(record) }),
    onProgress: (nowMillis) => bar?.update(Math.floor(nowMillis / 1000)),
  }).finally(() => bar?.stop());
  decisions?.finish();
  const report = withOutcome(run, sourceThresholds(source, options, scenario));
  process.stdout.write(
    options.json === true
      ? `${JSON.stringify(published(report), null, 2)}\n`
      : renderRuns<TimedReport>(report, (one, title) => renderRun(scenario, one, title)),
  );
  if (report.verdict === 'failed') process.exitCode = 1;
}

async function runSweep(source: AnySource, options: SimOptions): Promise<void> {
  const firstSeed = chooseFirstSeed(options);
  for (const flag of ['seed', 'print', 'log', 'real'] as const) {
    if (options[flag] !== undefined)
      throw new UserError(
        `--${flag} applies to a single run and cannot be combined with --seeds or --minutes${flag === 'seed' ? '; --first-seed repeats a timed search' : ''}`,
        {
          exitCode: 2,
        },
      );
  }
  const seeds = parseSeeds(options.seeds, options.shard, firstSeed);
  const minutes = options.minutes === undefined ? undefined : parseMinutes(options.minutes);
  const jobs = integerOption('--jobs', options.jobs ?? String(availableParallelism()), 1, 1024);
  // Report an invalid scenario before any thread starts.
  const scenario = loadAnyScenario(source, seeds.from);
  if (!isComponentScenario(scenario)) await loadGuests(scenario.guests);
  if (source.type === 'file' && !isComponentScenario(scenario)) process.stderr.write(costHint(scenario));
  const flags = flagsText(options, [
    'minutes',
    'shard',
    'checkDeterminism',
    'failOn',
    'failOnGaps',
    'failFast',
  ]);
  const command = `${invocation()} sim ${sourceText(scenarioSourceOf(source))} ${flags}`;
  const start = firstSeed === undefined ? {} : announceSearch(firstSeed, command);
  let isInterrupted = false;
  const interruption = new Promise<void>((resolve) => {
    // The listeners stay, because npm forwards a signal that the terminal has already sent.
    for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, () => resolve());
  }).then(() => {
    isInterrupted = true;
  });
  const swept = await sweepAny({
    interruption,
    source,
    seeds,
    jobs,
    twice: options.checkDeterminism === true,
    millisMax: minutes && minutes * 60_000,
    failFast: options.failFast === true,
    thresholds: sourceThresholds(source, options, scenario),
  });
  const report =
    missedProbes(swept, source).length > 0
      ? ({ ...swept, verdict: 'failed', outcome: 'failed' } as const)
      : swept;
  process.stdout.write(
    options.json === true
      ? `${JSON.stringify({ ...start, ...report }, null, 2)}\n`
      : renderSweep(scenarioSourceOf(source), report, { details: options.details === true, isInterrupted }),
    () => void interruption.then(() => process.exit(130)),
  );
  if (report.verdict === 'failed') process.exitCode = 1;
}
