import { execFileSync } from 'node:child_process';
import { dirname, join } from 'node:path';

import { bundleSimulator } from '../bundle.ts';
import { plantConditions } from './plant.ts';
import type { ConditionSearch } from './search.ts';

/** Mutates the conditions of `files`, and prints the mutants that the component's seeds do not detect. */
export async function runConditions(
  directory: string,
  files: readonly string[],
  search: Omit<ConditionSearch, 'names'>,
): Promise<void> {
  const { edits, names } = await plantConditions(files);
  if (names.length === 0) throw new Error('found no condition: name the source files to mutate');
  const trial = await bundleSimulator(directory, { name: 'conditions', about: '', edits, witnesses: [] });
  execFileSync(process.execPath, [join(dirname(trial), 'condition-search.js')], {
    input: JSON.stringify({ ...search, names }),
    stdio: ['pipe', 'inherit', 'inherit'],
  });
}
