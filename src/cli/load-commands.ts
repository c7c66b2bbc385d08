/** Loads only the commands that an invocation needs, because loading all of them would multiply its startup time. */

import type { Command } from 'commander';

export interface LoadableCommand {
  /** Imports the command's code and returns the function that registers it. */
  load(): Promise<(parent: Command) => void | Promise<void>>;
}

type LoadableCommands = Readonly<Record<string, LoadableCommand>>;

/** Adds the commands with these names to `parent`, in this order. */
export async function loadCommands(
  parent: Command,
  table: LoadableCommands,
  names: readonly string[],
): Promise<void> {
  for (const add of await Promise.all(names.map((name) => table[name]!.load()))) await add(parent);
}

/** Adds the subcommands that the program's arguments name, or all if the arguments may list them. */
export function loadSubcommands(parent: Command, table: LoadableCommands): Promise<void> {
  const [command, ...args] = process.argv.slice(2);
  const helpAt = args.findIndex((word) => word === '--help' || word === '-h');
  const words = helpAt < 0 ? args : args.slice(0, helpAt);
  const named = Object.keys(table).filter((name) => words.includes(name));
  // A command with an argument of its own can run without a subcommand. Any other prints its help.
  const printsHelp = named.length === 0 && (helpAt >= 0 || parent.registeredArguments.length === 0);
  return loadCommands(parent, table, command !== parent.name() || printsHelp ? Object.keys(table) : named);
}
