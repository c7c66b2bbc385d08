/** Compares `drydock sim test` with a released build. Each measurement is a whole process, including its start. */

import { existsSync } from 'node:fs';

import { UserError } from '../../../src/base/user-error.ts';
import type { BenchCase, Figures, Row } from './bench-case.ts';
import { measureCommand, program, type Usage } from './command-usage.ts';
import { soundApplication } from './sound-application.ts';

const baseline = '7896a48c11e1c8d45e92e4a240137060ea0b0905';
const baselineProgram = `.cache/tools/release-${baseline}/${program}`;

/** The faults that both builds have and that leave the control plane alone, with the baseline's timing and seeds. */
const commonFlags = ['--faults=node-loss,drain,rollout', '--failover=fast', '--seeds=1..6'];

export const applicationTests: readonly BenchCase[] = [
  {
    name: 'test-lean',
    rows: [
      ...rowsOf('sim test without control plane faults'),
      { id: 'speedup', title: '… speed relative to that commit', unit: 'times', atLeast: 3 },
    ],
    measure: async (quick) => compare(1, commonFlags, quick),
  },
  {
    name: 'test-default',
    rows: rowsOf('default sim test of a Deployment with three pods'),
    measure: async (quick) => compare(1, [], quick),
  },
  {
    name: 'test-tenfold',
    rows: [
      ...rowsOf('default sim test of ten such Deployments'),
      { id: 'growth', title: '… CPU time relative to one Deployment', unit: 'times', atMost: 12 },
    ],
    async measure(quick) {
      const ten = compare(10, [], quick);
      return { ...ten, growth: ten['cpu']! / measureTest(program, 1, [], quick).cpuSeconds };
    },
  },
];

function rowsOf(title: string): readonly Row[] {
  const commit = baseline.slice(0, 8);
  return [
    { id: 'cpu', title, unit: 'CPU s' },
    { id: 'baselineCpu', title: `… at ${commit}`, unit: 'CPU s' },
    { id: 'memory', title: '… peak memory', unit: 'MB' },
    { id: 'baselineMemory', title: `… peak memory at ${commit}`, unit: 'MB' },
  ];
}

function compare(workloads: number, flags: readonly string[], quick: boolean): Figures {
  if (!existsSync(baselineProgram))
    throw new UserError(`cannot compare with commit ${baseline}: it is not built; run .ci/build-release`);
  const before = measureTest(baselineProgram, workloads, flags, quick);
  const now = measureTest(program, workloads, flags, quick);
  return {
    cpu: now.cpuSeconds,
    baselineCpu: before.cpuSeconds,
    memory: now.megabytes,
    baselineMemory: before.megabytes,
    speedup: before.cpuSeconds / now.cpuSeconds,
  };
}

function measureTest(path: string, workloads: number, flags: readonly string[], quick: boolean): Usage {
  const selection = quick ? ['--faults=rollout', '--seed=1'] : flags;
  return measureCommand([path, 'sim', 'test', '-', '--jobs=1', ...selection], soundApplication(workloads));
}
