import { existsSync, statSync } from 'node:fs';
import { dirname, isAbsolute, relative, resolve } from 'node:path';

import { quoteArgument } from '../../src/host/command-line.ts';
import type { FileReference } from '../manifests/object-catalog.ts';
import type { ComponentScenario } from '../swarm/component/component-scenario.ts';
import { generateComponentScenario } from '../swarm/component/generate.ts';
import { parseComponentScenario } from '../swarm/component/parse-scenario.ts';
import { componentOf, requireScheduler, scopeIn, type SwarmSelection } from '../swarm/component-seeds.ts';
import { applicationScenario } from '../application/application-scenario.ts';
import type { Application } from '../application/application.ts';
import type { LoadExtension } from '../scenario/extensions/extensions.ts';
import { formatErrors, parseScenario, type ParsedScenario } from '../scenario/parse-scenario.ts';
import type { PairRun } from '../scenario/remedy/pair.ts';
import type { RawScenario } from '../scenario/raw-scenario.ts';
import type { Scenario } from '../scenario/scenario.ts';
import { scenarioText } from '../swarm/generate-scenario.ts';
import { generateScenario, swarmScopes } from '../swarm/scopes.ts';
import { UserError } from '../../src/base/user-error.ts';
import { readInput } from '../../src/host/files/input-file.ts';
import { prepareGuest, prepareGuestLazily } from './guest-programs.ts';
import { fileReader } from './rendering/manifest-files.ts';
import { readExtension } from './read-extension.ts';
import { readScenarioPolicy, rebasePolicy } from './read-policy.ts';
import {
  adaptToReplacement,
  parseReplaceFlags,
  replaceFlagsText,
  replacementsOf,
  replacesScheduler,
  type ReplaceFlags,
} from './replace-flags.ts';
import { findShippedScenario } from './shipped-scenarios.ts';

/** The flags that change a scenario. Their paths are relative to the working directory. */
interface Overrides extends ReplaceFlags {
  readonly policy?: string;
  /** Selects one run of a pair. */
  readonly only?: PairRun;
}

/** Where the scenario for a seed comes from. It is plain data, so that it can be sent to a worker thread. */
export type ScenarioSource = Overrides &
  /** `file` is a path or the name of a shipped scenario, as the user wrote it. */
  (
    | { readonly type: 'file'; readonly file: string }
    /** Each seed generates its own scenario. Without `scope`, the seed also decides the scope. */
    | ({ readonly type: 'swarm' } & SwarmSelection)
    /** Each seed generates a scenario for the application. `words` are the arguments of `drydock sim test`. */
    | {
        readonly type: 'application';
        readonly application: Application;
        readonly words: string;
        readonly trustsCluster?: boolean;
      }
  );

/** The flags that select generated scenarios, and the overrides. */
export interface SwarmFlags extends Overrides {
  readonly swarm?: boolean;
  readonly scope?: string;
  readonly component?: string;
}

/** @throws UserError (exit code 2) unless exactly one of `file` and `swarm` is given, or for an invalid `scope` */
export function selectSource(file: string | undefined, flags: SwarmFlags): ScenarioSource {
  const { swarm, component, scope = component === undefined ? undefined : 'component' } = flags;
  const overrides = parseOverrides(flags);
  if (flags.only !== undefined) {
    const { only, ...others } = flags;
    if (file === undefined)
      throw new UserError('--only requires a scenario with a `remedy`', { exitCode: 2 });
    return { ...selectSource(file, others), only };
  }
  if (component !== undefined && (scope !== 'component' || swarm !== true))
    throw new UserError('--component requires --swarm, and no --scope other than component', { exitCode: 2 });
  if (scope === 'component')
    return {
      ...selectPlainSource(file, swarm, scope),
      ...(component !== undefined && { component }),
      ...overrides,
    };
  const [flag] = Object.keys(overrides);
  if (flag === undefined) return selectPlainSource(file, swarm, scope);
  if (scope === 'store') {
    throw new UserError(
      `--${flag} cannot be combined with --scope store, which has no scheduler or controllers`,
      { exitCode: 2 },
    );
  }
  return {
    ...selectPlainSource(
      file,
      swarm,
      file === undefined && overrides.replace !== undefined ? (scope ?? 'cluster') : scope,
    ),
    ...overrides,
  };
}

