/** Measures clusters on test hosts. */

import { existsSync } from 'node:fs';
import { availableParallelism } from 'node:os';

import { Argument, Command, Option } from 'commander';

import { positive } from '../positive.ts';
import { missingForHosts } from '../../../sim/test-hosts/test-hosts.ts';
import { formatFigure, renderTable } from '../report.ts';
import type { BenchOptions, Figure } from './bench-case.ts';
import { failoverParts } from './cases/failover.ts';
import { benchCases } from './cases/registry.ts';
import { watchedPaths } from './large-cluster/fake-nodes/agent-watches.ts';
import { kubernetesPrograms } from './large-cluster/kubernetes.ts';

function cellsOf({ title, values }: Figure): Record<string, string> {
  return { case: title, each: values.map((value) => formatFigure(value)).join('  ') };
}

const caseHelp = Object.entries(benchCases).map(([name, { summary }]) => `  ${name.padEnd(10)}${summary}`);
const command = new Command('npm run bench -- hosts')
  .description('measure servers and agents on test hosts (needs root and nft)')
  .addArgument(new Argument('[cases...]', 'cases to run (default: all)').choices(Object.keys(benchCases)))
  .addOption(
    new Option('--failover <profile>', 'failover profile, as in `drydock server`')
      .choices(['default', 'fast'])
      .default('default'),
  )
  .option('--seconds <n>', 'duration of the idle CPU measurement in seconds', positive, 60)
  .option('--rounds <n>', 'repetitions of the measurements that yield one value', positive, 3)
  .option(
    '--baseline <file>',
    'also run local, edit, idle, pods and limits with this dist/program/cli/drydock.js',
  )
  .option('--runtime <name>', 'container runtime in pods, idle and failover, as in `drydock agent`')
  .option('--nodes <n>', 'fake nodes in limits (default: 100)', positive)
  .addOption(
    new Option('--parts <names...>', 'parts of failover')
      .choices(failoverParts)
      .default(failoverParts, 'all'),
  )
  .option('--cuts <n>', 'power cuts in failover', positive, 5)
  .option('--busy-seconds <n>', 'duration of the saturation in failover', positive, 600)
  .option(
    '--busy-loops <n>',
    'processes that saturate the cores; 0 if other work does',
    (text) => (text === '0' ? 0 : positive(text)),
    3 * availableParallelism(),
  )
  .addOption(
    new Option(
      '--watch <set>',
      'fake nodes watch their own objects, or as agents do without or with policies',
    )
      .choices(Object.keys(watchedPaths))
      .default('own'),
  )
  .option('--kubernetes <dir>', `in limits, compare one server with ${kubernetesPrograms.join(', ')}`)
  .option('--json', 'print JSON instead of the table')
  .addHelpText('after', `\nCases:\n${caseHelp.join('\n')}`)
  .parse();
const options = command.opts<BenchOptions & { readonly json?: boolean }>();
const missing = missingForHosts();
if (missing !== undefined) command.error(missing, { exitCode: 2 });
const programs = options.kubernetes === undefined ? [] : kubernetesPrograms;
for (const file of [options.baseline, ...programs.map((name) => `${options.kubernetes}/${name}`)])
  if (file !== undefined && !existsSync(file)) command.error(`${file} does not exist`, { exitCode: 2 });
const figures: Figure[] = [];
for (const name of command.args.length === 0 ? Object.keys(benchCases) : command.args) {
  console.error(`running the case ${name}`);
  figures.push(...(await benchCases[name]!.measure(options)));
}
console.log(options.json === true ? JSON.stringify(figures, null, 2) : renderTable(figures.map(cellsOf)));
// The port forwards to the hosts would keep the process alive.
process.exit(0);
