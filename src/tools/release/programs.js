/** Copies Node.js and runc, with their licences, into the tree of a release. */

import { spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { basename, delimiter, dirname, join, resolve } from 'node:path';

import { useHostLibraries } from './host-libraries.js';
import { ReleaseError } from './release-error.js';

/** The shared libraries that every distribution with glibc has. */
const systemLibrary = /^(linux-vdso|ld-linux.*|ld64|lib(c|m|dl|rt|pthread|resolv|gcc_s|stdc\+\+))\.so/;
const versionMillisMax = 60_000;

/**
 * Copies Node.js, and returns its version and that of its interface for native modules.
 *
 * @param {string} tree
 */
export function copyNode(tree, path = process.execPath) {
  const remedy = 'pass an official Linux build of Node.js from nodejs.org with --node PATH';
  const node = resolveProgram(path, remedy);
  // Official builds need libatomic from version 25. The install script names it if a host lacks it.
  requireSystemLibraries(node, 'libatomic.so.1', remedy);
  const output = run(
    node,
    '-p',
    '[process.platform, process.arch, process.version, process.versions.modules].join()',
  );
  const [, version, abi] = new RegExp(`^linux,${process.arch},v(\\S+),(\\d+)$`, 'm').exec(output) ?? [];
  if (version === undefined || abi === undefined)
    throw new ReleaseError(
      `cannot include ${node}, because it is not Node.js for Linux on ${process.arch}: ${remedy}`,
    );
  if (version.localeCompare('20.19', 'en', { numeric: true }) < 0)
    throw new ReleaseError(
      `cannot include Node.js ${version}, because drydock needs 20.19 or later: ${remedy}`,
    );
  const [licence] = readNear(node, [
    'LICENSE',
    '../LICENSE',
    '../share/doc/node/LICENSE',
    '../share/doc/nodejs/LICENSE',
    '../share/doc/nodejs/copyright',
  ]);
  if (licence === undefined) throw missingLicence(node);
  fs.cpSync(node, join(tree, 'bin/node'));
  fs.writeFileSync(join(tree, 'LICENSE.node'), licence);
  return { version, abi };
}

/**
 * Copies runc, and returns its version.
 *
 * @param {string} tree
 */
export function copyRunc(tree, path = findRunc()) {
  const remedy = "pass a static build of runc, or conda-forge's, with --runc PATH";
  const runc = resolveProgram(path, remedy);
  // Hosts have libseccomp, because systemd and apt depend on it.
  requireSystemLibraries(runc, 'libseccomp.so.2', remedy);
  const copy = join(tree, 'libexec/runc');
  fs.cpSync(runc, copy);
  fs.chmodSync(copy, 0o755);
  useHostLibraries(copy);
  const output = run(copy, '--version');
  const [, version] = /^runc version (\S+)/.exec(output) ?? [];
  if (version === undefined)
    throw new ReleaseError(
      `cannot include ${runc}, because --version prints "${output.split('\n')[0]}": ${remedy}`,
    );
  fs.writeFileSync(join(tree, 'LICENSE.runc'), readRuncLicences(runc).join('\n'));
  return version;
}

function findRunc() {
  const found = [...(process.env['PATH'] ?? '').split(delimiter), '/usr/sbin']
    .map((directory) => join(directory, 'runc'))
    .find((path) => fs.existsSync(path));
  if (found === undefined) throw new ReleaseError('found no runc to include: name one with --runc PATH');
  return found;
}

/** @param {string} runc */
function readRuncLicences(runc) {
  const fromConda = readCondaLicences(runc);
  if (fromConda.length > 0) return fromConda;
  const [licence] = readNear(runc, [
    'LICENSE',
    '../share/licenses/runc/LICENSE',
    '../share/doc/runc/copyright',
  ]);
  if (licence === undefined) throw missingLicence(runc);
  // Debian's copyright files only refer to the text of common licences.
  const referenced = new Set(licence.match(/\/usr\/share\/common-licenses\/[\w.-]*\w/g));
  return [licence, ...readNear(runc, ['NOTICE', '../share/doc/runc/NOTICE', ...referenced])];
}

/**
 * A conda environment has no licences. They stay in the unpacked package, which the environment's record names.
 *
 * @param {string} runc
 */
function readCondaLicences(runc) {
  const prefix = resolve(runc, '../..');
  const record = listFiles(join(prefix, 'conda-meta')).find((path) =>
    /^runc-\d.*\.json$/.test(basename(path)),
  );
  const unpacked = record && JSON.parse(fs.readFileSync(record, 'utf8')).extracted_package_dir;
  const files = listFiles(join(unpacked ?? prefix, 'info/licenses'));
  return readNear(
    runc,
    files.filter((path) => /^(LICENSE|NOTICE|COPYING)/.test(basename(path))),
  );
}

/** @param {string} directory */
function listFiles(directory) {
  if (!fs.existsSync(directory)) return [];
  const paths = fs.readdirSync(directory, { recursive: true, encoding: 'utf8' });
  return paths.toSorted().map((path) => join(directory, path));
}

/**
 * Reads those of `paths` that exist, relative to the directory of `program`.
 *
 * @param {string} program
 * @param {readonly string[]} paths
 */
function readNear(program, paths) {
  return paths
    .map((path) => resolve(dirname(program), path))
    .filter((path) => fs.existsSync(path))
    .map((path) => fs.readFileSync(path, 'utf8'));
}

/** @param {string} program */
function missingLicence(program) {
  return new ReleaseError(`found no licence of ${program}: put its LICENSE file in the same directory`);
}

/**
 * @param {string} path
 * @param {string} remedy
 */
function resolveProgram(path, remedy) {
  if (fs.statSync(path, { throwIfNoEntry: false })?.isFile() !== true)
    throw new ReleaseError(`cannot include ${path}, because it is not a file: ${remedy}`);
  return fs.realpathSync(path);
}

/**
 * Rejects a program that needs shared libraries besides `allowed` and those of every distribution.
 *
 * @param {string} path
 * @param {string} allowed
 * @param {string} remedy
 */
function requireSystemLibraries(path, allowed, remedy) {
  const libraries = run('ldd', path).match(/^\s*\S+\.so\S*/gm) ?? [];
  const foreign = libraries
    .map((each) => basename(each.trim()))
    .filter((each) => each !== allowed && !systemLibrary.test(each));
  if (foreign.length > 0)
    throw new ReleaseError(`cannot include ${path}, because it needs ${foreign.join(', ')}: ${remedy}`);
}

/**
 * Returns the output of a program, or the reason that it did not run.
 *
 * @param {string} program
 * @param {string[]} args
 */
function run(program, ...args) {
  const { error, stdout, stderr } = spawnSync(program, args, { encoding: 'utf8', timeout: versionMillisMax });
  return error?.message ?? stdout + stderr;
}
