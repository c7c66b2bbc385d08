import { YamlError } from './node.ts';

const [tab, newline, space, hash, colon] = [0x09, 0x0a, 0x20, 0x23, 0x3a];

const escapes = new Map(
  [...'0abt\tnvfre "\'/\\N_LP'].map((name, i) => [
    name,
    '\0\x07\b\t\t\n\v\f\r\x1b "\'/\\\x85\xa0\u2028\u2029'[i]!,
  ]),
);
const hexEscapeLengths: Readonly<Record<string, number>> = { x: 2, u: 4, U: 8 };

/** Marks the end of the text, which cannot contain this character. */
const terminator = '\0';

/** Reads white space and scalars for go-parser.ts. It visits each character at most a few times. */
export class Scanner {
  readonly #text: string;
  #at = 0;
  #line = 1;
  #lineStart = 0;
  /** The offset of the latest token that is the first of its line. */
  #firstToken = 0;

  constructor(text: string) {
    // oxlint-disable-next-line no-control-regex
    if (/[\0-\x08\v\f\x0e-\x1f\x7f-\x84\x86-\x9f\ufffe\uffff]/.test(text))
      this.fail('control characters are not allowed');
    // YAML's grammar allows a byte order mark, and kube-apiserver accepts one in a request.
    this.#text = text.replace(/^\ufeff/, '').replaceAll(/\r\n?|\x85/g, '\n') + terminator;
  }

  get line(): number {
    return this.#line;
  }

  get column(): number {
    return this.#at - this.#lineStart;
  }

  get character(): string {
    return this.#text[this.#at]!;
  }

  get isFirstOnLine(): boolean {
    return this.#at === this.#firstToken;
  }

  get isAtEnd(): boolean {
    return this.#at === this.#text.length - 1;
  }

  get isAtDocumentEnd(): boolean {
    return this.isAtEnd || (this.column === 0 && (this.isAt('---') || this.isAt('...')));
  }

