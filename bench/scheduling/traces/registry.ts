import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import { UserError } from '../../../src/base/user-error.ts';
import type { Node } from '../../../src/api/types/node.ts';
import { RandomStream } from '../statistics/random-stream.ts';
import type { Job, Trace } from '../replay/trace.ts';
import { readAlibaba2020 } from './alibaba-2020.ts';
import { readAzurePacking } from './azure-packing.ts';
import { parseCluster } from './cluster.ts';
import { readGoogleV3 } from './google-v3.ts';
import { readMappedCsv } from './mapped-csv.ts';
import { nodeListPath, podListPath, readOpenbJobs, readOpenbNodes } from './openb.ts';
import { readPhilly } from './philly.ts';
import type { Rows } from './rows.ts';
import { processorsOf, readSwf } from './swf.ts';
import { syntheticDefaults, syntheticTrace, type SyntheticOptions } from './synthetic.ts';

type Options = Readonly<Record<string, string>>;

/** A format of recorded traces. */
interface TraceFormat {
  readonly name: string;
  /** For --help: the trace's origin, and what `PATH` must point to. */
  readonly about: string;
  /** Returns the files that `read` and `nodes` use, so that they can be hashed. */
  files(path: string, options: Options): readonly string[];
  read(path: string, options: Options): Rows<Job>;
  /** Returns the cluster that the trace was recorded on. If absent, the user must specify one. */
  nodes?(path: string, options: Options): readonly Node[];
}

const singleFile = (path: string): readonly string[] => [path];

/** The trace formats other than `synthetic`. To add one, write its reader and add an entry here. */
export const traceFormats: readonly TraceFormat[] = [
  {
    name: 'openb',
    about: 'Alibaba gpu-v2023: the directory of its CSV files; list=cpu050 selects another pod list',
    files: (path, { list = 'default' }) => [nodeListPath(path, 'all'), podListPath(path, list)],
    read: (path, { list = 'default' }) => readOpenbJobs(podListPath(path, list)),
    nodes: (path) => readOpenbNodes(nodeListPath(path, 'all')).rows,
  },
  {
    name: 'philly',
    about: 'Microsoft Philly: philly.csv from the Sia artifact (SOSP 2023)',
    files: singleFile,
    read: readPhilly,
    nodes: () => parseCluster('300x32c256g8gpu'),
  },
  {
    name: 'swf',
    about: 'a Parallel Workloads Archive log (.swf or .swf.gz), with one pod per processor',
    files: singleFile,
    read: readSwf,
    nodes: (path) => parseCluster(`${Math.ceil((processorsOf(path) ?? 1024) / 16)}x16c64g`),
  },
  {
    name: 'csv',
    about: 'any CSV file: map submit=COLUMN, run= or end=, and optionally cpu, memory, gpus, pods, tenant',
    files: singleFile,
    read: readMappedCsv,
  },
  {
    name: 'alibaba-2020',
    about: 'Alibaba gpu-v2020: pai_task_table.csv',
    files: singleFile,
    read: readAlibaba2020,
  },
  { name: 'google-v3', about: 'Google 2019: instance_events as CSV', files: singleFile, read: readGoogleV3 },
  {
    name: 'azure',
    about: 'Azure packing 2020: the directory with vm.csv and vmType.csv',
    files: (path) => [join(path, 'vmType.csv'), join(path, 'vm.csv')],
    read: readAzurePacking,
  },
];

/** A trace as the user specifies it: `synthetic`, `openb:DIR` or `csv:FILE,submit=at,run=took`. */
export interface TraceSource {
  readonly text: string;
  /** The nodes, such as `300x32c256g8gpu`. Defaults to those of the trace. */
  readonly cluster?: string | undefined;
  /** The offered load of the bottleneck resource to which submission times are scaled, such as 0.9. */
  readonly load?: number | undefined;
}

/** The options that select jobs, which apply to every format. */
const selectionOptions = ['first', 'window', 'resample'] as const;

/**
 * Reads or generates a trace. `seed` determines a synthetic trace entirely. For a recorded trace it affects
 * only `window=N` (N consecutive jobs from a random position) and `resample=N` (N jobs sampled from the
 * trace, at its mean rate). `warn` is called if invalid rows are skipped.
 * @throws UserError
 */
