/** Runs the scenarios of `drydock/sim` on worker threads, or on the calling thread if they contain functions. */

import { createHash } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join, resolve } from 'node:path';
import { clearTimeout, setTimeout } from 'node:timers';
import { stripVTControlCharacters } from 'node:util';

import { formatYaml } from '../../src/api/yaml/format.ts';
import { invocation, quoteArgument } from '../../src/host/command-line.ts';
import { MetricDistributions } from '../checks/metrics/distribution.ts';
import type { Extension } from '../scenario/extensions/extension.ts';
import type { LoadExtension } from '../scenario/extensions/extensions.ts';
import { formatParameter } from '../scenario/parameters.ts';
import type { RawScenario } from '../scenario/raw-scenario.ts';
import { pairRuns, type PairRun } from '../scenario/remedy/pair.ts';
import type { ParsedScenario } from '../scenario/parse-scenario.ts';
import { scenarioSchema } from '../scenario/scenario-schema.ts';
import { Redaction } from '../manifests/redaction.ts';
import { installNodeTraps } from './node-traps.ts';
import { readExtension } from './read-extension.ts';
import { violationLines } from './report-text.ts';
import { runTimedSimulation, type TimedReport } from './scenario-run.ts';
import { shrinkFailure } from './shrink-failure.ts';
import { SimulationThread, type SimulationJob } from './simulation-thread.ts';
import { assignmentsOf } from './parameter-flags.ts';
import {
  baseDirectoryOf,
  checkMode,
  loadRawScenario,
  loadScenario,
  readScenario,
  rebaseManifests,
  selectRun,
  sourceText,
} from './source.ts';
import { failLevels, gapLevels, thresholdsOf, type FailFlags } from '../search/fail-on.ts';
import {
  acceptLines,
  forPartialRun,
  scenarioThresholds,
  SweepOutcome,
  withOutcome,
  type RunOutcome,
  type ScenarioThresholds,
} from './run-outcome.ts';

interface Options extends FailFlags {
  readonly checkDeterminism?: boolean;
  readonly baseDirectory?: string;
  readonly log?: boolean;
  readonly only?: PairRun;
  readonly parameters?: Readonly<Record<string, unknown>>;
}

interface SweepOptions {
  readonly seeds?: number | { readonly from: number; readonly to: number };
  readonly jobs?: number;
  readonly failFast?: boolean;
}

const failedRunsMax = 100;
/** A warm thread is several times faster, so it waits this long for the next call of a property test. */
const idleMillis = 2000;
const failureDirectory = 'node_modules/.cache/drydock/failures';

const idleThreads = new Map<SimulationThread, NodeJS.Timeout>();
/** The last run on the calling thread. Runs must not overlap, because each takes over unhandled rejections. */
let lastLocalRun: Promise<unknown> = Promise.resolve();

export class LibraryScenario {
  readonly #options: Options;
  readonly #job: SimulationJob;
  readonly #baseDirectory: string;
  /** The directory that the scenario's paths are relative to. */
  readonly #directory: string;
  /** The extension objects, by the text that stands for them in the scenario. */
  readonly #objects = new Map<string, Extension>();
  readonly #parsed: ParsedScenario;
  readonly #thresholds: ScenarioThresholds;
  readonly #raw: () => RawScenario;

