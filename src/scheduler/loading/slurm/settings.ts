import { invalid } from '../../jobs/policies/parameters.ts';

/** The values with which a setting is turned off. */
const off = /^(?:0(?: min| sec)?|00:00:00|no|off|all|up|cluster|(?:\w+\/)?none)$/i;
const unset = /^(?:|-1|\(null\)|n\/a|unlimited|infinite)$/i;

/** Named values from one of Slurm's files. It tracks which were read. Names ignore case and spaces. */
export class Settings {
  readonly #unread = new Map<string, readonly [name: string, value: string]>();
  readonly #notModelled: string[] = [];

  /** A later value replaces an earlier one. */
  constructor(pairs: Iterable<readonly [string, string]>) {
    for (const pair of pairs) this.#unread.set(keyOf(pair[0]), pair);
  }

  /** The names that have not been read. */
  get names(): string[] {
    return Array.from(this.#unread.values(), ([name]) => name);
  }

  /** The settings that have an effect in Slurm, and were not read. */
  get unused(): string[] {
    const active = [...this.#unread.values()].filter(([, value]) => !off.test(value) && !unset.test(value));
    return [...this.#notModelled, ...active.map(([name]) => name)];
  }

  /** Reads the first of the alternatives that has a value. @throws Error if sacctmgr has truncated it */
  text(...names: string[]): string | undefined {
    const values = names.map((name) => this.#unread.get(keyOf(name))?.[1] ?? '');
    for (const name of names) this.#unread.delete(keyOf(name));
    const value = values.find((each) => !unset.test(each));
    if (value?.endsWith('+'))
      throw new Error(`${names[0]} "${value}" is cut short: run sacctmgr with --parsable2`);
    return value;
  }

  number(name: string, text = this.text(name)): number | undefined {
    if (text === undefined) return undefined;
    if (!/^\d+(\.\d*)?$/.test(text)) throw invalid(name, text, 'a number, at least 0');
    return Number(text);
  }

  isOn(name: string): boolean {
    const text = this.text(name) ?? 'no';
    if (!/^(?:yes|true|1|no|false|0)$/i.test(text)) throw invalid(name, text, 'YES or NO');
    return /^[yt1]/i.test(text);
  }

  seconds(name: string): number | undefined {
    const text = this.text(name);
    if (text === undefined) return undefined;
    const [, days, clock] = /^(?:(\d+)-)?(\d+(?::\d+){0,2})$/.exec(text) ?? [];
    if (clock === undefined) throw invalid(name, text, 'minutes, or a time such as 7-0 or 12:00:00');
    const parts = clock.split(':').map(Number);
    const [hours = 0, minutes = 0, seconds = 0] =
      days === undefined && parts.length < 3 ? [0, ...parts] : parts;
    return ((Number(days ?? 0) * 24 + hours) * 60 + minutes) * 60 + seconds;
  }

  /** Reads a list in upper case. Its items count as unused unless they match `modelled`. */
  flags(name: string, modelled: RegExp): string[] {
    const items = this.text(name)?.split(',') ?? [];
    for (const item of items)
      if (item !== '' && !modelled.test(item)) this.#notModelled.push(`${name}=${item}`);
    return items.map((item) => item.toUpperCase());
  }
}

export const keyOf = (name: string): string => name.replaceAll(' ', '').toLowerCase();

export function describeUnused(all: readonly Settings[], irrelevant: RegExp): string[] {
  const names = new Set(all.flatMap(({ unused }) => unused).filter((name) => !irrelevant.test(name)));
  return names.size === 0 ? [] : [`settings that are not modelled: ${[...names].join(', ')}`];
}
