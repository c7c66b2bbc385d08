/** Locates the files of the drydock package, whether it is installed or a checkout. */

import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, realpathSync } from 'node:fs';
import { dirname, join } from 'node:path';

/** The directory that contains package.json. This module runs bundled, compiled and as source. */
export const packageDirectory = findPackageRoot(import.meta.dirname);

/** Where the install script (src/tools/release/install.sh) puts the program. */
export const installDirectory = '/usr/local/lib/drydock';

/** The Node annotation with the path of the agent's Node.js, on which `drydock check --cluster` runs its pods. */
export const nodejsAnnotation = 'drydock.dev/nodejs';

/** Reports whether the install script installed this program. npm manages its own installations. */
export function isInstalledFromArchive(): boolean {
  return existsSync(installDirectory) && realpathSync(installDirectory) === packageDirectory;
}

function findPackageRoot(directory: string): string {
  const isRoot = existsSync(join(directory, 'package.json')) || directory === dirname(directory);
  return isRoot ? directory : findPackageRoot(dirname(directory));
}

/** Returns the version in package.json. */
export function packageVersion(): string {
  const manifest = readFileSync(join(packageDirectory, 'package.json'), 'utf8');
  return (JSON.parse(manifest) as { readonly version: string }).version;
}

/** Returns the commit that the build recorded (src/tools/build/commit.js), or `unknown`. */
export function packageCommit(): string {
  const file = join(packageDirectory, 'dist/commit');
  return existsSync(file) ? readFileSync(file, 'utf8').trim() : 'unknown';
}

/** Identifies this program's code. The version and the commit do not, because a checkout can have changes. */
export function buildHash(): string {
  const directory = join(packageDirectory, 'dist/program');
  const names = existsSync(directory) ? readdirSync(directory, { recursive: true, encoding: 'utf8' }) : [];
  const hash = createHash('sha256').update(packageVersion());
  for (const name of names.filter((each) => each.endsWith('.js')).toSorted())
    hash.update(readFileSync(join(directory, name)));
  return hash.digest('hex');
}

export type ScriptName =
  | 'drydock'
  | 'testing-process'
  | 'sim-worker'
  | 'dispatch-worker'
  | 'application-worker'
  | 'controller-worker'
  | 'bench-worker'
  | 'highs-thread'
  | 'line-relay'
  | 'scheduler-relay'
  | 'image-process'
  | 'image-digests'
  | 'store-thread';

/** Returns the path of a bundled script that runs as a process or a worker thread. */
export function scriptPath(name: ScriptName): string {
  return join(packageDirectory, 'dist/program/cli', `${name}.js`);
}

/** The command that runs this build of drydock, without flags for Node.js. */
export const drydockCommand: readonly string[] = [process.execPath, scriptPath('drydock')];
