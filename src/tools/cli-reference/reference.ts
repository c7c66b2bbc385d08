import { execFileSync } from 'node:child_process';

import { scriptPath } from '../../host/program.ts';

/** The output of `drydock describe-commands`. */
interface CommandDescription {
  readonly path: string;
  readonly aliases: readonly string[];
  readonly summary: string;
  readonly description: string;
  readonly usage: string;
  readonly arguments: readonly Item[];
  /** An option without a group is hidden from the help. */
  readonly options: readonly (Item & { readonly group?: string })[];
  readonly notes: string;
  readonly commands: readonly CommandDescription[];
}

interface Item {
  readonly term: string;
  readonly description: string;
}

/** Returns the Markdown reference of every command, argument and flag of the built program. */
export function generateCliReference(): string {
  const json = execFileSync(process.execPath, [scriptPath('drydock'), 'describe-commands'], {
    encoding: 'utf8',
    maxBuffer: 16 * 1024 * 1024,
  });
  const root = JSON.parse(json) as CommandDescription;
  const index = root.commands.map(({ path, summary }) => [
    `[\`${path}\`](#${path.replaceAll(' ', '-')})`,
    escapeText(summary),
  ]);
  const blocks = [
    '# Command-line reference',
    'This page is generated from the commands by `npm run generate:cli`. Do not edit it.',
    '`drydock help COMMAND` prints the help of a command, and `drydock --version` prints the version and commit.\n' +
      'Exit codes: 0 success, 1 failure, 2 incorrect usage, 130 interrupted.',
    table(['Command', 'Purpose'], index),
    ...root.commands.flatMap((command) => section(command, '##')),
  ];
  return `${blocks.join('\n\n')}\n`;
}

function section(command: CommandDescription, heading: string): string[] {
  const { path, aliases, description, usage, options, notes } = command;
  const groups = [...new Set(options.flatMap(({ group }) => group ?? []))];
  const hidden = options.filter(({ group }) => group === undefined);
  return [
    `${heading} ${path}`,
    `${escapeText(description.charAt(0).toUpperCase() + description.slice(1)).replace(/\.?$/, '.')}`,
    codeBlock(`${path} ${usage}`),
    ...aliases.map((alias) => `Alias: \`${alias}\`.`),
    ...itemTable('Argument', command.arguments),
    ...groups.flatMap((title) => [
      ...(groups.length > 1 ? [`**${title.replace(/:$/, '')}**`] : []),
      ...itemTable(
        'Flag',
        options.filter(({ group }) => group === title),
      ),
    ]),
    ...(hidden.length > 0 ? ['**Flags that `--help` omits**', ...itemTable('Flag', hidden)] : []),
    ...(notes === '' ? [] : [codeBlock(notes)]),
    ...command.commands.flatMap((subcommand) => section(subcommand, `${heading}#`)),
  ];
}

function itemTable(title: string, items: readonly Item[]): string[] {
  const rows = items.map(({ term, description }) => [`\`${term}\``, escapeText(description)]);
  return rows.length === 0 ? [] : [table([title, 'Description'], rows)];
}

function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]): string =>
    `| ${cells.map((cell) => cell.replaceAll('|', '\\|').replaceAll('\n', ' ')).join(' | ')} |`;
  return [line(head), `|${'---|'.repeat(head.length)}`, ...rows.map(line)].join('\n');
}

function codeBlock(text: string): string {
  return `\`\`\`text\n${text}\n\`\`\``;
}

/** Escapes the characters that Markdown would interpret, except inside code spans. */
function escapeText(text: string): string {
  return text.replaceAll(/`[^`]*`|[<*\\~$]/g, (match) => (match.length > 1 ? match : `\\${match}`));
}
