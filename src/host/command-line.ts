/** Formats commands that drydock prints for the user to run. */

import { quote } from '../kubelet/runtime/shell.ts';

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
