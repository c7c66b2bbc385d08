import { statSync } from 'node:fs';
import { join } from 'node:path';

import { UserError } from '../../../src/base/user-error.ts';
import { cacheDirectory } from '../../../src/host/files/cache-directory.ts';
import { packageCommit, scriptPath } from '../../../src/host/program.ts';
import { WorkerPool } from '../../../src/host/worker-pool.ts';
import type { ControllerTest } from '../../scenario/controller-run/controller-test.ts';
import type { Executor } from '../../scenario/controller-run/executor.ts';
import type { RunRecord, RunRequest } from '../../scenario/controller-run/run-record.ts';
import { loadTestScenario } from './controller-simulation.ts';
import { tuneEngineForGuests } from '../../runner/engine-tuning.ts';
import { RunCache } from './run-cache.ts';

export interface WorkerRequest {
  readonly request: RunRequest;
  readonly wantsLog: boolean;
}

export type WorkerResult =
  | {
      readonly record: RunRecord;
      readonly log: readonly string[];
      readonly heapBytes: number;
      readonly programFiles: readonly string[];
    }
  /** The message of a UserError. */
  | { readonly error: string };

/** A worker with a larger heap after a run is replaced. */
const heapBytesMax = 1024 * 2 ** 20;

/** Simulates runs on up to `concurrency` worker threads. */
export class SimulatedExecutor implements Executor {
  readonly isSimulated = true;
  readonly concurrency: number;
  readonly #pool: WorkerPool<WorkerRequest, WorkerResult>;
  readonly #cache: RunCache;
  readonly #builtAtMillis: number;

  /**
   * Builds the program, so that the workers inherit it. With `reusesRuns`, the fault-free runs of an earlier command
   * are not repeated.
   *
   * @throws UserError
   */
  constructor(test: ControllerTest, concurrency: number, { reusesRuns }: { readonly reusesRuns: boolean }) {
    loadTestScenario(test, 1);
    this.#builtAtMillis = Date.now() + 1;
    const script = scriptPath('controller-worker');
    const directory = join(cacheDirectory(), 'drydock', 'runs');
    this.#cache = new RunCache(directory, [
      test,
      process.cwd(),
      process.version,
      packageCommit(),
      statSync(script).mtimeMs,
    ]);
    if (reusesRuns) this.#cache.load();
    tuneEngineForGuests();
    this.concurrency = concurrency;
    this.#pool = new WorkerPool({
      script,
      threadsMax: concurrency,
      // The flags of a program that embeds drydock may be invalid here.
      workerOptions: () => ({ workerData: test, execArgv: [] }),
      isReusable: (result) => 'record' in result && result.heapBytes <= heapBytesMax,
    });
  }

  get programHashes(): readonly string[] {
    return this.#cache.programHashes;
  }

  async run(request: RunRequest, onLog?: (line: string) => void): Promise<RunRecord> {
    const isBaseline = request.plan.faults.length === 0 && onLog === undefined;
    const known = isBaseline ? this.#cache.get(request) : undefined;
    if (known !== undefined) return known;
    const result = await this.#pool.run({ request, wantsLog: onLog !== undefined });
    if ('error' in result) throw new UserError(result.error, { exitCode: 2 });
    for (const line of result.log) onLog?.(line);
    // A run without events may have ended at a limit of real time or memory, which need not recur.
    if (isBaseline && result.record.events.length > 0)
      this.#cache.add(request, result.record, result.programFiles, this.#builtAtMillis);
    return result.record;
  }

  /** Runs that have not ended never settle. */
  close(): Promise<void> {
    this.#cache.save();
    return this.#pool.close();
  }
}
