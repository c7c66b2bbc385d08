import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';

import { Option, type Command } from 'commander';

import { usageError } from '../../src/host/options.ts';
import { scriptPath } from '../../src/host/program.ts';
import { RandomStreams } from '../../sim/engine/core/random-streams.ts';
import { readScenario } from '../../sim/runner/source.ts';
import type { RealReport } from '../../sim/live/real-report.ts';
import { renderReal } from '../../sim/live/report-text.ts';
import { runLive } from '../../sim/live/run-live.ts';
import { generateKills } from './generate-kills.ts';
import { positive } from '../performance/positive.ts';
import { scenarioText } from '../../sim/scenario/scenario-text.ts';

interface Options {
  readonly cycles: number;
  readonly members: string;
  readonly seed?: string;
  readonly workers: number;
  readonly drydock: string;
  readonly basePort?: string;
  readonly dataDir?: string;
  readonly json?: boolean;
}

/** A run keeps its whole history in memory until it is checked, so longer soaks are split into rounds. */
const roundCyclesMax = 50;

/** `npm run soak`: runs generated scenarios that kill real store members. */
export function addMembersCommand(program: Command): void {
  program
    .command('members', { isDefault: true })
    .description(
      'kill -9 members of a real cluster at random times while clients write, restart them, and check the store guarantees',
    )
    .option('--cycles <n>', 'number of kill and restart cycles', positive, 200)
    .addOption(new Option('--members <n>', 'size of the cluster').choices(['1', '3']).default('1'))
    .option('--seed <text>', 'seed for the requests and the kill times (default: a new one for each run)')
    .option('--workers <n>', 'number of concurrent clients, at most 100', positive, 12)
    .option(
      '--drydock <path>',
      'the drydock.js to test, or any program that accepts the flags of etcd',
      scriptPath('drydock'),
    )
    .addOption(new Option('--base-port <n>').hideHelp())
    .option(
      '--data-dir <path>',
      'directory in which to keep data and logs (default: a temporary one that is kept only on failure)',
    )
    .option('--json', 'print the reports as JSON')
    .addHelpText(
      'after',
      `
Each round of ${roundCyclesMax} cycles starts a new store, and ends with the checkers of \`drydock sim --real\`.
The same seed gives the same requests and kill times, but what a kill interrupts depends on the machine.

Exit codes: 0 all checks passed; 1 a check failed, and the scenario, the data and the members' logs are kept; 2 usage error.

Examples:
  npm run soak                                     200 cycles of one member
  npm run soak -- --members 3 --cycles 1000        a long run of three members
  npm run soak -- --drydock $(which etcd)          test etcd instead`,
    )
    .action(async (options: Options) => process.exit(await soakMembers(options)));
}

async function soakMembers(options: Options): Promise<number> {
  const { seed = String(Date.now() % 1_000_000), workers, drydock, json } = options;
  if (workers > 100) throw usageError(`invalid --workers "${workers}": expected at most 100`);
  const members = Number(options.members);
  const root = emptyDirectory(options.dataDir);
  const log = (line: string): void => void process.stderr.write(`soak: ${line}\n`);
  if (options.basePort !== undefined) log('--base-port is ignored, because members use free ports');
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => process.exit(130));
  const reports: RealReport[] = [];
  let ok = true;
  for (let done = 0; ok && done < options.cycles; done += roundCyclesMax) {
    const cycles = Math.min(roundCyclesMax, options.cycles - done);
    log(`seed ${seed}, cycles ${done + 1} to ${done + cycles} of ${options.cycles}`);
    const name = `round-${reports.length + 1}`;
    const [directory, file] = [join(root, name), join(root, `${name}.yaml`)];
    const random = new RandomStreams(seed).stream(name);
    const text = scenarioText(generateKills(random, { cycles, members, workers }));
    mkdirSync(directory);
    writeFileSync(file, text);
    const scenario = readScenario(text, file, root);
    const report = await runLive(scenario, {
      seed: /^\d{1,15}$/.test(seed) ? Number(seed) : random.integer(1_000_000),
      command: drydock.endsWith('.js') ? [process.execPath, drydock, 'etcd'] : [drydock],
      directory,
      isPaced: true,
    });
    reports.push(report);
    ok = report.verdict === 'passed';
    const effects = (report.effects ?? []).filter(({ kind, tookEffect }) => kind !== 'step' || !tookEffect);
    if (json !== true) process.stdout.write(`${renderReal(scenario, { ...report, effects })}\n`);
  }
  if (json === true) process.stdout.write(`${JSON.stringify({ ok, seed, members, reports }, null, 2)}\n`);
  if (ok && options.dataDir === undefined) rmSync(root, { recursive: true });
  return ok ? 0 : 1;
}

function emptyDirectory(named: string | undefined): string {
  if (named === undefined) return mkdtempSync(join(tmpdir(), 'drydock-soak-'));
  const directory = resolve(named);
  if (existsSync(directory) && readdirSync(directory).length > 0)
    throw usageError(`--data-dir ${named} is not empty: specify a new directory`);
  mkdirSync(directory, { recursive: true });
  return directory;
}
