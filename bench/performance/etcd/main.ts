import { existsSync } from 'node:fs';
import { delimiter, join, resolve } from 'node:path';

import { Command, InvalidArgumentError, Option } from 'commander';

import { positive } from '../positive.ts';
import { progress, renderTable, results, runAndExit, saveResults } from '../report.ts';
import { cases, preloadedStore, type Figures, type Fixture } from './cases.ts';
import { Workspace } from './processes.ts';
import { cellsOf, measuredRows, savedRowOf, type MeasuredRow } from './report.ts';
import { Store, type Contestant } from './store.ts';

/**
 * Compares drydock's store with etcd or with another build, using the same requests and the same disk, with fsync enabled in both.
 *
 * This file selects cases, runs their rounds and saves the results. cases.ts and scale-cases.ts define the
 * measurements, store.ts runs the servers, and connection.ts and h2load.ts are the clients.
 * The method guarantees that:
 *
 * 1. The two stores alternate in every round, and only medians from the same run are compared.
 * 2. Every response is checked to be OK. A failed request fails the run instead of entering the results.
 * 3. Each case has an unmeasured warm-up round, because the JIT and the page cache are warm in production.
 * 4. No process or data is left behind, however the run ends.
 */

interface Options {
  readonly etcd: string;
  readonly baseline?: string;
  readonly drydock: string;
  readonly h2load: string;
  readonly only: readonly string[];
  readonly rounds: number;
  readonly seconds: number;
  readonly keys: number;
  readonly quick?: boolean;
  readonly json?: boolean;
  readonly dataDir: string;
}

const names = cases.map(({ name }) => name);

const program = new Command('npm run bench -- etcd')
  .description(
    'compare drydock with a real etcd: throughput, latency, CPU and memory, in one run on one disk',
  )
  .option('--etcd <path>', 'etcd binary to compare with', 'etcd')
  .addOption(
    new Option('--baseline <path>', 'another drydock.js to compare with, instead of etcd').conflicts('etcd'),
  )
  .option('--h2load <path>', 'h2load binary, the load generator (Debian package nghttp2-client)', 'h2load')
  .option(
    '--drydock <path>',
    'drydock.js to measure, or any program that accepts the flags of etcd',
    join(import.meta.dirname, '../../../program/cli/drydock.js'),
  )
  .option(
    '--only <case>',
    `case to run, repeatable: ${names.join(', ')} (default: all but growth)`,
    collectCase,
    [],
  )
  .option('--rounds <n>', 'rounds per case', positive, 3)
  .option('--seconds <n>', 'duration of each load in seconds', positive, 4)
  .option('--keys <n>', 'number of keys in the cases million, stall and growth', positive, 1_000_000)
  .option('--quick', 'run one round of one second and a tenth of the fixed workloads, as a smoke test')
  .option(
    '--data-dir <path>',
    'directory for the data of both stores, which selects the disk to measure',
    results,
  )
  .option('--json', 'print JSON instead of the table')
  .addHelpText('after', `\nThe results are also saved in bench/results/etcd.json.`);

function collectCase(name: string, before: readonly string[]): string[] {
  if (!names.includes(name)) throw new InvalidArgumentError(`choose from ${names.join(', ')}`);
  return [...before, name];
}

/** Resolves a program name or path as a shell would. Returns undefined if it does not exist. */
function findProgram(name: string): string | undefined {
  if (name.includes('/')) return existsSync(name) ? resolve(name) : undefined;
  const directories = (process.env['PATH'] ?? '').split(delimiter);
  return directories.map((directory) => join(directory, name)).find((path) => existsSync(path));
}

function requireProgram(name: string, remedy: string): string {
  const path = findProgram(name);
  if (path === undefined) {
    process.stderr.write(`bench etcd: ${name} not found: ${remedy}\n`);
    process.exit(2);
  }
  return path;
}

function contestantOf(name: Contestant['name'], program: string, remedy: string): Contestant {
  const path = requireProgram(program, remedy);
  return { name, command: path.endsWith('.js') ? [process.execPath, path, 'etcd'] : [path] };
}

/** Preloaded stores that consecutive cases share. */
class Fixtures {
  #kind: Fixture = 'none';
  #stores = new Map<Contestant, Store>();
  readonly #workspace: Workspace;

  constructor(workspace: Workspace) {
    this.#workspace = workspace;
  }

  async use(kind: Fixture, contestants: readonly Contestant[]): Promise<ReadonlyMap<Contestant, Store>> {
    if (kind === this.#kind) return this.#stores;
    await Promise.all([...this.#stores.values()].map((store) => store.remove()));
    this.#stores = new Map();
    this.#kind = kind;
    if (kind === 'none') return this.#stores;
    for (const contestant of contestants) {
      const store = await preloadedStore(contestant, this.#workspace, kind);
      this.#stores.set(contestant, store);
    }
    return this.#stores;
  }
}

async function main(): Promise<void> {
  const options = program.parse().opts<Options>();
  const h2loadProgram = requireProgram(
    options.h2load,
    "install Debian's nghttp2-client, or specify --h2load PATH",
  );
  const reference =
    options.baseline === undefined
      ? contestantOf('etcd', options.etcd, "install Debian's etcd-server, or specify --etcd PATH")
      : contestantOf('baseline', options.baseline, 'specify dist/program/cli/drydock.js of another build');
  const drydock = contestantOf('drydock', options.drydock, 'npm run build');
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => process.exit(130));
  const workspace = new Workspace(resolve(options.dataDir));
  const fixtures = new Fixtures(workspace);
  const quick = options.quick === true;
  const seconds = quick ? 1 : options.seconds;
  const keys = quick ? Math.ceil(options.keys / 10) : options.keys;
  const chosen = cases.filter(({ name, onRequest }) =>
    options.only.length === 0 ? onRequest !== true : options.only.includes(name),
  );
  const rows: MeasuredRow[] = [];
  for (const benchCase of chosen) {
    const stores = await fixtures.use(benchCase.fixture, [reference, drydock]);
    const rounds: { reference: Figures[]; drydock: Figures[] } = { reference: [], drydock: [] };
    const count = quick ? 1 : (benchCase.rounds ?? options.rounds);
    // Round 0 is the warm-up. Cases that start a new store in every round skip it, because they are always
    // cold.
    for (let round = stores.size > 0 ? 0 : 1; round <= count; round++) {
      let referenceFigures: Figures | undefined;
      for (const contestant of [reference, drydock]) {
        progress(
          `${benchCase.name}: ${contestant.name}, ${round === 0 ? 'warm-up' : `round ${round} of ${count}`}`,
        );
        const context = { contestant, workspace, h2loadProgram, seconds, quick, keys, referenceFigures };
        const figures = await benchCase.measure(context, stores.get(contestant));
        if (contestant === reference) referenceFigures = figures;
        if (round > 0) rounds[contestant === reference ? 'reference' : 'drydock'].push(figures);
      }
    }
    rows.push(...measuredRows(benchCase, rounds, keys));
  }
  progress('');
  await fixtures.use('none', []);
  const { name } = reference;
  const version =
    options.baseline ?? (await workspace.run(reference.command[0], ['--version'])).split('\n')[0];
  const saved = { [name]: version, seconds, rows: rows.map((row) => savedRowOf(row, name)) };
  saveResults('etcd', saved, renderTable(rows.map((row) => cellsOf(row, name))), options.json);
}

runAndExit('etcd', main);
