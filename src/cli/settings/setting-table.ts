import { Option, type Command } from 'commander';

import { suggestion } from '../../base/nearest.ts';
import { UserError } from '../../base/user-error.ts';
import type { ConfigurationFile } from '../../host/files/configuration-file.ts';
import { usageError } from '../../host/options.ts';
import { settingsInFile } from './file-settings.ts';
import {
  camelCase,
  type GivenSettings,
  type GivenValue,
  type LoadContext,
  type Setting,
  type SettingGroup,
} from './setting.ts';

/** The intersection of the results of all groups. */
type ResultOf<Groups> = Groups extends readonly [SettingGroup<infer Result>, ...infer Rest]
  ? Result & ResultOf<Rest>
  : unknown;

/** The settings that may name the system's own resolver, programs or CA bundle. */
const publicPathSettings = /^resolv-conf$|-bin-dir$|-ca(-file)?$/;

/** All settings of one command. */
export class SettingTable<const Groups extends readonly SettingGroup[]> {
  readonly #groups: Groups;
  readonly settings: ReadonlyMap<string, Setting>;

  constructor(groups: Groups) {
    this.#groups = groups;
    this.settings = new Map(groups.flatMap(({ settings }) => Object.entries(settings)));
  }

  /** The keys that the configuration file may have. */
  get keys(): readonly string[] {
    return [...this.settings].flatMap(([name, { aliases = [] }]) => [name, ...aliases]);
  }

  /** Adds a flag for each setting. Returns a function that returns the flags of the parsed command line. */
  addTo(command: Command): () => GivenSettings {
    const given = new Map<string, GivenValue[]>();
    for (const { title, settings } of this.#groups) {
      for (const [name, setting] of Object.entries(settings)) {
        for (const flag of [name, ...(setting.aliases ?? [])]) {
          command.addOption(
            optionOf(flag, setting)
              .helpGroup(`${title}:`)
              .hideHelp(flag !== name),
          );
          command.on(`option:${flag}`, (text: string | null) => {
            const earlier = setting.kind === 'list' ? (given.get(name) ?? []) : [];
            given.set(name, [...earlier, { text: text ?? 'true', directory: process.cwd() }]);
          });
        }
      }
    }
    return () => given;
  }

  /** Adds the file's values to the flags. A flag replaces the file's value, even if it is a list. @throws UserError */
  merge(flags: GivenSettings, file: ConfigurationFile | undefined): GivenSettings {
    const inFlags = this.#forward(flags);
    const inFile = file === undefined ? [] : this.#forward(settingsInFile(file, this.settings));
    const given = new Map([...inFile, ...inFlags]);
    for (const [name, { excludes = [] }] of this.settings) {
      for (const other of excludes.filter((each) => given.has(name) && given.has(each))) {
        if (inFlags.has(name) === inFlags.has(other)) {
          const { location } = given.get(other)![0]!;
          throw usageError(
            location === undefined
              ? `--${name} and --${other} are mutually exclusive: remove one of them`
              : `${location}: ${name} and ${other} are mutually exclusive: remove one of them`,
          );
        }
        given.delete(inFlags.has(name) ? other : name);
      }
    }
    const included = [...given].flatMap(([name, values]) => {
      const setting = this.settings.get(name)!;
      return [...(setting.includes?.(absoluteText(setting, values.at(-1)!), this.settings) ?? [])];
    });
    return new Map([...included, ...given]);
  }

  /** Replaces the settings that have `forwards` with the settings that they set. */
  #forward(given: GivenSettings): GivenSettings {
    const result = new Map(given);
    for (const [name, values] of given) {
      const { forwards } = this.settings.get(name)!;
      if (forwards === undefined) continue;
      result.delete(name);
      for (const value of values) {
        const [, key = '', text = 'true'] = /^(?:--)?([\w-]*)(?:=(.*)$)?/s.exec(value.text)!;
        if (!Object.hasOwn(forwards, key) || !/^[\w-]*(=|$)/.test(value.text)) {
          const names = Object.keys(forwards);
          throw usageError(
            `${subjectOf(name, value)} "${key}": expected NAME=VALUE, where NAME is one of ${names.join(', ')}${names.includes(key) ? '' : suggestion(key, names) || '; drydock has no other, so remove it'}`,
          );
        }
        const target = forwards[key]!;
        const earlier = result.get(target)?.[0]?.location;
        if (earlier !== undefined && this.settings.get(target)!.kind !== 'list')
          throw usageError(`${value.location}: ${target} is already set at ${earlier}: remove one of them`);
        result.set(target, [...(result.get(target) ?? []), { ...value, key, text }]);
      }
    }
    return result;
  }

  /** Parses and validates all settings, and reads the files that they refer to. @throws UserError */
  async load(given: GivenSettings, warn: LoadContext['warn'] = () => {}): Promise<ResultOf<Groups>> {
    const sourceOf: LoadContext['sourceOf'] = (name) => {
      const value = given.get(name)?.[0];
      return value && (value.location === undefined ? 'flag' : 'file');
    };
    // Parse every value first, so that a simple mistake is reported before any policy code runs.
    const parsed = this.#groups.map((group) => ({ group, values: parseGroup(group, given) }));
    const result = {};
    for (const { group, values } of parsed) {
      Object.assign(
        result,
        await withLocation(given, () => asUsage(async () => group.load(values, { sourceOf, warn }))),
      );
    }
    return result as ResultOf<Groups>;
  }

  /** Returns the values as text that means the same in any file and any working directory. */
  valuesOf(given: GivenSettings): Readonly<Record<string, readonly string[]>> {
    return Object.fromEntries(
      [...given].map(([name, values]) => {
        const setting = this.settings.get(name)!;
        return [name, itemsOf(setting, values).map((item) => absoluteText(setting, item))];
      }),
    );
  }

  /** Returns the absolute paths that `given` names. */
  pathsOf(given: GivenSettings): readonly string[] {
    return Object.entries(this.valuesOf(given))
      .flatMap(([name, texts]) => (this.settings.get(name)!.type.resolvePaths === undefined ? [] : texts))
      .filter((text) => text.startsWith('/'));
  }

  /** Like `pathsOf`, but without the paths that pods need too. */
  privatePaths(given: GivenSettings): readonly string[] {
    return this.pathsOf(new Map([...given].filter(([name]) => !publicPathSettings.test(name))));
  }

  /**
   * Returns the arguments that repeat `flags` at a later start and in any working directory.
   *
   * @throws UserError for a secret, because all users can read a systemd unit
   */
  unitArguments(flags: GivenSettings): readonly string[] {
    return [...this.#forward(flags)].flatMap(([name, values]) => {
      const setting = this.settings.get(name)!;
      if (setting.isFirstStartOnly === true) return [];
      if (setting.type.isSecret === true) {
        throw usageError(
          `--${name} cannot be used with --systemd, because all users can read the unit: set ${name} in the configuration file`,
        );
      }
      return itemsOf(setting, values).flatMap((item) => {
        const text = absoluteText(setting, item);
        if (setting.kind !== 'toggle') return [`--${name}`, text];
        return text === 'true' ? `--${name}` : `--${name}=${text}`;
      });
    });
  }
}

