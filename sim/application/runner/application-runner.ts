import { Semaphore } from '../../../src/base/semaphore.ts';
import type { RunReport } from '../test-report.ts';
import { tuneEngineForGuests } from '../../runner/engine-tuning.ts';
import { SimulationThread } from '../../runner/simulation-thread.ts';
import { runApplication, type ApplicationSource } from './source.ts';

/** Simulates the runs of all groups on the same threads, because a new thread starts cold. */
export class ApplicationRunner {
  readonly #slots: Semaphore;
  readonly #idle: SimulationThread<ApplicationSource>[] = [];
  #isMainThreadFree: boolean;

  constructor(jobs: number, usesMainThread: boolean) {
    tuneEngineForGuests();
    this.#slots = new Semaphore(jobs);
    this.#isMainThreadFree = usesMainThread;
  }

  /** Rejects if the simulator throws, or its thread exits. Later runs are not affected. */
  run(source: ApplicationSource, seed: number): Promise<RunReport> {
    return this.#slots.run(() =>
      this.#isMainThreadFree ? this.#runHere(source, seed) : this.#runOnWorker(source, seed),
    );
  }

  /** All runs must have ended. */
  async close(): Promise<void> {
    for (const thread of this.#idle) await thread.terminate();
  }

  async #runHere(source: ApplicationSource, seed: number): Promise<RunReport> {
    this.#isMainThreadFree = false;
    try {
      return await runApplication(source, { seed });
    } finally {
      this.#isMainThreadFree = true;
    }
  }

  #runOnWorker(source: ApplicationSource, seed: number): Promise<RunReport> {
    const job = { script: 'application-worker', source, twice: false } as const;
    const thread = this.#idle.pop() ?? new SimulationThread(job);
    return thread.run(seed, job).finally(() => this.#idle.push(thread));
  }
}
