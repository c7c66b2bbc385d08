/** The types of value that a setting can have. A group that needs another type defines it in its own file. */

import { resolve } from 'node:path';

import { parseDurationMillis } from '../../base/duration.ts';
import { parseIp } from '../../base/ip.ts';
import { describeTime, parseInteger, parseTime, type TimeRange } from '../../host/options.ts';

export interface ValueType<T> {
  /** The name of the value in the help, such as `port` in `--port <port>`. */
  readonly placeholder: string;
  /** The allowed values. Completes the message `invalid --flag "text": expected ...`. */
  readonly expected: string;
  /** Returns undefined if `text` is invalid. May instead throw a UserError that has a more precise reason. */
  parse(text: string): T | undefined;
  /** Makes the paths in `text` absolute. `directory` is that of the configuration file, or the working directory. */
  resolvePaths?(text: string, directory: string): string;
  readonly choices?: readonly string[];
  /** Keeps the value out of errors and systemd units. */
  readonly isSecret?: boolean;
}

/** Any text that is not empty. */
export function text(placeholder: string): ValueType<string> {
  return { placeholder, expected: 'a value that is not empty', parse: (value) => value || undefined };
}

/** Text that must not be printed, such as a password. */
export function secret(placeholder: string): ValueType<string> {
  return { ...text(placeholder), isSecret: true };
}

/** A path. The parsed value is absolute. */
export function path(placeholder: 'file' | 'dir' | 'path'): ValueType<string> {
  return {
    placeholder,
    expected: 'a path',
    parse: (value) => (value === '' || value.includes('\0') ? undefined : value),
    resolvePaths: (value, directory) => (value === '' ? value : resolve(directory, value)),
  };
}

export function choice<const T extends string>(placeholder: string, choices: readonly T[]): ValueType<T> {
  return {
    placeholder,
    choices,
    expected: `one of ${choices.join(', ')}`,
    parse: (value) => choices.find((each) => each.toLowerCase() === value.toLowerCase()),
  };
}

export function integer(min: number, max: number, placeholder = 'n'): ValueType<number> {
  return {
    placeholder,
    expected: `an integer from ${min} to ${max}`,
    parse: (value) => parseInteger(value, min, max),
  };
}

/** A bare number or a duration. The parsed value is in the unit of the range. */
export function time(...range: TimeRange): ValueType<number> {
  return { placeholder: 'time', expected: describeTime(range), parse: (value) => parseTime(value, range) };
}

export const port = integer(1, 65_535, 'port');

export const boolean: ValueType<boolean> = {
  placeholder: 'bool',
  expected: 'true or false',
  parse(value) {
    if (/^(true|yes|on|1)$/i.test(value)) return true;
    return /^(false|no|off|0)$/i.test(value) ? false : undefined;
  },
};

/** A Go duration. The parsed value is in milliseconds. */
export const duration: ValueType<number> = {
  placeholder: 'duration',
  expected: 'a duration such as 500ms, 20s, 10m or 1h30m',
  parse(value) {
    const millis = parseDurationMillis(value);
    return millis !== undefined && millis >= 0 ? millis : undefined;
  },
};

export const ipAddress: ValueType<string> = {
  placeholder: 'ip',
  expected: 'an IP address such as 10.0.0.1',
  parse: (value) => (parseIp(value) === undefined ? undefined : value),
};
