/** A worker thread that receives seeds and responds to each with a WorkerResponse. */

import { parentPort, workerData } from 'node:worker_threads';

import { must } from '../../src/base/assert.ts';
import { runTimedSimulation, type AnyScenario } from './scenario-run.ts';
import type { SimulationJob, WorkerRequest, WorkerResponse } from './simulation-thread.ts';
import { readScenario, loadAnyScenario, selectRun } from './source.ts';

const port = must(parentPort);
let job = workerData as SimulationJob;

/** Only a generated scenario depends on the seed. Parsing the manifests of a large chart takes seconds. */
let fixed: AnyScenario | undefined;

function scenarioOf(seed: number): AnyScenario {
  const { source } = job;
  if (source.type === 'text')
    return (fixed ??= selectRun(readScenario(source.text, source.file, source.directory), source.only));
  return source.type === 'file' ? (fixed ??= loadAnyScenario(source, seed)) : loadAnyScenario(source, seed);
}

port.on('message', ({ seed, job: next }: WorkerRequest) => {
  if (next !== undefined) [job, fixed] = [next, undefined];
  void runTimedSimulation(scenarioOf(seed), { seed, twice: job.twice, log: job.log === true }).then(
    (report) => {
      // Unlike `rss`, these two figures belong to this thread.
      const { heapTotal, external } = process.memoryUsage();
      port.postMessage({ report, memoryBytes: heapTotal + external } satisfies WorkerResponse);
    },
  );
});
