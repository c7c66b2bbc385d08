import { createRequire } from 'node:module';

import type { LinearSolver } from '../../scheduler/jobs/queue-policy.ts';
import { BlockingWorker } from './blocking-worker.ts';

const solveMillisMax = 60_000;
/** Bounds the search for an integer solution, with the same outcome on every machine. */
const branchesMax = 2000;

/** HiGHS loads asynchronously and policies are created synchronously, so it runs in a thread of its own. */
const script = `
const { path, port, responded } = require('node:worker_threads').workerData;
let highs;
port.on('message', async (program) => {
  try {
    highs ??= await require(path)();
    const { Status, Columns, Rows } = highs.solve(program, { output_flag: false, presolve: 'off', mip_max_nodes: ${branchesMax} });
    if (Status !== 'Optimal') throw new Error('its status is ' + Status);
    const values = Object.fromEntries(Object.entries(Columns).map(([name, { Primal }]) => [name, Primal]));
    port.postMessage({ values, duals: Rows.map(({ Dual }) => Dual) });
  } catch (error) {
    port.postMessage(String(error.message));
  }
  Atomics.store(responded, 0, 1);
  Atomics.notify(responded, 0);
});`;

let worker: BlockingWorker<string, ReturnType<LinearSolver> | string> | undefined;

/** Solves with HiGHS, which is loaded at the first call. */
export const solveWithHighs: LinearSolver = (program) => {
  const require = createRequire(import.meta.url);
  worker ??= new BlockingWorker(script, { path: require.resolve('highs') });
  const response = worker.request(program, solveMillisMax);
  if (typeof response === 'object') return response;
  worker.stop();
  worker = undefined;
  throw new Error(
    `HiGHS failed to solve a linear program: ${response ?? `no result after ${solveMillisMax / 1000} s`}`,
  );
};
