/** Hides credentials in what the programs of a real run print, and in the files of the run's directory. */

import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { Redaction } from '../../manifests/redaction.ts';
import type { ParsedScenario } from '../../scenario/parse-scenario.ts';
import { scenarioSchema } from '../../scenario/scenario-schema.ts';
import type { Scenario } from '../../scenario/scenario.ts';

/** Returns a redaction that knows the scenario's credentials. Pass it the Secrets that the run creates too. */
export function runRedactionOf({
  raw,
  versions,
}: Pick<Scenario, 'versions'> & Partial<Pick<ParsedScenario, 'raw'>>): Redaction {
  return new Redaction(scenarioSchema).learn({
    scenario: raw,
    objects: versions.map(({ object }) => object),
  });
}

/** Redacts the logs and histories, whichever process has written them. */
export function redactFiles(directory: string, redaction: Redaction): void {
  for (const entry of readdirSync(directory, { withFileTypes: true })) {
    if (!entry.isFile() || !/\.(?:log|jsonl)$/.test(entry.name)) continue;
    const path = join(entry.parentPath, entry.name);
    const text = readFileSync(path, 'utf8');
    const shown = redaction.text(text);
    if (shown !== text) writeFileSync(path, shown);
  }
}
