/**
 * The `prepare` script, which npm runs after `npm ci`, before `npm pack`, and to install from a git URL.
 *
 * For a git URL, npm clones the repository and runs a nested `npm install` there to get the build tools.
 * Under `npm install -g`, the nested npm inherits the global flag. It then installs no dependencies, and it
 * replaces the directory that the outer npm is filling with a link to the temporary clone. This script
 * corrects both effects, because the installation would otherwise be a dangling link.
 */

import { execFileSync } from 'node:child_process';
import { existsSync, lstatSync, mkdirSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const root = join(import.meta.dirname, '../../..');
const isWindows = process.platform === 'win32';
/** npm sets this variable only for the nested install of a git dependency. */
const isGitInstall = process.env['_PACOTE_NO_PREPARE_'] !== undefined;

/**
 * Runs npm on the project in `directory`, whatever location the calling npm installs to.
 *
 * @param {string} directory
 * @param {string[]} args
 */
function npm(directory, ...args) {
  const flags = [
    '--global=false',
    '--location=project',
    '--dry-run=false',
    '--ignore-scripts',
    '--no-audit',
    '--no-fund',
  ];
  // On Windows, npm is a batch file, which only a shell can start. npm sets this variable to its script.
  const script = isWindows ? process.env['npm_execpath'] : undefined;
  const [program, ...first] = script === undefined ? ['npm'] : [process.execPath, script];
  execFileSync(program, [...first, ...args, ...flags, '--prefix', directory], {
    cwd: directory,
    stdio: 'inherit',
  });
}

/** Returns the global installation's path if the nested npm has made it a link to this clone. */
function linkedInstallation() {
  const prefix = process.env['npm_config_global_prefix'] ?? '';
  const path = join(prefix, isWindows ? '' : 'lib', 'node_modules/drydock');
  const isLink = existsSync(path) && lstatSync(path).isSymbolicLink();
  return isLink && realpathSync(path) === realpathSync(root) ? path : undefined;
}

const installation = isGitInstall ? linkedInstallation() : undefined;
if (installation !== undefined) {
  // Do this first: the outer npm may still be extracting dependencies, which must not end up in the clone.
  rmSync(installation);
  mkdirSync(installation, { recursive: true });
}
// `npm pack` and `npm install -g .` in a fresh clone do not install the build tools either.
const mayInstall =
  isGitInstall || process.env['npm_command'] === 'pack' || process.env['npm_config_global'] === 'true';
if (mayInstall && !existsSync(join(root, 'node_modules/rolldown'))) npm(root, 'ci', '--include=dev');

execFileSync(process.execPath, [join(import.meta.dirname, 'build.js'), 'package'], { stdio: 'inherit' });

if (installation !== undefined) {
  // Restore the runtime dependencies, which the nested npm discarded together with the directory.
  rmSync(join(installation, 'node_modules'), { recursive: true, force: true });
  // Resolve them without the lock file, as the outer npm did, because it runs install scripts in this tree.
  const { name, version, dependencies } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  writeFileSync(join(installation, 'package.json'), JSON.stringify({ name, version, dependencies }));
  npm(installation, 'install', '--no-package-lock');
}
