import { mkdirSync, readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { UserError } from '../../base/user-error.ts';
import { generate, generatedMarker } from './generate.ts';

/** Replaces the files in `output`. It changes nothing unless the input is valid and all of them are generated. */
export function regenerate(source: string, output: string): void {
  const files = generate(source);
  mkdirSync(output, { recursive: true });
  const existing = readdirSync(output, { withFileTypes: true }).filter(({ name }) => !name.startsWith('.'));
  for (const entry of existing) {
    if (entry.isFile() && readFileSync(join(output, entry.name), 'utf8').includes(generatedMarker)) continue;
    throw new UserError(`cannot replace ${output}: ${entry.name} is not a generated file; move it elsewhere`);
  }
  for (const [name, text] of files) writeFileSync(join(output, name), text);
  for (const { name } of existing) if (!files.has(name)) rmSync(join(output, name));
}
