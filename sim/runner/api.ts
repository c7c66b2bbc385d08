/**
 * `drydock/sim`: runs failure scenarios from code. This directory holds the Node side of the simulator:
 * scenario files, worker threads and reports.
 *
 * Every exported name is public API. The types may refer only to sim/scenario/extensions/extension.ts, because no
 * other declarations are shipped.
 */

import type { Extension } from '../scenario/extensions/extension.ts';
import { LibraryScenario } from './library-scenario.ts';
import { shownVerdict } from '../scenario/shown-verdict.ts';
import { published, type RunOutcome } from './run-outcome.ts';
import type { TimedReport } from './scenario-run.ts';
import { shippedScenarios } from './shipped-scenarios.ts';

export type * from '../scenario/extensions/extension.ts';

/**
 * The content of a scenario file as an object. It is validated when it runs; `drydock sim schema` prints the
 * complete JSON Schema.
 */
export interface ScenarioDefinition {
  readonly name: string;
  readonly cluster: object;
  readonly expect: object;
  /** Checkers, actions and workloads, as objects or as paths of files that export them. */
  readonly extensions?: readonly (string | Extension)[];
  readonly controllers?: readonly ControllerDefinition[];
  readonly [key: string]: unknown;
}

/** A controller that runs inside the simulation. */
export interface ControllerDefinition {
  readonly name: string;
  /** The path of a Go package, a .wasm file, or a JavaScript or TypeScript file. */
  readonly program: string;
  readonly args?: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  /** It runs in the pods that have this image. Without it, it has a host of its own. */
  readonly image?: string;
  /** `NAMESPACE/NAME`, for a controller on a host of its own. */
  readonly serviceAccount?: string;
  /** A quantity such as `256Mi`. */
  readonly memoryLimit?: string;
  /** The real time for which it may compute without waiting, such as `30s`. */
  readonly spinLimit?: string;
}

export interface RunScenarioOptions {
  /** A non-negative integer that determines the whole run. Defaults to 1. */
  readonly seed?: number;
  /** Runs the seed twice and reports a `determinism` violation if the runs differ. Defaults to false. */
  readonly checkDeterminism?: boolean;
  /** The directory that paths in a `ScenarioDefinition` are relative to. Defaults to the current one. */
  readonly baseDirectory?: string;
  /** Adds the run's log to the result. Defaults to false. */
  readonly log?: boolean;
  /** What fails besides gaps: violations, or also warnings. `incomplete` adds `failOnGaps: 'all'`. Defaults to `error`. */
  readonly failOn?: 'error' | 'warning' | 'incomplete';
  /** Unless it is `none`, an incomplete test fails. Defaults to `all`, or to `none` with `expect.complete: false`. */
  readonly failOnGaps?: 'none' | 'major' | 'all';
  /** Selects the run without or with the scenario's `remedy`. */
  readonly only?: 'outage' | 'remedy';
  /** Values for the scenario's `$parameters`, in place of their defaults. */
  readonly parameters?: Readonly<Record<string, unknown>>;
}

export interface SweepScenarioOptions extends Omit<RunScenarioOptions, 'seed'> {
  /** The last seed, starting from 1, or an inclusive range. Defaults to 100. */
  readonly seeds?: number | { readonly from: number; readonly to: number };
  /** The number of worker threads. Defaults to the number of cores. */
  readonly jobs?: number;
  /** Starts no seed after the first failure. Defaults to false. */
  readonly failFast?: boolean;
}

export interface SweepResult {
  readonly verdict: ScenarioResult['verdict'];
  readonly outcome: ScenarioResult['outcome'];
  readonly accept?: ScenarioResult['accept'];
  /** What the runs have not tested. */
  readonly untested?: readonly string[];
  /** For a scenario with a `remedy`: the cause of the outcome, and how many seeds reproduced the outage. */
  readonly reason?: string;
  readonly reproduced?: number;
  readonly runs: number;
  readonly passed: number;
  /** The distribution of each metric over the runs that had it whole. `cutShort` counts the others. */
  readonly metrics: Readonly<
    Record<
      string,
      Readonly<
        Record<'runs' | 'mean' | 'min' | 'p50' | 'p90' | 'p99' | 'max', number> & { cutShort?: number }
      >
    >
  >;
  /** The results of the lowest failed seeds, at most 100. */
  readonly failed: readonly ScenarioResult[];
}

export interface ShrinkScenarioOptions extends RunScenarioOptions {
  /** The maximum number of candidates to run. Defaults to 200. */
  readonly runsMax?: number;
}

export interface ShrinkResult {
  /** The smallest failing scenario. Its paths are relative to `baseDirectory`. */
  readonly scenario: ScenarioDefinition;
  readonly result: ScenarioResult;
  readonly runs: number;
  /** False if `runsMax` ended the search. */
  readonly minimal: boolean;
}

