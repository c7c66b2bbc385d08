import type { Command } from 'commander';

import { helpPages } from '../help-groups.ts';

/** The hidden `drydock describe-commands` prints every command as JSON, for src/tools/cli-reference. */
export function addDescribeCommandsCommand(program: Command): void {
  program.command('describe-commands', { hidden: true }).action(() => {
    process.stdout.write(`${JSON.stringify(describe(program, program.name()))}\n`);
  });
}

function describe(command: Command, path: string): object {
  const help = command.createHelp();
  const subcommands = help
    .visibleCommands(command)
    .filter((each) => each.name() !== 'help')
    .flatMap((each) => helpPages.get(each) ?? each);
  return {
    path,
    aliases: command.aliases(),
    summary: help.subcommandDescription(command),
    description: command.description(),
    usage: command.usage(),
    arguments: command.registeredArguments.map((argument) => ({
      term: argument.name(),
      description: help.argumentDescription(argument),
    })),
    options: command.options.map((option) => ({
      term: option.flags,
      description: help.optionDescription(option) + (option.mandatory ? ' (required)' : ''),
      group: option.hidden ? undefined : (option.helpGroupHeading ?? 'Options'),
    })),
    notes: notesOf(command),
    commands: subcommands.map((each) => describe(each, `${path} ${each.name()}`)),
  };
}

/** Returns the text that the command adds to its generated help, such as examples. */
function notesOf(command: Command): string {
  const output = command.configureOutput();
  let text = '';
  command.configureOutput({ writeOut: (part) => (text += part) });
  command.outputHelp();
  const notes = text.replace(command.helpInformation(), '');
  command.configureOutput(output);
  return notes.replace(/^\n+/, '').trimEnd();
}