  /** @throws UserError if the scenario is missing or invalid */
  constructor(scenario: string | object, options: Options) {
    checkChoice('failOn', options.failOn, failLevels);
    checkChoice('failOnGaps', options.failOnGaps, gapLevels);
    checkChoice('only', options.only, pairRuns);
    this.#options = options;
    const only = options.only && { only: options.only };
    this.#baseDirectory = resolve(options.baseDirectory ?? '');
    const settings = { twice: options.checkDeterminism === true, log: options.log === true };
    const parameters = Object.fromEntries(
      Object.entries(options.parameters ?? {}).map(([name, value]) => [name, formatParameter(value)]),
    );
    if (typeof scenario === 'string') {
      const source = { type: 'file', file: scenario, parameter: assignmentsOf(parameters), ...only } as const;
      this.#job = { source, ...settings };
      this.#parsed = loadScenario(source, 1);
      this.#directory = baseDirectoryOf(source);
      this.#raw = () => loadRawScenario(source, 1);
    } else {
      const raw = this.#withoutObjects(scenario);
      const text = formatYaml(raw);
      const directory = this.#baseDirectory;
      this.#job = {
        source: { type: 'text', text, file: 'scenario', directory, parameters, ...only },
        ...settings,
      };
      const loadExtension: LoadExtension = (path) => {
        const object = this.#objects.get(path);
        if (object === undefined) return readExtension(path, directory);
        installNodeTraps();
        return () => object;
      };
      const parsed = readScenario(text, 'scenario', directory, { loadExtension, parameters });
      const selected = selectRun(parsed, options.only);
      this.#parsed = selected;
      this.#directory = directory;
      this.#raw = () => (only || 'parameters' in raw || options.parameters ? selected.raw : raw);
    }
    checkMode(this.#parsed, 'sim');
    this.#thresholds = scenarioThresholds(options, this.#parsed);
  }

