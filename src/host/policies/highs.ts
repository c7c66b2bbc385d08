import type { LinearSolver } from '../../scheduler/jobs/queue-policy.ts';
import { BlockingWorker } from './blocking-worker.ts';

const solveMillisMax = 60_000;

/** HiGHS loads asynchronously and policies are created synchronously, so it runs in a thread of its own. */
let worker: BlockingWorker<string, ReturnType<LinearSolver> | string> | undefined;

/** Solves with HiGHS, which is loaded at the first call. */
export const solveWithHighs: LinearSolver = (program) => {
  worker ??= new BlockingWorker('highs-thread', {});
  const response = worker.request(program, solveMillisMax);
  if (typeof response === 'object') return response;
  worker.stop();
  worker = undefined;
  throw new Error(
    `HiGHS failed to solve a linear program: ${response ?? `no result after ${solveMillisMax / 1000} s`}`,
  );
};
