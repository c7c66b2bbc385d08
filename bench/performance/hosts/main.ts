/** Measures clusters on test hosts. */

import { Argument, Command, Option } from 'commander';

import { positive } from '../../../sim/live/soak/options.ts';
import { missingForHosts } from '../../../sim/live/test-hosts/test-hosts.ts';
import { formatFigure, renderTable } from '../report.ts';
import type { BenchOptions, Figure } from './bench-case.ts';
import { benchCases } from './cases/registry.ts';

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
  .option('--baseline <file>', 'also run up, pods and crds with this dist/program/cli/drydock.js')
  .option('--runtime <name>', 'container runtime in pods, idle and failover, as in `drydock agent`')
  .option('--nodes <n>', 'fake nodes in limits', positive, 100)
  .option('--json', 'print JSON instead of the table')
  .addHelpText('after', `\nCases:\n${caseHelp.join('\n')}`)
  .parse();
const options = command.opts<BenchOptions & { readonly json?: boolean }>();
const missing = missingForHosts();
if (missing !== undefined) command.error(missing, { exitCode: 2 });
const figures: Figure[] = [];
for (const name of command.args.length === 0 ? Object.keys(benchCases) : command.args) {
  console.error(`running the case ${name}`);
  figures.push(...(await benchCases[name]!.measure(options)));
}
console.log(options.json === true ? JSON.stringify(figures, null, 2) : renderTable(figures.map(cellsOf)));
// The port forwards to the hosts would keep the process alive.
process.exit(0);
