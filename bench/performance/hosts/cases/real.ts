/** Measures what `drydock sim --real` takes beyond its timeline and the application's own start. */

import { execFile } from 'node:child_process';
import { copyFileSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';

import type { RealReport } from '../../../../sim/live/real-report.ts';
import { drydockCommand } from '../../../../src/host/program.ts';
import type { BenchCase } from '../bench-case.ts';

const durationSeconds = 3;
const labels = { app: 'web' };
const container = { name: 'web', image: 'web:1', command: '/busybox httpd -f -p 8080'.split(' ') };

const scenario = {
  name: 'overhead',
  modes: ['real'],
  images: ['web.tar'],
  cluster: { servers: 1, agents: 3 },
  objects: [
    {
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      metadata: { name: 'web' },
      spec: {
        replicas: 3,
        selector: { matchLabels: labels },
        template: { metadata: { labels }, spec: { containers: [container] } },
      },
    },
    {
      apiVersion: 'v1',
      kind: 'Service',
      metadata: { name: 'web' },
      spec: { selector: labels, ports: [{ port: 8080 }] },
    },
  ],
  workload: { service: [{ name: 'web' }] },
  timeline: [{ at: '1s', scale: { deployment: 'web', replicas: 4 } }],
  expect: { finally: [{ settled: true }] },
  duration: `${durationSeconds}s`,
};

export const real: BenchCase = {
  summary: 'time of `sim --real` beyond its timeline, with one server and three agents (needs busybox)',
  async measure({ rounds }) {
    const home = mkdtempSync(join(tmpdir(), 'drydock-bench-'));
    const options = { env: { ...process.env, XDG_DATA_HOME: home }, cwd: home };
    const run = async (...args: readonly string[]): Promise<string> =>
      (await promisify(execFile)(drydockCommand[0]!, [...drydockCommand.slice(1), ...args], options)).stdout;
    const [starts, overheads]: [number[], number[]] = [[], []];
    try {
      mkdirSync(join(home, 'root'));
      copyFileSync('/bin/busybox', join(home, 'root/busybox'));
      await run('image', 'build', 'root', '--tag', container.image, '--output', 'web.tar');
      writeFileSync(join(home, 'scenario.yaml'), JSON.stringify(scenario));
      // The first round fills the caches of a new build, and is not measured.
      for (let round = 0; round <= rounds; round++) {
        const startMillis = performance.now();
        const report = JSON.parse(await run('sim', 'scenario.yaml', '--real', '--json')) as RealReport;
        starts.push(report.settleMillis! / 1000);
        overheads.push((performance.now() - startMillis) / 1000 - durationSeconds - starts.at(-1)!);
      }
    } finally {
      rmSync(home, { recursive: true, force: true });
    }
    return [
      { title: "beyond the timeline and the application's start, s", values: overheads.slice(1) },
      { title: "the application's start, s", values: starts.slice(1) },
    ];
  },
};
