/** Prepares a scenario for a file or a page, which its readers may pass on. */

import type { ReadFile } from '../manifests/read-files.ts';
import { Redaction } from '../manifests/redaction.ts';
import { scenarioText } from '../scenario/scenario-text.ts';
import type { Shrinkable } from '../search/shrink/shrink.ts';
import { prepareGuestLazily } from './guest-programs.ts';
import { fileReader } from './rendering/manifest-files.ts';
import { baseDirectoryOf, readScenario, type ScenarioSource } from './source.ts';

export interface SecretsFlag {
  readonly includeSecrets?: boolean | undefined;
}

export const includeSecretsOption = [
  '--include-secrets',
  'keep the values of Secrets and other credentials in the output, instead of replacing them with placeholders',
] as const;

/**
 * Returns a function that creates the redaction of one export, or undefined if the export has the real values. Without
 * a source, the scenario's paths are relative to the working directory. `files` is what the scenario reads.
 */
export function redactionFor(
  source: ScenarioSource | undefined,
  scenario: Shrinkable,
  { includeSecrets }: SecretsFlag,
  files?: readonly ReturnType<ReadFile>[],
): (() => Redaction) | undefined {
  // A swarm seed has no credentials of the user, and its copy must repeat the run exactly.
  if (includeSecrets === true || (source?.type === 'generated' && source.name === 'swarm')) return undefined;
  const behaviours = 'behaviours' in scenario ? (scenario.behaviours ?? []) : [];
  const selectors = behaviours.flatMap(({ setting }) => setting ?? []);
  const words = Redaction.publicWordsOf(scenario, files ?? filesOf(source, scenario));
  return () => new Redaction(selectors, words);
}

function filesOf(source: ScenarioSource | undefined, scenario: Shrinkable): readonly ReturnType<ReadFile>[] {
  if ('component' in scenario) return [];
  const directory = source === undefined ? '.' : baseDirectoryOf(source);
  const read = fileReader(directory);
  const files: ReturnType<ReadFile>[] = [];
  const readFile: ReadFile = (...request) => {
    files.push(read(...request));
    return files.at(-1)!;
  };
  readScenario(scenarioText(scenario), 'scenario.yaml', directory, { prepare: prepareGuestLazily, readFile });
  return files;
}

export const redactedNotice =
  'Credentials are replaced with placeholders, so a run of this copy can differ; --include-secrets keeps them.';

/**
 * Returns a function that formats `original`, or a moved or shrunk copy of it, as YAML. A last comment states if values
 * were replaced, so that no line number changes.
 */
export function exporterFor(
  source: ScenarioSource | undefined,
  original: Shrinkable,
  flag: SecretsFlag,
): (scenario: Shrinkable) => string {
  const createRedaction = redactionFor(source, original, flag);
  return (scenario) => {
    const redaction = createRedaction?.();
    const text = scenarioText(redaction?.data(scenario) ?? scenario);
    return (redaction?.count ?? 0) === 0 ? text : `${text}# ${redactedNotice}\n`;
  };
}
