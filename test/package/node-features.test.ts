import { execFile } from 'node:child_process';
import { chownSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, describe, expect, it } from 'vitest';

import { scriptPath } from '../../src/host/program.ts';
import { requires } from '../requirements.ts';
import { scenarioWith } from '../sim/cluster/guests/scripted-guest.ts';

describe('the features of Node.js', { timeout: 480_000 }, () => {
  const cwd = mkdtempSync(join(tmpdir(), 'drydock-node-versions-'));
  afterAll(() => rmSync(cwd, { recursive: true }));
  const write = (name: string, text: string) => writeFileSync(join(cwd, name), text);
  const sim = (machine, ...args: string[]) =>
    promisify(execFile)(process.execPath, [scriptPath('drydock'), 'sim', ...args], { cwd, env: machine });
  const inDenver = { TZ: 'America/Denver', LC_ALL: 'de_DE.UTF-8' };

  it('give a seed the same trace hash in every time zone and locale', async () => {
    const hashOn = async (machine) =>
      JSON.parse((await sim(machine, 'leader-crash', '--seed=7', '--json')).stdout).traceHash;
    const hash = await hashOn({ TZ: 'UTC', LC_ALL: 'C' });
    expect(hash).toMatch(/^[0-9a-f]{16}$/);
    expect(await hashOn({ TZ: 'Asia/Kolkata', LC_ALL: 'tr_TR.UTF-8' })).toBe(hash);
    expect(await hashOn(inDenver)).toBe(hash);
  });

  const listScenarios = (cache) =>
    promisify(execFile)(process.execPath, [scriptPath('drydock'), 'sim', 'list'], {
      env: { XDG_CACHE_HOME: cache, NODE_DEBUG_NATIVE: 'COMPILE_CACHE' },
    });

  it('reuse compiled code, and run without a usable cache directory', async () => {
    await listScenarios(join(cwd, 'cache'));
    expect((await listScenarios(join(cwd, 'cache'))).stderr).toMatch(/run-program\.js was accepted/);
    expect((await listScenarios('/dev/null')).stdout).toContain('leader-crash');
  });

  it("keep no compiled code in another user's directory", requires('root'), async () => {
    const foreign = mkdtempSync(join(cwd, 'foreign-'));
    chownSync(foreign, 65_534, 65_534);
    await listScenarios(foreign);
    expect(readdirSync(foreign)).toEqual([]);
  });

  it('close a file that its owner has dropped, and continue', async () => {
    const script = `
      const { OsDisk } = await import('./src/platform/os/disk/os-disk.ts');
      const { readdirSync } = await import('node:fs');
      const { setTimeout: sleep } = await import('node:timers/promises');
      const count = () => readdirSync('/proc/self/fd').length;
      await (await new OsDisk().open('package.json', 'read')).close();
      const before = count();
      await new OsDisk().open('package.json', 'read').then(() => {});
      for (let i = 0; i < 500 && count() > before; i++) await sleep(10, gc());
      await sleep(10, gc());
      console.log(count() - before);`;
    const args = ['--expose-gc', '--input-type=module', '--eval', script];
    expect(await promisify(execFile)(process.execPath, args)).toEqual({ stdout: '0\n', stderr: '' });
  });

  /** Runs a script that has the exports of engine-limits.ts as `limits`, and returns the number that it prints. */
  async function runTuned(script: string, ...flags: string[]): Promise<number> {
    const imports = `
      import { readFileSync } from 'node:fs';
      import { setTimeout as sleep } from 'node:timers/promises';
      import v8 from 'node:v8';
      import * as limits from './src/platform/os/engine-limits.ts';`;
    const args = [...flags, '--input-type=module', '--eval', imports + script];
    const { stdout, stderr } = await promisify(execFile)(process.execPath, args);
    // V8 would report an unknown flag here, and Node an experimental API.
    expect(stderr).toBe('');
    return Number(stdout);
  }

  it("limit a young generation after the start, unless the user's flag does", async () => {
    const script = `
      limits.limitYoungGeneration();
      const log = [];
      for (let i = 0; i < 600; i++, await sleep(0)) log[i % 25] = Array.from({ length: 5000 }, () => ({ i }));
      const space = v8.getHeapSpaceStatistics().find(({ space_name }) => space_name === 'new_space');
      console.log(Math.round((space.space_used_size + space.space_available_size) / 2 ** 20));`;
    expect(await runTuned(script)).toBeLessThanOrEqual(8);
    expect(await runTuned(script, '--max-semi-space-size=16')).toBe(16);
  });

  it("mark a store's small heap less often than that of another service", async () => {
    const collectionsWith = (tuning: string) =>
      runTuned(
        `limits.tuneForService();
        ${tuning}
        const profiler = new v8.GCProfiler();
        profiler.start();
        const log = [];
        for (let i = 0; i < 600; i++, await sleep(0)) log[i % 25] = Array.from({ length: 10_000 }, () => ({ i }));
        console.log(profiler.stop().statistics.filter(({ gcType }) => gcType === 'MarkSweepCompact').length);`,
        '--max-semi-space-size=2',
      );
    expect(await collectionsWith('limits.tuneForStore();')).toBeLessThan(await collectionsWith(''));
  });

  it('return the memory of dead buffers once a service is idle', async () => {
    // Every 16th buffer stays, so that the allocator cannot shrink its heap from the end.
    const script = `
      limits.tuneForService();
      const mebibytes = () => /RssAnon:\\s+(\\d+)/.exec(readFileSync('/proc/self/status', 'latin1'))[1] / 1024;
      globalThis.buffers = Array.from({ length: 16_384 }, () => new Uint8Array(8192).fill(1));
      const before = mebibytes();
      await sleep(0);
      buffers = buffers.filter((_, i) => i % 16 === 0);
      for (let i = 0; i < 200 && before - mebibytes() < 80; i++) await sleep(100);
      console.log(before - mebibytes());`;
    expect(await runTuned(script)).toBeGreaterThanOrEqual(80);
  });

  it('give a guest Temporal on the simulated clock, and print no deprecation warning', async () => {
    write(
      'guest.cjs',
      `require('punycode');
      const { Now, Instant } = Temporal;
      const lag = Now.instant().epochMilliseconds - Date.now();
      const isUtc = Now.plainDateTimeISO().equals(new Date().toISOString().slice(0, -1));
      console.log('<<', lag, isUtc, Now.timeZoneId(), new Instant(0n).toLocaleString());
      setInterval(() => {}, 1000);`,
    );
    write('guest.yaml', scenarioWith({ program: 'guest.cjs' }, { duration: '3s' }));
    const { stderr } = await sim(inDenver, 'guest.yaml', '--seed=1', '--log');
    expect(stderr).toContain('<< 0 true UTC 1/1/1970, 12:00:00');
    expect(stderr).not.toContain('DeprecationWarning');
  });

  it('report an extension that reads the real time through Temporal', async () => {
    write('clock.ts', 'export const checkers = { clock: () => ({ finish() { Temporal.Now.instant(); } }) };');
    write(
      'clock.yaml',
      'name: clock\nextensions: [./clock.ts]\ncluster: {store: 1}\nexpect: {always: [clock]}\nduration: 1s\n',
    );
    const { code, stdout, stderr } = await sim(inDenver, 'clock.yaml', '--seed=1').catch((error) => error);
    expect(stdout + stderr).toContain('Temporal.Now.instant');
    expect(code).toBe(1);
  });
});
