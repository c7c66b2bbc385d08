/** A worker thread that receives seeds and responds to each with its TimedReport. */

import { parentPort, workerData } from 'node:worker_threads';

import { must } from '../../src/base/assert.ts';
import { timedSimulation } from './scenario-run.ts';
import type { SimulationJob } from './simulation-thread.ts';
import { readScenario, scenarioOf } from './source.ts';

const port = must(parentPort);
const { source, twice } = workerData as SimulationJob;

port.on('message', (seed: number) => {
  const scenario =
    source.type === 'text'
      ? readScenario(source.text, source.file, source.directory)
      : scenarioOf(source, seed);
  void timedSimulation(scenario, { seed, twice }).then((report) => port.postMessage(report));
});
