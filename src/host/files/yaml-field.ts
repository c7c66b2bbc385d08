import { dirname, resolve } from 'node:path';

import { readDocument } from '../../api/yaml/document.ts';
import {
  isNullNode,
  lineOf,
  scalarNode,
  textOfNode,
  type YamlNode,
  type YamlPath,
} from '../../api/yaml/node.ts';
import { ValueBuilder } from '../../api/yaml/values.ts';
import { suggestion } from '../../base/nearest.ts';
import { UserError } from '../../base/user-error.ts';
import { diskError } from '../../platform/os/system-errors.ts';
import { usageError } from '../options.ts';
import { readUserText } from './input-file.ts';

const needsQuotes = 'not valid YAML (unknown alias or tag): put text that starts with * or ! in quotes';

/** Replaces messages by their code. Those for an alias and a tag quote the text, which may be a password. */
const messages: Readonly<Record<string, string>> = {
  BAD_ALIAS: needsQuotes,
  BAD_TAG: needsQuotes,
  TAG_RESOLVE_FAILED: needsQuotes,
  MULTIPLE_DOCS: 'expected one YAML document, but a second begins here',
};

/** The type of a value: a scalar, anything, a list of one shape, or a map that has no other keys than these. */
export type Shape = 'text' | 'flag' | 'any' | readonly [Shape] | { readonly [key: string]: Shape };

/**
 * A value in a YAML or JSON file that a user wrote. A missing or null value reads as empty. Every accessor
 * throws a UserError with the file, the line and the expected type, and never quotes a value, which may be secret.
 */
export class YamlField {
  readonly #file: string;
  readonly node: YamlNode;
  readonly #line: number;
  /** The key, or for an item of a list, the list's key. */
  readonly name: string;

  /** Parses a file in UTF-8 or UTF-16. `allowsDuplicates` lets the last of two equal keys win. */
  static read(path: string, { allowsDuplicates = false } = {}): YamlField {
    const text = readUserText(path, (error) => usageError(diskError(error, 'read', path).message));
    const onDuplicate = allowsDuplicates ? () => {} : undefined;
    const document = readDocument(text, 'core', { onDuplicate, rejectsUnknownTags: true });
    if (document.ok) return new YamlField(path, document.value.root);
    const { code, line, message } = document.error;
    throw usageError(`${path}:${line}: ${messages[code] ?? message}`);
  }

  /** Parses the text of a file without secrets, which a syntax error may therefore quote. */
  static parse(file: string, text: string): YamlField {
    const document = readDocument(text, 'core');
    if (document.ok) return new YamlField(file, document.value.root);
    throw usageError(`${file}:${document.error.line}: ${document.error.message}`);
  }

  constructor(file: string, node: YamlNode, line = 1, name = 'the file') {
    this.#file = file;
    this.node = node;
    this.#line = line;
    this.name = name;
  }

  get isSet(): boolean {
    return !isNullNode(this.node);
  }

  get isList(): boolean {
    return this.node.shape === 'list';
  }

  /** `FILE:LINE`. The line of a map's field is that of its key. */
  get location(): string {
    return `${this.#file}:${this.#line}`;
  }

  /** Returns an error at this field's line, or at that of the value at `path` below it. */
  error(message: string, path?: YamlPath): UserError {
    return usageError(`${this.#file}:${path ? lineOf(this.node, path) : this.#line}: ${message}`);
  }

  /** Runs `parse`, and adds this field's location to its UserError. */
  check<T>(parse: () => T): T {
    try {
      return parse();
    } catch (error) {
      return this.rethrow(error);
    }
  }

  rethrow(error: unknown): never {
    throw error instanceof UserError ? this.error(error.message) : error;
  }

