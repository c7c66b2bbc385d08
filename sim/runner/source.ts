import { dirname, isAbsolute, relative, resolve } from 'node:path';

import { mapOf } from '../../src/api/formats/json.ts';
import { readDocument } from '../../src/api/yaml/document.ts';
import type { ParameterValues } from '../scenario/parameters.ts';
import { quoteArgument } from '../../src/host/command-line.ts';
import type { FileReference } from '../manifests/object-catalog.ts';
import type { ReadFile } from '../manifests/read-files.ts';
import type { LoadExtension } from '../scenario/extensions/extensions.ts';
import { rebaseImageSource } from '../scenario/images.ts';
import { formatErrors, parseScenario, type ParsedScenario } from '../scenario/parse-scenario.ts';
import type { PairRun } from '../scenario/remedy/pair.ts';
import type { RawScenario } from '../scenario/raw-scenario.ts';
import type { Scenario } from '../scenario/scenario.ts';
import { UserError } from '../../src/base/user-error.ts';
import { prepareGuest, prepareGuestLazily } from './guest-programs.ts';
import { parametersOf } from './parameter-flags.ts';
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
import { locateScenario, readScenarioText } from './scenario-file.ts';
import { scenarioText } from '../scenario/scenario-text.ts';
import { createGap } from '../manifests/gap.ts';
import { recordCredentials } from './output-guard.ts';

/** The flags that change a scenario. Their paths are relative to the working directory. */
export interface Overrides extends ReplaceFlags {
  readonly policy?: string;
  /** Selects one run of a pair. */
  readonly only?: PairRun;
  /** The values of `--parameter`, each as `NAME=VALUE`. */
  readonly parameter?: readonly string[];
}

/** A scenario file. It is plain data, so that it can be sent to a worker thread. */
export interface FileSource extends Overrides {
  readonly type: 'file';
  /** A path or the name of a shipped scenario, as the user wrote it. */
  readonly file: string;
}

/** Scenarios that a feature generates, one for each seed. */
export interface GeneratedSource extends Overrides {
  readonly type: 'generated';
  /** The first part of the names of files, such as `swarm`. */
  readonly name: string;
  /** Turns off the checkers of drydock's own components, and the chain of events. */
  readonly trustsCluster?: boolean | undefined;
  /** Returns the arguments of `drydock sim` that repeat a run. `component` is that of the run's report. */
  words(component?: string): string;
  generate(seed: number): RawScenario;
}

/** Where the scenario for a seed comes from. */
export type ScenarioSource = FileSource | GeneratedSource;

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

/** Returns the command-line arguments that select the source. */
export function sourceText(source: ScenarioSource, component?: string): string {
  const words = source.type === 'file' ? quoteArgument(source.file) : source.words(component);
  return words + overridesText(source);
}

/** Returns the flags, each after a space. */
export function overridesText(overrides: Overrides): string {
  const { policy, only, parameter = [] } = overrides;
  return (
    parameter.map((assignment) => ` --parameter ${quoteArgument(assignment)}`).join('') +
    (policy === undefined ? '' : ` --policy ${quoteArgument(policy)}`) +
    replaceFlagsText(overrides) +
    (only === undefined ? '' : ` --only ${only}`)
  );
}

/** @throws UserError (exit code 2) that lists the first validation errors with their line numbers */
export function loadScenario(source: ScenarioSource, seed: number, prepare = prepareGuest): ParsedScenario {
  const scenario = withOverrides(selectRun(loadWithOwnPolicy(source, seed, prepare), source.only), source);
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
  const gap = createGap({
    location: file,
    subject: 'the outage was not reproduced',
    cause: 'every expectation held',
  });
  return { ...scenario, raw, remedy: undefined, gaps: [...gaps, gap] };
}

/** For a command that examines one run. Of a pair, it selects the first unless the source names the other. */
export function singleRunOf(source: FileSource): FileSource {
  return loadScenario(source, 1, prepareGuestLazily).remedy === undefined
    ? source
    : { ...source, only: 'outage' };
}

