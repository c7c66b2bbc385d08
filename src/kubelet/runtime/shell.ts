/** A word that a shell takes as it is. */
export function quote(word: string): string {
  return /^[\w./:=,+@%-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`;
}

export function quoteAll(words: readonly string[]): string {
  return words.map(quote).join(' ');
}

/** What `kill -s` takes for `SIGTERM`, `TERM`, `15` or `SIGRTMIN+3`: shells do not know the last kind. */
export function signalWord(signal: string): string {
  const name = signal.toUpperCase().replace(/^SIG/, '');
  const [, end, distance = '0'] = /^RT(MIN|MAX)(?:[+-](\d+))?$/.exec(name) ?? [];
  if (end === undefined) return quote(name);
  return String(end === 'MIN' ? 34 + Number(distance) : 64 - Number(distance));
}

/** `script` gives a program a terminal, and hands on how it ended. */
export function inTerminal(command: readonly string[]): readonly [string, ...string[]] {
  return ['script', '-qefc', `exec ${quoteAll(command)}`, '/dev/null'];
}
