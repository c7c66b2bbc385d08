/** The action of `drydock bench sweep`. It decides the kind of the experiment. */

import { existsSync, statSync } from 'node:fs';
import { basename, dirname } from 'node:path';

import { findShippedScenario } from '../../../../sim/runner/shipped-scenarios.ts';
import { locateScenario, readScenarioText } from '../../../../sim/runner/scenario-file.ts';
import { readDocument } from '../../../api/yaml/document.ts';
import { mapOf } from '../../../api/formats/json.ts';
import { YamlField } from '../../../host/files/yaml-field.ts';
import { usageError } from '../../../host/options.ts';
import { tuneHeapFor } from '../../../platform/os/engine-limits.ts';
import type { ExperimentFlags } from './experiment-file.ts';
import { runSweep, type SweepOptions } from './run-sweep.ts';

export type ExperimentOptions = SweepOptions & ExperimentFlags;

/** No experiment file has one of these keys. */
const scenarioKeys = ['expect', 'duration', 'timeline'];
const experimentBytesMax = 1 << 20;

/** @throws UserError */
export async function runExperiment(file: string, options: ExperimentOptions): Promise<void> {
  const text = readText(file);
  const document = readDocument(text, 'scenario');
  const content = mapOf(document.ok ? document.value.value : undefined);
  const root = scenarioKeys.some((key) => key in content) ? undefined : YamlField.parse(file, text);
  const name = basename(file);
  if (root === undefined || 'scenarios' in content) {
    const { parseScenarioExperiment } = await import('./scenario-experiment.ts');
    const { scenarioSweep } = await import('./scenario-sweep.ts');
    return runSweep(scenarioSweep(await parseScenarioExperiment(file, root, options)), options, { name });
  }
  const { parsePolicyExperiment } = await import('./policy-experiment.ts');
  const { policySweep } = await import('./policy-sweep.ts');
  tuneHeapFor('traces');
  const base = process.cwd();
  // Plans keep their relative paths, so that their keys are the same on every machine.
  process.chdir(dirname(file));
  try {
    await runSweep(policySweep(await parsePolicyExperiment(root, options)), options, { name, base });
  } finally {
    process.chdir(base);
  }
}

function readText(file: string): string {
  const fail = (cause: string): Error => usageError(`cannot read the experiment file ${file}: ${cause}`);
  if (!existsSync(file) && findShippedScenario(file) === undefined)
    throw fail('it does not exist, and no shipped scenario has this name; `drydock sim list` lists those');
  const { path } = locateScenario(file);
  if (statSync(path).isDirectory()) throw fail('it is a directory');
  if (statSync(path).size > experimentBytesMax) throw fail(`it is larger than ${experimentBytesMax} bytes`);
  return readScenarioText(path).replaceAll(/\r\n?/g, '\n');
}
