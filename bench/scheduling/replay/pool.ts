import { once } from 'node:events';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { Worker } from 'node:worker_threads';

import { UserError } from '../../../src/base/user-error.ts';
import type { ReplayReport } from './replay.ts';
import type { RunPlan } from './run.ts';

/** A message to bench-worker.ts. */
export interface WorkerRequest {
  readonly plan: RunPlan;
  /** The file to which the decision log is written. */
  readonly decisionsFile?: string | undefined;
}

interface TraceSummary {
  readonly nodes: number;
  readonly jobs: number;
  readonly sha256?: string | undefined;
}

export type WorkerResponse =
  | { readonly report: ReplayReport; readonly trace: TraceSummary; readonly warnings: readonly string[] }
  /** A UserError, whose class would not survive the transfer between threads. */
  | { readonly error: string; readonly exitCode: number };

interface PoolOptions {
  /** The path of the bundled bench-worker.ts. */
  readonly workerScript: string;
  readonly threads: number;
  /** The directory for decision logs. If undefined, none are written. */
  readonly outDirectory: string | undefined;
  /** Called once for each distinct warning. */
  readonly onWarning: (line: string) => void;
  readonly onReplayDone: () => void;
}

export interface PoolResults {
  /** In the order of the plans. */
  readonly reports: readonly ReplayReport[];
  /** The trace of the first plan. */
  readonly trace: TraceSummary;
}

/** Runs replays on worker threads. The number of threads does not affect the results. @throws UserError */
export async function runInPool(plans: readonly RunPlan[], options: PoolOptions): Promise<PoolResults> {
  const { workerScript, threads, outDirectory, onWarning, onReplayDone } = options;
  if (outDirectory !== undefined) mkdirSync(outDirectory, { recursive: true });
  const results: { report: ReplayReport; trace: TraceSummary }[] = [];
  const warnings = new Set<string>();
  let next = 0;
  const runThread = async (): Promise<void> => {
    const worker = new Worker(workerScript);
    try {
      while (next < plans.length) {
        const index = next++;
        const plan = plans[index]!;
        const decisionsFile = outDirectory && join(outDirectory, decisionsFileName(plan));
        worker.postMessage({ plan, decisionsFile } satisfies WorkerRequest);
        const [response] = (await once(worker, 'message')) as [WorkerResponse];
        if ('error' in response) throw new UserError(response.error, { exitCode: response.exitCode });
        for (const line of response.warnings) {
          if (!warnings.has(line)) onWarning(line);
          warnings.add(line);
        }
        results[index] = response;
        onReplayDone();
      }
    } finally {
      await worker.terminate();
    }
  };
  await Promise.all(Array.from({ length: Math.min(plans.length, threads) }, runThread));
  return { reports: results.map(({ report }) => report), trace: results[0]!.trace };
}

function decisionsFileName({ policy, seed, withFaults }: RunPlan): string {
  const name = policy.replace(/^.*\//, '').replace(/\.[jt]s$/, '');
  return `decisions-${name}-${seed}${withFaults ? '-faults' : ''}.jsonl`;
}