/** A violated invariant or expectation. */
export interface Violation {
  /** The checker's name, as in the scenario's `expect` section. */
  readonly checker: string;
  /** The host, client or Raft member on which it was observed, if there is a single one. */
  readonly where?: string;
  /** The simulated time of the violation. */
  readonly atMillis: number;
  readonly message: string;
  /** The API objects involved, such as `Pod default/web-0`. */
  readonly objects?: readonly string[];
  /** The requests and client operations involved, oldest first. */
  readonly operations?: readonly {
    readonly atMillis: number;
    readonly actor?: string;
    readonly description: string;
  }[];
}

/** What the `service` workload observed for one Service. */
export type ServiceResult = { readonly service: string } & (
  | {
      readonly status: 'measured';
      /** The share of requests that succeeded, from 0 to 1. */
      readonly availability: number;
      /** The length of the longest outage in which no endpoint answered. */
      readonly longestOutageMillis: number;
      readonly outages: readonly {
        readonly extent: 'full' | 'partial';
        readonly startMillis: number;
        readonly endMillis: number;
        readonly cause: string;
      }[];
    }
  | { readonly status: 'never-answered' | 'not-tested'; readonly reason: string }
);

/** What one of the scenario's controllers did. */
export interface ControllerResult {
  readonly name: string;
  /** The number of processes that were started. */
  readonly starts: number;
  readonly requests: number;
  /** The distinct codes with which its processes exited by themselves, each with the last line of the output. */
  readonly exits: readonly { readonly code: number; readonly lastLine: string }[];
  /** The distinct reasons for which the API server denied its requests. */
  readonly denied: readonly string[];
  /** The distinct kinds of connections inside the cluster that were refused, because they are not simulated. */
  readonly refused: readonly string[];
}

/** What the clients of one `api-load` step experienced. */
export interface ApiLoadResult {
  readonly name: string;
  readonly requests: number;
  readonly succeeded: number;
  /** The responses with status 429. `failed` counts all other errors. */
  readonly rejected: number;
  readonly failed: number;
  /** Absent if no request ended. */
  readonly latencyMillis?: { readonly p50: number; readonly p99: number; readonly max: number };
  readonly lastError?: string;
}

/** For one version of drydock, the scenario and the seed determine every field except `realMillis`. */
export interface ScenarioResult {
  /** The scenario's `name`. */
  readonly scenario: string;
  readonly seed: number;
  /** A scenario with a `remedy` is `reproduced` or `failed`. Its other fields describe the run without the remedy. */
  readonly verdict: 'passed' | 'failed' | 'reproduced';
  /** The verdict, or how a pair failed. It is `incomplete` if the run has nothing worse than gaps, whether or not they fail it. */
  readonly outcome: 'passed' | 'failed' | 'incomplete' | 'reproduced' | 'not-reproduced' | 'not-remedied';
  /** For a scenario with a `remedy`: the cause of the outcome, and the run with the remedy. */
  readonly reason?: string;
  readonly remedy?: ScenarioResult & { readonly changes: readonly string[] };
  /** Why the run has not tested what it should, such as a selector that never matched. */
  readonly untested?: readonly string[];
  /** Present if only gaps fail the run. It is the value of `expect.accept` that accepts them too. */
  readonly accept?: readonly string[];
  /** Whether each part of the scenario took effect. An expectation does if the run could have violated it. */
  readonly effects?: readonly {
    readonly kind: 'step' | 'behaviour' | 'workload' | 'expectation';
    readonly name: string;
    readonly line: number;
    readonly tookEffect: boolean;
    readonly reason?: string;
    /** Set if the run is complete even if it has no effect. */
    readonly isOptional?: boolean;
    /** Why the API denied the step, if that was expected or allowed. */
    readonly denial?: string;
  }[];
  /** In order of simulated time. Empty if the run passed. */
  readonly violations: readonly Violation[];
  /** Present if a cluster or a store failed: the faults, their effects and the first violation, in order. */
  readonly chain?: readonly {
    readonly atMillis: number;
    readonly kind: 'step' | 'behaviour' | 'effect' | 'violation';
    readonly text: string;
    /** How often it happened, if that was more than once. */
    readonly count?: number;
    /** When it ended, or last happened. */
    readonly untilMillis?: number;
  }[];
  /** The outcome of each checker and assertion. */
  readonly checkers: Readonly<Record<string, 'held' | 'violated' | 'not-exercised'>>;
  /** The pods that were not ready at the end, each with its own reason. */
  readonly podProblems: readonly { readonly object: string; readonly reason: string }[];
  /** The parts of the scenario that were skipped or adapted. */
  readonly notices: readonly string[];
  /** Present if the scenario has a `service` workload. */
  readonly services?: readonly ServiceResult[];
  /** Present if an `api-load` step has started. */
  readonly apiLoads?: readonly ApiLoadResult[];
  /** Present if the scenario has `controllers`. */
  readonly controllers?: readonly ControllerResult[];
  /** With the option `log`, the last 100,000 lines of the log of all hosts and controllers. */
  readonly log?: readonly string[];
  /** The run's measurements by name, such as `election-time` or `availability:default/shop`. */
  readonly metrics: Readonly<Record<string, number>>;
  /** The metrics whose true value may be worse, such as the time of an election that had no winner. */
  readonly cutShort?: readonly string[];
  /** Each limit of `bounds`, with the value of its metric if the run measured it. */
  readonly bounds?: readonly {
    readonly name: string;
    readonly metric: string;
    readonly limit: number;
    readonly value?: number;
    readonly outcome: 'held' | 'violated' | 'not-exercised';
  }[];
  /** The store's elections, in order. One that the run ended in has no `leader` or `term`. */
  readonly elections?: readonly {
    readonly cause: 'start' | 'leader-stopped' | 'leader-stepped-down' | 'challenge';
    readonly startMillis: number;
    readonly durationMillis: number;
    readonly leader?: string;
    readonly term?: number;
  }[];
  readonly simulatedMillis: number;
  /** The wall-clock duration of the simulation. */
  readonly realMillis: number;
  /** The number of simulator events. */
  readonly events: number;
  /** A hash of all events. Equal hashes mean identical runs. */
  readonly traceHash: string;
  /** The number of executed timeline steps, by action. */
  readonly steps: Readonly<Record<string, number>>;
  /** The number of times that faults took effect, by kind. */
  readonly faults: Readonly<Record<string, number>>;
}

