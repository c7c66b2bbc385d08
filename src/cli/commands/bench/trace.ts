import type { Command } from 'commander';

import {
  describeTrace,
  type DistributionName,
  type TraceDescription,
} from '../../../../bench/scheduling/traces/description.ts';
import { tracesHelp } from '../../../../bench/scheduling/traces/help.ts';
import { accountingLines } from '../../../../bench/scheduling/traces/ledger.ts';
import { resourceNames, type Sizes } from '../../../../bench/scheduling/traces/load.ts';
import { parseLoad, readTraceSource } from '../../../../bench/scheduling/traces/registry.ts';
import { formatYaml } from '../../../api/yaml/format.ts';
import { UserError } from '../../../base/user-error.ts';
import { textTable } from '../../output/tables.ts';
import { parseSeed } from '../../../../sim/runner/seeds.ts';
import { seedOption } from '../../flags/seed-options.ts';

interface TraceOptions {
  readonly trace?: string;
  readonly cluster?: string;
  readonly load?: string;
  readonly seed?: string;
  readonly json?: boolean;
  readonly manifests?: boolean;
}

const tenantsShownMax = 5;

/** Adds `drydock bench trace`. */
export function addTraceCommand(bench: Command): void {
  bench
    .command('trace')
    .description('describe a trace: its jobs, load and tenants, and the rows that were dropped or changed')
    .argument('[trace]', 'trace to describe; see the formats below')
    .option('--trace <trace>', 'the same as the argument')
    .option('--cluster <nodes>', 'nodes, such as 300x32c256g8gpu, or the path of a kubectl dump')
    .option('--load <fraction>', 'scale submission times to this offered load, such as 0.9')
    .addOption(seedOption('seed for synthetic traces, window=N and resample=N'))
    .option('--json', 'print JSON')
    .option('--manifests', 'print the services of a table or of the generator as Kubernetes objects')
    .addHelpText(
      'after',
      `${tracesHelp}

Examples:
  drydock bench trace KTH-SP2.swf.gz
  drydock bench trace sacct:march.txt,tenant=Account --cluster 40x64c512g4gpu --json`,
    )
    .action((argument: string | undefined, options: TraceOptions) => {
      const text = argument ?? options.trace;
      if (text === undefined || (argument !== undefined && options.trace !== undefined))
        throw new UserError('specify one trace, as the argument or with --trace', { exitCode: 2 });
      const load = options.load === undefined ? undefined : parseLoad(options.load);
      const seed = parseSeed(options.seed);
      const warnings: string[] = [];
      const source = { text, cluster: options.cluster, load, mayLackNodes: load === undefined };
      const trace = readTraceSource(source, seed, (line) => warnings.push(line));
      if (options.manifests === true) {
        if (trace.manifests === undefined)
          throw new UserError('--manifests requires a table of services, or synthetic,services=N', {
            exitCode: 2,
          });
        for (const line of warnings) process.stderr.write(`${line}\n`);
        return void process.stdout.write(
          formatYaml({ apiVersion: 'v1', kind: 'List', items: trace.manifests }),
        );
      }
      const description = describeTrace(trace);
      const counts = description.accounting === undefined ? [] : accountingLines(description.accounting);
      for (const line of warnings)
        if (!counts.some((each) => line.endsWith(each))) process.stderr.write(`${line}\n`);
      const output = options.json
        ? JSON.stringify({ ...description, warnings }, null, 2)
        : render(description, counts);
      process.stdout.write(`${output}\n`);
    });
}

