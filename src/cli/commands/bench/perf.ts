import type { Command } from 'commander';

import { measureCluster } from '../../../../bench/scheduling/experiments/perf/cluster.ts';
import { measureCore } from '../../../../bench/scheduling/experiments/perf/core.ts';
import type { Throughput } from '../../../../bench/scheduling/experiments/perf/throughput.ts';
import { perfWorkloads, type PerfWorkload } from '../../../../bench/scheduling/experiments/perf/workloads.ts';
import { UserError } from '../../../base/user-error.ts';
import { loadPolicy } from '../../../host/policies/load-policy.ts';
import type { PolicySource, Profile } from '../../../scheduler/framework.ts';
import { kubeDefault } from '../../../scheduler/policies/kube-default.ts';
import { policySyntaxHelp } from '../../flags/policy-option.ts';
import { textTable } from '../../output/tables.ts';
import { withControlPlane } from '../../../host/bench/control-plane.ts';

interface PerfOptions {
  readonly workloads?: string;
  readonly setups: string;
  readonly policy?: string;
  readonly all?: boolean;
  readonly quick?: boolean;
  readonly json?: boolean;
}

/** The setups that can be measured, from the scheduler alone to a full control plane. */
const setups = ['core', 'control-plane', 'wire'] as const;
type Setup = (typeof setups)[number];

/** Adds `drydock bench perf`. */
export function addPerfCommand(bench: Command): void {
  const names = perfWorkloads.map(({ name }) => name);
  bench
    .command('perf')
    .description(
      'measure scheduling throughput on the workloads of kube-scheduler’s benchmark (scheduler_perf)',
    )
    .option('--workloads <names>', `comma-separated workloads (default: all): ${names.join(', ')}`)
    .option('--setups <names>', `comma-separated setups to measure: ${setups.join(', ')}`, 'core')
    .option('--policy <policy>', `policy to measure in place of the default plugins: ${policySyntaxHelp}`)
    .option('--all', 'in the core setup, score every node instead of kube-scheduler’s adaptive sample')
    .option('--quick', 'scale the workloads down to a tenth, as a smoke test')
    .option('--json', 'print JSON in the DataItems format of perf-dash')
    .addHelpText(
      'after',
      `
Setups:
  core           the scheduler alone, without an API server, store or network: an upper bound
  control-plane  with an API server and its store in one process, over TLS; every write is synced to disk
  wire           the store, API server and scheduler as separate processes, as in production
FLOOR is the throughput that kube-scheduler's CI requires with a real API server and etcd, so it is comparable
with the wire setup. TIMES is the measured throughput divided by FLOOR.

Examples:
  drydock bench perf --workloads SchedulingBasic
  drydock bench perf --workloads SchedulingBasic --setups core,control-plane,wire
  drydock bench perf --all`,
    )
    .action(async (options: PerfOptions) => {
      const chosen = parseChoices('--workloads', options.workloads ?? names.join(), names);
      const policy = options.policy === undefined ? undefined : await loadPolicy(options.policy);
      const measured: Measured[] = [];
      for (const workload of perfWorkloads.filter(({ name }) => chosen.includes(name))) {
        for (const setup of parseChoices('--setups', options.setups, setups)) {
          if (setup !== 'core' && workload.needsKubelets === true) {
            process.stderr.write(
              `${workload.name}: skipping setup ${setup}, which has no kubelets to terminate preempted pods\n`,
            );
            continue;
          }
          if (process.stderr.isTTY) process.stderr.write(`\r\u001b[K${workload.name} (${setup})`);
          measured.push({ workload, setup, throughput: await measure(workload, setup, policy, options) });
        }
      }
      if (process.stderr.isTTY) process.stderr.write('\r\u001b[K');
      process.stdout.write(options.json === true ? `${dataItems(measured)}\n` : `${render(measured)}\n`);
    });
}

interface Measured {
  readonly workload: PerfWorkload;
  readonly setup: Setup;
  readonly throughput: Throughput;
}

function parseChoices<T extends string>(option: string, given: string, all: readonly T[]): readonly T[] {
  return given.split(',').map((each) => {
    const known = all.find((name) => name === each.trim());
    if (known === undefined)
      throw new UserError(`invalid ${option} ${JSON.stringify(each)}: expected one of ${all.join(', ')}`, {
        exitCode: 2,
      });
    return known;
  });
}

async function measure(
  workload: PerfWorkload,
  setup: Setup,
  policy: PolicySource | undefined,
  { all, quick, policy: policyText }: PerfOptions,
): Promise<Throughput> {
  const scale = quick === true ? 0.1 : 1;
  if (setup !== 'core') {
    return withControlPlane(
      setup === 'control-plane',
      ({ platform, client }) => measureCluster(platform, client, workload, scale),
      policyText,
    );
  }
  const profile: Profile = policy?.create() ?? { ...kubeDefault, sampling: 'adaptive', tieBreak: 'kube' };
  try {
    return measureCore(workload, all === true ? { ...profile, sampling: 'all' } : profile, scale);
  } finally {
    profile.dispose?.();
  }
}

function render(measured: readonly Measured[]): string {
  return textTable(
    ['WORKLOAD', 'SETUP', 'NODES', 'PODS', 'PODS/S', 'FLOOR', 'TIMES'],
    measured.map(
      ({ workload: { name, nodeCount, firstCount, podCount, floor }, setup, throughput: { average } }) => [
        name,
        setup,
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
  const items = measured.map(({ workload: { name, nodeCount, podCount }, setup, throughput }) => ({
    data: {
      Average: throughput.average,
      Perc50: throughput.p50,
      Perc90: throughput.p90,
      Perc95: throughput.p95,
      Perc99: throughput.p99,
    },
    unit: 'pods/s',
    labels: { Metric: 'SchedulingThroughput', Row: setup, Name: `${name}/${nodeCount}Nodes_${podCount}Pods` },
  }));
  return JSON.stringify({ version: 'v1', dataItems: items }, null, 2);
}
