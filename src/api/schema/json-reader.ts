import { err, ok } from '../../base/result.ts';
import type { Result } from '../../base/result.ts';
import { BoundedErrorList } from '../validation/bounded-error-list.ts';
import { exactNumber } from '../formats/large-integers.ts';
import { nestingMax } from '../formats/nesting.ts';
import { decodeUtf8, encodeUtf8 } from '../../base/bytes.ts';
import { setOwn } from '../formats/json.ts';

/**
 * A JSON reader that does what JSON.parse does not: it reports duplicate fields, keeps 64-bit integers exact,
 * and describes syntax errors as Go's encoding/json does. JSON.parse is the fast path. The reader runs when
 * that fails, when the text has more keys than the value, or when a number is beyond 2^53.
 */

export interface JsonText {
  readonly value: unknown;
  /** The path of each repeated field, once per repetition. The last value wins. */
  readonly duplicates: readonly string[];
}

/** Parses JSON. Errors match Go's encoding/json. */
export function readJson(given: string): Result<JsonText, string> {
  const text = withoutLoneSurrogates(given);
  try {
    const value: unknown = JSON.parse(text);
    if (countKeysInText(text) === countKeysInValue(value, 0)) return ok({ value, duplicates: [] });
  } catch {
    // Syntax errors are described by the reader below.
  }
  return new Reader(text).read();
}

/** `JSON.parse` that keeps 64-bit integers exact, for text that a server wrote. @throws SyntaxError */
export function parseExactJson(text: string): unknown {
  const value: unknown = JSON.parse(text);
  if (!hasLargeNumber(value, 0)) return value;
  const exact = new Reader(text).read();
  // The reader fails only on nesting that is deeper than any request may be.
  return exact.ok ? exact.value.value : value;
}

function hasLargeNumber(value: unknown, depth: number): boolean {
  if (typeof value === 'number') return Math.abs(value) > Number.MAX_SAFE_INTEGER;
  if (typeof value !== 'object' || value === null || depth >= nestingMax) return false;
  if (Array.isArray(value)) {
    for (const item of value) if (hasLargeNumber(item, depth + 1)) return true;
    return false;
  }
  for (const key in value) {
    if (hasLargeNumber((value as Record<string, unknown>)[key], depth + 1)) return true;
  }
  return false;
}

/** Calls `onField` for every field of valid JSON, in document order. */
export function forEachField(text: string, onField: FieldListener): void {
  new Reader(withoutLoneSurrogates(text), onField).read();
}

/**
 * Replaces lone surrogates with U+FFFD, as Go does. They can only come from escapes, because UTF-8 cannot
 * encode them.
 */
function withoutLoneSurrogates(text: string): string {
  if (!text.includes('\\') || !/\\u[dD]/.test(text)) return text;
  // The text is edited as bytes, because it can have half a million escapes.
  const bytes = encodeUtf8(text);
  for (let at = 0; at < bytes.length; at++) {
    if (bytes[at] !== backslash) continue;
    const half = escapedUnitAt(bytes, at) & surrogateMask;
    const next = at + replacement.length;
    if (half === highSurrogate && (escapedUnitAt(bytes, next) & surrogateMask) === lowSurrogate) at = next;
    else if (half === highSurrogate || half === lowSurrogate) bytes.set(replacement, at);
    // Skip the escaped character, which may be a backslash.
    at++;
  }
  return decodeUtf8(bytes);
}

const replacement = encodeUtf8('\\ufffd');
const [surrogateMask, highSurrogate, lowSurrogate] = [0xfc00, 0xd800, 0xdc00];
const hexDigits = Array.from({ length: 256 }, (_, code) => Number.parseInt(String.fromCharCode(code), 16));

/** Returns the code unit of the `\uXXXX` escape at an offset, or NaN if there is none. */
function escapedUnitAt(bytes: Uint8Array, at: number): number {
  if (bytes[at] !== backslash || bytes[at + 1] !== replacement[1]) return Number.NaN;
  let unit = 0;
  for (let i = 2; i < replacement.length; i++) unit = unit * 16 + hexDigits[bytes[at + i] ?? 0]!;
  return unit;
}

/** Counts the colons outside strings. In valid JSON, each follows one key. */
function countKeysInText(text: string): number {
  let count = 0;
  let inString = false;
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at);
    if (code === quote) inString = !inString;
    else if (inString) at += code === backslash ? 1 : 0;
    else if (code === colon) count++;
  }
  return count;
}

/**
 * Returns Infinity if the value is too deep or contains a number beyond 2^53. Uses plain loops, because it
 * runs on every body.
 */
function countKeysInValue(value: unknown, depth: number): number {
  if (typeof value === 'number') return Math.abs(value) > Number.MAX_SAFE_INTEGER ? Infinity : 0;
  if (typeof value !== 'object' || value === null) return 0;
  if (depth >= nestingMax) return Infinity;
  let count = 0;
  if (Array.isArray(value)) {
    for (let i = 0; i < value.length; i++) count += countKeysInValue(value[i], depth + 1);
    return count;
  }
  for (const key in value) count += 1 + countKeysInValue((value as Record<string, unknown>)[key], depth + 1);
  return count;
}

const quote = 0x22;
const backslash = 0x5c;
const colon = 0x3a;

function isSpace(code: number): boolean {
  return code === 0x20 || code === 0x0a || code === 0x0d || code === 0x09;
}

