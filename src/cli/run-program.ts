/** Loads the code of the requested command, parses the arguments, runs the command and sets the exit code. */

import { Command, CommanderError } from 'commander';

import { UserError } from '../base/user-error.ts';
import { stderrColors } from '../host/terminal/colors.ts';
import { commandTable, internalCommands } from './command-table.ts';
import { flushCompileCache } from './compile-cache.ts';
import { groupFlags } from './help-groups.ts';
import { loadCommands } from './load-commands.ts';
import { rootDescription, rootHelp, versionText } from './root-help.ts';
import { requireSupportedSystem } from './system-support.ts';

const program = new Command('drydock')
  .description(rootDescription)
  .version(versionText(), '-V, --version', 'print the version and commit')
  .enablePositionalOptions()
  .showSuggestionAfterError()
  .configureOutput({
    outputError: (text, write) =>
      write(
        `${text
          .replace(/\.?\s*$/, '')
          .replace(/^error:/, stderrColors.red('drydock:'))
          .replaceAll('\n', ' ')}; see drydock --help\n`,
      ),
  })
  .exitOverride();
program.helpInformation = rootHelp;

const [first, second] = process.argv.slice(2).filter((argument) => !argument.startsWith('-'));
const requested = first === 'help' ? second : first;
if (process.argv[2] === 'server') (await import('../host/store/spare-thread.ts')).prepareStoreThread();

const pathOf = (command: Command): string[] =>
  command.parent === null ? [] : [...pathOf(command.parent), command.name()];
program.hook('preAction', (_, action) => requireSupportedSystem(pathOf(action).join(' ')));

/** Servers whose main thread holds no store member. `etcd` is absent because it must stop when in doubt. */
const containingCommands = new Set([
  'server',
  'agent',
  'server-agent',
  'address-keeper',
  'apiserver',
  'scheduler',
  'controller-manager',
  'proxy',
]);
program.hook('preAction', async (_, action) => {
  if (action.parent !== program) return;
  const isContaining = containingCommands.has(action.name());
  if (isContaining || action.name() === 'etcd') {
    (await import('../platform/os/standard-streams.ts')).tolerateOutputFailures();
    (await import('../platform/os/os-clock.ts')).logStalls();
    (await import('../platform/os/engine-limits.ts')).tuneForService();
  }
  if (isContaining) (await import('../platform/os/os-containment.ts')).containUnhandledRejections();
});

/** The commands that use this host's server or agent, and therefore its configuration file. */
const hostCommands = new Set([
  'server',
  'agent',
  'check',
  'status',
  'console',
  'token',
  'kubeconfig',
  'snapshot',
  'secrets-encrypt',
  'certs',
  'uninstall',
]);

const needsAllCommands = requested === 'completion' || requested === 'describe-commands';
const table = { ...commandTable, ...internalCommands };
const needed = Object.keys(table).filter(
  (name) => name === requested || (needsAllCommands && name in commandTable),
);
await loadCommands(program, table, needed);
for (const [name, { summary }] of Object.entries(commandTable)) {
  const command = program.commands.find((each) => each.name() === name);
  // A placeholder is enough for "did you mean" suggestions.
  if (command === undefined) {
    program.command(name);
    continue;
  }
  if (hostCommands.has(name)) (await import('./flags/config-option.ts')).addConfigOption(command);
  groupFlags(command.summary(summary));
}

// Loaded before the command runs, because an import may fail afterwards, such as when descriptors run out.
const errors = requested === undefined ? undefined : await import('../host/environment-error.ts');

flushCompileCache();

try {
  await program.parseAsync();
} catch (error) {
  if (error instanceof CommanderError) {
    // Commander has already printed the usage error, the help or the version.
    process.exitCode = error.exitCode === 0 ? 0 : 2;
  } else if (error instanceof UserError || errors?.isEnvironmentError(error)) {
    process.stderr.write(`${stderrColors.red('drydock:')} ${error.message}\n`);
    process.exitCode = error instanceof UserError ? error.exitCode : 1;
  } else {
    throw error;
  }
}
