/** `npm run generate:cli` writes docs/reference/cli.md from the commands of the built program. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { packageDirectory } from '../../host/program.ts';
import { generateCliReference } from './reference.ts';

writeFileSync(join(packageDirectory, 'docs/reference/cli.md'), generateCliReference());
