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
  /** One message such as `line 7: key "a" already set in map` per repeated key. The last value wins. */
  readonly duplicates: readonly string[];
}

/** The maximum number of alias expansions. Guards against "billion laughs" documents. */
const aliasesMax = 100;
/**
 * Limits merge keys (`<<: *a`), in characters. Each use rebuilds the merged map, which can be the whole
 * document.
 */
const mergedLengthMax = 4_000_000;
/** The limit on anchors and aliases, because resolving each alias searches all of them. */
const marksMax = 2000;
/** The limit on lexer tokens, each of which takes microseconds. A typical manifest line has about eight. */
const lexemesMax = 400_000;
/** The maximum size of a document with its aliases expanded, in characters: twice the request size limit. */
const expandedLengthMax = 6 * 1024 * 1024;
const excessiveAliasing = 'yaml: document contains excessive aliasing';
const surrogateEscape = /\\(?:u|U0000)[dD]/;
const tooDeep = `yaml: exceeded max depth of ${nestingMax}`;

const binary: ScalarTag = {
  tag: 'tag:yaml.org,2002:binary',
  resolve(text, onError) {
    const bytes = decodeBase64(text.replaceAll(/\s/g, ''));
    return bytes === undefined ? onError('invalid base64') : decodeUtf8(bytes);
  },
};

/**
 * As in Go, `!!set` is a map, `!!omap` a list and `!!binary` a string. The library would otherwise produce
 * non-JSON values.
 */
const options = { uniqueKeys: false, merge: true, resolveKnownTags: false, customTags: [binary] };

/** Parses a single YAML document. Errors match Go's parser where possible. */
export function readYaml(text: string): Result<YamlText, string> {
  const json = asJson(text);
  if (json !== undefined) return ok(json);
  const lines = new LineCounter();
  const tokens = tokensOf(text, lines);
  if (!tokens.ok) return tokens;
  const [first, second] = documentsOf(tokens.value, text.length);
  const document = must(first);
  const [problem] = document.errors;
  if (problem !== undefined)
    return err(goErrorMessage(problem, text, lines.linePos(problem.pos[0]).line - 1));
  if (second !== undefined) return err('yaml: more than one document');
  const surrogateOffset = surrogateEscape.test(text) ? loneSurrogateIn(document) : undefined;
  if (surrogateOffset !== undefined)
    return err(
      scannerMessage('found invalid Unicode character escape code', lines.linePos(surrogateOffset).line - 1),
    );
  if (hasCollectionKey(document)) return err('yaml: invalid map key');
  restoreLargeIntegers(document);
  let value: unknown;
  try {
    value = document.toJS({ maxAliasCount: aliasesAllowedIn(text) });
  } catch (error) {
    // Thrown for unknown aliases, too many aliases, or a merge of something other than a map.
    return err(`yaml: ${(error as Error).message}`);
  }
  if (isTooDeep(value)) return err(tooDeep);
  if (text.includes('*') && remainingBudget(value, expandedLengthMax + text.length) < 0)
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

/**
 * Fast path for JSON, which Go clients send for apply requests. Input with errors or duplicates falls back to
 * the YAML parser for its messages.
 */
function asJson(text: string): YamlText | undefined {
  if (!text.startsWith('{') || surrogateEscape.test(text)) return undefined;
  const read = readJson(text);
  return read.ok && read.value.duplicates.length === 0 ? read.value : undefined;
}

/**
 * Tokenizes the text, and rejects input that is too deep or too long before the composer sees it. The
 * composer is recursive, and V8 aborts if it must compile a regular expression with an exhausted stack.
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

/**
 * Composes the first two documents. Stack traces are disabled, because they dominate the cost of the Error
 * that the composer creates for each syntax error.
 */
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

/** Subtracts the serialized size of `value` from `budget`. Stops once the result is negative. */
function remainingBudget(value: unknown, budget: number): number {
  if (typeof value !== 'object' || value === null) return budget - String(value).length - 1;
  let left = budget - 1;
  for (const [key, inner] of Object.entries(value)) {
    if (left < 0) break;
    left = remainingBudget(inner, Array.isArray(value) ? left : left - key.length);
  }
  return left;
}

/**
 * Maps a parse error to Go's message. Go numbers lines from 0 in parser errors and from 1 in scanner errors,
 * and omits the number for the first line.
 */
function goErrorMessage({ code, message, pos }: YAMLError, text: string, line: number): string {
  const scanner = (what: string): string => scannerMessage(what, line);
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

function scannerMessage(what: string, line: number): string {
  return `yaml: ${line === 0 ? '' : `line ${line + 1}: `}${what}`;
}

/** Returns the offset of the first string whose escapes produce a lone surrogate. */
function loneSurrogateIn(document: Document.Parsed): number | undefined {
  let at: number | undefined;
  visit(document, {
    Scalar(_, { value, range }) {
      if (typeof value === 'string' && /\p{Surrogate}/u.test(value)) at ??= range?.[0];
    },
  });
  return at;
}

/**
 * Reports whether any key is a collection. The library would serialize each such key, once more for every
 * enclosing one.
 */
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
