/** Measures `drydock sim test`, also with the build of `--baseline`. Each measurement is a whole process. */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { measureCommand, program, type Usage } from '../command-usage.ts';
import type { BenchCase, Figures, Row } from './bench-case.ts';
import { soundApplication } from './sound-application.ts';

/** The faults that leave the control plane alone, with a timing and seeds that do not depend on a build's defaults. */
const leanFlags = ['--faults=node-loss,drain,rollout', '--failover=fast', '--seeds=1..6'];

const example = 'examples/go-operator';
const replayFlags = [
  `${example}/manifests`,
  `--controller=${example}/cmd/manager`,
  `--changes=${example}/changes.yaml`,
  '--only-changes=1,4',
  '--plan={fault: crash, change: 4, after: delete StatefulSet 1}',
];

export const testCommands: readonly BenchCase[] = [
  {
    name: 'controller-replay',
    rows: rowsOf('a replay command of the Go example operator', 'replay'),
    measure: async (_quick, { baseline }) => compare(baseline, measureReplay, 'replay'),
  },
  {
    name: 'test-lean',
    rows: rowsOf('sim test without control plane faults'),
    measure: async (quick, { baseline }) =>
      compare(baseline, (path) => measureTest(path, soundApplication(1), quick ? [] : leanFlags, quick)),
  },
  {
    name: 'test-default',
    rows: rowsOf('default sim test of a Deployment with three pods'),
    measure: async (quick, { baseline }) =>
      compare(baseline, (path) => measureTest(path, soundApplication(1), [], quick)),
  },
  {
    name: 'test-tenfold',
    rows: [
      ...rowsOf('default sim test of --size such Deployments'),
      { id: 'growth', title: '… CPU time relative to a tenth of them', unit: 'times' },
      { id: 'changed', title: '… with --cache, after a change to one', unit: 'CPU s' },
    ],
    async measure(quick, { baseline, size = 10 }) {
      const directory = mkdtempSync(join(tmpdir(), 'drydock-bench-'));
      const cache = [`--cache=${directory}`];
      const input = soundApplication(size);
      try {
        const all = compare(baseline, (path) =>
          measureTest(path, input, path === program ? cache : [], quick),
        );
        const changed = measureTest(program, input.replace('web:1', 'web:2'), cache, quick);
        const tenth = measureTest(program, soundApplication(Math.round(size / 10)), [], quick);
        return { ...all, changed: changed.cpuSeconds, growth: all['cpu']! / tenth.cpuSeconds };
      } finally {
        rmSync(directory, { recursive: true });
      }
    },
  },
];

function rowsOf(title: string, cpuId = 'cpu'): readonly Row[] {
  return [
    { id: cpuId, title, unit: 'CPU s' },
    { id: 'baselineCpu', title: '… with the baseline', unit: 'CPU s' },
    { id: 'memory', title: '… peak memory', unit: 'MB' },
    { id: 'baselineMemory', title: '… peak memory of the baseline', unit: 'MB' },
    { id: 'speedup', title: '… speed relative to the baseline', unit: 'times' },
  ];
}

function compare(baseline: string | undefined, measure: (path: string) => Usage, cpuId = 'cpu'): Figures {
  const before = baseline === undefined ? undefined : measure(baseline);
  const now = measure(program);
  return {
    [cpuId]: now.cpuSeconds,
    memory: now.megabytes,
    ...(before && {
      baselineCpu: before.cpuSeconds,
      baselineMemory: before.megabytes,
      speedup: before.cpuSeconds / now.cpuSeconds,
    }),
  };
}

function measureTest(path: string, input: string, flags: readonly string[], quick: boolean): Usage {
  const selection = quick ? ['--faults=rollout', '--seed=1'] : [];
  return measureCommand([path, 'sim', 'test', '-', '--jobs=1', ...flags, ...selection], input);
}

function measureReplay(path: string): Usage {
  const words = [path, 'sim', 'test', '--jobs=1', ...replayFlags];
  // Like the search that prints a replay command, the first run stores the fault-free runs.
  measureCommand(words);
  return measureCommand(words);
}
