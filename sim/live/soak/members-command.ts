import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';

import { SingleBar } from 'cli-progress';
import { Option, type Command } from 'commander';

import { Violation } from './history.ts';
import { positive } from './options.ts';
import { soak, type SoakFigures } from './soak.ts';

/** The options of `npm run soak`. This file parses them and reports progress, and soak.ts does the work. */

interface Options {
  readonly cycles: number;
  readonly members: string;
  readonly seed?: string;
  readonly workers: number;
  readonly drydock: string;
  readonly basePort: number;
  readonly dataDir?: string;
  readonly json?: boolean;
}

const plainLineCycles = 10;

export function addMembersCommand(program: Command): void {
  program
    .command('members', { isDefault: true })
    .description(
      'kill -9 members of a real cluster at random times while clients write, restart them, and check the store guarantees',
    )
    .option('--cycles <n>', 'number of kill and restart cycles', positive, 200)
    .addOption(new Option('--members <n>', 'size of the cluster').choices(['1', '3']).default('1'))
    .option('--seed <text>', 'seed for the requests and the kill times (default: a new one for each run)')
    .option('--workers <n>', 'number of concurrent clients', positive, 12)
    .option(
      '--drydock <path>',
      'the drydock.js to test, or any program that accepts the flags of etcd',
      join(import.meta.dirname, '../../../program/cli/drydock.js'),
    )
    .option('--base-port <n>', 'first of two ports per member', positive, 27_100)
    .option(
      '--data-dir <path>',
      'directory in which to keep data and logs (default: a temporary one that is kept only on failure)',
    )
    .option('--json', 'print the figures as JSON')
    .addHelpText(
      'after',
      `
After every cycle it checks that no acknowledged write is lost or applied twice, that a write with an unknown
outcome is applied at most once, that every read and comparison was correct at its revision, that revisions never
decrease, that watches deliver each event once and in order, that leases last for their TTL, and that all members
have the same HashKV.
The same seed gives the same requests and kill times, but what a kill interrupts depends on the machine.

Exit codes: 0 all checks passed; 1 a check failed, and the data, the members' logs and soak.log are kept; 2 usage error.

Examples:
  npm run soak                                     200 cycles of one member
  npm run soak -- --members 3 --cycles 1000        a long run of three members
  npm run soak -- --drydock $(which etcd)          test etcd instead`,
    )
    .action(async (options: Options) => process.exit(await soakMembers(options)));
}

async function soakMembers(options: Options): Promise<number> {
  const seed = options.seed ?? String(Date.now() % 1_000_000);
  const members = options.members === '3' ? 3 : 1;
  const directory = emptyDirectory(options.dataDir);
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => process.exit(130));
  const show = progress(options.cycles, `${members} ${members === 1 ? 'member' : 'members'}, seed ${seed}`);
  let done = 0;
  try {
    const figures = await soak({
      seed,
      cycles: options.cycles,
      members,
      workers: options.workers,
      directory,
      command: options.drydock.endsWith('.js')
        ? [process.execPath, options.drydock, 'etcd']
        : [options.drydock],
      basePort: options.basePort,
      onCycle: (each) => {
        done = each.cycles;
        show.update(each);
      },
    });
    show.stop();
    process.stdout.write(
      options.json === true
        ? `${JSON.stringify({ ok: true, seed, members, ...figures }, null, 2)}\n`
        : summary(seed, members, figures),
    );
    if (options.dataDir === undefined) rmSync(directory, { recursive: true, force: true });
    return 0;
  } catch (error) {
    show.stop();
    const reason =
      error instanceof Violation
        ? error.message
        : String(error instanceof Error ? (error.stack ?? error.message) : error);
    if (options.json === true) {
      const failure = { ok: false, seed, members, cycle: done + 1, directory, reason };
      process.stdout.write(`${JSON.stringify(failure, null, 2)}\n`);
    }
    process.stderr.write(`soak: cycle ${done + 1}, seed ${seed}: ${reason}\ndata and logs: ${directory}\n`);
    return 1;
  }
}

function emptyDirectory(named: string | undefined): string {
  if (named === undefined) return mkdtempSync(join(tmpdir(), 'drydock-soak-'));
  const directory = resolve(named);
  if (existsSync(directory) && readdirSync(directory).length > 0) {
    process.stderr.write(`soak: --data-dir ${named} is not empty: specify a new directory\n`);
    process.exit(2);
  }
  mkdirSync(directory, { recursive: true });
  return directory;
}

function progress(
  cycles: number,
  title: string,
): { readonly update: (figures: SoakFigures) => void; readonly stop: () => void } {
  const line = (figures: SoakFigures): string =>
    `${figures.acknowledged} acknowledged, ${figures.kills} kills, revision ${figures.revision}`;
  if (!process.stderr.isTTY) {
    process.stderr.write(`soak: ${title}\n`);
    return {
      update: (figures) => {
        if (figures.cycles % plainLineCycles !== 0) return;
        process.stderr.write(`soak: ${figures.cycles} of ${cycles} cycles, ${line(figures)}\n`);
      },
      stop: () => {},
    };
  }
  const bar = new SingleBar({
    format: `${title} [{bar}] {value}/{total} {text}`,
    barsize: 20,
    stream: process.stderr,
  });
  bar.start(cycles, 0, { text: '' });
  return {
    update: (figures) => bar.update(figures.cycles, { text: line(figures) }),
    stop: () => bar.stop(),
  };
}

function summary(seed: string, members: number, figures: SoakFigures): string {
  const rows: readonly (readonly [string, string | number])[] = [
    ['members', members],
    ['seed', seed],
    ['cycles', figures.cycles],
    ['processes killed', figures.kills],
    ['calls acknowledged', figures.acknowledged],
    ['calls with unknown outcome', `${figures.unknown}, of which ${figures.unknownDone} were applied`],
    ['calls rejected', figures.refused],
    ['revision', figures.revision],
    ['events watched', figures.watchEvents],
    ['leases that ended with keys', figures.leasesEnded],
    ['compactions', figures.compactions],
    ['start to ready', `${figures.startMillisMean} ms on average, ${figures.startMillisMax} ms at most`],
    ['time', `${figures.seconds} s`],
  ];
  const width = Math.max(...rows.map(([name]) => name.length));
  const lines = rows.map(([name, value]) => `${name.padEnd(width)}  ${value}`);
  return `${lines.join('\n')}\nno acknowledged write was lost, and all other guarantees held\n`;
}
