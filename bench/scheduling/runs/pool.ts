import { Worker } from 'node:worker_threads';

import { appended } from '../../../src/base/lists.ts';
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
  const count = Math.min(tasks.length, threads);
  const workers = count > 1 ? Array.from({ length: count }, () => new TaskWorker(workerScript)) : [];
  let next = 0;
  let isStopped = false;
  const drain = async (run: (task: RunTask) => Promise<TaskOutcome>): Promise<void> => {
    while (next < order.length) {
      const index = order[next++]!;
      const outcome = await run(tasks[index]!);
      if (isStopped) return;
      onOutcome(outcome, index);
    }
  };
  try {
    await (count > 1
      ? Promise.all(workers.map((worker) => drain((task) => worker.run(task))))
      : drain(runTask));
  } finally {
    isStopped = true;
    await Promise.all(workers.map((worker) => worker.terminate()));
  }
}

/** Returns the tasks' indices with equal traces next to each other, because a thread caches its last trace. */
function orderByTrace(tasks: readonly RunTask[]): readonly number[] {
  const groups = new Map<string, number[]>();
  for (const [index, { plan }] of tasks.entries()) {
    const key = JSON.stringify([plan.trace, plan.seed]);
    groups.set(key, appended(groups.get(key), index));
  }
  return [...groups.values()].flat();
}

/** Runs one task at a time on a thread. If the thread dies, that task fails and the next starts a new one. */
class TaskWorker {
  readonly #script: string;
  #thread: Worker | undefined;
  #current: { readonly task: RunTask; resolve(outcome: TaskOutcome): void } | undefined;

  constructor(script: string) {
    this.#script = script;
  }

  run(task: RunTask): Promise<TaskOutcome> {
    return new Promise((resolve) => {
      this.#current = { task, resolve };
      (this.#thread ??= this.#start()).postMessage(task);
    });
  }

  async terminate(): Promise<void> {
    await this.#thread?.terminate();
  }

  #start(): Worker {
    const thread = new Worker(this.#script);
    const onDeath = (cause: unknown): void => {
      // An error is followed by an exit, when the next task may already run on another thread.
      if (this.#thread !== thread) return;
      this.#thread = undefined;
      this.#current?.resolve(failureOf(this.#current.task.plan, cause));
    };
    thread.on('message', (outcome: TaskOutcome) => this.#current?.resolve(outcome));
    thread.on('error', (error: NodeJS.ErrnoException) =>
      onDeath(error?.code === 'ERR_WORKER_OUT_OF_MEMORY' ? outOfMemory : error),
    );
    thread.on('exit', (code) => onDeath(`its thread exited with code ${code}`));
    return thread;
  }
}

const outOfMemory =
  'its thread ran out of memory; replay fewer jobs, or raise the limit with NODE_OPTIONS=--max-old-space-size=MEGABYTES';
