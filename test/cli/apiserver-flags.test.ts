import { Command } from 'commander';
import { expect, it } from 'vitest';

import { flagGroups } from '../../src/cli/flags/apiserver/flag-table.ts';
import { FlagSet } from '../../src/cli/flags/flag-set.ts';

it.each([
  ['batch', 'batch', []],
  ['async', 'blocking', [expect.stringContaining('ignoring invalid --audit-log-mode "async"')]],
])('reads --audit-log-mode %s, which earlier releases ignored, as %s', (given, mode, expected) => {
  const flagSet = new FlagSet(flagGroups);
  const command = new Command().exitOverride();
  flagSet.addTo(command);
  command.parse(['--audit-log-mode', given], { from: 'user' });
  const warnings: string[] = [];
  const values = flagSet.values(flagSet.explicitFlags(command), (warning) => warnings.push(warning));
  expect([values['audit-log-mode'], warnings]).toEqual([mode, expected]);
});