  async run(seed: number): Promise<TimedReport & RunOutcome> {
    checkInteger('seed', seed, 0);
    return withOutcome(await this.#withRunner((run) => run(seed)), this.#thresholds);
  }

  async sweep({ seeds = 100, jobs = availableParallelism(), failFast = false }: SweepOptions) {
    const { from, to } = typeof seeds === 'number' ? { from: 1, to: seeds } : seeds;
    checkInteger('first seed', from, 0);
    checkInteger('last seed', to, from);
    checkInteger('jobs', jobs, 1);
    const totals = { runs: 0, passed: 0, failed: [] as (TimedReport & RunOutcome)[] };
    const outcome = new SweepOutcome(this.#thresholds);
    const metrics = new MetricDistributions();
    let next = from;
    const work = async (run: (seed: number) => Promise<TimedReport>): Promise<void> => {
      try {
        while (next <= to) {
          const report = outcome.add(await run(next++));
          totals.runs++;
          metrics.add(report);
          if (failFast && report.verdict === 'failed') next = Infinity;
          if (report.verdict === 'passed') totals.passed++;
          else
            totals.failed = [...totals.failed, report]
              .sort((a, b) => a.seed - b.seed)
              .slice(0, failedRunsMax);
        }
      } finally {
        next = Infinity;
      }
    };
    const length = this.#objects.size > 0 ? 1 : Math.min(jobs, to - from + 1);
    await Promise.all(Array.from({ length }, () => this.#withRunner(work)));
    return { ...totals, ...outcome.result(), metrics: metrics.report() };
  }

  async shrink(seed: number, runsMax: number) {
    checkInteger('runsMax', runsMax, 1);
    // Removing a part opens gaps, so a gap counts as the failure only if the caller asks for that.
    const { gaps: failOnGaps } = thresholdsOf(this.#options, 'none');
    const {
      only: _,
      parameters: _parameters,
      ...options
    } = { ...this.#options, failOnGaps, baseDirectory: this.#directory };
    const { remedy: _remedy, ...original } = this.#raw();
    const run = async (raw: RawScenario): Promise<TimedReport> => {
      const candidate = new LibraryScenario(this.#withObjects(raw), options);
      const thresholds = failOnGaps === 'none' ? forPartialRun(candidate.#thresholds) : candidate.#thresholds;
      return withOutcome(await candidate.#withRunner((runSeed) => runSeed(seed)), thresholds);
    };
    const shrunk = await shrinkFailure(original, run, runsMax);
    return {
      ...shrunk,
      scenario: this.#withObjects(rebaseManifests(shrunk.scenario, this.#directory, this.#baseDirectory)),
    };
  }

  /** Returns the seed and violations of a failed run, and how to replay it. */
  describeFailure(report: TimedReport & RunOutcome): string {
    const { scenario, seed, outcome, reason, remedy } = report;
    const { parameters } = this.#options;
    const lines = [
      remedy === undefined
        ? `scenario ${scenario} ${outcome === 'incomplete' ? 'was incomplete' : 'failed'} with seed ${seed}`
        : `scenario ${scenario} was ${outcome.replace('-', ' ')} with seed ${seed}: ${reason}`,
      ...violationLines(remedy?.verdict === 'failed' ? remedy : report).map(stripVTControlCharacters),
      ...(report.untested ?? []).map((text) => `  not tested ${text}`),
      `  replay     runScenario(scenario, { seed: ${seed}${parameters ? `, parameters: ${JSON.stringify(parameters)}` : ''}, log: true })`,
    ];
    const file = this.#file();
    const { source } = this.#job;
    if (file !== undefined)
      lines.push(
        `  or run     ${invocation()} sim ${source.type === 'file' ? sourceText(source) : quoteArgument(file)} --seed ${seed}`,
      );
    const { versions, remedy: pair } = this.#parsed;
    const objects = [...versions, ...(pair?.scenario.versions ?? [])].map(({ object }) => object);
    const redaction = new Redaction(scenarioSchema).learn({ scenario: this.#parsed.raw, objects });
    return redaction.text([...lines, ...acceptLines(report)].join('\n'));
  }

  /** Returns a file that the command line can run, or undefined if the scenario cannot be saved. */
  #file(): string | undefined {
    const { source } = this.#job;
    if (source.type === 'file') return source.file;
    if (this.#objects.size > 0) return undefined;
    const text = formatYaml(rebaseManifests(this.#raw(), this.#directory, resolve(failureDirectory)));
    const hash = createHash('sha256').update(text).digest('hex').slice(0, 8);
    const path = join(failureDirectory, `${this.#parsed.name}-${hash}.yaml`);
    try {
      mkdirSync(failureDirectory, { recursive: true });
      writeFileSync(path, text);
      return path;
    } catch {
      // The failure of the scenario matters more than that of its copy.
      return undefined;
    }
  }

  async #withRunner<T>(use: (run: (seed: number) => Promise<TimedReport>) => Promise<T>): Promise<T> {
    const job = this.#job;
    if (this.#objects.size > 0) {
      return await use((seed) => {
        const run = lastLocalRun.then(() =>
          runTimedSimulation(this.#parsed, { seed, twice: job.twice, log: job.log === true }),
        );
        lastLocalRun = run.catch(() => {});
        return run;
      });
    }
    const [thread = new SimulationThread(job)] = idleThreads.keys();
    clearTimeout(idleThreads.get(thread));
    idleThreads.delete(thread);
    try {
      const result = await use((seed) => thread.run(seed, job));
      const retire = (): void => void (idleThreads.delete(thread) && thread.terminate());
      idleThreads.set(thread, setTimeout(retire, idleMillis).unref());
      return result;
    } catch (error) {
      await thread.terminate();
      throw error;
    }
  }

  #withoutObjects(scenario: object): RawScenario {
    const { extensions } = scenario as { readonly extensions?: unknown };
    if (!Array.isArray(extensions)) return scenario as RawScenario;
    const paths = extensions.map((item: unknown, i) => {
      if (typeof item === 'string') return item;
      // The text is an absolute path, so that rebasing leaves it unchanged.
      const text = `/<object ${i}>`;
      this.#objects.set(text, (item ?? {}) as Extension);
      return text;
    });
    return { ...(scenario as RawScenario), extensions: paths };
  }

  #withObjects(raw: RawScenario): object {
    const extensions = raw.extensions?.map((path) => this.#objects.get(path) ?? path);
    return { ...raw, ...(extensions && { extensions }) };
  }
}

function checkChoice(name: string, value: string | undefined, choices: readonly string[]): void {
  if (value === undefined || choices.includes(value)) return;
  throw new RangeError(`invalid ${name} ${JSON.stringify(value)}: expected one of ${choices.join(', ')}`);
}

function checkInteger(name: string, value: number, least: number): void {
  if (Number.isSafeInteger(value) && value >= least) return;
  const expected = least === 0 ? 'a non-negative integer' : `an integer of ${least} or more`;
  throw new RangeError(`invalid ${name} ${value}: expected ${expected}`);
}
