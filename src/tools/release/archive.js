/**
 * Builds the release: an archive with the program, Node.js, runc and the npm dependencies, its install script, and
 * their checksums. It needs no network, because it copies everything from this machine. The archive is therefore for
 * this machine's architecture.
 */

import { execFileSync, spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, delimiter, dirname, join, resolve } from 'node:path';

const root = join(import.meta.dirname, '../../..');
const program = 'dist/program/cli/drydock.js';
const checksumFile = 'SHA256SUMS';
/** The shared libraries that every distribution with glibc has. */
const systemLibrary = /^(linux-vdso|ld-linux.*|ld64|lib(c|m|dl|rt|pthread|gcc_s|stdc\+\+))\.so/;

/**
 * Replaces the first line of the program. It is both a shell script, which starts the archive's Node.js with the name
 * that the program was called by, and a JavaScript statement without effect.
 */
const launcher = `#!/bin/sh
':' //; self=$(readlink -f -- "$0"); exec "\${self%/${program}}/bin/node" -- "$0" "$@"`;

/** A problem that the person who builds the release can correct. */
export class ReleaseError extends Error {}

/**
 * Writes the release of the current build into `output`, and returns the paths of the archive and the script.
 *
 * @param {string} output
 * @param {{ gzipLevel?: number }} options
 */
