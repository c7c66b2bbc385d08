import { Composer, Lexer, LineCounter, Parser, isMap as isYamlMap, isScalar, visit } from 'yaml';
import type { CST, Document, YAMLError } from 'yaml';

import { must } from '../../base/assert.ts';
import { err, ok } from '../../base/result.ts';
import type { Result } from '../../base/result.ts';
import { isTooDeep, nestingMax } from '../nesting.ts';
import type { RoundedInteger } from '../rounded-integers.ts';
import { roundedIn } from '../yaml-places.ts';
import { readJson } from './json-reader.ts';

export interface YamlText {
  readonly value: unknown;
  /** `line 7: key "a" already set in map`, once per repetition. The last one counts. */
  readonly duplicates: readonly string[];
  readonly rounded: readonly RoundedInteger[];
}

/** An anchor may be used so often before the document counts as an attack. */
const aliasesMax = 100;
const surrogateEscape = /\\(?:u|U0000)[dD]/;
const tooDeep = `yaml: exceeded max depth of ${nestingMax}`;

/** Reads one document; the error is the sentence of Go's reader, as far as it can be told. */
export function readYaml(text: string): Result<YamlText, string> {
  const json = asJson(text);
  if (json !== undefined) return ok(json);
  const lines = new LineCounter();
  const tokens = tokensOf(text, lines);
  if (tokens === undefined) return err(tooDeep);
  const [first, second] = new Composer({ uniqueKeys: false, merge: true }).compose(tokens, true, text.length);
  const document = must(first);
  const [problem] = document.errors;
  if (problem !== undefined) return err(sentenceOf(problem, text, lines.linePos(problem.pos[0]).line - 1));
  if (second !== undefined) return err('yaml: more than one document');
  const half = surrogateEscape.test(text) ? loneSurrogateIn(document) : undefined;
  if (half !== undefined)
    return err(scannerSentence('found invalid Unicode character escape code', lines.linePos(half).line - 1));
  let value: unknown;
  try {
    value = document.toJS({ maxAliasCount: aliasesMax });
  } catch (error) {
    // Aliases that are unknown, too many, or merge what is no map.
    return err(`yaml: ${(error as Error).message}`);
  }
  if (isTooDeep(value)) return err(tooDeep);
  return ok({ value, duplicates: repeatedKeys(document, lines), rounded: roundedIn(document) });
}

/** Go's clients apply in JSON, which is read many times faster. What there is something to say of is left to the words of YAML. */
function asJson(text: string): YamlText | undefined {
  if (!text.startsWith('{') || surrogateEscape.test(text)) return undefined;
  const read = readJson(text);
  return read.ok && read.value.duplicates.length === 0 ? read.value : undefined;
}

/** Undefined for what is too deep. The composer recurses, and V8 aborts when it has to compile a pattern at the end of its stack. */
function tokensOf(text: string, lines: LineCounter): CST.Token[] | undefined {
  const parser = new Parser(lines.addNewLine);
  const tokens: CST.Token[] = [];
  lines.addNewLine(0);
  for (const lexeme of new Lexer().lex(text)) {
    tokens.push(...parser.next(lexeme));
    if (parser.stack.length > nestingMax) return undefined;
  }
  return [...tokens, ...parser.end()];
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
