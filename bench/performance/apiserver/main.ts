import { join } from 'node:path';

import { Command, Option } from 'commander';

import { Semaphore } from '../../../src/base/semaphore.ts';
import { Workspace } from '../etcd/processes.ts';
import { formatFigure, progress, renderTable, results, runAndExit, saveResults } from '../report.ts';
import type { Case, Context, Figure } from './case.ts';
import { cases, contextOf, pacedCases } from './cases.ts';
import { Http1Client, Http2Client } from './client.ts';
import { Server } from './server.ts';

/**
 * Compares `drydock apiserver` with kube-apiserver by the CPU time that the server process spends per
 * operation, which is nearly independent of other load on the machine.
 */
interface Options {
  readonly real?: string;
  readonly http1?: boolean;
  readonly quick?: boolean;
  readonly only?: readonly string[];
  readonly cpuProf?: string;
  readonly json?: boolean;
}

const drydock = join(import.meta.dirname, '../../../program/cli/drydock.js');
const turn = new Semaphore(1);
const realFlags = [
  '--advertise-address=127.0.0.1',
  '--endpoint-reconciler-type=none',
  '--http2-max-streams-per-connection=1000',
];

const options = new Command('npm run bench -- apiserver')
  .description("measure the API server's CPU time per operation, memory and startup time")
  .option('--real <path>', 'kube-apiserver binary to compare with')
  .option('--http1', 'use HTTP/1.1 instead of HTTP/2, which Kubernetes clients use')
  .option('--quick', 'run a tenth of the workload, as a smoke test')
  .addOption(
    new Option(
      '--only <cases...>',
      'cases to run; `create` always runs, because the others use its pods',
    ).choices(Object.keys(cases)),
  )
  .option('--cpu-prof <dir>', 'directory in which to save a CPU profile of the server')
  .option('--json', 'print JSON instead of the table')
  .parse()
  .opts<Options>();

function cellsOf({ title, unit, value, real }: Figure): Record<string, string> {
  return {
    case: title,
    unit,
    'kube-apiserver': formatFigure(real),
    drydock: formatFigure(value),
    ratio: formatFigure(value / (real ?? NaN)),
  };
}

async function start(workspace: Workspace, command: readonly [string, ...string[]]): Promise<Context> {
  const server = await Server.start(workspace, drydock, command);
  const client = new (options.http1 === true ? Http1Client : Http2Client)(server.port, server.credentials);
  return contextOf(server, client, options.quick === true ? 0.1 : 1, turn);
}

async function runCase(run: Case, context: Context): Promise<readonly Figure[]> {
  const figures: Figure[] = [];
  for await (const figure of run(context)) figures.push(figure);
  return figures;
}

/** Adds kube-apiserver's value, if it was measured. */
function beside(figure: Figure, reference: readonly Figure[]): Figure {
  const real = reference.find(({ title }) => title === figure.title)?.value;
  return real === undefined ? figure : { ...figure, real };
}

async function main(): Promise<void> {
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => process.exit(130));
  const workspace = new Workspace(results);
  const { cpuProf, only = Object.keys(cases) } = options;
  const nodeFlags = cpuProf === undefined ? [] : ['--cpu-prof', `--cpu-prof-dir=${cpuProf}`];
  const ours = await start(workspace, [process.execPath, ...nodeFlags, drydock, 'apiserver']);
  const real = options.real === undefined ? undefined : await start(workspace, [options.real, ...realFlags]);
  const figures: Figure[] = [];
  for (const [name, run] of Object.entries(cases)) {
    if (name !== 'create' && !only.includes(name)) continue;
    progress(name);
    const measuring = runCase(run, ours);
    if (pacedCases.has(run)) await measuring;
    const isAlone = real === undefined;
    const [own, reference] = await Promise.all([measuring, isAlone ? [] : runCase(run, real)]);
    figures.push(...own.map((figure) => beside(figure, reference)));
  }
  progress('');
  for (const { client, server } of real === undefined ? [ours] : [ours, real]) {
    client.close();
    // Stop the server cleanly, because it writes its CPU profile on exit.
    await server.stop(workspace);
  }
  saveResults(
    'apiserver',
    { http2: options.http1 !== true, figures },
    renderTable(figures.map(cellsOf)),
    options.json,
  );
}

runAndExit('apiserver', main);
