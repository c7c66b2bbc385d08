/** `npm run release [-- DIRECTORY]` writes the release into DIRECTORY, by default dist/release. */

import { readdirSync, rmSync } from 'node:fs';
import { join, resolve } from 'node:path';

import { buildRelease, ReleaseError } from './archive.js';
import { endOfLifeWarning } from './node-support.js';

const [directory] = process.argv.slice(2);
// npm runs a script in the package's directory, and sets INIT_CWD to the caller's.
const output =
  directory === undefined ? resolve('dist/release') : resolve(process.env['INIT_CWD'] ?? '.', directory);
try {
  if (directory?.startsWith('-') === true) throw new ReleaseError('usage: npm run release [-- DIRECTORY]');
  if (directory === undefined) rmSync(output, { recursive: true, force: true });
  buildRelease(output);
  console.log(
    readdirSync(output)
      .map((name) => join(output, name))
      .join('\n'),
  );
  const warning = endOfLifeWarning(process.versions.node, new Date());
  if (warning !== undefined) console.error(warning);
} catch (error) {
  if (!(error instanceof ReleaseError)) throw error;
  console.error(error.message);
  process.exitCode = 1;
}
