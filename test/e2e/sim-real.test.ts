import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';

import { parseScenario } from '../../sim/scenario/parse-scenario.ts';
import type { Scenario } from '../../sim/scenario/scenario.ts';
import { runLive, type RealOptions } from '../../sim/live/run-live.ts';
import { losePuts, repeatReads, skipEvents } from '../sim/checks/faulty-clients.ts';
import { drydock } from './live-cluster.ts';

const command = [process.execPath, drydock, 'etcd'];

function parse(text: string): Scenario {
  const parsed = parseScenario(text, 's.yaml', () => '');
  if (!parsed.ok) throw new Error(parsed.error.join('\n'));
  return parsed.value;
}

const short = `name: short
modes: [sim, real]
cluster: {store: 1}
workload: {kv: {clients: 3, keys: 2, watchers: 2, pause: 5ms}}
timeline: []
expect: {always: [no-lost-ack, linearizable, watch-guarantees, log-matching]}
duration: 2s
`;

async function runScenario(scenario: Scenario, options: Partial<RealOptions> = {}) {
  const report = await runLive(scenario, { seed: 1, command, ...options });
  if (report.folder !== undefined) rmSync(report.folder, { recursive: true });
  return report;
}

describe('a scenario on real processes', { timeout: 120_000 }, () => {
  it('passes every checker under kills, pauses, partitions and connection resets', async () => {
    // On a busy machine, a cut of one second can end before the members have reconnected, and so hold no packet.
    const text = readFileSync('scenarios/brief-outages.yaml', 'utf8');
    const scenario = parse(text.replace('+1s, heal', '+5s, heal').replace('duration: 7s', 'duration: 11s'));
    const progress: string[] = [];
    const report = await runScenario(scenario, { onProgress: (line) => progress.push(line) });
    expect(report.violations).toEqual([]);
    expect(report).toMatchObject({
      mode: 'real',
      verdict: 'passed',
      steps: { kill: 1, restart: 1, pause: 1, cut: 1, heal: 1, reset: 1 },
      faults: { kill: 1, pause: 1 },
    });
    expect(report.skippedCheckers).toContain('log-matching');
    expect(report.events).toBeGreaterThan(200);
    expect(report.faults['packet-cut']).toBeGreaterThan(0);
    expect(report.faults['connection-reset']).toBeGreaterThan(0);
    expect(progress.some((line) => /kill server-\d$/.test(line))).toBe(true);
  });

  it('has a gap for a crash, which keeps the unsynced writes of a member', async () => {
    const steps = '[{at: 500ms, crash: server-1}, {at: +100ms, restart: server-1}]';
    const { violations, gaps } = await runScenario(
      parse(short.replace('timeline: []', `timeline: ${steps}`)),
    );
    expect(violations).toEqual([]);
    expect(gaps).toMatchObject([{ id: 'a crash kept the unsynced writes of the store' }]);
  });

  it('detects a write that was acknowledged but never sent', async () => {
    const { verdict, violations } = await runScenario(parse(short), { storeClient: losePuts });
    expect(verdict).toBe('failed');
    expect(violations[0]).toMatchObject({
      checker: 'no-lost-ack',
      message: expect.stringContaining('but that revision has no') as string,
    });
  });

  it('detects a stale read and a gap in a watch', async () => {
    const { violations } = await runScenario(parse(short), {
      storeClient: (etcd) => skipEvents(repeatReads(etcd)),
    });
    expect(violations.map(({ checker }) => checker).toSorted()).toEqual([
      'linearizable',
      'no-time-travel',
      'watch-guarantees',
    ]);
  });

  it('fails immediately if a member exits unexpectedly, and reports its last output', async () => {
    const startedAt = performance.now();
    const long = parse(short.replace('duration: 2s', 'duration: 60s'));
    const { violations } = await runScenario(long, {
      command: [process.execPath, '-e', 'console.log("no more")'],
    });
    expect(violations).toEqual([
      {
        checker: 'crash',
        where: 'server-1',
        atMillis: expect.any(Number) as number,
        message: expect.stringMatching(
          /^server-1 exited unexpectedly: exit code \d+; last output: /,
        ) as string,
      },
    ]);
    expect(performance.now() - startedAt).toBeLessThan(30_000);
  });

  it('reports a step that cannot be executed', async () => {
    const step = '\n  - {at: 100ms, kill: server-1}\n  - {at: +100ms, pause: {host: leader, for: 1s}}';
    const { violations } = await runScenario(parse(short.replace('timeline: []', `timeline:${step}`)));
    expect(violations).toEqual([
      expect.objectContaining({
        checker: 'scenario',
        message: expect.stringContaining('s.yaml:7: pause: no host currently has the role leader') as string,
      }),
    ]);
  });

  it('is run by `drydock sim --real`, which rejects a scenario without that mode', async () => {
    const directory = mkdtempSync(join(tmpdir(), 'drydock-sim-real-'));
    const file = join(directory, 'short.yaml');
    try {
      writeFileSync(file, short.replace('2s', '1s'));
      const result = await run([file, '--real', '--json']);
      expect(result.code).toBe(0);
      expect(JSON.parse(result.stdout)).toMatchObject({ mode: 'real', verdict: 'passed', seed: 1 });
      expect(result.stderr).toContain('run started');
      const text = await run([file, '--real', '--log']);
      expect(text.stdout).toMatch(/passed {2}short on real processes, seed 1\n/);
      expect(text.stdout).toMatch(/unchecked {2}log-matching, .* \(these need/);
      expect(text.stderr).toMatch(/server-1 \{"time".*ready to serve/);
      writeFileSync(file, short.replace('modes: [sim, real]\n', ''));
      const rejected = await run([file, '--real']);
      expect(rejected.code).toBe(2);
      expect(rejected.stderr).toContain('add `modes: [sim, real]`');
    } finally {
      rmSync(directory, { recursive: true });
    }
  });
});

function run(args: readonly string[]): Promise<{ code: number; stdout: string; stderr: string }> {
  return new Promise((resolve) => {
    execFile(process.execPath, [drydock, 'sim', ...args], (error, stdout, stderr) => {
      resolve({ code: error === null ? 0 : Number(error.code), stdout, stderr });
    });
  });
}