  /** Returns the fields of a map, including those of merge keys. With `allowed`, rejects other keys. */
  fields(allowed?: readonly string[]): readonly YamlField[] {
    const fields = this.#allFields();
    const unknown = allowed && fields.find(({ name }) => !allowed.includes(name));
    if (unknown === undefined) return fields;
    const expected = `expected ${allowed!.join(', ')}${suggestion(unknown.name, allowed!)}`;
    throw unknown.error(`unknown key "${unknown.name}" in ${this.name}: ${expected}`);
  }

  /** Returns the fields of a map as they are written, with repeated keys and unresolved merge keys. */
  entries(): readonly YamlField[] {
    if (!this.isSet) return [];
    if (this.node.shape !== 'mapping')
      throw this.error(`invalid ${this.name}: expected a map of keys and values`);
    return this.node.entries.map(
      ({ key, value }) => new YamlField(this.#file, value, key.line, textOfNode(key)),
    );
  }

  #allFields(): readonly YamlField[] {
    const all = this.entries();
    const merged = all
      .filter(({ name }) => name === '<<')
      .flatMap((field) => (field.isList ? field.items().toReversed() : [field]))
      .flatMap((field) => field.#allFields());
    const own = all.filter(({ name }) => name !== '<<');
    return [...new Map([...merged, ...own].map((field) => [field.name, field])).values()];
  }

  field(name: string): YamlField {
    const found = this.fields().find((field) => field.name === name);
    return found ?? new YamlField(this.#file, scalarNode(this.#line), this.#line, name);
  }

  items(): readonly YamlField[] {
    if (!this.isSet) return [];
    if (this.node.shape !== 'list') throw this.error(`invalid ${this.name}: expected a list`);
    return this.node.items.map((item) => new YamlField(this.#file, item, item.line, this.name));
  }

  /** Returns a scalar as it was written, so that the password 0123 does not become a number. */
  text(): string {
    if (!this.isSet) return '';
    if (this.node.shape !== 'scalar')
      throw this.error(`invalid ${this.name}: expected text, not a list or a map`);
    return this.node.text;
  }

  /** Also accepts the booleans of YAML 1.1, which Go programs read. */
  flag(): boolean {
    if (/^(true|yes|on|y)$/i.test(this.text())) return true;
    if (/^(false|no|off|n|)$/i.test(this.text())) return false;
    throw this.error(`invalid ${this.name}: expected true or false`);
  }

  /** Returns the value as plain data without its null fields, and rejects every key and type that `shape` lacks. */
  decode(shape: Shape): unknown {
    if (shape === 'text') return this.text();
    if (shape === 'flag') return this.flag();
    if (shape === 'any') return this.plain();
    if (isListShape(shape)) return this.items().map((item) => item.decode(shape[0]));
    const fields = this.fields(Object.keys(shape)).filter(({ isSet }) => isSet);
    return Object.fromEntries(fields.map((field) => [field.name, field.decode(shape[field.name]!)]));
  }

  /** Returns the value as plain data. */
  plain(): unknown {
    const builder = new ValueBuilder({
      dialect: 'core',
      onDuplicate: () => {},
      revive: (value) => (typeof value === 'bigint' ? Number(value) : value),
    });
    return builder.build(this.node) ?? undefined;
  }

  /** Returns an absolute path. A relative one starts at this file's directory. */
  path(): string {
    return resolve(dirname(this.#file), this.text());
  }

  /** Returns the paths of the files that these fields of a mapping name. */
  filePaths(...names: readonly string[]): readonly string[] {
    return names
      .map((name) => this.field(name))
      .filter((field) => field.text() !== '')
      .map((field) => field.path());
  }

  /** Reads the file that this field names, or returns '' if it names none. */
  fileText(): string {
    if (this.text() === '') return '';
    const path = this.path();
    return readUserText(path, (error) =>
      this.error(`invalid ${this.name}: ${diskError(error, 'read', path).message}`),
    );
  }
}

function isListShape(shape: Shape): shape is readonly [Shape] {
  return Array.isArray(shape);
}