function withOverrides(scenario: ParsedScenario, source: ScenarioSource): ParsedScenario {
  if (source.policy === undefined)
    return source.type === 'generated' && source.trustsCluster === true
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
    const citesLines = source.trustsCluster !== true;
    return readScenario(citesLines ? scenarioText(raw) : raw, `${source.name}-${seed}.yaml`, process.cwd());
  }
  const { path, isShipped } = locateScenario(source.file);
  const file = isShipped ? source.file : relative(process.cwd(), path);
  const scenario = readScenario(readScenarioText(path), file, dirname(path), {
    prepare,
    parameters: parametersOf(source.parameter),
  });
  if (source.replace === undefined) return scenario;
  // Guests run only in simulation.
  checkMode(scenario, 'sim');
  const { modes: _, ...raw } = withReplacement(scenario.raw, source);
  return readScenario(scenarioText(raw), `${file} with --replace`, dirname(path), { prepare });
}

function withReplacement(scenario: RawScenario, source: ScenarioSource): RawScenario {
  const added = replacementsOf(source, baseDirectoryOf(source));
  return added.length === 0
    ? scenario
    : { ...scenario, controllers: [...(scenario.controllers ?? []), ...added] };
}

function generate(source: GeneratedSource, seed: number): RawScenario {
  return withReplacement(adaptToReplacement(source.generate(seed), source), source);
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

/** Loads a scenario as if its file of measured behaviours were empty, because that may not exist yet. @throws UserError */
export function loadUnmeasured(name: string): {
  readonly scenario: ParsedScenario;
  readonly directory: string;
} {
  const { path } = locateScenario(name);
  const [text, directory] = [readScenarioText(path), dirname(path)];
  const document = readDocument(text, 'scenario');
  const { measured } = mapOf(document.ok ? document.value.value : undefined);
  const read = fileReader(directory);
  const readFile: ReadFile = (file, options) => (file === measured ? '[]' : read(file, options));
  const scenario = readScenario(text, relative('', path), directory, {
    prepare: prepareGuestLazily,
    readFile,
  });
  return { scenario, directory };
}

/** Returns the directory that the scenario's manifest paths are relative to. @throws UserError */
export function baseDirectoryOf(source: ScenarioSource): string {
  return source.type === 'file' ? dirname(locateScenario(source.file).path) : process.cwd();
}

interface ReadOptions {
  readonly loadExtension?: LoadExtension;
  readonly prepare?: typeof prepareGuest;
  readonly readFile?: ReadFile;
  readonly parameters?: ParameterValues | undefined;
}

/** Parses a scenario. `file` names it in errors; manifests are read from `directory`. @throws UserError */
export function readScenario(
  text: string | RawScenario,
  file: string,
  directory: string,
  {
    loadExtension = (path) => readExtension(path, directory),
    prepare = prepareGuest,
    readFile = fileReader(directory),
    parameters,
  }: ReadOptions = {},
): ParsedScenario {
  const parsed = parseScenario(
    text,
    file,
    readFile,
    (policy) => readScenarioPolicy(policy, directory),
    (program) => prepare(program, directory),
    loadExtension,
    parameters,
  );
  if (!parsed.ok) {
    // The errors may quote a value.
    const document = typeof text === 'string' ? readDocument(text, 'scenario') : undefined;
    recordCredentials({ scenario: document?.ok === true ? document.value.value : text });
    throw new UserError(formatErrors(parsed.error), { exitCode: 2 });
  }
  recordCredentials({ scenario: parsed.value.raw, changes: parsed.value.remedy?.changes });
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
    ...(scenario.measured !== undefined && { measured: rebasePath(scenario.measured) }),
    ...(cluster && {
      cluster: {
        ...cluster,
        ...(cluster.policy && { policy: rebasePolicy(cluster.policy, from, to) }),
        ...(cluster.dump && { dump: rebasePath(cluster.dump) }),
      },
    }),
    ...(extensions && { extensions: extensions.map(rebasePath) }),
    ...(scenario.images && { images: scenario.images.map((item) => rebaseImageSource(item, rebasePath)) }),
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
