/**
 * The flags of a command that stands for another program: `drydock etcd` has etcd's, `drydock apiserver` kube-apiserver's.
 * Each is one of three:
 *
 *   - it works;
 *   - `moot`: there is nothing here that it could change. It is taken, and said so in a warning when it was given;
 *   - `refused`: whoever gives it counts on something that is not there. It ends the start, with a reason and what to do instead.
 *
 * None is silently dropped.
 */
export type FlagKind = 'text' | 'switch' | 'duration' | 'count' | 'list';

export interface Flag<Name extends string = string> {
  readonly name: Name;
  readonly kind: FlagKind;
  readonly help: string;
  readonly default?: string | boolean;
  readonly choices?: readonly string[];
  /** A former name, still understood. */
  readonly also?: string;
  /** Why it changes nothing. */
  readonly moot?: string;
  /** Why it is not taken. */
  readonly refused?: string;
  /** The values for which `moot` or `refused` is said; absent: all. A switch's are `true` and `false`. */
  readonly unless?: string;
}

type More = Pick<Flag, 'choices' | 'also' | 'moot' | 'refused' | 'unless'>;

export function text<Name extends string>(
  name: Name,
  byDefault: string | undefined,
  help: string,
  more: More = {},
): Flag<Name> {
  return { name, kind: 'text', help, ...(byDefault !== undefined && { default: byDefault }), ...more };
}

export function toggle<Name extends string>(
  name: Name,
  byDefault: boolean,
  help: string,
  more: More = {},
): Flag<Name> {
  return { name, kind: 'switch', default: byDefault, help, ...more };
}

export function duration<Name extends string>(
  name: Name,
  byDefault: string | undefined,
  help: string,
  more: More = {},
): Flag<Name> {
  return { name, kind: 'duration', help, ...(byDefault !== undefined && { default: byDefault }), ...more };
}

export function count<Name extends string>(
  name: Name,
  byDefault: string | undefined,
  help: string,
  more: More = {},
): Flag<Name> {
  return { name, kind: 'count', help, ...(byDefault !== undefined && { default: byDefault }), ...more };
}

/** Values by commas; given again it adds to them. */
export function list<Name extends string>(
  name: Name,
  byDefault: string | undefined,
  help: string,
  more: More = {},
): Flag<Name> {
  return { name, kind: 'list', help, ...(byDefault !== undefined && { default: byDefault }), ...more };
}
