/** What a command would do, as far as its text shows. */
export interface CommandOutcome {
  /** The time that it sleeps. Infinity if it never ends. */
  readonly millis: number;
  readonly exitCode: number;
}

const unitMillis: Readonly<Record<string, number>> = { '': 1000, s: 1000, m: 60e3, h: 3600e3, d: 86_400e3 };
const shells = /^(?:ba|a|da|z)?sh$/;
/** Statements after which it is unknown which others run. */
const branching = /^(?:if|while|until|for|case|function|test|\[\[?)(?:\s|$)|\|\||\(\)|<</;
const endless = /^(?:while (?:true|:)|tail -f \S+|sleep inf(?:inity)?)$/;
/** Statements that certainly succeed. */
const harmless = /^(?:echo|printf|date|set|true|:)(?:\s|$)/;

/**
 * Reads the `sleep`, `exit` and `false` of a command or of its `sh -c` script, up to the first branch or loop.
 * Every other statement succeeds at once.
 */
export function commandOutcome(
  command: readonly string[],
  environment: Readonly<Record<string, string>>,
): CommandOutcome {
  const statements = statementsOf(command, environment);
  let millis = 0;
  let isCertain = true;
  for (const [i, statement] of statements.entries()) {
    const leavesLoop = (): boolean => statements.slice(i).some((later) => /\b(?:break|exit)\b/.test(later));
    if (endless.test(statement) && !leavesLoop()) return { millis: Infinity, exitCode: 0 };
    if (branching.test(statement)) break;
    const [, amount, unit = ''] = /^sleep (\d+(?:\.\d+)?)([smhd]?)$/.exec(statement) ?? [];
    const [, code] = /^exit (\d+)$/.exec(statement) ?? [];
    if (amount !== undefined) millis += Number(amount) * unitMillis[unit]!;
    else if (code !== undefined) return { millis, exitCode: isCertain ? Number(code) % 256 : 0 };
    else if (statement === 'false' && i === statements.length - 1 && isCertain)
      return { millis, exitCode: 1 };
    else if (!harmless.test(statement)) isCertain = false;
  }
  return { millis, exitCode: 0 };
}

/** Reports whether `commandOutcome` knows what every statement of a command does. */
export function isFollowed(command: readonly string[]): boolean {
  const isKnown = (statement: string): boolean =>
    [endless, harmless, /^(?:(?:do )?sleep [\d.]+[smhd]?|exit \d+|false|done)$/].some((one) =>
      one.test(statement),
    );
  const statements = statementsOf(command, {});
  return statements.length > 0 && statements.every((one) => isKnown(one) && !/[|>]/.test(one));
}

/** Returns the name of a program without its directory. */
export function programName(path: string): string {
  return path.slice(path.lastIndexOf('/') + 1);
}

function statementsOf(
  [program = '', ...args]: readonly string[],
  environment: Readonly<Record<string, string>>,
): readonly string[] {
  if (!shells.test(programName(program))) return [[programName(program), ...args].join(' ')];
  const flag = args.findIndex((arg) => /^-[a-z]*c[a-z]*$/.test(arg));
  const script = flag < 0 ? '' : (args.slice(flag + 1).find((arg) => !arg.startsWith('-')) ?? '');
  return script
    .replaceAll(/"?\$\{?(\w+)\}?"?/g, (text, name: string) =>
      Object.hasOwn(environment, name) ? environment[name]! : text,
    )
    .split(/;|&&|\n/)
    .map((statement) =>
      statement
        .trim()
        .replaceAll(/\s+/g, ' ')
        .replace(/^(?:exec )?(?:(?:\/usr)?\/bin\/)?/, ''),
    )
    .filter((statement) => statement !== '' && !statement.startsWith('#'));
}
