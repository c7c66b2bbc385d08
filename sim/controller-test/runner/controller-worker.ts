/** A worker thread that simulates the runs of one ControllerTest. */

import { parentPort, workerData } from 'node:worker_threads';

import { must } from '../../../src/base/assert.ts';
import { UserError } from '../../../src/base/user-error.ts';
import { loadGuests } from '../../cluster/guests/guests.ts';
import type { ControllerTest } from '../../scenario/controller-run/controller-test.ts';
import type { Scenario } from '../../scenario/scenario.ts';
import { loadTestScenario, simulateRequest } from './controller-simulation.ts';
import type { WorkerRequest, WorkerResult } from './simulated-executor.ts';

const port = must(parentPort);
/** By the number of nodes. Parsing large definitions takes longer than a run. */
const scenarios = new Map<number, Scenario>();

async function run({ request, wantsLog }: WorkerRequest): Promise<WorkerResult> {
  const log: string[] = [];
  try {
    const scenario = scenarios.getOrInsertComputed(request.nodes, () =>
      loadTestScenario(workerData as ControllerTest, request.nodes),
    );
    const record = await simulateRequest(scenario, request, wantsLog ? (line) => log.push(line) : undefined);
    const programFiles = (await loadGuests(scenario.guests)).flatMap(({ program }) => program.paths());
    return { record, log, programFiles, heapBytes: process.memoryUsage().heapTotal };
  } catch (error) {
    if (error instanceof UserError) return { error: error.message };
    throw error;
  }
}

port.on('message', (message: WorkerRequest) => void run(message).then((result) => port.postMessage(result)));
