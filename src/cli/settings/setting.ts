/**
 * src/cli/settings declares the settings of `drydock server` and `drydock agent`. One entry defines a flag, its
 * key in the configuration file, its allowed values and its help. To add a setting, add an entry to a file in
 * groups/, and list a new group in server-table.ts or tables.ts.
 */

import { boolean, type ValueType } from './value-types.ts';

interface SettingExtras {
  /** Other names of the flag and the key, such as those of k3s. */
  readonly aliases?: readonly string[];
  /** Set if the data directory records the value at the first start, so that a systemd unit does not need it. */
  readonly isFirstStartOnly?: boolean;
  /** Alternatives to this setting. Only one may be set, and a flag overrides its alternatives in the file. */
  readonly excludes?: readonly string[];
  /** Reads other `settings` from the file that this one names. They have the lowest precedence. */
  readonly includes?: (path: string, settings: ReadonlyMap<string, Setting>) => GivenSettings;
}

/** A setting whose value has the type `V`. */
export interface Setting<V = unknown> extends SettingExtras {
  readonly kind: 'single' | 'list' | 'toggle';
  readonly type: ValueType<unknown>;
  readonly help: string;
  /** The default, as a user would write it. */
  readonly defaultText?: string;
  /** Set for a list whose items may contain commas. Other lists also accept comma-separated items. */
  readonly keepsCommas?: boolean;
  /** Lets the file give a list as a mapping. Each key and value are joined with this text. */
  readonly pairSeparator?: string;
  /** Makes a list of `NAME=VALUE` set other settings, as k3s's `kubelet-arg` does. Maps each NAME to its setting. */
  readonly forwards?: Readonly<Record<string, string>>;
  /** Returns the setting's value, given the parsed values that the user or the default supplied. */
  valueOf(items: readonly unknown[]): V;
}

/** A setting that is absent from the values unless it is set. */
export function optional<T>(
  type: ValueType<T>,
  help: string,
  extras: SettingExtras = {},
): Setting<T | undefined> {
  return { kind: 'single', type, help, ...extras, valueOf: (items) => items.at(-1) as T | undefined };
}

export function withDefault<T>(
  type: ValueType<T>,
  defaultText: string,
  help: string,
  extras: SettingExtras = {},
): Setting<T> {
  return { kind: 'single', type, help, defaultText, ...extras, valueOf: (items) => items.at(-1) as T };
}

/** A repeatable flag. In the file, it is a list or a single value. It is empty by default. */
export function list<T>(
  type: ValueType<T>,
  help: string,
  extras: SettingExtras & Pick<Setting, 'keepsCommas' | 'pairSeparator' | 'forwards'> = {},
): Setting<readonly T[]> {
  return { kind: 'list', type, help, ...extras, valueOf: (items) => items as readonly T[] };
}

/** A flag that needs no value. It is false by default, and `--flag=false` overrides the file. */
export function toggle(help: string, extras: SettingExtras = {}): Setting<boolean> {
  return { kind: 'toggle', type: boolean, help, ...extras, valueOf: (items) => items.at(-1) === true };
}

/** A flag that needs no value, and is absent from the values unless it is set. */
export function optionalToggle(help: string, extras: SettingExtras = {}): Setting<boolean | undefined> {
  return { ...optional(boolean, help, extras), kind: 'toggle' };
}

/** One value as the user wrote it. */
export interface GivenValue {
  readonly text: string;
  /** The directory that its paths are relative to. */
  readonly directory: string;
  /** `FILE:LINE`, if it comes from the configuration file. */
  readonly location?: string;
  /** The key that the file uses, which may be an alias. */
  readonly key?: string;
}

/** The values that the user supplied, by the name of the setting. */
export type GivenSettings = ReadonlyMap<string, readonly GivenValue[]>;

export interface LoadContext {
  /** Returns where the setting was set, or undefined if it has its default. */
  readonly sourceOf: (name: string) => 'flag' | 'file' | undefined;
  /** Reports a setting that is accepted, but has no effect. */
  readonly warn: (warning: string) => void;
}

type Settings = Readonly<Record<string, Setting>>;
type CamelCase<Name> = Name extends `${infer Head}-${infer Tail}`
  ? `${Head}${Capitalize<CamelCase<Tail>>}`
  : Name & string;
type ValueOf<S extends Setting> = ReturnType<S['valueOf']>;

/** The parsed values of settings. The setting `tls-san` becomes the field `tlsSan`. */
type Values<S extends Settings> = {
  readonly [K in keyof S as undefined extends ValueOf<S[K]> ? never : CamelCase<K>]: ValueOf<S[K]>;
} & {
  readonly [K in keyof S as undefined extends ValueOf<S[K]> ? CamelCase<K> : never]?: Exclude<
    ValueOf<S[K]>,
    undefined
  >;
};

/** Related settings, which contribute the fields `Result` to the settings of a command. */
export interface SettingGroup<Result = unknown> {
  /** The heading of the group in the help. Groups may share one. */
  readonly title: string;
  readonly settings: Settings;
  load(values: object, context: LoadContext): Result | Promise<Result>;
}

/**
 * Declares a group. `settings` is keyed by the names of the flags.
 *
 * Without `load`, the command receives the parsed values. With it, the command receives its result instead. `load`
 * checks combinations of settings and reads the files that they refer to. It runs before the command changes
 * anything, and for `--check-config`, so it must not write or listen. If it throws a UserError that names a
 * `--flag` which the configuration file has set, the error is reported with that file and line.
 */
export function group<S extends Settings, Result extends object = Values<S>>(
  title: string,
  settings: S,
  load?: (values: Values<S>, context: LoadContext) => Result | Promise<Result>,
): SettingGroup<Result> {
  return { title, settings, load: load ?? ((values) => values as Result) } as SettingGroup<Result>;
}

export function camelCase(name: string): string {
  return name.replaceAll(/-(.)/g, (_, letter: string) => letter.toUpperCase());
}
