import { once } from 'node:events';
import { Worker } from 'node:worker_threads';

import { scriptPath } from '../../src/host/program.ts';
import type { TimedReport } from './scenario-run.ts';
import type { ScenarioSource } from './source.ts';

/** The `workerData` of sim-worker.ts. */
export interface SimulationJob {
  readonly source:
    | ScenarioSource
    /** The arguments of `readScenario`, for a scenario that is not in a file. */
    | { readonly type: 'text'; readonly text: string; readonly file: string; readonly directory: string };
  /** Whether to run each seed twice and require identical results. */
  readonly twice: boolean;
}

/** Simulated messages are short-lived. V8's default of 48 MB promotes too many, which costs 10% of the time. */
const youngGenerationMegabytes = 192;

/** Runs simulations on a worker thread, one seed at a time. */
export class SimulationThread {
  readonly #worker: Worker;

  constructor(job: SimulationJob) {
    this.#worker = new Worker(scriptPath('sim-worker'), {
      workerData: job,
      resourceLimits: { maxYoungGenerationSizeMb: youngGenerationMegabytes },
      // The flags of a program that embeds drydock may be invalid here, such as --input-type.
      execArgv: [],
    });
  }

  /** Rejects if the thread throws. */
  async run(seed: number): Promise<TimedReport> {
    this.#worker.postMessage(seed);
    const [report] = await once(this.#worker, 'message');
    return report as TimedReport;
  }

  async terminate(): Promise<void> {
    await this.#worker.terminate();
  }
}
