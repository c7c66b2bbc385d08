import { Option, type Command } from 'commander';

import type { Flag } from './flag.ts';
import { usageError } from '../../host/options.ts';
import { readTextFile } from '../../host/files/input-file.ts';
import { camelCase } from '../settings/setting.ts';
import { duration } from '../settings/value-types.ts';

export interface FlagGroup<Name extends string> {
  /** Heading of the group in the help. */
  readonly title: string;
  readonly flags: readonly Flag<Name>[];
}

export type FlagValues<Name extends string> = Readonly<Record<Name, string | boolean | undefined>>;
export type ExplicitFlags<Name extends string> = Map<Name, string | boolean>;

/** The flags that a command shares with an upstream program, with the same names, defaults and syntax. */
export class FlagSet<Name extends string> {
  readonly #groups: readonly FlagGroup<Name>[];
  readonly #flags: readonly Flag<Name>[];
  readonly #byName: ReadonlyMap<string, Flag<Name>>;
  readonly #variableOf: ((name: string) => string) | undefined;

  /** `variableOf` maps a flag name to the environment variable that also sets it. */
  constructor(groups: readonly FlagGroup<Name>[], variableOf?: (name: string) => string) {
    this.#groups = groups;
    this.#flags = groups.flatMap(({ flags }) => flags);
    this.#byName = new Map(
      this.#flags.flatMap((flag) => [
        [flag.name, flag] as const,
        ...(flag.alias === undefined ? [] : [[flag.alias, flag] as const]),
      ]),
    );
    this.#variableOf = variableOf;
  }

  /** All flag names, including aliases. */
  get names(): readonly string[] {
    return [...this.#byName.keys()];
  }

  find(name: string): Flag<Name> | undefined {
    return this.#byName.get(name);
  }

  addTo(command: Command): void {
    for (const { title, flags } of this.#groups) {
      for (const flag of flags) {
        for (const name of flag.alias === undefined ? [flag.name] : [flag.name, flag.alias]) {
          command.addOption(this.#option(flag, name).helpGroup(title));
        }
      }
    }
  }

  #option(flag: Flag<Name>, name: string): Option {
    const placeholder = flag.kind === 'switch' ? ' [bool]' : ` <${flag.kind}>`;
    const option = new Option(`--${name}${placeholder}`, helpOf(flag));
    if (this.#variableOf !== undefined) option.env(this.#variableOf(name));
    if (flag.choices !== undefined) option.choices([...flag.choices]);
    if (flag.kind === 'list') {
      const parts: string[] = [];
      option.argParser((value: string) => {
        parts.push(value);
        return parts.join(',');
      });
    }
    if (name === flag.name && flag.default !== undefined) option.default(flag.default);
    // Aliases and ignored or unsupported flags are parsed, but hidden from the help.
    if (name !== flag.name || flag.ignored !== undefined || flag.unsupported !== undefined) option.hideHelp();
    return option;
  }

  /** Returns the flags set on the command line or in the environment, keyed by their canonical names. */
  explicitFlags(command: Command): ExplicitFlags<Name> {
    const explicit: ExplicitFlags<Name> = new Map();
    for (const { name, alias } of this.#flags) {
      for (const each of alias === undefined ? [name] : [alias, name]) {
        const source = command.getOptionValueSource(camelCase(each));
        if (source === undefined || source === 'default') continue;
        explicit.set(name, command.getOptionValue(camelCase(each)) as string | boolean);
      }
    }
    return explicit;
  }

  /**
   * Returns the value of every flag, with defaults applied. Calls `warn` for each flag that is set but has no
   * effect.
   *
   * @throws UserError if a flag is invalid or unsupported
   */
  values(explicit: ExplicitFlags<Name>, warn: (warning: string) => void): FlagValues<Name> {
    const values: Record<string, string | boolean | undefined> = {};
    for (const flag of this.#flags) {
      const value = explicit.get(flag.name) ?? flag.default;
      values[flag.name] =
        flag.kind === 'switch' ? switchValue(flag.name, value) : (value as string | undefined);
      if (!explicit.has(flag.name) || String(values[flag.name]) === flag.acceptedValue) continue;
      if (flag.unsupported !== undefined)
        throw usageError(`--${flag.name} ${String(value)}: ${flag.unsupported}`);
      if (flag.ignored !== undefined) warn(`--${flag.name} has no effect: ${flag.ignored}`);
    }
    return values as FlagValues<Name>;
  }
}

function helpOf({ help, ignored, unsupported }: Flag): string {
  const reason = unsupported ?? ignored;
  return reason === undefined
    ? help
    : `${help} (${unsupported === undefined ? 'no effect' : 'unsupported'}: ${reason})`;
}

export function switchValue(name: string, value: unknown): boolean {
  if (value === undefined || typeof value === 'boolean') return value === true;
  // The spellings of Go's strconv.ParseBool.
  if (/^(1|t|T|true|True|TRUE)$/.test(String(value))) return true;
  if (/^(0|f|F|false|False|FALSE)$/.test(String(value))) return false;
  throw usageError(`invalid --${name} "${String(value)}": expected true or false`);
}

/** Splits a comma-separated value, dropping whitespace and empty items. */
export function listValue(value: string | boolean | undefined): readonly string[] {
  return String(value ?? '')
    .split(',')
    .map((part) => part.trim())
    .filter((part) => part !== '');
}

/** Parses a Go duration such as 10m, 1h30m or 500ms into milliseconds. */
export function durationMillis(flag: string, text: string): number {
  // Go rejects '' and '00', but these flags have always accepted them as zero.
  const millis = /^0*$/.test(text) ? 0 : duration.parse(text);
  if (millis !== undefined) return millis;
  throw usageError(`invalid --${flag} "${text}": expected ${duration.expected}`);
}

/** Reads the file that a flag specifies. Returns undefined if the flag is not set. @throws UserError */
export function readFlagFile<Name extends string>(flags: FlagValues<Name>, flag: Name): string | undefined {
  return flags[flag] === undefined ? undefined : readTextFile(flag, String(flags[flag]));
}
