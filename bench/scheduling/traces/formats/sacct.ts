import type { TraceFormat } from '../format.ts';
import { findHeader } from '../input/layout.ts';
import { RowError, type CsvRow } from '../input/row.ts';
import { gpuRequest, readJobTable, tableOptions, type SizedJob } from '../job-table.ts';
import type { Ledger } from '../ledger.ts';

/** Each list names the columns that can give one fact, in order of preference. */
const ids = ['JobID', 'JobIDRaw'];
const runTimes = ['ElapsedRaw', 'Elapsed'];
const cpuCounts = ['AllocCPUS', 'NCPUS', 'ReqCPUS'];
const nodeCounts = ['AllocNodes', 'NNodes', 'ReqNodes'];
const tresLists = ['AllocTRES', 'ReqTRES'];
const gresLists = ['AllocGRES', 'ReqGRES'];
const tenants = ['User', 'Account', 'UID'];

const required = [ids, 'Submit', [...runTimes, 'End'], [...cpuCounts, ...tresLists]];

/** The output of Slurm's sacct: parsable with any delimiter, or in columns of fixed width. */
export const sacct: TraceFormat = {
  name: 'sacct',
  about: 'Slurm: the output of sacct, with one pod per node of a job',
  options: ['running', 'split', 'memory', ...tableOptions],
  matches: (sample) => findHeader(sample, [ids, [...runTimes, ...cpuCounts, ...tresLists]]) !== undefined,
  read(reading) {
    const { options, intake } = reading;
    const dropsRunning = options.choice('running', ['keep', 'drop']) === 'drop';
    const isPerCpu = options.choice('split', ['nodes', 'cpus']) === 'cpus';
    const hasMemory = options.choice('memory', ['requested', 'ignore']) !== 'ignore';
    const spec = {
      required,
      freeText: 'JobName',
      notation: { durationUnit: 's', decimal: 'point', hasDates: true },
    } as const;
    readJobTable(reading, spec, (row) => {
      const reason = whyNotAJob(row);
      if (reason !== undefined) return reason;
      if (isRunning(row)) {
        if (dropsRunning || firstWithValue(row, runTimes) === undefined) return 'the job is still running';
        intake.ledger.change('the job is still running, so its run time is the time so far');
      }
      const tenant = firstWithValue(row, tenants);
      return {
        name: `job-${idOf(row)}`,
        tenant: tenant === undefined ? 'all' : row.text(tenant),
        submitMillis: row.timeMillis(whole(row, 'Submit')),
        ...podsOf(row, { isPerCpu, hasMemory }, intake.ledger),
        runMillis: runMillisOf(row),
        estimateMillis: limitMillisOf(row),
      };
    });
  },
};

/** Reports whether a table has the columns by which `whyNotAJob` recognizes the rows of sacct. */
export function isSacct(row: CsvRow): boolean {
  return (
    ids.some((id) => row.has(id)) &&
    row.has('Submit') &&
    ['Elapsed', 'ElapsedRaw', 'NCPUS', 'AllocCPUS', 'AllocTRES'].some((column) => row.has(column))
  );
}

/** Returns the reason for dropping a job step or a job that never ran, and undefined for any other row. */
export function whyNotAJob(row: CsvRow): string | undefined {
  const id = idOf(row);
  if (/^\d[\d_+]*\./.test(id)) return 'it is a step of a job';
  // In fixed-width output, the end of a long identifier is cut off. Steps have no user, partition or limit.
  if (
    id.endsWith('+') &&
    ['User', 'Partition', 'Timelimit'].some((name) => row.has(name) && row.text(name) === '')
  )
    return 'it is a step of a job';
  if (id.includes('[') || /^(?:PENDING|PD)$/i.test(stateOf(row))) return 'the job is pending';
  if (row.has('Start') && !row.hasValue('Start')) return 'the job never started';
  if (row.has('NodeList') && row.text('NodeList').startsWith('None a')) return 'the job never started';
  // Older versions of Slurm record the cancellation of a pending job as its start.
  const hasNoRunTime = runTimes.some((name) => row.has(name) && /^[0:]+$/.test(row.text(name)));
  return hasNoRunTime && /^CA(?:NCEL|$)/i.test(stateOf(row)) ? 'the job never started' : undefined;
}

function idOf(row: CsvRow): string {
  return row.text(row.has('JobID') ? 'JobID' : 'JobIDRaw');
}

function stateOf(row: CsvRow): string {
  return row.has('State') ? row.text('State') : '';
}

function isRunning(row: CsvRow): boolean {
  return /^(?:RUNNING|SUSPENDED|R|S)$/i.test(stateOf(row)) || (row.has('End') && !row.hasValue('End'));
}

function firstWithValue(row: CsvRow, columns: readonly string[]): string | undefined {
  return columns.find((column) => row.hasValue(column));
}

