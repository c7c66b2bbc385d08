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
export type FlagKind = 'text' | 'switch' | 'duration' | 'time' | 'count' | 'list';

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

/** Returns the function that defines flags of one kind. */
function flagsOfKind<Default extends Flag['default'] = string | undefined>(kind: FlagKind) {
  return <Name extends string>(
    name: Name,
    value: Default,
    help: string,
    extras?: FlagExtras,
  ): Flag<Name> => ({ name, kind, help, ...(value !== undefined && { default: value }), ...extras });
}

export const text = flagsOfKind('text');
export const toggle = flagsOfKind<boolean>('switch');
export const duration = flagsOfKind('duration');
/** Defines a flag that is a bare number upstream, and here also accepts a duration. */
export const time = flagsOfKind('time');
export const count = flagsOfKind('count');
/** Defines a flag with comma-separated values. Repeating the flag appends to the list. */
export const list = flagsOfKind('list');