  /** Reports whether `indicator` is next, followed by white space or the end. */
  isAt(indicator: string): boolean {
    return (
      this.character === indicator[0] &&
      this.#text.charCodeAt(this.#at + indicator.length) <= space &&
      (indicator.length === 1 || this.#text.startsWith(indicator, this.#at))
    );
  }

  advance(length = 1): void {
    this.#at += length;
  }

  /** Consumes what the sticky `pattern` matches, which must be within one line. */
  read(pattern: RegExp): string {
    const start = this.#at;
    pattern.lastIndex = start;
    if (pattern.test(this.#text)) this.#at = pattern.lastIndex;
    return this.#text.slice(start, this.#at);
  }

  /** Throws an error of Go's scanner, which omits the number of the first line. */
  fail(problem: string): never {
    throw new YamlError('SYNTAX', this.#line, this.#line === 1 ? problem : `line ${this.#line}: ${problem}`);
  }

  /** Throws an error of Go's parser, which counts lines from 0 and puts the end of the text on a new line. */
  failExpecting(expected: string): never {
    const line = this.isAtEnd && this.column > 0 ? this.#line : this.#line - 1;
    const problem = `did not find expected ${expected}`;
    throw new YamlError('SYNTAX', this.#line, line === 0 ? problem : `line ${line}: ${problem}`);
  }

  /** Skips white space and comments. */
  skipToToken(isInFlow = false): void {
    for (;;) {
      const isLineStart = this.column === 0;
      const tabColumn = this.#skipBlanks();
      if (this.character === '#') this.#skipRestOfLine();
      if (this.#skipBreak()) continue;
      if (!isLineStart) return;
      if (tabColumn >= 0 && !isInFlow && !this.isAtEnd)
        this.fail('found character that cannot start any token');
      this.#firstToken = this.#at;
      return;
    }
  }

  /** Reads an unquoted scalar. Outside a flow collection, it continues on lines that are deeper than `indent`. */
  readPlain(indent: number, isInFlow: boolean): string {
    let value = this.#readPlainLine(isInFlow);
    while (this.character === '\n') {
      const end = this.#at;
      const line = this.#line;
      const lineStart = this.#lineStart;
      let tabColumn = -1;
      while (this.#skipBreak()) tabColumn = this.#skipBlanks();
      const hasContent = !this.isAtDocumentEnd && this.#text.charCodeAt(this.#at) !== hash;
      if (hasContent && tabColumn >= 0 && tabColumn <= indent)
        this.fail('found a tab character that violates indentation');
      const next = hasContent && (isInFlow || this.column > indent) ? this.#readPlainLine(isInFlow) : '';
      if (next === '') {
        this.#at = end;
        this.#line = line;
        this.#lineStart = lineStart;
        break;
      }
      value += foldBreaks(this.#line - line) + next;
    }
    return value;
  }

  #readPlainLine(isInFlow: boolean): string {
    const text = this.#text;
    const start = this.#at;
    let end = start;
    let at = start;
    for (; ; at++) {
      const code = text.charCodeAt(at);
      if (code === space || code === tab) continue;
      if (code < space || (code === hash && at > end) || (isInFlow && isFlowIndicator(code))) break;
      if (code === colon && text.charCodeAt(at + 1) <= space) break;
      end = at + 1;
    }
    this.#at = at;
    return text.slice(start, end);
  }

  /** Reads a scalar in single or double quotes. As in Go, its continuation lines need no indentation. */
  readQuoted(): string {
    const quote = this.character;
    this.#at++;
    for (let value = ''; ;) {
      const part = this.read(quote === '"' ? doubleQuotedRun : singleQuotedRun);
      if (this.isAtEnd) this.fail('found unexpected end of stream');
      const stop = this.character;
      if (stop === '\n') {
        value += withoutTrailingBlanks(part) + foldBreaks(this.#skipQuotedBreaks());
        continue;
      }
      this.#at++;
      if (stop === '\\') value += part + this.#readEscape();
      else if (quote === "'" && this.character === "'") value += part + this.#text[this.#at++]!;
      else return value + part;
    }
  }

  #skipQuotedBreaks(): number {
    const line = this.#line;
    while (this.#skipBreak()) {
      if (this.isAtDocumentEnd && !this.isAtEnd) this.fail('found unexpected document indicator');
      this.#skipBlanks();
    }
    return this.#line - line;
  }

  #readEscape(): string {
    const name = this.character;
    if (name === '\n') return '\n'.repeat(this.#skipQuotedBreaks() - 1);
    this.#at++;
    const escaped = escapes.get(name);
    if (escaped !== undefined) return escaped;
    const length = hexEscapeLengths[name] ?? this.fail('found unknown escape character');
    const digits = this.#text.slice(this.#at, this.#at + length);
    if (!/^[\da-f]+$/i.test(digits)) this.fail('did not find expected hexdecimal number');
    const code = Number.parseInt(digits, 16);
    this.#at += length;
    const low = code >= 0xd800 && code < 0xdc00 ? this.read(lowSurrogateEscape) : '';
    if (low !== '') return String.fromCharCode(code, Number.parseInt(low.slice(2), 16));
    if ((code >= 0xd800 && code <= 0xdfff) || code > 0x10ffff)
      this.fail('found invalid Unicode character escape code');
    return String.fromCodePoint(code);
  }

  /** Reads a literal (`|`) or folded (`>`) scalar in a collection whose indentation is `parentIndent`. */
  readBlockScalar(parentIndent: number): string {
    const header = this.read(blockHeader);
    this.#skipBlanks();
    if (this.character === '#') this.#skipRestOfLine();
    let lastLine = this.#line + 1;
    if (this.isAtEnd) return '';
    if (!this.#skipBreak()) this.fail('did not find expected comment or line break');
    const digit = /\d/.exec(header)?.[0];
    let indent = digit === undefined ? Infinity : Math.max(parentIndent, 0) + Number(digit);
    const deepest = this.#skipIndentation(indent);
    if (digit === undefined) indent = Math.max(deepest, parentIndent + 1, 1);
    let value = '';
    let wasFoldable = false;
    while (this.column === indent && !this.isAtEnd) {
      const start = this.#at;
      const isFoldable = header[0] === '>' && this.#text.charCodeAt(start) > space;
      const breaks = this.#line - lastLine;
      this.#skipRestOfLine();
      value += wasFoldable && isFoldable ? foldBreaks(breaks) : '\n'.repeat(breaks);
      value += this.#text.slice(start, this.#at);
      wasFoldable = isFoldable;
      lastLine = this.#line;
      this.#skipIndentation(indent);
    }
    if (!this.isAtEnd) this.#at = this.#lineStart;
    const breaks = this.#line - lastLine;
    if (header.includes('+')) return value + '\n'.repeat(breaks);
    return header.includes('-') || value === '' || breaks === 0 ? value : `${value}\n`;
  }

  /** Skips empty lines, and at most `indent` spaces of each line. Returns the deepest column that it reached. */
  #skipIndentation(indent: number): number {
    let deepest = 0;
    do {
      while (this.column < indent && this.#text.charCodeAt(this.#at) === space) this.#at++;
      deepest = Math.max(deepest, this.column);
      if (this.column < indent && this.character === '\t')
        this.fail('found a tab character where an indentation space is expected');
    } while (this.#skipBreak());
    return deepest;
  }

  /** Skips spaces and tabs. Returns the column of the first tab, or -1. */
  #skipBlanks(): number {
    for (let tabColumn = -1; ; this.#at++) {
      const code = this.#text.charCodeAt(this.#at);
      if (code === space) continue;
      if (code !== tab) return tabColumn;
      if (tabColumn < 0) tabColumn = this.column;
    }
  }

  #skipRestOfLine(): void {
    const end = this.#text.indexOf('\n', this.#at);
    this.#at = end < 0 ? this.#text.length - 1 : end;
  }

  #skipBreak(): boolean {
    if (this.#text.charCodeAt(this.#at) !== newline) return false;
    this.#lineStart = ++this.#at;
    this.#line++;
    return true;
  }
}

const doubleQuotedRun = new RegExp(`[^"\\\\\n${terminator}]*`, 'y');
const singleQuotedRun = new RegExp(`[^'\n${terminator}]*`, 'y');
const lowSurrogateEscape = /\\u[dD][c-fC-F][\da-fA-F]{2}/y;
const blockHeader = /[|>](?:[-+][1-9]?|[1-9][-+]?)?/y;

/** Reports whether `code` is one of `,[]{}`. */
function isFlowIndicator(code: number): boolean {
  return code === 0x2c || code === 0x5b || code === 0x5d || code === 0x7b || code === 0x7d;
}

function foldBreaks(count: number): string {
  return count === 1 ? ' ' : '\n'.repeat(count - 1);
}

function withoutTrailingBlanks(text: string): string {
  let end = text.length;
  while (end > 0 && text.charCodeAt(end - 1) <= space) end--;
  return text.slice(0, end);
}
