import { scriptPath, type ScriptName } from '../../src/host/program.ts';
import { WorkerPool } from '../../src/host/worker-pool.ts';
import { simulationYoungGeneration } from '../../src/platform/os/engine-limits.ts';
import type { ParameterValues } from '../scenario/parameters.ts';
import type { PairRun } from '../scenario/remedy/pair.ts';
import type { RunOptions, TimedReport } from './scenario-run.ts';
import type { FileSource } from './source.ts';

/** What sim-worker.ts reads a scenario from. */
export type WrittenSource =
  | FileSource
  /** The arguments of `readScenario`, for a scenario that is not in a file. */
  | {
      readonly type: 'text';
      readonly text: string;
      readonly file: string;
      readonly directory: string;
      readonly only?: PairRun;
      readonly parameters?: ParameterValues;
    };

/** What a worker runs. It is plain data. */
export interface SimulationJob<Source = WrittenSource> {
  /** The script that reads this kind of source. Defaults to `sim-worker`. A thread keeps its first one. */
  readonly script?: ScriptName;
  readonly source: Source;
  /** Whether to run each seed twice and require identical results. */
  readonly twice: boolean;
  /** Whether the report includes the run's log. */
  readonly log?: boolean;
  readonly reseed?: RunOptions['reseed'];
}

export interface WorkerRequest<Source> {
  readonly seed: number;
  /** Replaces the job that the worker was started with. */
  readonly job: SimulationJob<Source> | undefined;
}

/** The worker's response to a seed. */
export interface WorkerResponse {
  readonly report: TimedReport;
  /** The size of the worker's heap and buffers after the run, including garbage. */
  readonly memoryBytes: number;
}

/**
 * A worker that holds more memory than this after a seed is replaced. There is no limit during a seed, because
 * a scenario with 1,000 agents needs several gigabytes.
 */
const retainedBytesMaxDefault = 640 * 2 ** 20;

/** Runs simulations on a worker thread, one seed at a time. */
export class SimulationThread<Source = WrittenSource> {
  #job: SimulationJob<Source>;
  readonly #pool: WorkerPool<WorkerRequest<Source>, WorkerResponse>;
  #workersStarted = 0;

  constructor(job: SimulationJob<Source>, retainedBytesMax = retainedBytesMaxDefault) {
    this.#job = job;
    this.#pool = new WorkerPool({
      script: scriptPath(job.script ?? 'sim-worker'),
      threadsMax: 1,
      workerOptions: () => {
        this.#workersStarted++;
        // The flags of a program that embeds drydock may be invalid here, such as --input-type.
        return { workerData: this.#job, resourceLimits: simulationYoungGeneration, execArgv: [] };
      },
      isReusable: ({ memoryBytes }) => memoryBytes <= retainedBytesMax,
    });
  }

  /** The number of workers so far, including those that replaced one because of its memory. */
  get workersStarted(): number {
    return this.#workersStarted;
  }

  /** Rejects if the thread throws. An idle thread does not keep the process alive. */
  async run(seed: number, job?: SimulationJob<Source>): Promise<TimedReport> {
    const isNewJob = job !== undefined && job !== this.#job;
    this.#job = job ?? this.#job;
    return (await this.#pool.run({ seed, job: isNewJob ? job : undefined })).report;
  }

  terminate(): Promise<void> {
    return this.#pool.close();
  }
}
