import { execFile } from 'node:child_process';
import { readdir } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';

const run = promisify(execFile);

/**
 * Packs this checkout, installs the tarball below `directory` as a user would, and returns the program's
 * path.
 */
export async function installPackage(directory: string): Promise<string> {
  // A rebuild would replace files that other tests are running. npm 10 runs `prepare` despite
  // --ignore-scripts, so the script shell is one that does nothing.
  const pack = ['pack', '--ignore-scripts', '--script-shell=true', '--pack-destination', directory];
  await run('npm', [...pack, '--loglevel=error'], { cwd: resolve(import.meta.dirname, '../..') });
  const tarball = (await readdir(directory)).find((name) => name.endsWith('.tgz'));
  const install = [
    'install',
    '--global',
    '--prefix',
    directory,
    '--prefer-offline',
    '--no-audit',
    '--no-fund',
  ];
  await run('npm', [...install, `./${tarball}`], { cwd: directory });
  return join(directory, 'bin/drydock');
}