/** Runs `action`. If its error names a flag that the configuration file has set, adds the file and the line. */
export async function withLocation<T>(given: GivenSettings, action: () => Promise<T>): Promise<T> {
  try {
    return await action();
  } catch (error) {
    if (!(error instanceof UserError)) throw error;
    const location = [...error.message.matchAll(/(?<![\w-])--([a-z][a-z0-9-]*)/g)]
      .map(([, name]) => given.get(name!)?.[0]?.location)
      .find((each) => each !== undefined);
    if (location === undefined) throw error;
    throw new UserError(`${location}: ${error.message}`, { exitCode: error.exitCode, cause: error });
  }
}

/** The readers that groups reuse report some invalid files with exit code 1. An invalid setting always has 2. */
async function asUsage<T>(action: () => Promise<T>): Promise<T> {
  try {
    return await action();
  } catch (error) {
    throw error instanceof UserError ? new UserError(error.message, { exitCode: 2, cause: error }) : error;
  }
}

function optionOf(flag: string, { kind, type, help, defaultText, aliases = [] }: Setting): Option {
  const notes = [
    ...(type.choices === undefined ? [] : [`choices: ${type.choices.join(', ')}`]),
    ...(defaultText === undefined ? [] : [`default: ${defaultText}`]),
    ...(kind === 'list' ? ['repeatable'] : []),
    ...aliases.map((alias) => `alias: --${alias}`),
  ];
  return new Option(
    `--${flag} ${kind === 'toggle' ? '[bool]' : `<${type.placeholder}>`}`,
    notes.length === 0 ? help : `${help} (${notes.join('; ')})`,
  );
}

function parseGroup({ settings }: SettingGroup, given: GivenSettings): object {
  const entries = Object.entries(settings).map(([name, setting]) => {
    const { defaultText } = setting;
    const values =
      given.get(name) ?? (defaultText === undefined ? [] : [{ text: defaultText, directory: '/' }]);
    const items = itemsOf(setting, values).map((item) => parseItem(name, setting, item));
    return [camelCase(name), setting.valueOf(items)] as const;
  });
  return Object.fromEntries(entries.filter(([, value]) => value !== undefined));
}

function itemsOf({ kind, keepsCommas }: Setting, values: readonly GivenValue[]): readonly GivenValue[] {
  if (kind !== 'list' || keepsCommas === true) return values;
  return values
    .flatMap((value) => value.text.split(',').map((text) => ({ ...value, text: text.trim() })))
    .filter(({ text }) => text !== '');
}

function absoluteText({ type }: Setting, { text, directory }: GivenValue): string {
  return type.resolvePaths?.(text, directory) ?? text;
}

function parseItem(name: string, setting: Setting, item: GivenValue): unknown {
  const { type } = setting;
  let reason: string;
  try {
    const value = type.parse(absoluteText(setting, item));
    if (value !== undefined) return value;
    reason = `expected ${type.expected}${suggestion(item.text, type.choices ?? [])}`;
  } catch (error) {
    if (!(error instanceof UserError)) throw error;
    reason = error.message;
  }
  const quoted = type.isSecret === true ? '' : ` ${JSON.stringify(item.text)}`;
  throw usageError(`${subjectOf(name, item)}${quoted}: ${reason}`);
}

function subjectOf(name: string, { location, key = name }: GivenValue): string {
  return location === undefined ? `invalid --${name}` : `${location}: invalid ${key}`;
}
