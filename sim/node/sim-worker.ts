/** A worker thread that receives seeds and responds to each with its TimedReport. */

import { parentPort, workerData } from 'node:worker_threads';

import { must } from '../../src/base/assert.ts';
import { runTimedSimulation } from './scenario-run.ts';
import type { SimulationJob } from './simulation-thread.ts';
import { readScenario, loadScenario } from './source.ts';

const port = must(parentPort);
const { source, twice } = workerData as SimulationJob;

port.on('message', (seed: number) => {
  const scenario =
    source.type === 'text'
      ? readScenario(source.text, source.file, source.directory)
      : loadScenario(source, seed);
  void runTimedSimulation(scenario, { seed, twice }).then((report) => port.postMessage(report));
});
