/**
 * src/cli/flags defines flags and converts their values to component options. This file describes one flag of
 * a command that replaces an upstream program, such as `drydock etcd` or `drydock apiserver`.
 *
 * No upstream flag is silently dropped. Each has one of three levels of support:
 *
 * - supported: it works as it does upstream.
 * - `ignored`: drydock has nothing for it to change. Setting it logs a warning.
 * - `unsupported`: the user relies on a missing feature. Startup fails with the reason and an alternative.
 */
export type FlagKind = 'text' | 'switch' | 'duration' | 'count' | 'list';

export interface Flag<Name extends string = string> {
  readonly name: Name;
  readonly kind: FlagKind;
  readonly help: string;
  readonly default?: string | boolean;
  readonly choices?: readonly string[];
  /** A former name that is still accepted. */
  readonly alias?: string;
  /** Why the flag has no effect. */
  readonly ignored?: string;
  /** Why the flag is rejected. */
  readonly unsupported?: string;
  /**
   * A value that is accepted silently despite `ignored` or `unsupported`. For a switch, 'true' or 'false'.
   */
  readonly acceptedValue?: string;
}

type FlagExtras = Pick<Flag, 'choices' | 'alias' | 'ignored' | 'unsupported' | 'acceptedValue'>;

export function text<Name extends string>(
  name: Name,
  defaultValue: string | undefined,
  help: string,
  extras: FlagExtras = {},
): Flag<Name> {
  return {
    name,
    kind: 'text',
    help,
    ...(defaultValue !== undefined && { default: defaultValue }),
    ...extras,
  };
}

export function toggle<Name extends string>(
  name: Name,
  defaultValue: boolean,
  help: string,
  extras: FlagExtras = {},
): Flag<Name> {
  return { name, kind: 'switch', default: defaultValue, help, ...extras };
}

export function duration<Name extends string>(
  name: Name,
  defaultValue: string | undefined,
  help: string,
  extras: FlagExtras = {},
): Flag<Name> {
  return {
    name,
    kind: 'duration',
    help,
    ...(defaultValue !== undefined && { default: defaultValue }),
    ...extras,
  };
}

export function count<Name extends string>(
  name: Name,
  defaultValue: string | undefined,
  help: string,
  extras: FlagExtras = {},
): Flag<Name> {
  return {
    name,
    kind: 'count',
    help,
    ...(defaultValue !== undefined && { default: defaultValue }),
    ...extras,
  };
}

/** Defines a flag with comma-separated values. Repeating the flag appends to the list. */
export function list<Name extends string>(
  name: Name,
  defaultValue: string | undefined,
  help: string,
  extras: FlagExtras = {},
): Flag<Name> {
  return {
    name,
    kind: 'list',
    help,
    ...(defaultValue !== undefined && { default: defaultValue }),
    ...extras,
  };
}