/** Matches part of a string. The repetition is bounded, because each one takes stack space. */
const validText = /(?:[ !#-[\]-\uffff]+|\\["\\/bfnrt]|\\u[\da-fA-F]{4}){1,1000}/y;

type FieldListener = (path: string, isDuplicate: boolean, depth: number) => void;

class Reader {
  readonly #text: string;
  readonly #duplicates = new BoundedErrorList();
  readonly #onField: FieldListener | undefined;
  #at = 0;
  #problem = '';

  constructor(text: string, onField?: FieldListener) {
    this.#text = text;
    this.#onField = onField;
  }

  read(): Result<JsonText, string> {
    const value = this.#value('', 0);
    if (this.#problem === '') {
      this.#skipSpace();
      if (this.#at < this.#text.length) this.#fail('after top-level value');
    }
    return this.#problem === '' ? ok({ value, duplicates: this.#duplicates.list }) : err(this.#problem);
  }

  #fail(where: string): undefined {
    if (this.#problem !== '') return undefined;
    const character = this.#text[this.#at];
    this.#problem =
      character === undefined
        ? 'unexpected end of JSON input'
        : `invalid character ${quoted(character)} ${where}`;
    return undefined;
  }

  #skipSpace(): void {
    while (isSpace(this.#text.charCodeAt(this.#at))) this.#at++;
  }

  #value(path: string, depth: number): unknown {
    this.#skipSpace();
    const character = this.#text[this.#at];
    if ((character === '{' || character === '[') && depth >= nestingMax)
      return this.#fail('exceeded max depth');
    if (character === '{') return this.#object(path, depth);
    if (character === '[') return this.#array(path, depth);
    if (character === '"') return this.#string();
    if (character === 't') return this.#literal('true', true);
    if (character === 'f') return this.#literal('false', false);
    if (character === 'n') return this.#literal('null', null);
    return this.#number();
  }

  #object(path: string, depth: number): unknown {
    const result: Record<string, unknown> = {};
    this.#at++;
    this.#skipSpace();
    if (this.#text[this.#at] === '}') {
      this.#at++;
      return result;
    }
    for (;;) {
      this.#skipSpace();
      if (this.#text[this.#at] !== '"') return this.#fail('looking for beginning of object key string');
      const key = this.#string();
      if (key === undefined) return undefined;
      this.#skipSpace();
      if (this.#text[this.#at] !== ':') return this.#fail('after object key');
      this.#at++;
      const here = path === '' ? key : `${path}.${key}`;
      const isDuplicate = Object.hasOwn(result, key);
      if (isDuplicate) this.#duplicates.add(here);
      this.#onField?.(here, isDuplicate, depth);
      const value = this.#value(here, depth + 1);
      if (this.#problem !== '') return undefined;
      setOwn(result, key, value);
      this.#skipSpace();
      const next = this.#text[this.#at];
      if (next !== ',' && next !== '}') return this.#fail('after object key:value pair');
      this.#at++;
      if (next === '}') return result;
    }
  }

  #array(path: string, depth: number): unknown {
    const result: unknown[] = [];
    this.#at++;
    this.#skipSpace();
    if (this.#text[this.#at] === ']') {
      this.#at++;
      return result;
    }
    for (;;) {
      result.push(this.#value(`${path}[${result.length}]`, depth + 1));
      if (this.#problem !== '') return undefined;
      this.#skipSpace();
      const next = this.#text[this.#at];
      if (next !== ',' && next !== ']') return this.#fail('after array element');
      this.#at++;
      if (next === ']') return result;
    }
  }

  #string(): string | undefined {
    const start = this.#at;
    this.#at++;
    for (this.#skipValidText(); this.#text[this.#at] !== '"'; this.#at++) {
      const code = this.#text.charCodeAt(this.#at);
      if (Number.isNaN(code) || code < 0x20) return this.#fail('in string literal');
      if (code === backslash) {
        this.#at++;
        if (!/["\\/bfnrtu]/.test(this.#text[this.#at] ?? '')) return this.#fail('in string escape code');
        for (let digit = 0; this.#text[this.#at - digit] === 'u' && digit < 4; digit++) {
          if (!/[0-9a-fA-F]/.test(this.#text[this.#at + 1] ?? '')) {
            this.#at++;
            return this.#fail('in \\u hexadecimal character escape');
          }
          this.#at++;
        }
      }
    }
    this.#at++;
    return JSON.parse(this.#text.slice(start, this.#at)) as string;
  }

  /** Skips to the end of a string, or to its first error. */
  #skipValidText(): void {
    validText.lastIndex = this.#at;
    while (validText.test(this.#text)) this.#at = validText.lastIndex;
  }

  #literal(word: string, value: unknown): unknown {
    for (const [index, character] of [...word].entries()) {
      if (this.#text[this.#at] !== character) {
        return this.#fail(`in literal ${word} (expecting '${word[index]}')`);
      }
      this.#at++;
    }
    return value;
  }

  #number(): unknown {
    const match = /^-?(0|[1-9]\d*)(\.\d+)?([eE][+-]?\d+)?/.exec(this.#text.slice(this.#at, this.#at + 400));
    if (match === null) {
      if (this.#text[this.#at] === '-') {
        this.#at++;
        return this.#fail('in numeric literal');
      }
      return this.#fail('looking for beginning of value');
    }
    const [text] = match;
    this.#at += text.length;
    return exactNumber(text);
  }
}

function quoted(character: string): string {
  if (character === "'") return "'\\''";
  if (character === '"') return "'\"'";
  const code = character.charCodeAt(0);
  return code < 0x20 ? `'\\x${code.toString(16).padStart(2, '0')}'` : `'${character}'`;
}
