/**
 * Finds and parses the operator's configuration file, which drydock never writes. src/cli/settings defines its keys.
 * The file may hold secrets, so no error here quotes its text.
 */

import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';

import {
  isAlias,
  isMap,
  isScalar,
  isSeq,
  LineCounter,
  parseAllDocuments,
  visit,
  type Document,
  type ErrorCode,
} from 'yaml';

import { systemCode } from '../../platform/os/system-errors.ts';
import { usageError } from '../options.ts';

export const configurationFileDefault = '/etc/drydock/config.yaml';
export const configurationFileVariable = 'DRYDOCK_CONFIG_FILE';

/** A scalar keeps the text that the operator wrote, so that `1.10` and `007` keep their digits. */
type ConfiguredValue =
  | { readonly shape: 'empty' }
  | { readonly shape: 'scalar'; readonly text: string }
  | { readonly shape: 'list'; readonly items: readonly LocatedValue[] }
  | { readonly shape: 'mapping'; readonly entries: readonly ConfiguredEntry[] };

/** `location` is `FILE:LINE`. */
export type LocatedValue = ConfiguredValue & { readonly location: string };

interface ConfiguredEntry {
  readonly key: string;
  /** Its location is that of the key. */
  readonly value: LocatedValue;
}

export interface ConfigurationFile {
  /** Absolute. */
  readonly path: string;
  readonly entries: readonly ConfiguredEntry[];
}

/** The value of `--config`, or false if this process must not read a file. */
let selected: string | false | undefined;

/** Selects the file for the rest of this process, in place of the environment's or the default. */
export function selectConfigurationFile(path: string | false): void {
  selected = path;
}

/** Returns the absolute path of the file that `--config` or the environment names. */
export function explicitConfigurationFile(): string | undefined {
  const path = selected ?? (process.env[configurationFileVariable] || false);
  return path === false ? undefined : resolve(path);
}

/**
 * Reads the configuration file. Returns undefined if none was selected, and the default one is missing or is
 * readable only by another user.
 *
 * @throws UserError (exit code 2)
 */
export function readConfigurationFile(
  onUnreadable?: (warning: string) => void,
): ConfigurationFile | undefined {
  if (selected === false) return undefined;
  const explicit = explicitConfigurationFile();
  const path = explicit ?? configurationFileDefault;
  let bytes: Buffer;
  try {
    bytes = readFileSync(path);
  } catch (error) {
    const code = systemCode(error);
    if (explicit === undefined && code === 'ENOENT') return undefined;
    if (explicit === undefined && code === 'EACCES' && process.getuid?.() !== 0) {
      onUnreadable?.(`ignoring ${path}, which this user cannot read`);
      return undefined;
    }
    const reason = readFailures[code] ?? code;
    throw usageError(`failed to read the configuration file ${path}: ${reason}`);
  }
  return parseConfigurationFile(path, decodeText(bytes));
}

/** Returns the scalar value of a key, for a command that needs no other setting. @throws UserError */
export function configuredText(key: string): string | undefined {
  const value = readConfigurationFile()?.entries.find((entry) => entry.key === key)?.value;
  if (value === undefined) return undefined;
  if (value.shape === 'scalar' && value.text !== '') return value.text;
  throw usageError(`${value.location}: invalid ${key}: expected one value`);
}

const readFailures: Readonly<Record<string, string>> = {
  ENOENT: 'it does not exist',
  EISDIR: 'it is a directory',
  EACCES: 'permission denied',
};

/** Decodes UTF-8, or UTF-16 with a byte order mark, and normalizes line ends. */
export function decodeText(bytes: Buffer): string {
  const mark = bytes.toString('hex', 0, 2);
  const encoding = mark === 'fffe' ? 'utf-16le' : mark === 'feff' ? 'utf-16be' : 'utf-8';
  return new TextDecoder(encoding).decode(bytes).replaceAll(/\r\n?/g, '\n');
}

const checkLayout =
  'check the indentation, and write each setting as `key: value` with a space after the colon';
const quoteValue = 'put a value with special characters in single quotes';

