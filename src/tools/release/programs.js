/** Copies Node.js and runc, with their licences, into the tree of a release. */

import { spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { basename, delimiter, dirname, join, resolve } from 'node:path';

import { isTruncated, readArchitecture, readGoStrings, readLibraries, readNeededVersions } from './elf.js';
import { useHostLibraries } from './host-libraries.js';
import { ReleaseError } from './release-error.js';

/** The shared libraries that every distribution with glibc has. */
const systemLibrary = /^(ld-linux.*|ld64|lib(c|m|dl|rt|pthread|resolv|gcc_s|stdc\+\+))\.so/;
/** The newest version of glibc that every supported server has. */
const glibcMax = 'GLIBC_2.34';
const versionMillisMax = 60_000;
const versionLengthMax = 40;
/** The oldest version of the runtime specification that runc accepts, which can be among its variables too. */
const ociVersionMin = '1.0.0';

export const runcRemedy =
  'name a patched runc with --runc PATH, such as .cache/tools/runc/bin/runc, which .ci/fetch-runc takes from Debian experimental, or a static one from https://github.com/opencontainers/runc/releases';

/**
 * Copies Node.js, and returns its version and that of its interface for native modules.
 *
 * @param {string} tree
 * @param {string} arch
 */
export function copyNode(tree, arch, path = process.execPath) {
  const remedy = `pass an official build of Node.js for linux-${arch} from nodejs.org with --node PATH`;
  const node = resolveProgram(path, remedy);
  // Official builds need libatomic. The install script names it if a host lacks it.
  const file = readProgram(node, arch, 'libatomic.so.1', remedy);
  const text = file.toString('latin1');
  // These are the name that the inspector reports, and the symbol that Node.js looks up in a native module.
  const [, version] = /node\.js\/v(\d[\w.-]+)/.exec(text) ?? [];
  const [, abi] = /node_register_module_v(\d+)/.exec(text) ?? [];
  if (readArchitecture(file) !== arch || version === undefined || abi === undefined)
    throw new ReleaseError(
      `cannot include ${node}, because it is not Node.js for Linux on ${arch}: ${remedy}`,
    );
  if (Number.parseInt(version, 10) < 26)
    throw new ReleaseError(`cannot include Node.js ${version}, because drydock needs 26 or later: ${remedy}`);
  const [licence] = readNear(node, [
    'LICENSE',
    '../LICENSE',
    '../share/doc/node/LICENSE',
    '../share/doc/nodejs/LICENSE',
    '../share/doc/nodejs/copyright',
  ]);
  if (licence === undefined) throw missingLicence(node);
  fs.cpSync(node, join(tree, 'bin/node'));
  fs.chmodSync(join(tree, 'bin/node'), 0o755);
  fs.writeFileSync(join(tree, 'LICENSE.node'), licence);
  return { version, abi };
}

/**
 * Copies runc, and returns its version.
 *
 * @param {string} tree
 * @param {string} arch
 */
export function copyRunc(tree, arch, path = findRunc()) {
  const remedy = `${runcRemedy}, for ${arch}`;
  const runc = resolveProgram(path, remedy);
  // Hosts have libseccomp, because systemd and apt depend on it.
  const file = readProgram(runc, arch, 'libseccomp.so.2', remedy);
  const copy = join(tree, 'libexec/runc');
  fs.cpSync(runc, copy);
  fs.chmodSync(copy, 0o755);
  useHostLibraries(copy);
  // This machine may have a newer glibc than the hosts.
  const tooNew = readNeededVersions(fs.readFileSync(copy)).find(
    ({ name }) => /^GLIBC_\d/.test(name) && name.localeCompare(glibcMax, 'en', { numeric: true }) > 0,
  );
  if (tooNew !== undefined)
    throw new ReleaseError(`cannot include ${runc}, because it needs ${tooNew.name}: ${remedy}`);
  const canRun = process.platform === 'linux' && process.arch === arch;
  const { version, problem } = canRun ? runRunc(copy) : inspectRunc(file);
  if (version === undefined) throw new ReleaseError(`cannot include ${runc}, because ${problem}: ${remedy}`);
  fs.writeFileSync(join(tree, 'LICENSE.runc'), readRuncLicences(runc).join('\n'));
  return version;
}

/**
 * Returns the version that runc prints, which also shows that it runs with the host's libraries.
 *
 * @param {string} path
 */
function runRunc(path) {
  const { error, stdout, stderr } = spawnSync(path, ['--version'], {
    encoding: 'utf8',
    timeout: versionMillisMax,
  });
  const output = error?.message ?? stdout + stderr;
  const [, version] = /^runc version (\S+)/.exec(output) ?? [];
  return version === undefined ? { problem: `--version prints "${output.split('\n')[0]}"` } : { version };
}

/**
 * Returns the version of a runc that this machine cannot run, from the program's variables.
 *
 * @param {Buffer} file
 */
export function inspectRunc(file) {
  if (!file.includes('path\tgithub.com/opencontainers/runc\n')) return { problem: 'it is not runc' };
  const values = readGoStrings(file, versionLengthMax).map((value) => value.trim());
  const [version, ...others] = values
    .filter((value) => /^[1-9]\.\d+\.\d+([-+~]\S+)?$/.test(value))
    .filter((value) => value !== ociVersionMin)
    .toSorted();
  // A distribution may set the commit to its package's version, which extends that of runc.
  if (version === undefined || others.some((other) => !other.startsWith(version)))
    return { problem: 'its version cannot be determined without running it' };
  return { version };
}

function findRunc() {
  const found = [...(process.env['PATH'] ?? '').split(delimiter), '/usr/sbin']
    .map((directory) => join(directory, 'runc'))
    .find((path) => fs.existsSync(path));
  if (found === undefined) throw new ReleaseError(`found no runc to include: ${runcRemedy}`);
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
 * Reads a program. Rejects it if it is for another architecture, or needs shared libraries besides `allowed` and those
 * of every distribution.
 *
 * @param {string} path
 * @param {string} arch
 * @param {string} allowed
 * @param {string} remedy
 */
function readProgram(path, arch, allowed, remedy) {
  const file = fs.readFileSync(path);
  if (isTruncated(file)) throw new ReleaseError(`cannot include ${path}, because it is truncated: ${remedy}`);
  const actual = readArchitecture(file);
  if (actual !== undefined && actual !== arch)
    throw new ReleaseError(`cannot include ${path}, because it is for ${actual}: ${remedy}`);
  const foreign = readLibraries(file).filter((each) => each !== allowed && !systemLibrary.test(each));
  if (foreign.length > 0)
    throw new ReleaseError(`cannot include ${path}, because it needs ${foreign.join(', ')}: ${remedy}`);
  return file;
}
