import {
  CST,
  Composer,
  Lexer,
  LineCounter,
  Parser,
  isCollection,
  isMap as isYamlMap,
  isScalar,
  visit,
} from 'yaml';
import type { Document, ScalarTag, YAMLError } from 'yaml';

import { must } from '../../base/assert.ts';
import { decodeBase64 } from '../../base/base64.ts';
import { decodeUtf8 } from '../../base/bytes.ts';
import { err, ok } from '../../base/result.ts';
import type { Result } from '../../base/result.ts';
import { exactNumber } from '../formats/large-integers.ts';
import { isTooDeep, nestingMax } from '../formats/nesting.ts';
import { readJson } from './json-reader.ts';

export interface YamlText {
  readonly value: unknown;
  /** `line 7: key "a" already set in map`, once per repetition. The last one counts. */
  readonly duplicates: readonly string[];
}

/** An anchor may be used so often before the document counts as an attack. */
const aliasesMax = 100;
/** In characters: what is merged (`<<: *a`) is made anew for each use, and may be all of the text. */
const mergedLengthMax = 4_000_000;
/** Each alias is looked for among all anchors and aliases. */
const marksMax = 2000;
/** Words, signs, spaces and line ends: each takes microseconds. A line of a manifest has about eight. */
const lexemesMax = 400_000;
/** In characters, of a document with all its aliases written out: twice what a request may have. */
const expandedLengthMax = 6 * 1024 * 1024;
const excessiveAliasing = 'yaml: document contains excessive aliasing';
const surrogateEscape = /\\(?:u|U0000)[dD]/;
const tooDeep = `yaml: exceeded max depth of ${nestingMax}`;

const binary: ScalarTag = {
  tag: 'tag:yaml.org,2002:binary',
  resolve(text, onError) {
    const bytes = decodeBase64(text.replaceAll(/\s/g, ''));
    return bytes === undefined ? onError('no base64') : decodeUtf8(bytes);
  },
};

/** As for Go, `!!set` is a map, `!!omap` a list and `!!binary` a text: the library would make of them what JSON has not. */
const options = { uniqueKeys: false, merge: true, resolveKnownTags: false, customTags: [binary] };

/** Reads one document; the error is the sentence of Go's reader, as far as it can be told. */
export function readYaml(text: string): Result<YamlText, string> {
  const json = asJson(text);
  if (json !== undefined) return ok(json);
  const lines = new LineCounter();
  const tokens = tokensOf(text, lines);
  if (!tokens.ok) return tokens;
  const [first, second] = documentsOf(tokens.value, text.length);
  const document = must(first);
  const [problem] = document.errors;
  if (problem !== undefined) return err(sentenceOf(problem, text, lines.linePos(problem.pos[0]).line - 1));
  if (second !== undefined) return err('yaml: more than one document');
  const half = surrogateEscape.test(text) ? loneSurrogateIn(document) : undefined;
  if (half !== undefined)
    return err(scannerSentence('found invalid Unicode character escape code', lines.linePos(half).line - 1));
  if (hasCollectionKey(document)) return err('yaml: invalid map key');
  restoreLargeIntegers(document);
  let value: unknown;
  try {
    value = document.toJS({ maxAliasCount: aliasesAllowedIn(text) });
  } catch (error) {
    // Aliases that are unknown, too many, or merge what is no map.
    return err(`yaml: ${(error as Error).message}`);
  }
  if (isTooDeep(value)) return err(tooDeep);
  if (text.includes('*') && roomAfter(value, expandedLengthMax + text.length) < 0)
    return err(excessiveAliasing);
  return ok({ value, duplicates: repeatedKeys(document, lines) });
}

/** The library reads every number as a JavaScript number. */
function restoreLargeIntegers(document: Document.Parsed): void {
  visit(document, {
    Scalar(_, scalar) {
      if (typeof scalar.value === 'number') scalar.value = exactNumber(scalar.source ?? '', scalar.value);
    },
  });
}

/** Go's clients apply in JSON, which is read many times faster. What there is something to say of is left to the words of YAML. */
function asJson(text: string): YamlText | undefined {
  if (!text.startsWith('{') || surrogateEscape.test(text)) return undefined;
  const read = readJson(text);
  return read.ok && read.value.duplicates.length === 0 ? read.value : undefined;
}

/**
 * What is too deep or too long is refused before the composer sees it. That one recurses, and
 * V8 aborts when it has to compile a pattern at the end of its stack.
 */