/** Returns only the overrides among a command's flags. @throws UserError (exit code 2) */
export function parseOverrides(flags: Overrides): Overrides {
  const { policy } = flags;
  if (policy !== undefined && replacesScheduler(flags)) {
    throw new UserError("--policy configures drydock's scheduler, which --replace replaces; remove one", {
      exitCode: 2,
    });
  }
  return { ...(policy !== undefined && { policy }), ...parseReplaceFlags(flags) };
}

function selectPlainSource(
  file: string | undefined,
  swarm: boolean | undefined,
  scope: string | undefined,
): ScenarioSource {
  if ((file === undefined) !== (swarm === true)) {
    throw new UserError(
      'expected either a scenario (a file, or a name from `drydock sim list`) or --swarm, which generates one from each seed',
      { exitCode: 2 },
    );
  }
  if (scope === undefined) return file === undefined ? { type: 'swarm' } : { type: 'file', file };
  if (file !== undefined) {
    throw new UserError('--scope selects what --swarm generates, and cannot be combined with a scenario', {
      exitCode: 2,
    });
  }
  const known = [...swarmScopes, 'component' as const].find((each) => each === scope);
  if (known !== undefined) return { type: 'swarm', scope: known };
  throw new UserError(`invalid --scope ${JSON.stringify(scope)}: expected store, cluster or component`, {
    exitCode: 2,
  });
}

/** Returns the command-line argument that selects the source. */
export function sourceText(
  source:
    | Exclude<ScenarioSource, { type: 'application' }>
    | Omit<Extract<ScenarioSource, { type: 'application' }>, 'application'>,
): string {
  const policy = source.policy === undefined ? '' : ` --policy ${quoteArgument(source.policy)}`;
  const overrides =
    policy + replaceFlagsText(source) + (source.only === undefined ? '' : ` --only ${source.only}`);
  if (source.type === 'file') return quoteArgument(source.file) + overrides;
  if (source.type === 'application') return `test ${source.words}${overrides}`;
  if (source.component !== undefined) return `--swarm --component ${source.component}${overrides}`;
  return source.scope === undefined ? `--swarm${overrides}` : `--swarm --scope ${source.scope}${overrides}`;
}

