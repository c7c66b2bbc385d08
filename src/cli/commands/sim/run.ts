/** The action of `drydock sim` without a subcommand: one run, or a sweep. */

import { availableParallelism } from 'node:os';

import { loadGuests } from '../../../../sim/cluster/guests/guests.ts';
import { isComponentScenario } from '../../../../sim/swarm/component/component-scenario.ts';
import { UserError } from '../../../base/user-error.ts';
import { invocation } from '../../../host/command-line.ts';
import { openSimulatedDecisionLog } from '../../../host/files/decision-log.ts';
import { integerOption } from '../../../host/options.ts';
import { tuneHeapFor } from '../../../platform/os/engine-limits.ts';
import { requireLinux } from '../../system-support.ts';
import { flagsText } from './controller-options.ts';
import type { RealFlags } from './real.ts';
import { costHint, isCostly, startProgressBar } from '../../../../sim/runner/costly-run.ts';
import { missedProbes, renderRuns, renderRun, renderSweep } from '../../../../sim/runner/report-text.ts';
import type { RealReport } from '../../../../sim/live/real-report.ts';
import type { TimedReport } from '../../../../sim/runner/scenario-run.ts';
import {
  announceSearch,
  chooseFirstSeed,
  parseMinutes,
  parseSeed,
  parseSeeds,
} from '../../../../sim/runner/seeds.ts';
import type { FailLevel, GapLevel } from '../../../../sim/search/fail-on.ts';
import { exporterFor, type SecretsFlag } from '../../../../sim/runner/exported-scenario.ts';
import { published, withOutcome } from '../../../../sim/runner/run-outcome.ts';
import {
  loadAnyScenario,
  loadComponentScenario,
  scenarioSourceOf,
  selectSource,
  sourceThresholds,
  type AnySource,
  type SwarmFlags,
} from '../../../../sim/dispatch/source.ts';
import { locateScenario } from '../../../../sim/runner/scenario-file.ts';
import {
  baseDirectoryOf,
  checkMode,
  loadRawScenario,
  loadScenario,
  rebaseManifests,
  sourceText,
} from '../../../../sim/runner/source.ts';
import { runAnyScenario } from '../../../../sim/dispatch/scenario-run.ts';
import { sweepAny } from '../../../../sim/dispatch/sweep.ts';

export interface SimOptions extends RealFlags, SecretsFlag, SwarmFlags {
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

export async function runScenario(file: string | undefined, options: SimOptions): Promise<void> {
  const source = selectSource(file, options);
  for (const flag of ['keep', 'out'] as const)
    if (options[flag] !== undefined && options.real !== true)
      throw new UserError(`--${flag} applies to a real run; add --real`, { exitCode: 2 });
  if ((options.seeds ?? options.minutes ?? options.firstSeed) !== undefined) await runSweep(source, options);
  else await runOne(source, options);
}

async function runOne(source: AnySource, options: SimOptions): Promise<void> {
  const seed = parseSeed(options.seed);
  const component = loadComponentScenario(source, seed);
  if (options.print === true) {
    const origin = scenarioSourceOf(source);
    if (component !== undefined)
      return void process.stdout.write(exporterFor(origin, component, options)(component));
    const raw = loadRawScenario(origin, seed);
    const format = exporterFor(origin, raw, options);
    // The printed copy of a shipped scenario must find its manifests when it is saved in this directory.
    const isShipped = source.type === 'file' && locateScenario(source.file).isShipped;
    process.stdout.write(format(isShipped ? rebaseManifests(raw, baseDirectoryOf(source), '.') : raw));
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
    const { runReal } = await import('./real.ts');
    const { renderReal } = await import('../../../../sim/live/report-text.ts');
    await runReal(scenario, seed, options, (run) => {
      const report = withOutcome(run, sourceThresholds(source, options, scenario));
      process.stdout.write(
        options.json === true
          ? `${JSON.stringify(published(report), null, 2)}\n`
          : renderRuns<RealReport>(report, (one, title) => renderReal(scenario, one, title, options.details)),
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
      : renderRuns<TimedReport>(report, (one, title) => renderRun(scenario, one, title, options.details)),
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
  const hasInput =
    source.type === 'file' || (source.policy ?? source.replace ?? source.component) !== undefined;
  const scenario = hasInput ? loadAnyScenario(source, seeds.from) : undefined;
  if (scenario !== undefined && !isComponentScenario(scenario)) {
    await loadGuests(scenario.guests);
    if (source.type === 'file') process.stderr.write(costHint(scenario));
  }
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
  if (source.type === 'swarm') tuneHeapFor('swarm');
  const swept = await sweepAny({
    interruption,
    source,
    seeds,
    jobs,
    twice: options.checkDeterminism === true,
    millisMax: minutes && minutes * 60_000,
    failFast: options.failFast === true,
    thresholds: sourceThresholds(source, options, scenario ?? {}),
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