function tokensOf(text: string, lines: LineCounter): Result<CST.Token[], string> {
  const parser = new Parser(lines.addNewLine);
  const tokens: CST.Token[] = [];
  lines.addNewLine(0);
  let [lexemes, marks] = [0, 0];
  for (const lexeme of new Lexer().lex(text)) {
    if (++lexemes > lexemesMax) return err(`yaml: more than ${lexemesMax} tokens; send JSON`);
    const type = CST.tokenType(lexeme);
    if ((type === 'anchor' || type === 'alias') && ++marks > marksMax) return err(excessiveAliasing);
    tokens.push(...parser.next(lexeme));
    if (parser.stack.length > nestingMax) return err(tooDeep);
  }
  return ok([...tokens, ...parser.end()]);
}

/** The first two. The composer makes an Error of each mistake, and nearly all the time that takes goes into its stack trace. */
function documentsOf(tokens: readonly CST.Token[], length: number): readonly (Document.Parsed | undefined)[] {
  const errors = Error as { stackTraceLimit?: number | undefined };
  const { stackTraceLimit } = errors;
  errors.stackTraceLimit = undefined;
  try {
    const [first, second] = new Composer(options).compose(tokens, true, length);
    return [first, second];
  } finally {
    errors.stackTraceLimit = stackTraceLimit;
  }
}

function aliasesAllowedIn(text: string): number {
  return text.includes('<<') ? Math.min(aliasesMax, Math.ceil(mergedLengthMax / text.length)) : aliasesMax;
}

/** What is left of `room` when `value` is written out; it is not looked at further than that. */
function roomAfter(value: unknown, room: number): number {
  if (typeof value !== 'object' || value === null) return room - String(value).length - 1;
  let left = room - 1;
  for (const [key, inner] of Object.entries(value)) {
    if (left < 0) break;
    left = roomAfter(inner, Array.isArray(value) ? left : left - key.length);
  }
  return left;
}

/** Go counts lines from 0 where its parser complains, from 1 where its scanner does, and names no first line. */
function sentenceOf({ code, message, pos }: YAMLError, text: string, line: number): string {
  const scanner = (what: string): string => scannerSentence(what, line);
  const parser = (what: string): string => `yaml: ${line === 0 ? '' : `line ${line}: `}${what}`;
  switch (code) {
    case 'TAB_AS_INDENT':
      return scanner('found a tab character that violates indentation');
    case 'BLOCK_AS_IMPLICIT_KEY':
      return scanner('mapping values are not allowed in this context');
    case 'MULTILINE_IMPLICIT_KEY':
      return scanner("could not find expected ':'");
    case 'BAD_SCALAR_START':
      return scanner('found character that cannot start any token');
    default: {
      if (message.startsWith('Missing closing')) return scanner('found unexpected end of stream');
      const close = /end with a ([\]}])/.exec(message)?.[1];
      if (close === undefined) return parser('did not find expected key');
      const isOpen = /[[{,]\s*$/.test(text.slice(0, pos[0]));
      return parser(`did not find expected ${isOpen ? 'node content' : `',' or '${close}'`}`);
    }
  }
}

function scannerSentence(what: string, line: number): string {
  return `yaml: ${line === 0 ? '' : `line ${line + 1}: `}${what}`;
}

/** Where a text begins whose escapes make half a surrogate pair. */
function loneSurrogateIn(document: Document.Parsed): number | undefined {
  let at: number | undefined;
  visit(document, {
    Scalar(_, { value, range }) {
      if (typeof value === 'string' && /\p{Surrogate}/u.test(value)) at ??= range?.[0];
    },
  });
  return at;
}

/** The library would write each out as a text, and again for each such key around it. */
function hasCollectionKey(document: Document.Parsed): boolean {
  let isFound = false;
  visit(document, {
    Pair(_, { key }) {
      isFound ||= isCollection(key);
    },
  });
  return isFound;
}

function repeatedKeys(document: Document.Parsed, lines: LineCounter): string[] {
  const repeated: string[] = [];
  visit(document, {
    Map(_, map) {
      const seen = new Set<string>();
      for (const { key } of map.items) {
        if (!isScalar(key) || isYamlMap(key)) continue;
        const name = String(key.value);
        if (seen.has(name)) {
          const { line } = lines.linePos(key.range?.[0] ?? 0);
          repeated.push(`line ${line}: key "${name}" already set in map`);
        }
        seen.add(name);
      }
    },
  });
  return repeated;
}
