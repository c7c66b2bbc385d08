import type { Command } from 'commander';

import { shippedScenarios } from '../../../../sim/runner/shipped-scenarios.ts';
import { textTable } from '../../output/tables.ts';

/** Adds `drydock sim list`. */
export function addListCommand(sim: Command): void {
  sim
    .command('list')
    .description('list the scenarios that ship with drydock')
    .option('--json', 'print JSON, including the path of each file')
    .addHelpText(
      'after',
      `
Examples:
  drydock sim list
  drydock sim leader-crash`,
    )
    .action((options: { readonly json?: boolean }) => {
      const scenarios = shippedScenarios();
      const rows = scenarios.map(({ name, modes, about }) => [name, modes.join(','), about]);
      const text =
        options.json === true
          ? JSON.stringify(scenarios, null, 2)
          : textTable(['NAME', 'MODES', 'ABOUT'], rows);
      process.stdout.write(`${text}\n`);
    });
}
