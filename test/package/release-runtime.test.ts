import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';

import { buildRelease } from '../../src/tools/release/archive.js';
import {
  dynamicTag,
  entryOffsets,
  readArchitecture,
  readNeededVersions,
  readSections,
  sectionType,
} from '../../src/tools/release/elf.js';
import { copyRunc, inspectRunc } from '../../src/tools/release/programs.js';
import { runCommand } from '../e2e/live-cluster.ts';
import { requires } from '../requirements.ts';
import { toolCache } from '../tools.ts';
import { arm64Programs, currentArchive, shippedPrograms } from './release-archive.ts';

/** Hides the machine's OCI runtimes and perl, and makes the tmpfs of cgroup v1 read-only, as systemd does. */
const onBareHost = `set -e
for name in runc crun perl; do
  if path=$(command -v $name); then mount --bind /dev/null "$path"; fi
done
[ -e /sys/fs/cgroup/cgroup.controllers ] || mount -o remount,bind,ro /sys/fs/cgroup
exec bin/drydock check`;

describe('the release archive', { ...requires('archive'), timeout: 300_000 }, () => {
  let directory;

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), 'drydock-release-runtime-'));
    const unpack = 'tar -xf "$0"/*.tar.gz --strip-components=1';
    execFileSync('sh', ['-c', unpack, await currentArchive()], { cwd: directory });
    mkdirSync(join(directory, 'old'));
    writeFileSync(join(directory, 'old/runc'), '#!/bin/sh\necho runc version 1.1.5\n', { mode: 0o755 });
    writeFileSync(join(directory, 'old/limited'), '#!/bin/sh\necho runc version 1.4.1\n', { mode: 0o755 });
    writeFileSync(join(directory, 'old/LICENSE'), 'a licence');
    writeFileSync(join(directory, 'old/truncated'), readFileSync('/bin/true').subarray(0, 4096));
  }, 300_000);

  afterAll(() => rmSync(directory, { recursive: true }));

  /** Returns a copy of the shipped Node.js that names itself as version 24. */
  function olderNode() {
    const file = readFileSync(join(directory, 'bin/node'));
    file.write('node.js/v24', file.indexOf('node.js/v26'));
    writeFileSync(join(directory, 'old/node'), file, { mode: 0o755 });
    return join(directory, 'old/node');
  }

  it('runs containers with its own runc on a host that has none', requires('oci'), async () => {
    expect(readFileSync(join(directory, 'LICENSE.runc'), 'utf8')).toContain('TERMS AND CONDITIONS FOR USE');
    const { stdout } = await runCommand('unshare', ['--mount', 'sh', '-c', onBareHost], directory);
    expect(stdout).toContain('isolation: oci: containers run through runc');
    expect(stdout).toMatch(/OCI runtime: runc \S+ \(.*\/libexec\/runc\) has /);
    expect(stdout).toContain('seccomp: pod profiles are enforced');
    expect(stdout).toContain('limits: works');
    expect(stdout).not.toContain('pod limits will not be enforced');
  });

  it('has a runc that needs no library from the build machine, and no newer glibc than hosts have', () => {
    const file = readFileSync(join(toolCache, 'runc/bin/original'));
    // The debug entry becomes a search path, as a program from a conda environment has one.
    const dynamic = readSections(file).find(({ type }) => type === sectionType.dynamic);
    const entry = entryOffsets(dynamic).find((each) => file.readBigUInt64LE(each) === dynamicTag.debug);
    file.writeBigUInt64LE(dynamicTag.runpath, entry);
    writeFileSync(join(directory, 'old/foreign'), file);
    copyRunc(join(directory, 'adapted'), process.arch, join(directory, 'old/foreign'));
    const adapted = readFileSync(join(directory, 'adapted/libexec/runc'));
    expect(adapted.readBigUInt64LE(entry)).toBe(dynamicTag.debug);
    expect(readNeededVersions(adapted).map(({ name }) => name)).not.toContain('GLIBC_2.38');

    file.write('GLIBC_2.99', file.indexOf('GLIBC_2.34'));
    writeFileSync(join(directory, 'old/foreign'), file);
    expect(() => copyRunc(join(directory, 'adapted'), process.arch, join(directory, 'old/foreign'))).toThrow(
      'it needs GLIBC_2.99',
    );
  });

  it('has the given Node.js, and only the native modules that it loads', () => {
    const script = `require('lmdb'); require('msgpackr-extract');
      JSON.stringify([process.version, ...Object.keys(require.cache).filter((path) => path.endsWith('.node'))])`;
    const [version, ...loaded] = JSON.parse(
      execFileSync(join(directory, 'bin/node'), ['-p', script], { cwd: directory }),
    );
    const modules = join(directory, 'node_modules');
    const shipped = readdirSync(modules, { recursive: true }).filter((path) => path.endsWith('.node'));
    expect(version).toMatch(/^v26\./);
    expect(loaded).toHaveLength(2);
    expect(shipped.map((path) => join(modules, path)).toSorted()).toEqual(loaded.toSorted());
  });

  it('lists its programs and all its libraries in a CycloneDX file', () => {
    const { components } = JSON.parse(readFileSync(join(directory, 'dist/sbom.cdx.json'), 'utf8'));
    const versions = Object.fromEntries(components.map(({ name, version }) => [name, version]));
    for (const [name, path] of Object.entries(shippedPrograms))
      expect(execFileSync(path, ['--version'], { encoding: 'utf8' })).toContain(`${versions[name]}\n`);
    const installed = readdirSync(join(directory, 'node_modules')).filter((name) => !name.startsWith('@'));
    expect(Object.keys(versions)).toEqual(expect.arrayContaining(['jose', ...installed]));
  });

  it('has only programs for ARM64 if it is built for that', requires('arm64'), () => {
    vi.stubEnv('NODE_EXTRA_CA_CERTS', process.env['DRYDOCK_TEST_NPM_CA_CERTS']);
    onTestFinished(() => void vi.unstubAllEnvs());
    const output = join(directory, 'arm64');
    const { archive, versions } = buildRelease(output, { ...arm64Programs, arch: 'arm64', gzipLevel: 1 });
    expect(archive).toMatch(/-linux-arm64\.tar\.gz$/);
    expect(versions).toEqual({
      node: expect.stringMatching(/^26\.\d+\.\d+$/),
      runc: expect.stringMatching(/^1\./),
    });
    execFileSync('tar', ['-xf', archive, '--strip-components=1'], { cwd: output });
    const modules = readdirSync(output, { recursive: true }).filter((path) =>
      /^node_modules\/.*\.node$/.test(path),
    );
    const programs = ['bin/node', 'libexec/runc', ...modules].map((path) => readFileSync(join(output, path)));
    expect(programs.map(readArchitecture)).toEqual(['arm64', 'arm64', 'arm64', 'arm64']);
    expect(readFileSync(join(output, 'ARCHITECTURE'), 'utf8')).toBe('arm64\n');
  });

  it('finds the version that runc prints without running it', () => {
    const { version } = inspectRunc(readFileSync(shippedPrograms.runc));
    expect(execFileSync(shippedPrograms.runc, ['--version'], { encoding: 'utf8' })).toContain(
      `runc version ${version}\n`,
    );
  });

  it.each([
    ['programs of another architecture', () => ({ arch: 'arm64' }), 'it is for x64'],
    ['a truncated program', () => ({ node: join(directory, 'old/truncated') }), 'it is truncated'],
    ['an older Node.js', () => ({ node: olderNode() }), 'drydock needs 26 or later'],
    ['a runc with a severe escape', () => ({ runc: join(directory, 'old/runc') }), '31133 (high severity)'],
    [
      'a runc with a limited escape',
      () => ({ runc: join(directory, 'old/limited') }),
      /41579.*Debian experimental/,
    ],
    ['another program as Node.js', () => ({ node: '/bin/true' }), 'it is not Node.js for Linux'],
    ['another program as runc', () => ({ runc: '/bin/true' }), '--version prints'],
    ['a directory as runc', () => ({ runc: directory }), 'it is not a file'],
  ])('is not built with %s', (_, programs, message) => {
    const options = { ...shippedPrograms, ...programs() };
    expect(() => buildRelease(join(directory, 'refused'), options)).toThrow(message);
  });
});