/** Replaces the messages of the YAML library, some of which quote the text. */
const syntaxErrors: Partial<Record<ErrorCode, string>> = {
  TAB_AS_INDENT: 'indent with spaces, not tabs',
  BAD_INDENT: 'check the indentation, and that each [ and { is closed',
  BAD_DQ_ESCAPE: 'invalid escape sequence: put a value with backslashes in single quotes',
  BAD_SCALAR_START: quoteValue,
  TAG_RESOLVE_FAILED: quoteValue,
  BLOCK_AS_IMPLICIT_KEY: 'check the indentation, and put a value that contains ": " in quotes',
  MISSING_CHAR: `check that each quote and bracket is closed; ${checkLayout}`,
};

/** What copying from a web page leaves in a line, before any quotes or comment. YAML would misread some of it. */
const pastedText = [
  [/^[^#'"]*[\u00A0\u200B]/, 'found a no-break or zero-width space: replace it with an ordinary space'],
  [/^[^#'"]*[\u2018\u2019\u201C\u201D]/, 'found a typographic quotation mark: replace it with " or \''],
  [/^```/, 'found a Markdown code fence: remove the line'],
] as const;

/** Mappings and lists nest no deeper in any setting. The limit also stops aliases that refer to themselves. */
const depthMax = 3;

/** Parses the text of the file at `path`. @throws UserError (exit code 2) with the file and the line */
export function parseConfigurationFile(path: string, text: string): ConfigurationFile {
  const lineCounter = new LineCounter();
  const at = (offset = 0): string => `${path}:${Math.max(1, lineCounter.linePos(offset).line)}`;
  for (const [pattern, remedy] of pastedText) {
    const line = text.split('\n').findIndex((each) => pattern.test(each));
    if (line >= 0) throw usageError(`${path}:${line + 1}: ${remedy}`);
  }
  const documents = parseAllDocuments(text, { lineCounter, prettyErrors: false, uniqueKeys: false });
  for (const document of documents) {
    const { errors, warnings } = document;
    const problem = errors[0] ?? warnings.find(({ code }) => code === 'TAG_RESOLVE_FAILED');
    if (problem === undefined) continue;
    const offset = Math.min(
      unclosedQuoteOf(document, problem.pos[0]) ?? problem.pos[0],
      text.trimEnd().length,
    );
    throw usageError(`${at(offset)}: invalid YAML: ${syntaxErrors[problem.code] ?? checkLayout}`);
  }
  const [document, second] = documents.filter(({ contents }) => !isEmpty(contents));
  if (document === undefined) return { path, entries: [] };
  if (second !== undefined)
    throw usageError(`${at(second.range[0])}: expected one YAML document: remove the "---" line`);

  const locate = (node: unknown): string => at((node as { range?: number[] } | null)?.range?.[0]);
  const valueOf = (given: unknown, location: string, depth: number): LocatedValue => {
    const node = isAlias(given) ? given.resolve(document) : given;
    if (node === undefined) throw usageError(`${location}: invalid YAML: unknown alias: ${quoteValue}`);
    if (isEmpty(node)) return { shape: 'empty', location };
    if (isScalar(node)) return { shape: 'scalar', text: String(node.source).trim(), location };
    if (depth < depthMax && isSeq(node))
      return {
        shape: 'list',
        items: node.items.map((item) => valueOf(item, locate(item), depth + 1)),
        location,
      };
    if (depth === depthMax || !isMap(node)) throw usageError(`${location}: the value is nested too deeply`);
    const entries = node.items.map(({ key, value }) => {
      if (!isScalar(key)) throw usageError(`${locate(key)}: invalid YAML: ${quoteValue}`);
      return { key: String(key.source), value: valueOf(value, locate(key), depth + 1) };
    });
    return { shape: 'mapping', entries, location };
  };
  const root = valueOf(document.contents, locate(document.contents), 0);
  if (root.shape === 'mapping') return { path, entries: root.entries };
  throw usageError(`${root.location}: expected settings: ${checkLayout}`);
}

/** Returns the start of the quoted scalar that ends at `offset`, where the library reports a missing quote. */
function unclosedQuoteOf(document: Document, offset: number): number | undefined {
  let start: number | undefined;
  visit(document, {
    Scalar(_, { type, range }) {
      if (type?.startsWith('QUOTE') === true && range?.[1] === offset) start = range[0];
    },
  });
  return start;
}

function isEmpty(node: unknown): boolean {
  return node === null || (isScalar(node) && node.value === null);
}