/** Returns the seed's scenario if it runs one component, and otherwise undefined. @throws UserError */
export function loadComponentScenario(source: ScenarioSource, seed: number): ComponentScenario | undefined {
  const component = source.type === 'swarm' ? componentOf(source, seed) : undefined;
  const scenario =
    source.type === 'file'
      ? parseComponentScenario(readText(locateScenario(source.file).path), source.file)
      : component && generateComponentScenario(component, seed);
  if (scenario === undefined) return undefined;
  if ((source.replace ?? source.only) !== undefined)
    throw new UserError(
      `--${source.only ? 'only' : 'replace'} needs a cluster, but this scenario runs one component`,
      { exitCode: 2 },
    );
  const policy = source.policy ?? rebaseComponent(scenario, baseDirectoryOf(source), '.').policy;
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

export function loadAnyScenario(source: ScenarioSource, seed: number): ComponentScenario | ParsedScenario {
  return loadComponentScenario(source, seed) ?? loadScenario(source, seed);
}

function rejectComponent(source: ScenarioSource, seed: number): void {
  if (loadComponentScenario(source, seed) === undefined) return;
  throw new UserError(
    'this needs a store or a cluster, but the scenario runs one component; inspect it with `drydock sim replay`',
    { exitCode: 2 },
  );
}

/** @throws UserError (exit code 2) that lists the first validation errors with their line numbers */
export function loadScenario(source: ScenarioSource, seed: number, prepare = prepareGuest): ParsedScenario {
  const only = source.only ?? (source.type === 'file' ? locateScenario(source.file).only : undefined);
  const scenario = withOverrides(selectRun(loadWithOwnPolicy(source, seed, prepare), only), source);
  const { remedy } = scenario;
  return remedy === undefined
    ? scenario
    : { ...scenario, remedy: { ...remedy, scenario: withOverrides(remedy.scenario, source) } };
}

/** Returns one run of a pair, or without `only` the whole scenario. @throws UserError (exit code 2) */
export function selectRun(scenario: ParsedScenario, only: PairRun | undefined): ParsedScenario {
  if (only === undefined) return scenario;
  const { file, remedy, gaps } = scenario;
  if (remedy === undefined)
    throw new UserError(`cannot select the ${only} run, because ${file} has no \`remedy\``, { exitCode: 2 });
  if (only === 'remedy') return remedy.scenario;
  const { remedy: _, ...raw } = scenario.raw;
  // A gap is shown only if nothing fails, so an outage that does not occur is incomplete instead of passed.
  const gap = `${file}: the outage was not reproduced, because every expectation held`;
  return { ...scenario, raw, remedy: undefined, gaps: [...gaps, gap] };
}

/** For a command that examines one run. Of a pair, it selects the first unless the source names the other. */
export function singleRunOf(source: ScenarioSource): ScenarioSource {
  if (source.type !== 'file' || loadComponentScenario(source, 1) !== undefined) return source;
  return loadScenario(source, 1, prepareGuestLazily).remedy === undefined
    ? source
    : { ...source, only: 'outage' };
}

function withOverrides(scenario: ParsedScenario, source: ScenarioSource): ParsedScenario {
  if (source.policy === undefined)
    return source.type === 'application' && source.trustsCluster === true
      ? { ...scenario, trustsCluster: true }
      : scenario;
  if (scenario.cluster.agents === undefined) {
    throw new UserError(
      `--policy has no effect on ${scenario.file}, whose cluster is only a store: remove it`,
      { exitCode: 2 },
    );
  }
  if (scenario.guests.some(({ replaces }) => replaces.includes('scheduler'))) {
    throw new UserError(
      `--policy has no effect on ${scenario.file}, which replaces the scheduler: remove it`,
      { exitCode: 2 },
    );
  }
  const policy = readScenarioPolicy(source.policy, process.cwd());
  return {
    ...scenario,
    cluster: { ...scenario.cluster, policy },
    notices: [...scenario.notices, ...policy.notices],
  };
}

function loadWithOwnPolicy(
  source: ScenarioSource,
  seed: number,
  prepare: typeof prepareGuest,
): ParsedScenario {
  if (source.type !== 'file') {
    const raw = generate(source, seed);
    // Only a run with a chain of events cites the lines of `--print`.
    const citesLines = source.type === 'swarm' || source.trustsCluster !== true;
    return readScenario(citesLines ? scenarioText(raw) : raw, `${source.type}-${seed}.yaml`, process.cwd());
  }
  rejectComponent(source, seed);
  const { path, isShipped } = locateScenario(source.file);
  const file = isShipped ? source.file : relative(process.cwd(), path);
  const scenario = readScenario(readText(path), file, dirname(path), undefined, prepare);
  if (source.replace === undefined) return scenario;
  // Guests run only in simulation.
  checkMode(scenario, 'sim');
  const { modes: _, ...raw } = withReplacement(scenario.raw, source);
  return readScenario(scenarioText(raw), `${file} with --replace`, dirname(path), undefined, prepare);
}

function withReplacement(scenario: RawScenario, source: ScenarioSource): RawScenario {
  const added = replacementsOf(source, baseDirectoryOf(source));
  return added.length === 0
    ? scenario
    : { ...scenario, controllers: [...(scenario.controllers ?? []), ...added] };
}

function generate(source: Exclude<ScenarioSource, { type: 'file' }>, seed: number): RawScenario {
  rejectComponent(source, seed);
  const scenario =
    source.type === 'swarm'
      ? generateScenario(seed, scopeIn(source, seed))
      : applicationScenario(source.application, seed);
  return withReplacement(adaptToReplacement(scenario, source), source);
}

/** Returns the validated scenario as plain data, for printing and shrinking. @throws UserError */
export function loadRawScenario(source: ScenarioSource, seed: number): RawScenario {
  const raw =
    source.type === 'file' ? loadScenario(source, seed, prepareGuestLazily).raw : generate(source, seed);
  if (source.policy === undefined) return raw;
  return {
    ...raw,
    cluster: { ...raw.cluster, policy: rebasePolicy(source.policy, process.cwd(), baseDirectoryOf(source)) },
  };
}

/** Returns the directory that the scenario's manifest paths are relative to. @throws UserError */
export function baseDirectoryOf(source: ScenarioSource): string {
  return source.type === 'file' ? dirname(locateScenario(source.file).path) : process.cwd();
}

/** Resolves a path or the name of a shipped scenario. A file takes precedence. @throws UserError */
export function locateScenario(file: string): {
  readonly path: string;
  readonly isShipped: boolean;
  readonly only?: PairRun;
} {
  const path = resolve(file);
  const shipped = findShippedScenario(file);
  const exists = existsSync(path);
  if (shipped !== undefined && (!exists || statSync(path).isDirectory()))
    return { ...shipped, isShipped: true };
  // readInput throws a more specific error if the path cannot be accessed.
  if (exists || readInput(path) !== undefined) return { path, isShipped: false };
  throw new UserError(
    `scenario ${JSON.stringify(file)} not found: it is neither a file nor a shipped scenario; run \`drydock sim list\` for their names`,
    { exitCode: 2 },
  );
}

/** Parses a scenario. `file` names it in errors; manifests are read from `directory`. @throws UserError */
export function readScenario(
  text: string | RawScenario,
  file: string,
  directory: string,
  loadExtension: LoadExtension = (path) => readExtension(path, directory),
  prepare = prepareGuest,
): ParsedScenario {
  const parsed = parseScenario(
    text,
    file,
    fileReader(directory),
    (policy) => readScenarioPolicy(policy, directory),
    (program) => prepare(program, directory),
    loadExtension,
  );
  if (!parsed.ok) throw new UserError(formatErrors(parsed.error), { exitCode: 2 });
  return parsed.value;
}

/** @throws UserError (exit code 2) if the scenario's `modes` do not include `mode` */
export function checkMode({ file, modes }: Scenario, mode: 'sim' | 'real'): void {
  if (modes.includes(mode)) return;
  throw new UserError(
    mode === 'real'
      ? `${file} runs only in simulation: add \`modes: [sim, real]\` to run it on real processes; unsupported steps are then reported`
      : `${file} runs only on real processes: use --real, or add sim to its \`modes\``,
    { exitCode: 2 },
  );
}

/** Rewrites the relative paths of manifests, programs, rates and the like, so that the scenario also runs from `to`. */
export function rebaseManifests(scenario: RawScenario, from: string, to: string): RawScenario {
  const rebasePath = (path: string): string =>
    isAbsolute(path) ? path : relative(to, resolve(from, path)) || '.';
  const rebase = <T>(item: T): T => {
    const { file, values, charts } = (item ?? {}) as Partial<FileReference>;
    return typeof file === 'string'
      ? {
          ...item,
          file: rebasePath(file),
          ...(values && { values: values.map(rebasePath) }),
          ...(charts !== undefined && { charts: rebasePath(charts) }),
        }
      : item;
  };
  const { cluster, extensions, objects, controllers, workload, timeline, remedy } = scenario;
  const clients = workload?.['service'];
  return {
    ...scenario,
    // A remedy has the same keys, but any of them may be missing.
    ...(remedy && { remedy: { ...rebaseManifests(remedy as unknown as RawScenario, from, to) } }),
    ...(cluster && {
      cluster: {
        ...cluster,
        ...(cluster.policy && { policy: rebasePolicy(cluster.policy, from, to) }),
        ...(cluster.dump && { dump: rebasePath(cluster.dump) }),
      },
    }),
    ...(extensions && { extensions: extensions.map(rebasePath) }),
    ...(objects && { objects: objects.map(rebase) }),
    ...(controllers && {
      controllers: controllers.map((one) => ({
        ...one,
        ...(one.program && { program: rebasePath(one.program) }),
      })),
    }),
    ...(Array.isArray(clients) && {
      workload: {
        ...workload,
        service: clients.map((one) => (one.rate ? { ...one, rate: rebase(one.rate) } : one)),
      },
    }),
    ...(timeline && {
      timeline: timeline.map((step) => {
        const deploy = step['deploy'] as { readonly objects?: readonly unknown[] } | undefined;
        if (deploy?.objects !== undefined)
          return { ...step, deploy: { ...deploy, objects: deploy.objects.map(rebase) } };
        if ('chaos' in step) return { ...step, chaos: rebase(step['chaos']) };
        return 'apply' in step ? { ...step, apply: rebase(step['apply']) } : step;
      }),
    }),
  };
}

/** A pipe can be read only once, but the kind of a scenario is decided before it is loaded. */
const pipeTexts = new Map<string, string>();

function readText(path: string): string {
  if (statSync(path).isDirectory())
    throw new UserError(
      `cannot read ${path}: it is a directory, not a scenario; test manifests with \`drydock sim test\``,
      { exitCode: 2 },
    );
  const text = pipeTexts.get(path) ?? readInput(path);
  if (text === undefined) throw new UserError(`cannot read ${path}: it does not exist`, { exitCode: 2 });
  if (!statSync(path).isFile()) pipeTexts.set(path, text);
  return text;
}
