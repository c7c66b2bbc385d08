/** Measures `drydock sim test`, also with the build of `--baseline`. Each measurement is a whole process. */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { measureCommand, program, type Usage } from '../command-usage.ts';
import type { BenchCase, Figures, Row } from './bench-case.ts';
import { soundApplication } from './sound-application.ts';

export const testCommands: readonly BenchCase[] = [
  {
    name: 'test-tenfold',
    rows: [
      ...rowsOf('default sim test of --size Deployments with three pods each'),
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

function rowsOf(title: string): readonly Row[] {
  return [
    { id: 'cpu', title, unit: 'CPU s' },
    { id: 'baselineCpu', title: '… with the baseline', unit: 'CPU s' },
    { id: 'memory', title: '… peak memory', unit: 'MB' },
    { id: 'baselineMemory', title: '… peak memory of the baseline', unit: 'MB' },
    { id: 'speedup', title: '… speed relative to the baseline', unit: 'times' },
  ];
}

function compare(baseline: string | undefined, measure: (path: string) => Usage): Figures {
  const before = baseline === undefined ? undefined : measure(baseline);
  const now = measure(program);
  return {
    cpu: now.cpuSeconds,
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
