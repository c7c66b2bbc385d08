import { readFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';

import { isAlias, isMap, isScalar, isSeq, LineCounter, parseAllDocuments } from 'yaml';
import type { Document, Node } from 'yaml';

import { toPlain, yamlErrorMessage } from '../../api/manifests/yaml-positions.ts';
import { suggestion } from '../../base/nearest.ts';
import { UserError } from '../../base/user-error.ts';
import { certificateBlocks } from '../../platform/os/net/system-trust.ts';
import { diskError } from '../../platform/os/system-errors.ts';
import { isCertificate } from '../pki/key-pair.ts';

const needsQuotes = 'not valid YAML (unknown alias or tag): put text that starts with * or ! in quotes';

interface YamlSource {
  readonly path: string;
  readonly document: Document;
  readonly lines: LineCounter;
}

/**
 * A value in a YAML or JSON file that a user wrote. A missing or null value reads as empty. Every accessor
 * throws a UserError with the file, the line and the expected type, and never quotes a value, which may be secret.
 */
export class YamlField {
  readonly #source: YamlSource;
  readonly #node: unknown;
  readonly #offset: number;
  /** The key, or for an item of a list, the list's key. */
  readonly name: string;

  /** Parses a file in UTF-8 or UTF-16. `allowsDuplicates` lets the last of two equal keys win. */
  static read(path: string, { allowsDuplicates = false } = {}): YamlField {
    const lines = new LineCounter();
    const options = { lineCounter: lines, merge: true, uniqueKeys: !allowsDuplicates };
    const fail = (offset: number, message: string): UserError =>
      new UserError(`${path}:${lines.linePos(offset).line}: ${message}`, { exitCode: 2 });
    const text = readUserText(path, (message) => new UserError(message, { exitCode: 2 }));
    const documents = parseAllDocuments(text, options).filter(
      ({ contents, errors }) => errors.length > 0 || !isNull(contents),
    );
    for (const document of documents) {
      const [error] = document.errors;
      // The parser's messages for an alias and a tag quote the text, which may be a password.
      const misread = [...document.errors, ...document.warnings].find(
        ({ code }) => code === 'TAG_RESOLVE_FAILED' || (code === 'BAD_ALIAS' && error !== undefined),
      );
      if (misread !== undefined) throw fail(misread.pos[0], needsQuotes);
      if (error !== undefined) throw fail(error.pos[0], pasteProblem(text) ?? yamlErrorMessage(error));
      const plain = toPlain(document);
      if (plain.ok) continue;
      throw fail(
        plain.error.offset,
        plain.error.message.startsWith('no anchor') ? needsQuotes : plain.error.message,
      );
    }
    const [document, second] = documents;
    if (second !== undefined)
      throw fail(second.range[0], 'expected one YAML document, but a second begins here');
    return new YamlField({ path, document: document!, lines }, document?.contents, 0, 'the file');
  }

  private constructor(source: YamlSource, node: unknown, offset: number, name: string) {
    this.#source = source;
    this.#node = isAlias(node) ? node.resolve(source.document) : node;
    this.#offset = offset;
    this.name = name;
  }

  get isSet(): boolean {
    return !isNull(this.#node);
  }

  get isList(): boolean {
    return isSeq(this.#node);
  }

  /** Returns an error at this field's line. */
  error(message: string): UserError {
    const { path, lines } = this.#source;
    return new UserError(`${path}:${lines.linePos(this.#offset).line || 1}: ${message}`, { exitCode: 2 });
  }

  /** Returns the fields of a map, including those of merge keys. With `allowed`, rejects other keys. */
  fields(allowed?: readonly string[]): readonly YamlField[] {
    const fields = this.#fieldsWithin(new Set());
    const unknown = allowed && fields.find(({ name }) => !allowed.includes(name));
    if (unknown === undefined) return fields;
    const expected = `expected ${allowed!.join(', ')}${suggestion(unknown.name, allowed!)}`;
    throw unknown.error(`unknown key "${unknown.name}" in ${this.name}: ${expected}`);
  }

  #fieldsWithin(merging: ReadonlySet<unknown>): readonly YamlField[] {
    if (!this.isSet || merging.has(this.#node)) return [];
    if (!isMap(this.#node)) throw this.error(`invalid ${this.name}: expected a map of keys and values`);
    const all = this.#node.items.map(({ key, value }) => this.#child(value, key, scalarText(key)));
    const merged = all
      .filter(({ name }) => name === '<<')
      .flatMap((field) => (field.isList ? field.items().toReversed() : [field]))
      .flatMap((field) => field.#fieldsWithin(new Set([...merging, this.#node])));
    const own = all.filter(({ name }) => name !== '<<');
    return [...new Map([...merged, ...own].map((field) => [field.name, field])).values()];
  }

  field(name: string): YamlField {
    const found = this.fields().find((field) => field.name === name);
    return found ?? new YamlField(this.#source, undefined, this.#offset, name);
  }

  items(): readonly YamlField[] {
    if (!this.isSet) return [];
    if (!isSeq(this.#node)) throw this.error(`invalid ${this.name}: expected a list`);
    return this.#node.items.map((item) => this.#child(item, item, this.name));
  }

  /** Returns a scalar as it was written, so that the password 0123 does not become a number. */
  text(): string {
    if (!this.isSet) return '';
    if (!isScalar(this.#node)) throw this.error(`invalid ${this.name}: expected text, not a list or a map`);
    return scalarText(this.#node);
  }

  /** Also accepts the booleans of YAML 1.1, which Go programs read. */
  flag(): boolean {
    if (/^(true|yes|on|y)$/i.test(this.text())) return true;
    if (/^(false|no|off|n|)$/i.test(this.text())) return false;
    throw this.error(`invalid ${this.name}: expected true or false`);
  }

  /** Returns the value as plain data. */
  plain(): unknown {
    return this.isSet ? (this.#node as Node).toJS(this.#source.document) : undefined;
  }

  /** Returns an absolute path. A relative one starts at this file's directory. */
  path(): string {
    return resolve(dirname(this.#source.path), this.text());
  }

  /** Reads the file that this field names, or returns '' if it names none. */
  fileText(): string {
    if (this.text() === '') return '';
    return readUserText(this.path(), (message) => this.error(`invalid ${this.name}: ${message}`));
  }

  /** Returns `pem`, which came from this field, if it is empty or has only valid certificates. */
  requireCertificates(pem: string): string {
    const blocks = certificateBlocks(pem);
    if (this.text() === '' || (blocks.length > 0 && blocks.every(isCertificate))) return pem;
    throw this.error(`invalid ${this.name}: expected certificates in PEM format`);
  }

  #child(node: unknown, positioned: unknown, name: string): YamlField {
    return new YamlField(this.#source, node, (positioned as Node | null)?.range?.[0] ?? this.#offset, name);
  }
}

/** Names the causes of syntax errors that text from a web page brings, and that the parser's message hides. */
function pasteProblem(text: string): string | undefined {
  if (/^```/m.test(text)) return 'not valid YAML (a Markdown fence): remove the lines that start with ```';
  return /(^ *|:)\u00a0/m.test(text)
    ? 'not valid YAML (a no-break space): replace it with a space'
    : undefined;
}

function isNull(node: unknown): boolean {
  return node === undefined || node === null || (isScalar(node) && node.value === null);
}

function scalarText(node: unknown): string {
  if (!isScalar(node)) return String(node);
  return typeof node.value === 'string' ? node.value : (node.source ?? '');
}

/** Reads text without its byte order mark. PowerShell writes UTF-16 when output is redirected to a file. */
function readUserText(path: string, fail: (message: string) => UserError): string {
  let bytes: Buffer;
  try {
    bytes = readFileSync(path);
  } catch (error) {
    throw fail(diskError(error, 'read', path).message);
  }
  const start = bytes.toString('hex', 0, 2);
  const encoding = start === 'fffe' ? 'utf-16le' : start === 'feff' ? 'utf-16be' : 'utf-8';
  return new TextDecoder(encoding).decode(bytes).replaceAll(/\r\n?/g, '\n');
}
