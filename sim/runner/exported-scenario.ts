/** Prepares a scenario for a file or a page, which its readers may pass on. */

import type { ReadFile } from '../manifests/read-files.ts';
import { Redaction } from '../manifests/redaction.ts';
import { scenarioSchema } from '../scenario/scenario-schema.ts';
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

/** Returns the redaction of an export, or undefined if the export has the real values. */
export function redactionFor(
  source: ScenarioSource | undefined,
  { includeSecrets }: SecretsFlag,
): Redaction | undefined {
  // A swarm seed has no credentials of the user, and its copy must repeat the run exactly.
  const isSwarm = source?.type === 'generated' && source.name === 'swarm';
  return includeSecrets === true || isSwarm ? undefined : new Redaction(scenarioSchema);
}

/** Without a source, the scenario's paths are relative to the working directory. */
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

const redactedNotice =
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
  const redaction = redactionFor(source, flag)?.learn({
    scenario: original,
    files: filesOf(source, original),
  });
  return (scenario) => {
    const [text, shown] = [scenarioText(scenario), scenarioText(redaction?.data(scenario) ?? scenario)];
    return shown === text ? text : `${shown}# ${redactedNotice}\n`;
  };
}
