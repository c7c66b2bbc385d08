/**
 * Builds the release: an archive with the program, Node.js, runc and the npm dependencies, its install script, and
 * their checksums. It uses the network only for the native modules of another architecture.
 */

import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';

import picomatch from 'picomatch';

import { describeEscapes, findEscapes } from '../../kubelet/runtime/oci/oci-versions.ts';
import { packageComponent, programComponents, sbomFile, writeSbom } from '../build/sbom.js';
import { copyDependencies } from './dependencies.js';
import { endOfLifeWarning } from './node-support.js';
import { copyNode, copyRunc, runcRemedy } from './programs.js';
import { ReleaseError } from './release-error.js';

const root = join(import.meta.dirname, '../../..');
const program = 'dist/program/cli/drydock.js';
export const checksumFile = 'SHA256SUMS';

/**
 * Replaces the first line of the program. It is both a shell script, which starts the archive's Node.js with the name
 * that the program was called by, and a JavaScript statement without effect.
 */
const launcher = `#!/bin/sh
':' //; self=$(readlink -f -- "$0"); exec "\${self%/${program}}/bin/node" --disable-sigusr1 -- "$0" "$@"`;

/**
 * Writes the release of the current build into `output`. `node` and `runc` are the programs to include.
 *
 * @param {string} output
 * @param {{ gzipLevel?: number, arch?: string, node?: string, runc?: string, strict?: boolean }} options
 */
export function buildRelease(output, { gzipLevel = 6, arch = process.arch, node, runc, strict = true } = {}) {
  const { version, files } = readJson('package.json');
  const name = `drydock-${version}-linux-${arch}`;
  const [archive, script] = [join(output, `${name}.tar.gz`), join(output, 'install.sh')];
  const scratch = fs.mkdtempSync(join(tmpdir(), 'drydock-release-'));
  try {
    const tree = join(scratch, name);
    const { version: nodeVersion, abi } = copyNode(tree, arch, node);
    const versions = { node: nodeVersion, runc: copyRunc(tree, arch, runc) };
    const warnings = checkVersions(versions, strict);
    for (const path of ['package.json', 'LICENSE', 'README.md', ...files.flatMap(expandPattern)])
      fs.cpSync(join(root, path), join(tree, path), { recursive: true });
    const dependencies = copyDependencies(root, tree, { arch, abi, scratch }).map(packageComponent);
    writeSbom(tree, [...readJson(sbomFile).components, ...dependencies, ...programComponents(versions)]);
    const source = fs.readFileSync(join(tree, program), 'utf8');
    fs.writeFileSync(
      join(tree, program),
      source.replace(/^#!.*/, () => launcher),
    );
    fs.symlinkSync(`../${program}`, join(tree, 'bin/drydock'));
    fs.copyFileSync(join(import.meta.dirname, 'install.sh'), join(tree, 'install.sh'));
    fs.chmodSync(join(tree, 'install.sh'), 0o755);
    fs.writeFileSync(join(tree, 'ARCHITECTURE'), `${arch}\n`);
    const paths = fs.readdirSync(tree, { recursive: true, encoding: 'utf8' });
    writeChecksums(tree, paths.filter((path) => fs.lstatSync(join(tree, path)).isFile()).toSorted());

    fs.mkdirSync(output, { recursive: true });
    const normalized = ['--sort=name', '--owner=0', '--group=0', '--numeric-owner', '--mode=u+w,go-w,a+rX'];
    const compress = `--use-compress-program=gzip -n -${gzipLevel}`;
    execFileSync('tar', ['--create', ...normalized, compress, '--file', archive, '-C', scratch, name]);
    fs.copyFileSync(join(tree, 'install.sh'), script);
    writeChecksums(output, [basename(archive), basename(script)]);
    return { archive, script, versions, warnings };
  } finally {
    fs.rmSync(scratch, { recursive: true, force: true });
  }
}

/** @param {string} path */
function readJson(path) {
  return JSON.parse(fs.readFileSync(join(root, path), 'utf8'));
}

/**
 * Expands an entry of `files` in package.json.
 *
 * @param {string} pattern
 */
function expandPattern(pattern) {
  const { base, isGlob } = picomatch.scan(pattern);
  if (!isGlob) return [pattern];
  const names = fs.readdirSync(join(root, base), { recursive: true, encoding: 'utf8' });
  return names.map((name) => join(base, name)).filter((path) => picomatch.isMatch(path, pattern));
}

/**
 * Returns the known faults of the included programs. With `strict`, throws them.
 *
 * @param {{ node: string, runc: string }} versions
 * @param {boolean} strict
 */
function checkVersions({ node, runc }, strict) {
  const endOfLife = endOfLifeWarning(node, new Date());
  const escapes = findEscapes('runc', runc);
  const faults = endOfLife === undefined ? [] : [endOfLife];
  if (escapes.length > 0) faults.push(`runc ${runc} has ${describeEscapes(escapes)}: ${runcRemedy}`);
  if (!strict || faults.length === 0) return faults;
  throw new ReleaseError(['cannot build the release, unless you pass --no-strict:', ...faults].join('\n  '));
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
