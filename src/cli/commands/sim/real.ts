/** Runs `drydock sim --real`. */

import { fork } from 'node:child_process';
import { existsSync, readdirSync, rmSync } from 'node:fs';
import { join, resolve } from 'node:path';

import { createRunDirectory } from '../../../../sim/live/record/run-directory.ts';
import type { RealReport } from '../../../../sim/live/real-report.ts';
import { runLive } from '../../../../sim/live/run-live.ts';
import { runPair, type Paired } from '../../../../sim/scenario/remedy/pair.ts';
import type { Scenario } from '../../../../sim/scenario/scenario.ts';
import { UserError } from '../../../base/user-error.ts';
import { makeDirectory } from '../../../host/files/atomic-file.ts';
import { scriptPath } from '../../../host/program.ts';
import { nodeCommand } from '../../../platform/os/process/signals.ts';

export interface RealFlags {
  readonly log?: boolean;
  readonly keep?: boolean;
  readonly out?: string;
}

/** Set for the process that runs a scenario with --keep, and that then holds the cluster. */
const holderVariable = 'DRYDOCK_CLUSTER_HOLDER';
const interruptedCode = 130;
const stopSignals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

/** Runs the scenario and ends this command. `print` prints the report, and returns the exit code. @throws UserError */
export async function runReal(
  scenario: Scenario,
  seed: number,
  flags: RealFlags,
  print: (report: Paired<RealReport>) => number,
): Promise<void> {
  checkFlags(scenario, flags);
  const isHolder = holderVariable in process.env && process.connected;
  if (flags.keep === true && !isHolder) return await runInHolder();
  const interruption = new AbortController();
  const interrupt = (): void => {
    // The cluster's guard removes it if the user does not wait for that.
    if (interruption.signal.aborted) process.exit(interruptedCode);
    interruption.abort();
  };
  for (const signal of stopSignals) process.on(signal, interrupt);
  if (isHolder) {
    process.once('disconnect', interrupt);
    // The terminal's command may have gone.
    for (const stream of [process.stdout, process.stderr]) stream.on('error', () => {});
  }
  const printLine = (line: string): void => void process.stderr.write(`${line}\n`);
  const run = await runPair(scenario, async (one) => {
    const directory = directoryOf(one, scenario, flags);
    const report = await runLive(one, {
      seed,
      signal: interruption.signal,
      keeps: flags.keep === true,
      onProgress: printLine,
      ...(directory !== undefined && { directory }),
      ...(flags.log === true && { onLog: printLine }),
    }).catch((error: unknown) => {
      // A run that could not start has nothing to keep.
      if (error instanceof UserError && directory !== undefined && flags.out === undefined)
        rmSync(directory, { recursive: true, force: true });
      throw error;
    });
    if (interruption.signal.aborted) process.exit(interruptedCode);
    return report;
  }).finally(() => isHolder && process.channel?.unref());
  const code = print(run);
  await new Promise((flushed) => process.stdout.write('', flushed));
  // Exit explicitly, because the run's open connections would keep the process alive.
  if (run.kept === undefined) process.exit(code);
  process.off('disconnect', interrupt);
  for (const signal of stopSignals) process.off(signal, interrupt);
  process.stdout.end();
  process.stderr.end();
  process.send!(code);
}

function checkFlags({ cluster, remedy }: Scenario, { keep, out }: RealFlags): void {
  const reject = (message: string): never => {
    throw new UserError(message, { exitCode: 2 });
  };
  if (keep === true && cluster.agents === undefined)
    reject('--keep needs servers and agents; a store keeps its data after a failure anyway');
  if (keep === true && remedy !== undefined)
    reject('--keep keeps one cluster; add --only outage or --only remedy');
  if (out !== undefined && existsSync(out) && (!existsSync(`${out}/`) || readdirSync(out).length > 0))
    reject(`invalid --out "${out}": expected a new or empty directory`);
}

/** A store without `--out` gets a temporary directory, because its members' data is in there too. */
function directoryOf(run: Scenario, { remedy }: Scenario, { out }: RealFlags): string | undefined {
  if (out === undefined) return run.cluster.agents === undefined ? undefined : createRunDirectory(run.name);
  const directory = join(
    resolve(out),
    remedy === undefined ? '' : run.isRemedy === true ? 'remedy' : 'outage',
  );
  makeDirectory(directory);
  return directory;
}

/** Runs this command again in a process that can outlive it. That one stops its run if this one dies. */
async function runInHolder(): Promise<void> {
  const holder = fork(scriptPath('drydock'), process.argv.slice(2), {
    execArgv: [...process.execArgv, ...nodeCommand.slice(1)],
    detached: true,
    stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
    env: { ...process.env, [holderVariable]: '1' },
  });
  for (const signal of stopSignals) process.on(signal, () => holder.kill(signal));
  const forwarded = (['stdout', 'stderr'] as const).map(async (name) => {
    for await (const chunk of holder[name]!) process[name].write(chunk as Buffer);
  });
  const code = await new Promise<number | null>((done) => holder.once('message', done).once('exit', done));
  await Promise.all(forwarded);
  if (holder.connected) holder.disconnect();
  holder.unref();
  process.exitCode = code ?? 1;
}
