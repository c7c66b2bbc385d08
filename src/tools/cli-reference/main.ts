/** `npm run generate:cli` writes docs/reference/cli/ from the commands of the built program. */

import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { packageDirectory } from '../../host/program.ts';
import { generateCliReference } from './reference.ts';

const pages = generateCliReference();
const directory = join(packageDirectory, 'docs/reference/cli');
rmSync(directory, { recursive: true, force: true });
mkdirSync(directory);
for (const [name, text] of Object.entries(pages)) writeFileSync(join(directory, name), text);
