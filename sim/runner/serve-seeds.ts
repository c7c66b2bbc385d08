import { parentPort, workerData } from 'node:worker_threads';

import { must } from '../../src/base/assert.ts';
import type { RunOptions, TimedReport } from './scenario-run.ts';
import type { SimulationJob, WorkerRequest, WorkerResponse } from './simulation-thread.ts';

type Run = (options: RunOptions) => Promise<TimedReport>;

/**
 * Runs the worker's side of a SimulationThread. `prepare` is called once for each job, because parsing the manifests of
 * a large chart takes seconds.
 */
export function serveSeeds<Source>(prepare: (source: Source) => Run): void {
  const port = must(parentPort);
  let job = workerData as SimulationJob<Source>;
  let run: Run | undefined;
  port.on('message', ({ seed, job: next }: WorkerRequest<Source>) => {
    if (next !== undefined) [job, run] = [next, undefined];
    run ??= prepare(job.source);
    void run({
      seed,
      twice: job.twice,
      log: job.log === true,
      ...(job.reseed && { reseed: job.reseed }),
    }).then((report) => {
      // Unlike `rss`, these two figures belong to this thread.
      const { heapTotal, external } = process.memoryUsage();
      port.postMessage({ report, memoryBytes: heapTotal + external } satisfies WorkerResponse);
    });
  });
}
