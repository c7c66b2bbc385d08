/** Installs this checkout as a user would, from a tarball or from a git URL. */

import { execFile } from 'node:child_process';
import { cp, readdir } from 'node:fs/promises';
import { join, relative, resolve } from 'node:path';
import { promisify } from 'node:util';

const exec = promisify(execFile);

export const checkout = resolve(import.meta.dirname, '../..');

/** Restores the machine's extra CAs, which vitest.config.ts removes, because the npm registry may need them. */
export const npmEnvironment = {
  ...process.env,
  NODE_EXTRA_CA_CERTS: process.env['DRYDOCK_TEST_NPM_CA_CERTS'],
};

/** Packs the current build into `directory` and returns the tarball's path. */
export async function packTarball(directory: string): Promise<string> {
  // A rebuild would replace files that other tests are running. npm 10 runs `prepare` despite
  // --ignore-scripts, so the script shell is one that does nothing.
  const pack = ['pack', '--ignore-scripts', '--script-shell=true', '--pack-destination', directory];
  await exec('npm', [...pack, '--loglevel=error'], { cwd: checkout });
  return join(
    directory,
    (await readdir(directory)).find((name) => name.endsWith('.tgz'))!,
  );
}

/** Commits the sources, including uncommitted changes, to a new repository and returns the commit. */
export async function createRepository(directory: string): Promise<string> {
  const omitted = /^(\.cache|\.git|\.drydock|node_modules|dist|test|docs|bench\/results)$/;
  await cp(checkout, directory, {
    recursive: true,
    filter: (path) => !omitted.test(relative(checkout, path)),
  });
  const settings = ['user.name=test', 'user.email=test@example.com', 'commit.gpgsign=false'];
  const git = (...args: string[]) =>
    exec('git', [...settings.flatMap((setting) => ['-c', setting]), ...args], { cwd: directory });
  await git('init', '--quiet');
  await git('add', '--all');
  await git('commit', '--quiet', '--no-verify', '--message', 'sources');
  return (await git('rev-parse', 'HEAD')).stdout.trim();
}

/** Returns the arguments of npm that install `spec` globally below `prefix`. */
export function globalInstallArguments(prefix: string, spec: string): string[] {
  const source = spec.startsWith('git+') ? ['--allow-git=all', spec] : [spec];
  return [
    'install',
    '--global',
    '--prefix',
    prefix,
    '--prefer-offline',
    '--no-audit',
    '--no-fund',
    ...source,
  ];
}

/** Packs this checkout, installs the tarball below `directory`, and returns the program's path. */
export async function installPackage(directory: string): Promise<string> {
  await exec('npm', globalInstallArguments(directory, await packTarball(directory)), {
    cwd: directory,
    env: npmEnvironment,
  });
  return join(directory, 'bin/drydock');
}