export function readTraceSource(
  { text, cluster }: TraceSource,
  seed: number,
  warn: (line: string) => void,
): Trace {
  const [head = '', ...rest] = text.split(',');
  const options = Object.fromEntries(rest.map(parseOption));
  if (head === 'synthetic') return generateSynthetic(options, seed);
  const at = head.indexOf(':');
  const format = traceFormats.find(({ name }) => name === head.slice(0, at));
  if (at < 0 || format === undefined) {
    const known = traceFormats.map(({ name }) => `${name}:PATH`).join(', ');
    throw new UserError(`invalid --trace ${JSON.stringify(text)}: expected synthetic or one of ${known}`, {
      exitCode: 2,
    });
  }
  const path = head.slice(at + 1);
  const formatOptions = Object.fromEntries(
    Object.entries(options).filter(([name]) => !selectionOptions.includes(name as 'first')),
  );
  const { rows, bad } = format.read(path, formatOptions);
  if (bad.count > 0) warn(`${path}: skipped ${bad.count} invalid rows: ${bad.examples.join('; ')}`);
  const nodes = cluster === undefined ? format.nodes?.(path, formatOptions) : parseCluster(cluster);
  if (nodes === undefined)
    throw new UserError(`trace ${head} does not specify its nodes: add --cluster, such as 300x32c256g8gpu`, {
      exitCode: 2,
    });
  const hash = createHash('sha256');
  for (const file of format.files(path, formatOptions)) hash.update(readFileSync(file));
  return { name: text, nodes, jobs: selectJobs(rows, options, seed), sha256: hash.digest('hex') };
}

function parseOption(text: string): readonly [string, string] {
  const at = text.indexOf('=');
  if (at > 0) return [text.slice(0, at), text.slice(at + 1)];
  throw new UserError(`invalid --trace option ${JSON.stringify(text)}: expected NAME=VALUE`, { exitCode: 2 });
}

function generateSynthetic(options: Options, seed: number): Trace {
  const settings: Record<string, unknown> = { ...syntheticDefaults };
  for (const [name, value] of Object.entries(options)) {
    const defaultValue = settings[name];
    if (defaultValue === undefined)
      throw new UserError(
        `unknown --trace option ${JSON.stringify(name)} for synthetic: expected one of ${Object.keys(settings).join(', ')}`,
        {
          exitCode: 2,
        },
      );
    settings[name] = typeof defaultValue === 'number' ? Number(value) : value;
    if (Number.isNaN(settings[name]))
      throw new UserError(`invalid --trace option "${name}=${value}": expected a number`, { exitCode: 2 });
  }
  return syntheticTrace(settings as unknown as SyntheticOptions, seed);
}

function selectJobs(jobs: readonly Job[], options: Options, seed: number): readonly Job[] {
  const count = (name: (typeof selectionOptions)[number]): number | undefined => {
    const value = options[name];
    if (value === undefined) return undefined;
    if (/^[1-9]\d*$/.test(value)) return Number(value);
    throw new UserError(`invalid --trace option "${name}=${value}": expected a positive number of jobs`, {
      exitCode: 2,
    });
  };
  const first = count('first');
  const all = first === undefined ? jobs : jobs.slice(0, first);
  const random = new RandomStream(`trace ${seed}`);
  const window = count('window');
  if (window !== undefined && window < all.length) {
    const from = random.integer(all.length - window + 1);
    return all.slice(from, from + window);
  }
  const wanted = count('resample');
  return wanted === undefined ? all : resample(all, wanted, random);
}

/** Returns `count` jobs sampled with replacement, with Poisson arrivals at the trace's mean rate. */
function resample(jobs: readonly Job[], count: number, random: RandomStream): readonly Job[] {
  const spanMillis = jobs.at(-1)!.submitMillis - jobs[0]!.submitMillis;
  let atMillis = 0;
  return Array.from({ length: count }, (_, i) => {
    const job = random.oneOf(jobs);
    atMillis += random.exponential(spanMillis / jobs.length);
    const departure =
      job.leavesAtMillis === undefined
        ? {}
        : { leavesAtMillis: atMillis + job.leavesAtMillis - job.submitMillis };
    return { ...job, ...departure, name: `job-${i}`, submitMillis: atMillis };
  });
}
