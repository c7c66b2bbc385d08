/** Formats commands that drydock prints for the user to run. */

import { basename, delimiter, dirname, relative } from 'node:path';

import { quote } from '../base/shell.ts';
import { scriptPath } from './program.ts';

/** Quotes a word for this system's shell. cmd.exe has no single quotes. */
export function quoteArgument(word: string): string {
  if (process.platform !== 'win32') return quote(word);
  if (/^[\w.\\/:=+-]+$/.test(word)) return word;
  // Backslashes are escapes only before a quote.
  return `"${word.replace(/(\\+)(?="|$)/g, '$1$1').replaceAll('"', '""')}"`;
}

export function commandLine(words: readonly string[]): string {
  return words.map(quoteArgument).join(' ');
}

/**
 * Returns the shell command that starts this program from the current directory, for use in hints. It is
 * `drydock` if the program was started from the PATH. Never suggest npx: the name `drydock` on the npm
 * registry belongs to another project.
 */
export function invocation(): string {
  const script = process.argv[1] ?? '';
  // npm adds node_modules/.bin to the PATH of its scripts only, so the user's shell would not find it.
  const directories = (process.env['PATH'] ?? '').split(delimiter).filter((each) => !each.endsWith('/.bin'));
  if (basename(script) === 'drydock' && directories.includes(dirname(script))) return 'drydock';
  const relativePath = relative(process.cwd(), scriptPath('drydock'));
  const path = relativePath.startsWith('..') ? scriptPath('drydock') : relativePath;
  return `node ${quoteArgument(path)}`;
}