export function buildRelease(output, { gzipLevel = 6 } = {}) {
  const { version, files } = readJson('package.json');
  const name = `drydock-${version}-linux-${process.arch}`;
  const [archive, script] = [join(output, `${name}.tar.gz`), join(output, 'install.sh')];
  const scratch = fs.mkdtempSync(join(tmpdir(), 'drydock-release-'));
  try {
    const tree = join(scratch, name);
    copyNode(tree);
    copyRunc(tree);
    for (const path of ['package.json', 'LICENSE', 'README.md', ...files.flatMap(expandPattern)])
      fs.cpSync(join(root, path), join(tree, path), { recursive: true });
    copyDependencies(tree);
    const source = fs.readFileSync(join(tree, program), 'utf8');
    fs.writeFileSync(
      join(tree, program),
      source.replace(/^#!.*/, () => launcher),
    );
    fs.symlinkSync(`../${program}`, join(tree, 'bin/drydock'));
    fs.copyFileSync(join(import.meta.dirname, 'install.sh'), join(tree, 'install.sh'));
    fs.chmodSync(join(tree, 'install.sh'), 0o755);
    fs.writeFileSync(join(tree, 'ARCHITECTURE'), `${process.arch}\n`);
    const paths = fs.readdirSync(tree, { recursive: true, encoding: 'utf8' });
    writeChecksums(tree, paths.filter((path) => fs.lstatSync(join(tree, path)).isFile()).toSorted());

    fs.mkdirSync(output, { recursive: true });
    const normalized = ['--sort=name', '--owner=0', '--group=0', '--numeric-owner', '--mode=u+w,go-w,a+rX'];
    const compress = `--use-compress-program=gzip -n -${gzipLevel}`;
    execFileSync('tar', ['--create', ...normalized, compress, '--file', archive, '-C', scratch, name]);
    fs.copyFileSync(join(tree, 'install.sh'), script);
    writeChecksums(output, [basename(archive), basename(script)]);
    return { archive, script };
  } finally {
    fs.rmSync(scratch, { recursive: true, force: true });
  }
}

/** @param {string} path */
function readJson(path) {
  return JSON.parse(fs.readFileSync(join(root, path), 'utf8'));
}

/**
 * Expands an entry of `files` in package.json, whose last segment may start with `*`.
 *
 * @param {string} pattern
 */
function expandPattern(pattern) {
  const [directory = '', suffix] = pattern.split('/*');
  if (suffix === undefined) return [pattern];
  const names = fs.readdirSync(join(root, directory)).filter((name) => name.endsWith(suffix));
  return names.map((name) => join(directory, name));
}

/**
 * Copies the Node.js that runs this script, and its licence.
 *
 * @param {string} tree
 */
function copyNode(tree) {
  const remedy = 'run `npm run release` with an official Linux build of Node.js from nodejs.org';
  const node = process.execPath;
  if (process.platform !== 'linux') throw new ReleaseError(`cannot include ${node}: ${remedy}`);
  // Official builds need libatomic from version 25. The install script names it if a host lacks it.
  const foreign = foreignLibraries(node).filter((name) => name !== 'libatomic.so.1');
  if (foreign.length > 0)
    throw new ReleaseError(`cannot include ${node}, because it needs ${foreign.join(', ')}: ${remedy}`);
  const licence = [
    '../LICENSE',
    '../share/doc/node/LICENSE',
    '../share/doc/nodejs/LICENSE',
    '../share/doc/nodejs/copyright',
  ]
    .map((path) => join(dirname(node), path))
    .find((path) => fs.existsSync(path));
  if (licence === undefined) throw new ReleaseError(`found no licence of ${node}: ${remedy}`);
  fs.cpSync(node, join(tree, 'bin/node'));
  fs.cpSync(licence, join(tree, 'LICENSE.node'), { dereference: true });
}

/**
 * Copies the first runc on the PATH, and its licence. A distribution's build also needs libseccomp, which hosts
 * have because systemd and apt depend on it.
 *
 * @param {string} tree
 */
function copyRunc(tree) {
  const found = [...(process.env['PATH'] ?? '').split(delimiter), '/usr/sbin']
    .map((directory) => join(directory, 'runc'))
    .find((path) => fs.existsSync(path));
  if (found === undefined) throw new ReleaseError('found no runc to include: install the package runc');
  const runc = fs.realpathSync(found);
  const foreign = foreignLibraries(runc).filter((name) => name !== 'libseccomp.so.2');
  if (foreign.length > 0)
    throw new ReleaseError(
      `cannot include ${runc}, because it needs ${foreign.join(', ')}: put a static build first on the PATH`,
    );
  const read = (/** @type {string[]} */ ...paths) =>
    paths
      .map((path) => resolve(dirname(runc), path))
      .filter((path) => fs.existsSync(path))
      .map((path) => fs.readFileSync(path, 'utf8'));
  const [licence] = read('LICENSE', '../share/licenses/runc/LICENSE', '../share/doc/runc/copyright');
  if (licence === undefined)
    throw new ReleaseError(`found no licence of ${runc}: put its LICENSE file in the same directory`);
  // Debian's copyright files only refer to the text of common licences.
  const referenced = new Set(licence.match(/\/usr\/share\/common-licenses\/[\w.-]*\w/g));
  fs.cpSync(runc, join(tree, 'libexec/runc'));
  fs.writeFileSync(
    join(tree, 'LICENSE.runc'),
    [licence, ...read('NOTICE', '../share/doc/runc/NOTICE', ...referenced)].join('\n'),
  );
}

/**
 * Returns the shared libraries that a program needs besides those of every distribution.
 *
 * @param {string} path
 */
function foreignLibraries(path) {
  const libraries =
    (spawnSync('ldd', [path], { encoding: 'utf8' }).stdout ?? '').match(/^\s*\S+\.so\S*/gm) ?? [];
  return libraries.map((each) => basename(each.trim())).filter((each) => !systemLibrary.test(each));
}

/**
 * Copies the installed runtime dependencies, with their licences and their native modules.
 *
 * @param {string} tree
 */
function copyDependencies(tree) {
  for (const [path, { dev, optional }] of Object.entries(readJson('package-lock.json').packages)) {
    if (path === '' || dev === true) continue;
    const source = join(root, path);
    if (!fs.existsSync(source)) {
      // The native modules of other platforms are optional.
      if (optional === true) continue;
      throw new ReleaseError(`${path} is not installed: run npm ci`);
    }
    // Nested packages have their own entries in the lock file.
    const filter = (/** @type {string} */ file) =>
      file !== join(source, 'node_modules') && !/\.(musl\.node|map)$/.test(file);
    fs.cpSync(source, join(tree, path), { recursive: true, dereference: true, filter });
  }
}

/**
 * Writes the checksums of `paths` in `directory`, in the format of sha256sum.
 *
 * @param {string} directory
 * @param {readonly string[]} paths
 */
function writeChecksums(directory, paths) {
  const lines = paths.map((path) => {
    const hash = createHash('sha256').update(fs.readFileSync(join(directory, path)));
    return `${hash.digest('hex')}  ${path}\n`;
  });
  fs.writeFileSync(join(directory, checksumFile), lines.join(''));
}
