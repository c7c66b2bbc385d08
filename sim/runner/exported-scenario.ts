/** Prepares a scenario for a file or a page, which its readers may pass on. */

import { Redaction } from '../manifests/redaction.ts';
import { scenarioText } from '../scenario/scenario-text.ts';
import type { Shrinkable } from '../search/shrink/shrink.ts';

export interface SecretsFlag {
  readonly includeSecrets?: boolean | undefined;
}

export const includeSecretsOption = [
  '--include-secrets',
  'keep the values of Secrets and other credentials in the output, instead of replacing them with placeholders',
] as const;

/** A swarm seed has no credentials of the user, and its copy must repeat the run exactly. */
export function secretsFlagFor(
  source: { readonly type: string },
  { includeSecrets }: SecretsFlag,
): SecretsFlag {
  return { includeSecrets: includeSecrets === true || source.type === 'swarm' };
}

/** Returns undefined if the user has asked for the real values. */
export function redactionFor(scenario: Shrinkable, { includeSecrets }: SecretsFlag): Redaction | undefined {
  if (includeSecrets === true) return undefined;
  const behaviours = 'behaviours' in scenario ? (scenario.behaviours ?? []) : [];
  return new Redaction(behaviours.flatMap(({ setting }) => setting ?? []));
}

export const redactedNotice =
  'Credentials are replaced with placeholders, so a run of this copy can differ; --include-secrets keeps them.';

/** Formats a scenario as YAML. A last comment states if values were replaced, so that no line number changes. */
export function exportedText(scenario: Shrinkable, flag: SecretsFlag): string {
  const redaction = redactionFor(scenario, flag);
  const text = scenarioText(redaction?.data(scenario) ?? scenario);
  return (redaction?.count ?? 0) === 0 ? text : `${text}# ${redactedNotice}\n`;
}
