import { mkdirSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { Worker } from 'node:worker_threads';

import { SingleBar } from 'cli-progress';
import type { Command } from 'commander';

import type { ReplayReport } from '../../../../bench/scheduling/replay/replay.ts';
import type { RunPlan } from '../../../../bench/scheduling/replay/run.ts';
import { traceFormats } from '../../../../bench/scheduling/traces/registry.ts';
import type { BenchAnswer, BenchWork } from '../../../../bench/scheduling/bench-worker.ts';
import { UserError } from '../../../base/user-error.ts';
import { integerOption } from '../../../host/options.ts';
import { policyNames } from '../../../../bench/scheduling/load-policy.ts';
import { scriptPath } from '../../../host/program.ts';
import { parseSeeds, seedsIn } from '../../../../sim/node/seeds.ts';
import { tieBreakNamed, tieBreakOption } from './tie-break-option.ts';

/** What all commands that replay traces take. */
export interface RunOptions {
  readonly trace: string;
  readonly cluster?: string;
  readonly policies: string;
  readonly seeds: string;
  readonly tieBreak?: string;
  readonly faults?: boolean;
  readonly patience: string;
  readonly jobs: string;
  readonly out?: string;
  readonly json?: boolean;
}

export interface Runs {
  /** By policy, then by seed. */
  readonly reports: readonly ReplayReport[];
  readonly trace: { readonly nodes: number; readonly jobs: number; readonly sha256?: string | undefined };
}

export function addRunOptions(command: Command): Command {
  return command
    .option('--trace <trace>', 'what comes to the cluster: see below', 'synthetic')
    .option('--cluster <nodes>', 'its nodes, where the trace does not say: 300x32c256g8gpu')
    .option(
      '--policies <names>',
      `which policies, of ${policyNames}, or the path of your own`,
      'kube-default,most-allocated',
    )
    .option('--seeds <range>', 'each draws what is drawn: a synthetic trace, random ties, faults', '1..1')
    .option(...tieBreakOption)
    .option(
      '--faults',
      'nodes fail, the scheduler loses its leader, and hears of everything two seconds late',
    )
    .option('--patience <seconds>', 'a job that waits longer is late', '300')
    .option('--jobs <n>', 'threads; they change no result', `${availableParallelism()}`)
    .option('--out <dir>', 'write decision logs, tables (CSV, Parquet) and a report (HTML) there')
    .option('--json', 'print JSON');
}

/** For `--help`. */
export const tracesHelp = `
Traces: synthetic[,nodes=100,jobs=3000,load=1.1,arrivals=poisson|diurnal,runs=exponential|pareto,gangs=0.1], or a log:
${traceFormats.map(({ name, about }) => `  ${`${name}:PATH`.padEnd(20)} ${about}`).join('\n')}
With first=N its first jobs count, with window=N as many from anywhere in it, and resample=N makes as many like them, by the seed.`;

/** All plans of some options: each policy with each seed. @throws UserError */
export function plansOf(options: RunOptions, withFaults = options.faults === true): readonly RunPlan[] {
  const tieBreak = tieBreakNamed(options.tieBreak);
  const seeds = [...seedsIn(parseSeeds(options.seeds, undefined))];
  const patienceMillis = integerOption('--patience', options.patience, 0, 1e9) * 1000;
  const trace = { text: options.trace, cluster: options.cluster };
  return options.policies
    .split(',')
    .flatMap((policy) =>
      seeds.map((seed) => ({ trace, policy: policy.trim(), tieBreak, seed, withFaults, patienceMillis })),
    );
}

/** Plays them on `--jobs` threads; the order in which they end changes nothing. @throws UserError for what the user can mend */
export async function runAll(plans: readonly RunPlan[], { jobs, out }: RunOptions): Promise<Runs> {
  const threads = Math.min(plans.length, integerOption('--jobs', jobs, 1, 256));
  if (out !== undefined) mkdirSync(out, { recursive: true });
  const bar = process.stderr.isTTY
    ? new SingleBar({ format: '{bar} {value}/{total} replays, {eta_formatted} to go', clearOnComplete: true })
    : undefined;
  bar?.start(plans.length, 0);
  const answers: Exclude<BenchAnswer, { problem: string }>[] = [];
  const told = new Set<string>();
  let next = 0;
  const work = async (): Promise<void> => {
    const worker = new Worker(scriptPath('bench-worker'));
    try {
      while (next < plans.length) {
        const index = next++;
        const answer = await askOf(worker, {
          plan: plans[index]!,
          decisionsFile: decisionsFileOf(plans[index]!, out),
        });
        if ('problem' in answer) throw new UserError(answer.problem, { exitCode: answer.exitCode });
        for (const line of answer.warnings) {
          if (!told.has(line)) process.stderr.write(`${line}\n`);
          told.add(line);
        }
        answers[index] = answer;
        bar?.increment();
      }
    } finally {
      await worker.terminate();
    }
  };
  try {
    await Promise.all(Array.from({ length: threads }, work));
  } finally {
    bar?.stop();
  }
  return { reports: answers.map(({ report }) => report), trace: answers[0]!.trace };
}

function decisionsFileOf({ policy, seed, withFaults }: RunPlan, out: string | undefined): string | undefined {
  const name = policy.replace(/^.*\//, '').replace(/\.[jt]s$/, '');
  return out && join(out, `decisions-${name}-${seed}${withFaults ? '-faults' : ''}.jsonl`);
}

function askOf(worker: Worker, work: BenchWork): Promise<BenchAnswer> {
  return new Promise((resolve, reject) => {
    worker.once('message', (answer: BenchAnswer) => {
      worker.off('error', reject);
      resolve(answer);
    });
    worker.once('error', reject);
    worker.postMessage(work);
  });
}