function render(description: TraceDescription, counts: readonly string[]): string {
  const { nodes, capacity, offeredLoad, bottleneck, tenants, accounting } = description;
  const fractions = (sizes: Sizes): string =>
    resourceNames
      .filter((name) => capacity[name] > 0)
      .map((name) => `${name} ${rounded(sizes[name])}`)
      .join(', ');
  const remarks = [
    [description.tooLarge, 'too large for the cluster'],
    [description.neverEnding, 'without an end'],
    [description.withoutEstimate, 'without an estimate'],
    [description.longerThanEstimate, 'longer than the estimate'],
  ] as const;
  const facts = [
    ['Trace', description.trace],
    [
      'Cluster',
      nodes === 0
        ? 'unknown: add --cluster to see the load'
        : `${nodes} nodes, ${rounded(capacity.cpu)} cores, ${rounded(capacity.memory / 2 ** 30)} GiB, ${capacity.gpu} GPUs`,
    ],
    [
      'Jobs',
      [description.jobs, ...remarks.flatMap(([count, what]) => (count > 0 ? `${count} ${what}` : []))].join(
        '; ',
      ),
    ],
    ...(description.services
      ? [['Services', `${description.services}, whose first replicas are among the jobs`]]
      : []),
    ['Span', `${duration(description.spanSeconds)} from the first to the last submission`],
    ...(nodes === 0
      ? []
      : [
          [
            'Offered load',
            offeredLoad === undefined
              ? 'none, because all jobs are submitted at once'
              : `${fractions(offeredLoad)}; the bottleneck is ${bottleneck}`,
          ],
          ['Peak demand', `${fractions(description.peakDemand)} of capacity, if no job waits`],
        ]),
    ['Tenants', `${tenants.length}`],
  ];
  if (accounting !== undefined) {
    const { rows, accepted, merged, selected, arrivalScale } = accounting;
    const dropped = rows - accepted - merged;
    facts.push([
      'Rows',
      `${rows} read: ${accepted} accepted, ${merged} merged, ${dropped} dropped; ${selected} jobs selected`,
    ]);
    facts.push(...counts.map((line) => ['', line]));
    if (arrivalScale !== undefined)
      facts.push(['', `--load multiplied the times between submissions by ${rounded(arrivalScale)}`]);
  }
  const tenantRows = tenants
    .slice(0, tenantsShownMax)
    .map(({ name, jobs, share }) => [
      JSON.stringify(name).slice(1, -1),
      jobs,
      `${(share * 100).toFixed(1)} %`,
    ]);
  return [
    facts.map(([name = '', value]) => `${name.padEnd(14)}${value}`).join('\n'),
    distributionTable(description),
    textTable(['LARGEST TENANTS', 'JOBS', 'SHARE OF WORK'], tenantRows),
  ].join('\n\n');
}

const distributionRows: readonly (readonly [
  DistributionName,
  label: string,
  format: (value: number) => string,
])[] = [
  ['pods', 'pods', rounded],
  ['cpus', 'cores', rounded],
  ['memoryBytes', 'memory, GiB', (bytes) => rounded(bytes / 2 ** 30)],
  ['gpus', 'GPUs', rounded],
  ['runSeconds', 'run time', duration],
  ['estimateSeconds', 'estimate', duration],
  ['estimatePerRun', 'estimate / run time', rounded],
  ['interarrivalSeconds', 'time since previous job', duration],
];

function distributionTable({ distributions }: TraceDescription): string {
  const columns = ['min', 'p50', 'mean', 'p90', 'p99', 'max'] as const;
  const rows = distributionRows.flatMap(([name, label, format]) => {
    const values = distributions[name];
    if (values === undefined || values.max === 0) return [];
    return [[label, values.count, ...columns.map((column) => format(values[column]))]];
  });
  return textTable(['PER JOB', 'JOBS', ...columns.map((column) => column.toUpperCase())], rows);
}

/** Keeps three significant digits, or all digits of the whole part. */
function rounded(value: number): string {
  return `${value >= 100 ? Math.round(value) : Number(value.toPrecision(3))}`;
}

function duration(seconds: number): string {
  if (seconds < 120) return `${rounded(seconds)} s`;
  if (seconds < 7200) return `${rounded(seconds / 60)} min`;
  return seconds < 172_800 ? `${rounded(seconds / 3600)} h` : `${rounded(seconds / 86_400)} d`;
}
