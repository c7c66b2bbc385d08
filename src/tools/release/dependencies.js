/** Copies the npm packages that the program needs at run time into the tree of a release. */

import { execFileSync, spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import { join } from 'node:path';

import { ReleaseError } from './release-error.js';

const downloadMillisMax = 300_000;

/**
 * Copies the packages of the checkout `root`, with their licences and the native modules that Node.js will load.
 * Returns their directories.
 *
 * @param {string} root
 * @param {string} tree
 * @param {{ arch: string, abi: string, scratch: string }} options
 */
export function copyDependencies(root, tree, { arch, abi, scratch }) {
  const { packages } = JSON.parse(fs.readFileSync(join(root, 'package-lock.json'), 'utf8'));
  const copied = [];
  for (const [path, entry] of Object.entries(packages)) {
    const { dev, os = ['linux'], cpu = [arch] } = entry;
    if (path === '' || dev === true || !os.includes('linux') || !cpu.includes(arch)) continue;
    const isInstalled = fs.existsSync(join(root, path));
    if (!isInstalled && entry.optional !== true)
      throw new ReleaseError(`${path} is not installed: run npm ci`);
    // npm installs the native modules of this machine only.
    const source = isInstalled ? join(root, path) : download(path, entry, scratch);
    // Nested packages have their own entries in the lock file.
    const filter = (/** @type {string} */ file) =>
      file !== join(source, 'node_modules') && !file.endsWith('.map') && !isUnusedNativeModule(file, abi);
    fs.cpSync(source, join(tree, path), { recursive: true, dereference: true, filter });
    copied.push(source);
  }
  return copied;
}

/**
 * Unpacks the package at `path` of the lock file below `scratch`, and returns its directory.
 *
 * @param {string} path
 * @param {{ version: string, integrity: string }} entry
 * @param {string} scratch
 */
function download(path, { version, integrity }, scratch) {
  const name = `${path.split('node_modules/').at(-1)}@${version}`;
  const directory = fs.mkdtempSync(join(scratch, 'package-'));
  const args = ['pack', name, '--prefer-offline', '--loglevel=error', '--pack-destination', directory];
  const { status, error, stderr } = spawnSync('npm', args, { encoding: 'utf8', timeout: downloadMillisMax });
  const [file] = fs.readdirSync(directory);
  if (status !== 0 || file === undefined)
    throw new ReleaseError(`failed to download ${name} with npm: ${error?.message ?? stderr.trim()}`);
  const hash = createHash('sha512').update(fs.readFileSync(join(directory, file)));
  if (`sha512-${hash.digest('base64')}` !== integrity)
    throw new ReleaseError(`cannot include ${name}, because its checksum differs from package-lock.json`);
  execFileSync('tar', ['-xzf', file], { cwd: directory });
  return join(directory, 'package');
}

/**
 * Packages have prebuilt modules for each C library and for several versions of Node.js. Their loader prefers the one
 * for its own version to the portable one.
 *
 * @param {string} file
 * @param {string} abi
 */
function isUnusedNativeModule(file, abi) {
  if (!/\.(musl|glibc)\.node$/.test(file)) return false;
  const candidates = [`abi${abi}`, 'napi'].map((tag) => join(file, `../node.${tag}.glibc.node`));
  return file !== candidates.find((path) => fs.existsSync(path));
}