/** Returns `column`. @throws RowError if sacct has cut its cell short, which it marks with a plus sign */
function whole(row: CsvRow, column: string): string {
  if (!row.text(column).endsWith('+')) return column;
  throw new RowError(`${column} is cut short; run sacct with --parsable2, or widen it as in ${column}%80`);
}

function runMillisOf(row: CsvRow): number {
  const column = firstWithValue(row, runTimes);
  if (column !== undefined) return row.durationMillis(whole(row, column));
  return row.timeMillis('End') - row.timeMillis('Start');
}

function limitMillisOf(row: CsvRow): number | undefined {
  const column = firstWithValue(row, ['Timelimit', 'TimelimitRaw']);
  if (column === undefined || /^(?:UNLIMITED|INFINITE|INVALID|Partition)/i.test(row.text(column)))
    return undefined;
  // Slurm counts plain numbers in minutes.
  const isMinutes = /^\d+$/.test(row.text(column));
  const millis = isMinutes ? row.number(column) * 60_000 : row.durationMillis(whole(row, column));
  return millis > 0 ? millis : undefined;
}

function podsOf(
  row: CsvRow,
  { isPerCpu, hasMemory }: { isPerCpu: boolean; hasMemory: boolean },
  ledger: Ledger,
): Pick<SizedJob, 'podCount' | 'size'> {
  const tresColumn = firstWithValue(row, tresLists);
  const tres = new Map<string, string>();
  if (tresColumn !== undefined) {
    for (const [, name, value] of row.text(whole(row, tresColumn)).matchAll(/([^,=]+)=([^,]*)/g))
      tres.set(name!.trim().toLowerCase(), value!);
  }
  const countOf = (name: string, columns: readonly string[]): number | undefined => {
    const column = columns.find((each) => row.hasValue(each) && row.text(each) !== '0');
    const text = tres.get(name) ?? (column && row.text(whole(row, column)));
    return text === undefined ? undefined : parseCount(tres.has(name) ? name : column!, text);
  };
  const cpus = countOf('cpu', cpuCounts);
  if (cpus === undefined) throw new RowError('it has no CPU count');
  const nodes = countOf('node', nodeCounts);
  const gpus = gpusOf(row, tres, nodes ?? 1);
  const memory = tres.get('mem');
  let memoryMib = 0;
  if (hasMemory && memory !== undefined) memoryMib = row.mebibytes(tresColumn!, 1, memory);
  else if (hasMemory && row.hasValue('ReqMem')) memoryMib = requestedMib(row, cpus, nodes ?? 1);
  // Without a node count, the CPUs of a job may be on any nodes.
  const podCount = (isPerCpu || nodes === undefined) && gpus === 0 ? cpus : (nodes ?? 1);
  return {
    podCount,
    size: {
      milliCpu: Math.floor((cpus * 1000) / podCount),
      memoryMib: Math.floor(memoryMib / podCount),
      gpu: gpuRequest(gpus / podCount, ledger),
    },
  };
}

/** Parses a count, which sacct abbreviates as in `2K` (2,048) unless it runs with --noconvert. */
function parseCount(name: string, text: string): number {
  const [, digits, prefix = ''] = /^(\d+(?:\.\d+)?)([KM])?$/.exec(text.trim()) ?? [];
  if (digits === undefined) throw new RowError(`${name} is ${JSON.stringify(text)}, not a count`);
  return Math.round(Number(digits) * 1024 ** (prefix === '' ? 0 : 'KM'.indexOf(prefix) + 1));
}

/** Returns the job's total. `gres/gpu` includes the counts by type, such as `gres/gpu:a100`. */
function gpusOf(row: CsvRow, tres: ReadonlyMap<string, string>, nodes: number): number {
  const total = tres.get('gres/gpu');
  if (total !== undefined) return parseCount('gres/gpu', total);
  let gpus = 0;
  for (const [name, count] of tres) if (name.startsWith('gres/gpu:')) gpus += parseCount(name, count);
  const column = firstWithValue(row, gresLists);
  if (gpus > 0 || column === undefined) return gpus;
  // Older versions of Slurm may record GPUs only as `gpu:2` or `gpu:v100:2`. A request is per node.
  for (const [, count] of row.text(whole(row, column)).matchAll(/\bgpu(?::[^:,]+)?:(\d+)\b/g))
    gpus += Number(count);
  return column === 'ReqGRES' ? gpus * nodes : gpus;
}

/** Returns the job's total. In older versions of Slurm, the suffix `c` means per CPU and `n` per node. */
function requestedMib(row: CsvRow, cpus: number, nodes: number): number {
  const [, size = '', per] = /^(.*?)([cn?])?$/s.exec(row.text(whole(row, 'ReqMem')))!;
  return row.mebibytes('ReqMem', 1, size) * (per === 'c' ? cpus : per === 'n' ? nodes : 1);
}
