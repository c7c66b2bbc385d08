import { isMap, mapOf, textOf } from '../../../src/api/formats/json.ts';
import type { YamlPath } from '../../../src/api/yaml/node.ts';
import { parseDurationMillis } from '../../../src/base/duration.ts';
import { suggestion } from '../../../src/base/nearest.ts';
import { formatPath } from '../fields.ts';

export class FieldError extends Error {
  readonly path: YamlPath;

  constructor(path: YamlPath, message: string) {
    super(message);
    this.path = path;
  }
}

/** A field of an experiment. Each method that reads it throws a FieldError if it has another type. */
export class ExperimentField {
  readonly value: unknown;
  readonly #path: YamlPath;

  constructor(value: unknown, path: YamlPath) {
    this.value = value ?? undefined;
    this.#path = path;
  }

  field(key: string): ExperimentField {
    return new ExperimentField(mapOf(this.value)[key], [...this.#path, key]);
  }

  optional(key: string): ExperimentField | undefined {
    const field = this.field(key);
    return field.value === undefined || field.value === '' ? undefined : field;
  }

  reject(expected: string): never {
    throw new FieldError(
      this.#path,
      `${this.value === undefined ? 'missing' : 'invalid'} ${formatPath(this.#path)}: expected ${expected}`,
    );
  }

  keys(known?: readonly string[]): readonly string[] {
    const keys = isMap(this.value) ? Object.keys(this.value) : this.reject('a map');
    const unknown = keys.find((key) => known?.includes(key) === false);
    if (unknown === undefined) return keys;
    const path = [...this.#path, unknown];
    throw new FieldError(
      path,
      `unsupported field ${formatPath(path)}${suggestion(unknown, known!) || '; remove it'}`,
    );
  }

  items(): readonly ExperimentField[] {
    const items: unknown[] = Array.isArray(this.value) ? this.value : this.reject('a list');
    return items.map((item, i) => new ExperimentField(item, [...this.#path, i]));
  }

  text(): string {
    return typeof this.value === 'string' ? this.value : this.reject('text, in quotes if necessary');
  }

  texts(): readonly string[] {
    return this.items().map((item) => item.text());
  }

  oneOf<const T extends string>(words: readonly T[]): T {
    return words.find((word) => word === this.value) ?? this.reject(`one of ${words.join(', ')}`);
  }

  /** Also accepts a number in quotes, which is how Chaos Mesh writes most of them. */
  number(least: number, most: number): number {
    const number = /^[\d.]+$/.test(String(this.value)) ? Number(this.value) : Number.NaN;
    return number >= least && number <= most ? number : this.reject(`a number from ${least} to ${most}`);
  }

  millis(): number {
    const millis = parseDurationMillis(textOf(this.value)) ?? -1;
    return millis >= 0 ? millis : this.reject('a duration such as 100ms or 1m30s');
  }

  /** As in tc, `bps` means bytes per second. */
  bytesPerSecond(): number {
    const [, amount, prefix, unit] =
      /^(\d+) ?([kmgt]?)(bps|bit)$/.exec(textOf(this.value).toLowerCase()) ?? [];
    const rate = (Number(amount) * 1000 ** ' kmgt'.indexOf(prefix || ' ')) / (unit === 'bit' ? 8 : 1);
    return rate > 0 ? rate : this.reject('a rate such as 1mbps or 64kbit');
  }
}
