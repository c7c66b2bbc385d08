/**
 * `drydock/sim`: runs failure scenarios from code. This directory holds the Node side of the simulator:
 * scenario files, worker threads and reports.
 *
 * Every exported name is public API. The types must not refer to other modules, because only this file's
 * declarations are shipped.
 */

import { stringify } from 'yaml';

import { shippedScenarios } from './shipped-scenarios.ts';
import { SimulationThread, type SimulationJob } from './simulation-thread.ts';
import { checkMode, readScenario, loadScenario } from './source.ts';

/**
 * The content of a scenario file as an object. It is validated when it runs; `drydock sim schema` prints the
 * complete JSON Schema.
 */
export interface ScenarioDefinition {
  readonly name: string;
  readonly cluster: object;
  readonly expect: object;
  readonly [key: string]: unknown;
}

export interface RunScenarioOptions {
  /** A non-negative integer that determines the whole run. Defaults to 1. */
  readonly seed?: number;
  /** Runs the seed twice and reports a `determinism` violation if the runs differ. Defaults to false. */
  readonly checkDeterminism?: boolean;
  /** The directory that manifest paths in a `ScenarioDefinition` are relative to. Defaults to the current one. */
  readonly baseDirectory?: string;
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

/** For one version of drydock, the scenario and the seed determine every field except `realMillis`. */
export interface ScenarioResult {
  /** The scenario's `name`. */
  readonly scenario: string;
  readonly seed: number;
  readonly verdict: 'passed' | 'failed';
  /** In order of simulated time. Empty if the run passed. */
  readonly violations: readonly Violation[];
  /** The outcome of each checker and assertion. */
  readonly checkers: Readonly<Record<string, 'held' | 'violated' | 'not-exercised'>>;
  /** The pods that were not ready at the end, each with its own reason. */
  readonly podProblems: readonly { readonly object: string; readonly reason: string }[];
  /** The parts of the scenario that were skipped or adapted. */
  readonly notices: readonly string[];
  /** Present if the scenario has a `service` workload. */
  readonly services?: readonly ServiceResult[];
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
 * invalid. Each call uses its own worker thread, so calls may run concurrently.
 */
export async function runScenario(
  scenario: string | ScenarioDefinition,
  options: RunScenarioOptions = {},
): Promise<ScenarioResult> {
  const { seed = 1, checkDeterminism = false, baseDirectory = process.cwd() } = options;
  if (!Number.isSafeInteger(seed) || seed < 0) {
    throw new RangeError(`invalid seed ${seed}: expected a non-negative integer`);
  }
  const source: SimulationJob['source'] =
    typeof scenario === 'string'
      ? { type: 'file', file: scenario }
      : {
          type: 'text',
          text: stringify(scenario, { aliasDuplicateObjects: false }),
          file: 'scenario',
          directory: baseDirectory,
        };
  const parsed =
    source.type === 'text'
      ? readScenario(source.text, source.file, source.directory)
      : loadScenario(source, seed);
  checkMode(parsed, 'sim');
  // A simulation replaces the global timers and clocks with traps, so it must not share the caller's thread.
  const thread = new SimulationThread({ source, twice: checkDeterminism });
  try {
    const { points: _points, branches: _branches, probes: _probes, ...result } = await thread.run(seed);
    return result;
  } finally {
    await thread.terminate();
  }
}
