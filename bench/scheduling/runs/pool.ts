import { ThreadExit, WorkerPool } from '../../../src/host/worker-pool.ts';
import { failureOf, runTask, type RunTask, type TaskOutcome } from './task.ts';

interface PoolOptions {
  /** The path of the bundled bench-worker.ts. */
  readonly workerScript: string;
  readonly threads: number;
  /** Receives the outcome of `tasks[index]`, in any order. If it throws, the pool stops and rejects. */
  readonly onOutcome: (outcome: TaskOutcome, index: number) => void;
}

/**
 * Runs the tasks on up to `threads` threads, whose number does not affect the results. If one is enough, it
 * is the calling thread, which saves the time and memory of a worker.
 */
export async function runInPool(tasks: readonly RunTask[], options: PoolOptions): Promise<void> {
  const { workerScript, threads, onOutcome } = options;
  const order = orderByTrace(tasks);
  if (Math.min(tasks.length, threads) <= 1) {
    for (const index of order) onOutcome(await runTask(tasks[index]!), index);
    return;
  }
  const pool = new WorkerPool<RunTask, TaskOutcome>({ script: workerScript, threadsMax: threads });
  const run = (task: RunTask): Promise<TaskOutcome> =>
    pool.run(task).catch((error: NodeJS.ErrnoException | null) => {
      if (error?.code === 'ERR_WORKER_OUT_OF_MEMORY') return failureOf(task.plan, outOfMemory);
      return failureOf(task.plan, error instanceof ThreadExit ? error.message : error);
    });
  try {
    await Promise.all(order.map(async (index) => onOutcome(await run(tasks[index]!), index)));
  } finally {
    await pool.close();
  }
}

/** Returns the tasks' indices with equal traces next to each other, because a thread caches its last trace. */
function orderByTrace(tasks: readonly RunTask[]): readonly number[] {
  const groups = Map.groupBy(tasks.keys(), (i) =>
    JSON.stringify([tasks[i]!.plan.trace, tasks[i]!.plan.seed]),
  );
  return [...groups.values()].flat();
}

const outOfMemory =
  'its thread ran out of memory; replay fewer jobs, or raise the limit with NODE_OPTIONS=--max-old-space-size=MEGABYTES';
