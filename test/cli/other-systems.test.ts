/** Runs the code for macOS and Windows on this machine, by replacing `process.platform`. */

import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';

import { isDependency, toGuestPath, toHostPath } from '../../sim/runner/js-guest/guest-paths.ts';
import { requireSupportedSystem } from '../../src/cli/system-support.ts';
import { commandLine } from '../../src/host/command-line.ts';
import { pythonCommand } from '../../src/host/policies/python.ts';
import { scriptPath } from '../../src/host/program.ts';
import { LmdbBackends } from '../../src/host/store/lmdb/lmdb-backend.ts';

const { platform } = process;
const setPlatform = (value: string) => Object.defineProperty(process, 'platform', { value });
afterEach(() => {
  setPlatform(platform);
  vi.unstubAllEnvs();
});

describe.each(['darwin', 'win32'])('on %s', (system) => {
  it('rejects only the commands of a cluster host', () => {
    setPlatform(system);
    for (const command of ['up', 'server', 'server recover', 'image list', 'snapshot restore'])
      expect(() => requireSupportedSystem(command)).toThrow(`drydock ${command} needs Linux`);
    for (const command of [
      'sim test',
      'etcd check',
      'etcd snapshot restore',
      'snapshot save',
      'server remove',
    ])
      expect(() => requireSupportedSystem(command)).not.toThrow();
  });
});

it('exits with one line that names the commands that work', () => {
  const preload = '--import=data:text/javascript,Object.defineProperty(process,"platform",{value:"darwin"})';
  expect(
    spawnSync(process.execPath, [preload, scriptPath('drydock'), 'certs', 'check'], { encoding: 'utf8' }),
  ).toMatchObject({
    status: 1,
    stderr: expect.stringMatching(
      /^.*drydock certs check needs Linux: .* sim, sim test, envtest, etcd, bench.*\n$/,
    ),
  });
});

describe('on Windows', () => {
  it('rejects envtest, and names WSL', () => {
    setPlatform('win32');
    expect(() => requireSupportedSystem('envtest')).toThrow('needs Linux or macOS: run it in WSL 2');
  });

  it('rejects defragmentation without failing the database', async () => {
    const directory = mkdtempSync(join(tmpdir(), 'drydock-windows-'));
    const backend = await new LmdbBackends().open(directory);
    onTestFinished(() => backend.close().then(() => rmSync(directory, { recursive: true })));
    setPlatform('win32');
    await expect(backend.rewrite()).rejects.toThrow('Windows cannot replace an open file');
    await expect(backend.flush()).resolves.toBeUndefined();
  });

  it('quotes for cmd.exe', () => {
    setPlatform('win32');
    expect(commandLine(['C:\\a\\b.yaml', 'my app\\', 'f(k=1)', 'a"b', ''])).toBe(
      String.raw`C:\a\b.yaml "my app\\" "f(k=1)" "a""b" ""`,
    );
  });

  it("starts the virtual environment's Python", () => {
    setPlatform('win32');
    vi.stubEnv('VIRTUAL_ENV', 'C:\\venv');
    expect(pythonCommand()).toBe('python');
  });

  it('shows POSIX paths to a guest', () => {
    setPlatform('win32');
    expect(toGuestPath('C:\\app\\main.js')).toBe('/C:/app/main.js');
    expect(['/C:/app/main.js', '/etc/hosts', './a'].map(toHostPath)).toEqual([
      'C:\\app\\main.js',
      '/etc/hosts',
      './a',
    ]);
    expect(['C:\\app\\node_modules\\a\\b.js', 'C:\\app\\b.js'].map(isDependency)).toEqual([true, false]);
  });
});
