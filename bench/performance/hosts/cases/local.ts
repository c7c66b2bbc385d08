/** Measures the start and the idle memory of a local cluster. */

import { execFileSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { drydockCommand } from '../../../../src/host/program.ts';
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
  summary: 'start time and idle memory of `drydock local create`',
  async measure(options) {
    const baseline = baselineCommand(options);
    const figures: Figure[] = [];
    for (const flags of [[], ['--servers', '1', '--agents', '1']]) {
      const own: Run[] = [];
      const other: Run[] = [];
      const idleMillis = flags.length === 0 ? settleMillis : 0;
      for (let round = 0; round < options.rounds; round++) {
        if (baseline !== undefined) other.push(await run(baseline, flags, idleMillis));
        own.push(await run(drydockCommand, flags, idleMillis));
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

async function run(
  [node, ...program]: readonly string[],
  flags: readonly string[],
  idleMillis: number,
): Promise<Run> {
  const directory = mkdtempSync(join(tmpdir(), 'drydock-bench-'));
  const env = { ...process.env, XDG_DATA_HOME: directory };
  const call = (...args: readonly string[]): string =>
    execFileSync(node!, [...program, 'local', ...args], { env, encoding: 'utf8', stdio: 'pipe' });
  try {
    const startedAt = performance.now();
    const { pid } = JSON.parse(call('create', '--json', ...flags)) as { pid: number };
    const readySeconds = (performance.now() - startedAt) / 1000;
    await sleep(idleMillis);
    return { readySeconds, megabytes: treeOf(pid).reduce((sum, each) => sum + anonymousMegabytes(each), 0) };
  } finally {
    call('delete');
    rmSync(directory, { recursive: true, force: true });
  }
}

function treeOf(pid: number): readonly number[] {
  const children = readdirSync(`/proc/${pid}/task`).flatMap(
    (task) => readFileSync(`/proc/${pid}/task/${task}/children`, 'utf8').match(/\d+/g) ?? [],
  );
  return [pid, ...children.map(Number).flatMap(treeOf)];
}
