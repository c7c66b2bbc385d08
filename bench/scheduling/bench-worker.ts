/** The worker thread of replay/pool.ts. It runs one replay per message. */

import { closeSync, openSync, writeSync } from 'node:fs';
import { parentPort } from 'node:worker_threads';

import { runPlan } from './replay/run.ts';
import type { WorkerRequest, WorkerResponse } from './replay/pool.ts';
import { must } from '../../src/base/assert.ts';
import { UserError } from '../../src/base/user-error.ts';

const port = must(parentPort);

port.on('message', ({ plan, decisionsFile }: WorkerRequest) => {
  const file = decisionsFile === undefined ? undefined : openSync(decisionsFile, 'w');
  const warnings: string[] = [];
  const respond = (response: WorkerResponse): void => {
    if (file !== undefined) closeSync(file);
    port.postMessage(response);
  };
  void runPlan(plan, {
    warn: (line) => warnings.push(line),
    ...(file !== undefined && { write: (line: string) => void writeSync(file, line) }),
  }).then(
    ({ report, trace }) =>
      respond({
        report,
        trace: { nodes: trace.nodes.length, jobs: trace.jobs.length, sha256: trace.sha256 },
        warnings,
      }),
    (error: unknown) => {
      if (!(error instanceof UserError)) throw error;
      respond({ error: error.message, exitCode: error.exitCode });
    },
  );
});
