/**
 * The commands of `drydock sim` accept a scenario file, a file with a component scenario, and `--swarm`. sim/dispatch
 * passes the first to sim/runner, and the other two to sim/swarm.
 */

import { usageError } from '../../src/host/options.ts';
import { readScenarioPolicy, rebasePolicy } from '../runner/read-policy.ts';
import { forPartialRun, scenarioThresholds, type ScenarioThresholds } from '../runner/run-outcome.ts';
import { locateScenario, readScenarioText } from '../runner/scenario-file.ts';
import {
  baseDirectoryOf,
  loadScenario,
  parseOverrides,
  singleRunOf,
  type FileSource,
  type Overrides,
  type ScenarioSource,
} from '../runner/source.ts';
import type { ParsedScenario } from '../scenario/parse-scenario.ts';
import type { FailFlags } from '../search/fail-on.ts';
import { componentOf, requireScheduler } from '../swarm/component-seeds.ts';
import type { ComponentScenario } from '../swarm/component/component-scenario.ts';
import { generateComponentScenario } from '../swarm/component/generate.ts';
import { parseComponentScenario } from '../swarm/component/parse-scenario.ts';
import { generatedSourceOf, type SwarmSource } from '../swarm/runner/source.ts';
import { swarmScopes } from '../swarm/scopes.ts';

/** Plain data, so that it can be sent to a worker thread. */
export type AnySource = FileSource | SwarmSource;

/** The flags that select generated scenarios, and the overrides. */
export interface SwarmFlags extends Overrides {
  readonly swarm?: boolean;
  readonly scope?: string;
  readonly component?: string;
}

/** @throws UserError (exit code 2) unless exactly one of `file` and `swarm` is given, or for an invalid `scope` */
export function selectSource(file: string | undefined, flags: SwarmFlags): AnySource {
  const { swarm = false, component, parameter, only } = flags;
  const overrides = parseOverrides(flags);
  if (file === undefined && parameter !== undefined)
    throw usageError('--parameter requires a scenario with `parameters`');
  if (file === undefined && only !== undefined)
    throw usageError('--only requires a scenario with a `remedy`');
  if (component !== undefined && (!swarm || (flags.scope ?? 'component') !== 'component'))
    throw usageError('--component requires --swarm, and no --scope other than component');
  if ((file === undefined) !== swarm) {
    throw usageError(
      'expected either a scenario (a file, or a name from `drydock sim list`) or --swarm, which generates one from each seed',
    );
  }
  if (file === undefined) {
    const scope = selectScope(flags, overrides);
    return {
      type: 'swarm',
      ...(scope && { scope }),
      ...(component !== undefined && { component }),
      ...overrides,
    };
  }
  if (flags.scope !== undefined)
    throw usageError('--scope selects what --swarm generates, and cannot be combined with a scenario');
  return { type: 'file', file, ...overrides, ...(only && { only }), ...(parameter && { parameter }) };
}

/** Returns undefined if each seed decides its scope. @throws UserError */
function selectScope({ scope, component }: SwarmFlags, overrides: Overrides): SwarmSource['scope'] {
  if (component !== undefined) return 'component';
  if (scope === undefined) return overrides.replace === undefined ? undefined : 'cluster';
  const [flag] = Object.keys(overrides);
  if (scope === 'store' && flag !== undefined)
    throw usageError(
      `--${flag} cannot be combined with --scope store, which has no scheduler or controllers`,
    );
  const known = [...swarmScopes, 'component' as const].find((each) => each === scope);
  if (known !== undefined) return known;
  throw usageError(`invalid --scope ${JSON.stringify(scope)}: expected store, cluster or component`);
}

/** Like `selectSource`, for a command that examines one run. */
export function selectSingleRun(file: string | undefined, flags: SwarmFlags): AnySource {
  const source = selectSource(file, flags);
  return source.type === 'file' && loadComponentScenario(source, 1) === undefined
    ? singleRunOf(source)
    : source;
}

export function scenarioSourceOf(source: AnySource): ScenarioSource {
  return source.type === 'file' ? source : generatedSourceOf(source);
}

/** Returns the seed's scenario if it runs one component, and otherwise undefined. @throws UserError */
export function loadComponentScenario(source: AnySource, seed: number): ComponentScenario | undefined {
  const component = source.type === 'swarm' ? componentOf(source, seed) : undefined;
  const scenario =
    source.type === 'file'
      ? parseComponentScenario(readScenarioText(locateScenario(source.file).path), source.file)
      : component && generateComponentScenario(component, seed);
  if (scenario === undefined) return undefined;
  const flag = (['only', 'replace', 'parameter'] as const).find((name) => source[name] !== undefined);
  if (flag !== undefined) throw usageError(`--${flag} needs a cluster, but this scenario runs one component`);
  const policy =
    source.policy ?? rebaseComponent(scenario, baseDirectoryOf(scenarioSourceOf(source)), '.').policy;
  if (policy === undefined) return scenario;
  requireScheduler(scenario.component);
  // Report an invalid policy before the scenario is printed, or a sweep starts its threads.
  readScenarioPolicy(policy, process.cwd());
  return { ...scenario, policy };
}

/** Rewrites the relative paths of the policy, so that the scenario also runs from the directory `to`. */
export function rebaseComponent(scenario: ComponentScenario, from: string, to: string): ComponentScenario {
  const { policy } = scenario;
  return policy === undefined ? scenario : { ...scenario, policy: rebasePolicy(policy, from, to) };
}

export function loadAnyScenario(source: AnySource, seed: number): ComponentScenario | ParsedScenario {
  return loadComponentScenario(source, seed) ?? loadScenario(scenarioSourceOf(source), seed);
}

/** The swarm generates steps at random, so its scenarios do not have to be complete. */
export function sourceThresholds(
  source: AnySource,
  flags: FailFlags,
  scenario: Parameters<typeof scenarioThresholds>[1],
): ScenarioThresholds {
  if (source.type !== 'swarm') return scenarioThresholds(flags, scenario);
  const thresholds = scenarioThresholds(flags, { expect: { complete: false } });
  return thresholds.gaps === 'none' ? forPartialRun(thresholds) : thresholds;
}
