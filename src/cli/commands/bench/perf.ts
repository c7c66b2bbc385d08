import type { Command } from 'commander';

import { measureCluster } from '../../../../bench/scheduling/experiments/perf/cluster.ts';
import { measureCore } from '../../../../bench/scheduling/experiments/perf/core.ts';
import type { Throughput } from '../../../../bench/scheduling/experiments/perf/throughput.ts';
import { perfWorkloads, type PerfWorkload } from '../../../../bench/scheduling/experiments/perf/workloads.ts';
import { UserError } from '../../../base/user-error.ts';
import { textTable } from '../../output/tables.ts';
import { withControlPlane } from '../../../host/bench/control-plane.ts';

interface PerfOptions {
  readonly workloads?: string;
  readonly rows: string;
  readonly all?: boolean;
  readonly quick?: boolean;
  readonly json?: boolean;
}

/** How much of a cluster is measured. */
const rows = ['core', 'control-plane', 'wire'] as const;
type Row = (typeof rows)[number];

/** `drydock bench perf`: kube-scheduler's own benchmark, for the scheduler alone or with what it needs. */
export function addPerfCommand(bench: Command): void {
  const names = perfWorkloads.map(({ name }) => name);
  bench
    .command('perf')
    .description('pods a second, in the workloads of kube-scheduler’s own benchmark')
    .option('--workloads <names>', `which, of ${names.join(', ')}`)
    .option('--rows <names>', `how much of a cluster, of ${rows.join(', ')}`, 'core')
    .option('--all', 'core: score every node, instead of as many as kube-scheduler does')
    .option('--quick', 'a tenth of everything: to see that it runs')
    .option('--json', 'print what perf-dash reads (DataItems)')
    .addHelpText(
      'after',
      `
Rows, all with the default plugins:
  core           the scheduler alone: no API server, no store, no network. It says how far the scheduler is from being what one waits for.
  control-plane  with an API server and its store in one process, over TLS; every write waits for the disk
  wire           store, API server and scheduler each in a process of its own, as one runs them
FLOOR is what kube-scheduler's CI wants, with a real API server and etcd: compare it with the last row.

Examples:
  drydock bench perf --workloads SchedulingBasic
  drydock bench perf --workloads SchedulingBasic --rows core,control-plane,wire
  drydock bench perf --all`,
    )
    .action(async (options: PerfOptions) => {
      const chosen = chosenOf('--workloads', options.workloads ?? names.join(), names);
      const measured: Measured[] = [];
      for (const workload of perfWorkloads.filter(({ name }) => chosen.includes(name))) {
        for (const row of chosenOf('--rows', options.rows, rows)) {
          if (row !== 'core' && workload.needsKubelets === true) {
            process.stderr.write(`${workload.name}: core only, for nobody ends the pods that make way\n`);
            continue;
          }
          if (process.stderr.isTTY) process.stderr.write(`\r\u001b[K${workload.name} (${row})`);
          measured.push({ workload, row, speed: await measure(workload, row, options) });
        }
      }
      if (process.stderr.isTTY) process.stderr.write('\r\u001b[K');
      process.stdout.write(options.json === true ? `${dataItems(measured)}\n` : `${render(measured)}\n`);
    });
}

interface Measured {
  readonly workload: PerfWorkload;
  readonly row: Row;
  readonly speed: Throughput;
}

function chosenOf<T extends string>(option: string, given: string, all: readonly T[]): readonly T[] {
  return given.split(',').map((each) => {
    const known = all.find((name) => name === each.trim());
    if (known === undefined)
      throw new UserError(`${option} ${each}: choose from ${all.join(', ')}`, { exitCode: 2 });
    return known;
  });
}

async function measure(workload: PerfWorkload, row: Row, { all, quick }: PerfOptions): Promise<Throughput> {
  const scale = quick === true ? 0.1 : 1;
  if (row === 'core') return measureCore(workload, all === true ? 'all' : 'adaptive', scale);
  return withControlPlane(row === 'control-plane', ({ platform, client }) =>
    measureCluster(platform, client, workload, scale),
  );
}

function render(measured: readonly Measured[]): string {
  return textTable(
    ['WORKLOAD', 'ROW', 'NODES', 'PODS', 'PODS/S', 'FLOOR', 'TIMES'],
    measured.map(
      ({ workload: { name, nodeCount, firstCount, podCount, floor }, row, speed: { average } }) => [
        name,
        row,
        nodeCount,
        `${firstCount} + ${podCount}`,
        average.toFixed(0),
        floor,
        (average / floor).toFixed(1),
      ],
    ),
  );
}

function dataItems(measured: readonly Measured[]): string {
  const items = measured.map(({ workload: { name, nodeCount, podCount }, row, speed }) => ({
    data: {
      Average: speed.average,
      Perc50: speed.p50,
      Perc90: speed.p90,
      Perc95: speed.p95,
      Perc99: speed.p99,
    },
    unit: 'pods/s',
    labels: { Metric: 'SchedulingThroughput', Row: row, Name: `${name}/${nodeCount}Nodes_${podCount}Pods` },
  }));
  return JSON.stringify({ version: 'v1', dataItems: items }, null, 2);
}
