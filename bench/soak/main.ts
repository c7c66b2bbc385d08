import { Command } from 'commander';

import { UserError } from '../../src/base/user-error.ts';
import { addMembersCommand } from './members-command.ts';
import { addScenariosCommand } from './scenarios-command.ts';
import { addWeekCommand } from './week-command.ts';

/** `npm run soak`: long runs that find what the tests have no time for. */
const program = new Command('soak').description(
  'run long fault tests: kill real members (the default), run every scenario with many seeds, or put five hosts through a week of operations in an hour',
);
// Usage errors exit with 2. Subcommands inherit this setting when they are created.
program.exitOverride((error) => process.exit(error.exitCode === 0 ? 0 : 2));
addMembersCommand(program);
addScenariosCommand(program);
addWeekCommand(program);
try {
  await program.parseAsync();
} catch (error) {
  if (!(error instanceof UserError)) throw error;
  process.stderr.write(`soak: ${error.message}\n`);
  process.exit(error.exitCode);
}
