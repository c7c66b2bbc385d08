import { once } from 'node:events';
import { Worker } from 'node:worker_threads';

import { UserError } from '../../src/base/user-error.ts';
import { scriptPath } from '../../src/host/program.ts';
import type { ControllerTest } from '../scenario/controller-run/controller-test.ts';
import type { Executor } from '../scenario/controller-run/executor.ts';
import type { RunRecord, RunRequest } from '../scenario/controller-run/run-record.ts';
import { loadTestScenario } from './controller-simulation.ts';
import { tuneEngineForControllerTests } from './engine-tuning.ts';

export interface WorkerRequest {
  readonly request: RunRequest;
  readonly wantsLog: boolean;
}

export type WorkerResult =
  | { readonly record: RunRecord; readonly log: readonly string[]; readonly heapBytes: number }
  /** The message of a UserError. */
  | { readonly error: string };

const youngGenerationMegabytes = 96;
/** A worker with a larger heap after a run is replaced. */
const heapBytesMax = 1024 * 2 ** 20;

/** Simulates runs on up to `concurrency` worker threads. */
export class SimulatedExecutor implements Executor {
  readonly isSimulated = true;
  readonly concurrency: number;
  readonly #test: ControllerTest;
  readonly #workers = new Set<Worker>();
  readonly #idle: Worker[] = [];
  readonly #waiting: (() => void)[] = [];

  /** Builds the program, so that the workers inherit it. @throws UserError */
  constructor(test: ControllerTest, concurrency: number) {
    loadTestScenario(test, 1);
    tuneEngineForControllerTests();
    this.#test = test;
    this.concurrency = concurrency;
  }

  async run(request: RunRequest, onLog?: (line: string) => void): Promise<RunRecord> {
    while (this.#idle.length === 0 && this.#workers.size >= this.concurrency)
      await new Promise<void>((resolve) => this.#waiting.push(resolve));
    const worker = this.#idle.pop() ?? this.#start();
    let isReusable = false;
    try {
      worker.postMessage({ request, wantsLog: onLog !== undefined } satisfies WorkerRequest);
      const [result] = (await once(worker, 'message')) as [WorkerResult];
      if ('error' in result) throw new UserError(result.error, { exitCode: 2 });
      isReusable = result.heapBytes <= heapBytesMax;
      for (const line of result.log) onLog?.(line);
      return result.record;
    } finally {
      if (isReusable) this.#idle.push(worker);
      else if (this.#workers.delete(worker)) void worker.terminate();
      this.#waiting.shift()?.();
    }
  }

  /** Runs that have not ended never settle. */
  async close(): Promise<void> {
    this.#waiting.length = 0;
    await Promise.all([...this.#workers].map((worker) => worker.terminate()));
  }

  #start(): Worker {
    const worker = new Worker(scriptPath('controller-worker'), {
      workerData: this.#test,
      resourceLimits: { maxYoungGenerationSizeMb: youngGenerationMegabytes },
      // The flags of a program that embeds drydock may be invalid here.
      execArgv: [],
    });
    this.#workers.add(worker);
    return worker;
  }
}