/** A scenario that ships with drydock. */
export interface ScenarioInfo {
  /** The name that `runScenario` and `drydock sim` accept. */
  readonly name: string;
  /** A one-line description. */
  readonly about: string;
  /** Where it can run: in simulation, on real processes (`drydock sim --real`), or both. */
  readonly modes: readonly ('sim' | 'real')[];
  /** The absolute path of its YAML file. */
  readonly path: string;
}

/** Returns the shipped scenarios, sorted by name. */
export function listScenarios(): ScenarioInfo[] {
  return shippedScenarios();
}

/**
 * Simulates a scenario with one seed. `scenario` is the path of a YAML file, the name of a shipped scenario,
 * or a definition.
 *
 * A violation is a result with the verdict `failed`. The promise rejects if the scenario is missing or
 * invalid. Concurrent calls use separate worker threads. A scenario with extension objects runs on the calling
 * thread instead, one run at a time.
 */
export async function runScenario(
  scenario: string | ScenarioDefinition,
  options: RunScenarioOptions = {},
): Promise<ScenarioResult> {
  return resultOf(await new LibraryScenario(scenario, options).run(options.seed ?? 1));
}

/** Simulates a scenario with many seeds, in parallel. Like `runScenario`, it does not reject for a violation. */
export async function sweepScenario(
  scenario: string | ScenarioDefinition,
  options: SweepScenarioOptions = {},
): Promise<SweepResult> {
  const { failed, ...totals } = await new LibraryScenario(scenario, options).sweep(options);
  return { ...totals, failed: failed.map(resultOf) };
}

/**
 * Simulates one seed, or with `seeds` a range of them, and rejects if one fails or the test is incomplete. The error's message has the
 * seed, the violations and how to replay the run, and its `result` is that run's `ScenarioResult`.
 */
export async function assertScenario(
  scenario: string | ScenarioDefinition,
  options: RunScenarioOptions & SweepScenarioOptions = {},
): Promise<void> {
  if (options.seed !== undefined && options.seeds !== undefined)
    throw new TypeError('invalid options: expected either seed or seeds');
  const prepared = new LibraryScenario(scenario, options);
  let report: (TimedReport & RunOutcome) | undefined;
  if (options.seeds === undefined) report = await prepared.run(options.seed ?? 1);
  else {
    const { failed, verdict, outcome, untested, accept } = await prepared.sweep({
      ...options,
      failFast: true,
    });
    [report] = failed;
    if (report === undefined && verdict === 'failed') {
      // No single seed has failed, so the first one stands for the sweep.
      const first = await prepared.run(typeof options.seeds === 'number' ? 1 : options.seeds.from);
      report = { ...first, verdict, outcome, ...(untested && { untested }), ...(accept && { accept }) };
    }
  }
  if (report?.verdict !== 'failed') return;
  const error = new Error(prepared.describeFailure(report));
  throw Object.defineProperties(error, {
    name: { value: 'ScenarioFailure' },
    result: { value: resultOf(report) },
  });
}

/**
 * Removes steps, objects and workloads from a scenario for as long as the seed violates the same checker.
 * Rejects if the seed passes.
 */
export async function shrinkScenario(
  scenario: string | ScenarioDefinition,
  options: ShrinkScenarioOptions = {},
): Promise<ShrinkResult> {
  const { seed = 1, runsMax = 200 } = options;
  const { report, ...shrunk } = await new LibraryScenario(scenario, options).shrink(seed, runsMax);
  return {
    ...shrunk,
    scenario: shrunk.scenario as ScenarioDefinition,
    result: resultOf({ ...report, outcome: shownVerdict(report) }),
  };
}

function resultOf({
  points: _points,
  branches: _branches,
  probes: _probes,
  gaps: _gaps,
  remedy,
  ...result
}: TimedReport & RunOutcome): ScenarioResult {
  const second = remedy && {
    ...resultOf({ ...remedy, outcome: shownVerdict(remedy) }),
    changes: remedy.changes,
  };
  return { ...published(result), ...(second && { remedy: second }) };
}
