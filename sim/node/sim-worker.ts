import { parentPort, workerData } from 'node:worker_threads';

import { must } from '../../src/base/assert.ts';
import { timedSimulation } from './scenario-run.ts';
import { scenarioOf, type ScenarioSource } from './source.ts';

/** What a thread is made for. */
export interface SimWork {
  readonly source: ScenarioSource;
  readonly twice: boolean;
}

/** One thread of a sweep: is sent a seed, answers with its TimedReport. */
const port = must(parentPort);
const { source, twice } = workerData as SimWork;

port.on('message', (seed: number) => {
  void timedSimulation(scenarioOf(source, seed), { seed, twice }).then((report) => port.postMessage(report));
});
