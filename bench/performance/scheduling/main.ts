import { mkdirSync, writeFileSync } from 'node:fs';

import { Command } from 'commander';

import { measureCommand, program as ownProgram, type Usage } from '../command-usage.ts';
import { machine } from '../machine.ts';
import { casesOf } from './cases.ts';
import { clusterDumpPath, clusterDumpSizes, generateClusterDump } from './cluster-dump.ts';

/**
 * Measures `drydock bench replay` as users run it: the CPU time and peak memory of the whole process, including
 * startup, reading the trace, and all threads.
 */

interface Row extends Usage {
  /** The CPU time relative to the case with a tenth of the jobs. */
  readonly growth?: number;
  /** The CPU time relative to the program of `--baseline`. */
  readonly relative?: number;
}

const resultsPath = 'bench/results/scheduling.json';

function measure(policy: string | undefined, flags: readonly string[], script = ownProgram): Usage {
  const command = policy === undefined ? [] : ['replay', '--jobs', '1', '--policies', policy];
  try {
    const { cpuSeconds, megabytes } = measureCommand([script, 'bench', ...command, ...flags]);
    return { cpuSeconds: Math.round(100 * cpuSeconds) / 100, megabytes: Math.round(megabytes) };
  } catch (error) {
    return program.error((error as Error).message);
  }
}

function rowOf(usage: Usage, tenth: Usage | undefined, baseline: Usage | undefined): Row {
  const growth = tenth && Math.round((10 * usage.cpuSeconds) / tenth.cpuSeconds) / 10;
  const relative = baseline && Math.round((100 * usage.cpuSeconds) / baseline.cpuSeconds) / 100;
  return {
    ...usage,
    ...(growth !== undefined && { growth }),
    ...(relative !== undefined && { relative }),
  };
}

const names = casesOf(undefined).map(({ name }) => name);
const program: Command = new Command('npm run bench -- scheduling')
  .description('measure the CPU time and peak memory of trace replays and plans')
  .argument('[cases...]', `cases to run (default: all): ${names.join(', ')}`)
  .option('--data <dir>', 'directory with queueing/easy-kth/KTH-SP2-filtered.swf.gz and sia/philly.csv')
  .option('--baseline <file>', 'also run the replays with this dist/program/cli/drydock.js')
  .option('--json', 'print JSON instead of the table')
  .addHelpText('after', `\nThe results are also saved in ${resultsPath}.`)
  .action(
    (
      selected: readonly string[],
      { data, json, baseline }: { baseline?: string; data?: string; json?: boolean },
    ) => {
      const unknown = selected.find((name) => !names.includes(name));
      if (unknown !== undefined)
        program.error(`unknown case ${unknown}: expected one of ${names.join(', ')}`);
      mkdirSync('bench/results', { recursive: true });
      for (const size of clusterDumpSizes) writeFileSync(clusterDumpPath(size), generateClusterDump(size));
      const rows: Record<string, Row> = {};
      for (const { name, policy, flags, tenthCase = '' } of casesOf(data)) {
        if (selected.length > 0 && !selected.includes(name)) continue;
        if (flags === undefined) {
          process.stderr.write(`skipping ${name}, which needs --data\n`);
          continue;
        }
        const before =
          baseline === undefined || policy === undefined ? undefined : measure(policy, flags, baseline);
        rows[name] = rowOf(measure(policy, flags), rows[tenthCase], before);
      }
      const text = `${JSON.stringify({ machine: machine(), rows }, null, 2)}\n`;
      writeFileSync(resultsPath, text);
      if (json === true) process.stdout.write(text);
      else console.table(rows, ['cpuSeconds', 'megabytes', 'growth', 'relative']);
    },
  );

program.parse();
