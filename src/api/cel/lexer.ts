import { concatBytes, encodeUtf8 } from '../../base/bytes.ts';
import { SyntaxIssue } from './issues.ts';
import { Uint } from './values.ts';

export interface Token {
  /** `operator` includes punctuation and the keyword `in`. */
  readonly kind: 'identifier' | 'literal' | 'operator' | 'end';
  readonly at: number;
  /** The source text of the token. */
  readonly text: string;
  readonly value?: null | boolean | bigint | number | string | Uint8Array | Uint;
}

const blank = /(?:[ \t\n\r\f]|\/\/[^\n]*)*/y;
const identifier = /[_a-zA-Z][_a-zA-Z0-9]*/y;
const numeral =
  /0x[0-9a-fA-F]+[uU]?|\d+\.\d+(?:[eE][+-]?\d+)?|\d+[eE][+-]?\d+|\.\d+(?:[eE][+-]?\d+)?|\d+[uU]?/y;
const operator = /&&|\|\||[=!<>]=|[-+*/%!<>?:.,()[\]{}]/y;
const quoted =
  /[bB]?(?:"""(?:[^\\]|\\[^])*?"""|'''(?:[^\\]|\\[^])*?'''|"(?:[^\\"\n]|\\.)*"|'(?:[^\\'\n]|\\.)*')/y;
const rawQuoted = /[bB]?[rR](?:"""[^]*?"""|'''[^]*?'''|"[^"\n]*"|'[^'\n]*')/y;

const keywords: ReadonlyMap<string, null | boolean> = new Map([
  ['true', true],
  ['false', false],
  ['null', null],
]);

export const intMin = -(2n ** 63n);
export const intMax = 2n ** 63n - 1n;
export const uintMax = 2n ** 64n - 1n;

/**
 * Returns the tokens of a source, followed by an end token.
 *
 * @throws SyntaxIssue
 */
export function tokensOf(source: string): readonly Token[] {
  const tokens: Token[] = [];
  let at = 0;
  const take = (pattern: RegExp): string | undefined => {
    pattern.lastIndex = at;
    return pattern.exec(source)?.[0];
  };
  for (;;) {
    at += take(blank)!.length;
    if (at === source.length) break;
    const token = next(at, take);
    tokens.push(token);
    at += token.text.length;
  }
  tokens.push({ kind: 'end', at, text: '<EOF>' });
  return tokens;

  function next(at: number, take: (pattern: RegExp) => string | undefined): Token {
    const string = take(rawQuoted) ?? take(quoted);
    if (string !== undefined) return { kind: 'literal', at, text: string, value: stringValue(string, at) };
    const word = take(identifier);
    if (word === 'in') return { kind: 'operator', at, text: word };
    if (word !== undefined && keywords.has(word)) {
      return { kind: 'literal', at, text: word, value: keywords.get(word)! };
    }
    if (word !== undefined) return { kind: 'identifier', at, text: word };
    const number = take(numeral);
    if (number !== undefined) return { kind: 'literal', at, text: number, value: numberValue(number, at) };
    const symbol = take(operator);
    if (symbol !== undefined) return { kind: 'operator', at, text: symbol };
    const unexpected = String.fromCodePoint(source.codePointAt(at)!);
    throw new SyntaxIssue(at, `Syntax error: token recognition error at: '${unexpected}'`);
  }
}

function numberValue(text: string, at: number): bigint | number | Uint {
  const isHex = text.startsWith('0x');
  if (/[uU]$/.test(text)) {
    const value = BigInt(text.slice(0, -1));
    if (value > uintMax) throw new SyntaxIssue(at, 'invalid uint literal');
    return new Uint(value);
  }
  if (!isHex && /[.eE]/.test(text)) {
    const value = Number(text);
    if (!Number.isFinite(value)) throw new SyntaxIssue(at, 'invalid double literal');
    return value;
  }
  // The sign is a separate token, so the parser does the range check that allows the minimum int.
  return BigInt(text);
}

const simpleEscapes: Readonly<Record<string, string>> = {
  a: '\x07',
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
  v: '\v',
  '\\': '\\',
  "'": "'",
  '"': '"',
  '`': '`',
  '?': '?',
};

function stringValue(text: string, at: number): string | Uint8Array {
  const [prefix = ''] = /^[rRbB]*/.exec(text)!;
  const quote = /^(?:"""|''')/.test(text.slice(prefix.length)) ? 3 : 1;
  const inner = text.slice(prefix.length + quote, -quote).replaceAll(/\r\n?/g, '\n');
  const isBytes = /b/i.test(prefix);
  if (/r/i.test(prefix)) return isBytes ? encodeUtf8(inner) : inner;
  const parts = inner.match(escapes) ?? [];
  if (isBytes) return concatBytes(parts.map((part) => bytesOf(part, at)));
  return parts.map((part) => (part.startsWith('\\') ? unescape(part, at) : part)).join('');
}

const escapes =
  /\\(?:x[0-9a-fA-F]{2}|X[0-9a-fA-F]{2}|u[0-9a-fA-F]{4}|U[0-9a-fA-F]{8}|[0-3][0-7]{2}|[^])|[^\\]+/g;

function unescape(part: string, at: number): string {
  const simple = part.length === 2 ? simpleEscapes[part[1]!] : undefined;
  if (simple !== undefined) return simple;
  const code = codeOf(part);
  if (code === undefined || code > 0x10_ff_ff || (code >= 0xd8_00 && code <= 0xdf_ff)) {
    throw new SyntaxIssue(at, 'invalid string literal: unable to unescape string');
  }
  return String.fromCodePoint(code);
}

/** In a bytes literal, `\xff` and `\377` are single bytes, and everything else is encoded as UTF-8. */
function bytesOf(part: string, at: number): Uint8Array {
  if (!part.startsWith('\\')) return encodeUtf8(part);
  const code = codeOf(part);
  if (/^\\[uU]/.test(part)) throw new SyntaxIssue(at, 'invalid bytes literal: unable to unescape string');
  return code === undefined ? encodeUtf8(unescape(part, at)) : Uint8Array.of(code);
}

function codeOf(part: string): number | undefined {
  if (/^\\[0-3][0-7]{2}$/.test(part)) return Number.parseInt(part.slice(1), 8);
  return /^\\[xXuU]./.test(part) ? Number.parseInt(part.slice(2), 16) : undefined;
}
