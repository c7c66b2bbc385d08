import { closeSync, openSync, writeSync } from 'node:fs';
import { parentPort } from 'node:worker_threads';

import { runPlan, type RunPlan } from './replay/run.ts';
import type { ReplayReport } from './replay/replay.ts';
import { must } from '../../src/base/assert.ts';
import { UserError } from '../../src/base/user-error.ts';
import { loadPolicy } from './load-policy.ts';

/** What a thread is asked to do. */
export interface BenchWork {
  readonly plan: RunPlan;
  /** Where the decision log goes. */
  readonly decisionsFile?: string | undefined;
}

export type BenchAnswer =
  | {
      readonly report: ReplayReport;
      readonly trace: { readonly nodes: number; readonly jobs: number; readonly sha256?: string | undefined };
      readonly warnings: readonly string[];
    }
  /** A mistake of the user's. */
  | { readonly problem: string; readonly exitCode: number };

const port = must(parentPort);

port.on('message', ({ plan, decisionsFile }: BenchWork) => {
  const file = decisionsFile === undefined ? undefined : openSync(decisionsFile, 'w');
  const warnings: string[] = [];
  const answer = (sent: BenchAnswer): void => {
    if (file !== undefined) closeSync(file);
    port.postMessage(sent);
  };
  void runPlan(plan, loadPolicy, {
    warn: (line) => warnings.push(line),
    ...(file !== undefined && { write: (line: string) => void writeSync(file, line) }),
  }).then(
    ({ report, trace }) =>
      answer({
        report,
        trace: { nodes: trace.nodes.length, jobs: trace.jobs.length, sha256: trace.sha256 },
        warnings,
      }),
    (error: unknown) => {
      if (!(error instanceof UserError)) throw error;
      answer({ problem: error.message, exitCode: error.exitCode });
    },
  );
});
