/** The command `npm run release`. */

import { readdirSync, rmSync } from 'node:fs';
import { join, resolve } from 'node:path';

import { Command, Option } from 'commander';

import { buildRelease, checksumFile } from './archive.js';
import { ReleaseError } from './release-error.js';

// npm runs a script in the package's directory, and sets INIT_CWD to the caller's.
const callerPath = (/** @type {string} */ path) => resolve(process.env['INIT_CWD'] ?? '.', path);

const command = new Command('npm run release --')
  .description('build the release archive, its install script and their checksums')
  .argument('[directory]', 'output directory (default: dist/release)', callerPath)
  .addOption(
    new Option('--arch <name>', "architecture of the hosts (default: this machine's)").choices([
      'x64',
      'arm64',
    ]),
  )
  .option('--node <path>', 'Node.js to include (default: the one that runs this command)', callerPath)
  .option('--runc <path>', 'runc to include (default: the first on the PATH)', callerPath)
  .option('--strict', 'refuse an unmaintained Node.js, and a runc with a known container escape (default)')
  .option('--no-strict', 'include such programs, for example a runc with backported fixes')
  .parse();

const [directory] = command.processedArgs;
const output = directory ?? resolve('dist/release');
try {
  const { archive, script, versions, warnings } = buildRelease(output, command.opts());
  // An earlier release is removed only now, so that a refusal leaves it in place.
  const current = new Set([archive, script, join(output, checksumFile)]);
  for (const path of directory === undefined ? readdirSync(output).map((name) => join(output, name)) : [])
    if (!current.has(path)) rmSync(path, { recursive: true });
  for (const name of readdirSync(output)) console.log(join(output, name));
  console.error(`The archive contains Node.js ${versions.node} and runc ${versions.runc}.`);
  for (const warning of warnings) console.error(`warning: ${warning}`);
} catch (error) {
  if (!(error instanceof ReleaseError)) throw error;
  console.error(error.message);
  process.exitCode = 1;
}
