/** Measures the start and the idle memory of a local cluster. */

import { once } from 'node:events';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { drydock } from '../../../../sim/live/soak/options.ts';
import { ManagedProcess } from '../../../../src/host/managed-process.ts';
import { baselineCommand, compared } from '../baseline.ts';
import type { BenchCase, Figure } from '../bench-case.ts';
import { anonymousMegabytes } from '../process-memory.ts';

/** Time for the garbage of the start to be collected. */
const settleMillis = 20_000;

interface Run {
  readonly readySeconds: number;
  readonly megabytes: number;
}

export const local: BenchCase = {
  summary: 'start time and idle memory of `npm start`; the baseline runs `drydock up`',
  async measure(options) {
    const baseline = baselineCommand(options);
    const figures: Figure[] = [];
    for (const flags of [[], ['--servers', '1', '--agents', '1']]) {
      const own: Run[] = [];
      const other: Run[] = [];
      const idleMillis = flags.length === 0 ? settleMillis : 0;
      for (let round = 0; round < options.rounds; round++) {
        if (baseline !== undefined) other.push(await run([...baseline, 'up', ...flags], idleMillis));
        own.push(await run([...drydock, 'local', 'run', ...flags], idleMillis));
      }
      const figure = (title: string, key: keyof Run): Figure[] =>
        compared(
          { title: `${flags.join(' ') || 'default'}: ${title}`, values: own.map((each) => each[key]) },
          other.map((each) => each[key]),
        );
      figures.push(...figure('ready, s', 'readySeconds'));
      if (idleMillis > 0) figures.push(...figure('anonymous memory, MB', 'megabytes'));
    }
    return figures;
  },
};

async function run(command: readonly string[], idleMillis: number): Promise<Run> {
  const directory = mkdtempSync(join(tmpdir(), 'drydock-bench-'));
  const supervisor = new ManagedProcess([...command, '--json', '--data-dir', directory], {
    stdio: ['ignore', 'pipe', 'ignore'],
  });
  try {
    const failed = supervisor.exited.then(() => Promise.reject(new Error(`${command.join(' ')} exited`)));
    const [summary] = await Promise.race([once(supervisor.child.stdout!, 'data'), failed]);
    const { clusterReadyMillis } = JSON.parse(String(summary)) as { clusterReadyMillis: number };
    await sleep(idleMillis);
    const megabytes = treeOf(supervisor.pid).reduce((sum, pid) => sum + anonymousMegabytes(pid), 0);
    return { readySeconds: clusterReadyMillis / 1000, megabytes };
  } finally {
    // A supervisor gives up its own shutdown after a minute.
    await supervisor.stop(60_000);
    rmSync(directory, { recursive: true, force: true });
  }
}

function treeOf(pid: number): readonly number[] {
  const children = readdirSync(`/proc/${pid}/task`).flatMap(
    (task) => readFileSync(`/proc/${pid}/task/${task}/children`, 'utf8').match(/\d+/g) ?? [],
  );
  return [pid, ...children.map(Number).flatMap(treeOf)];
}
