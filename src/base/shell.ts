/** Quotes a word so that a shell takes it literally. */
export function quote(word: string): string {
  return /^[\w./:=,+@%-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`;
}

export function quoteAll(words: readonly string[]): string {
  return words.map(quote).join(' ');
}

/** Returns a script that first sets these shell variables. */
export function withVariables(variables: Readonly<Record<string, string | number>>, script: string): string {
  const assignments = Object.entries(variables).map(([name, value]) => `${name}=${quote(String(value))}`);
  return `${assignments.join(' ')}\n${script}`;
}

/**
 * Converts `SIGTERM`, `TERM`, `15` or `SIGRTMIN+3` to an argument of `kill -s`. Real-time signals become
 * numbers, because shells do not accept their names.
 */
export function signalWord(signal: string): string {
  const name = signalNameOf(signal);
  return name === signal.toUpperCase().replace(/^SIG/, '') ? quote(name) : name;
}

/** Like `signalWord`, without the quotes for a shell. */
export function signalNameOf(signal: string): string {
  const name = signal.toUpperCase().replace(/^SIG/, '');
  const [, end, distance = '0'] = /^RT(MIN|MAX)(?:[+-](\d+))?$/.exec(name) ?? [];
  if (end === undefined) return name;
  return String(end === 'MIN' ? 34 + Number(distance) : 64 - Number(distance));
}

/** Wraps a command in script(1), which allocates a terminal and passes on the exit code. */
export function inTerminal(command: readonly string[]): readonly [string, ...string[]] {
  return ['script', '-qefc', `exec ${quoteAll(command)}`, '/dev/null'];
}
