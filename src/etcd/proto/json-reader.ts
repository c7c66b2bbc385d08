import { decodeUtf8 } from '../../base/bytes.ts';

/**
 * A JSON value and its position. Numbers stay text, because a JavaScript number cannot hold 64-bit integers.
 */
export type JsonNode = {
  /** The value's source text. */
  readonly text: string;
  /** The 1-based line and column, such as `1:8`. */
  readonly position: string;
} & (
  | { readonly type: 'object'; readonly members: readonly (readonly [name: JsonString, value: JsonNode])[] }
  | { readonly type: 'array'; readonly items: readonly JsonNode[] }
  | StringValue
  | { readonly type: 'number' }
  | { readonly type: 'true' | 'false' | 'null' }
);

interface StringValue {
  readonly type: 'string';
  readonly string: string;
  /**
   * Creates the error for an unpaired surrogate, which JSON allows and protobuf does not. The node's reader
   * throws it.
   */
  readonly surrogateError: (() => JsonError) | undefined;
}

export type JsonString = Pick<JsonNode, 'text' | 'position'> & StringValue;

/**
 * Reports invalid JSON, or JSON that does not match the message. `message` is Go's text, which gateway
 * clients see.
 */
export class JsonError extends Error {
  override readonly name = 'JsonError';
}

const nestingMax = 1000;
/** The length of an escape such as `\udc00`. */
const escapeLength = 6;
const numberPattern = /-?(?:0|[1-9][0-9]*)(?:\.[0-9]+)?(?:[eE][+-]?[0-9]+)?/y;
const escapes: Readonly<Record<string, string>> = {
  '"': '"',
  '\\': '\\',
  '/': '/',
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
};

/** Reads a sequence of JSON values. */
export class JsonReader {
  readonly #text: string;
  #at = 0;
  /**
   * The current line and its offset. They count from the start of the current value, because etcd's gateway
   * parses each value separately.
   */
  #line = 1;
  #lineStart = 0;
  /** The offset up to which line breaks have been counted. */
  #counted = 0;
  /** The offset just after the first unpaired surrogate in the string that was read last. */
  #unpairedAt: number | undefined;

  constructor(bytes: Uint8Array) {
    this.#text = decodeUtf8(bytes);
  }

  /** Returns the next value, or undefined at the end. @throws JsonError */
  next(): JsonNode | undefined {
    this.#skipSpace();
    if (this.#at >= this.#text.length) return undefined;
    this.#line = 1;
    this.#lineStart = this.#at;
    this.#counted = this.#at;
    return this.#value(0);
  }

  #value(nesting: number): JsonNode {
    if (nesting > nestingMax) throw new JsonError('exceeded max depth');
    this.#skipSpace();
    const from = this.#at;
    const position = this.#position(from);
    const node = (): { readonly text: string; readonly position: string } => ({
      text: this.#text.slice(from, this.#at),
      position,
    });
    const char = this.#peek();
    switch (char) {
      case '{': {
        const members = this.#members(nesting);
        return { type: 'object', members, ...node() };
      }
      case '[': {
        const items = this.#items(nesting);
        return { type: 'array', items, ...node() };
      }
      case '"':
        return this.#stringNode();
      case 't':
        this.#literal('true');
        return { type: 'true', ...node() };
      case 'f':
        this.#literal('false');
        return { type: 'false', ...node() };
      case 'n':
        this.#literal('null');
        return { type: 'null', ...node() };
      default:
        if (char !== '-' && (char < '0' || char > '9')) this.#unexpected('looking for beginning of value');
        this.#number();
        return { type: 'number', ...node() };
    }
  }

  #stringNode(): JsonString {
    const from = this.#at;
    const position = this.#position(from);
    this.#unpairedAt = undefined;
    const string = this.#string();
    const unpairedAt = this.#unpairedAt;
    return {
      type: 'string',
      string,
      text: this.#text.slice(from, this.#at),
      position,
      surrogateError: unpairedAt === undefined ? undefined : () => this.#surrogateError(unpairedAt, position),
    };
  }

  /**
   * Returns the error of Go's protojson, which expects the low surrogate in the next six bytes of the value.
   */
  #surrogateError(at: number, position: string): JsonError {
    if (this.#at - at < escapeLength) return new JsonError('proto: unexpected EOF');
    const other = JSON.stringify(this.#text.slice(at, at + escapeLength));
    return new JsonError(`proto: syntax error (line ${position}): invalid escape code ${other} in string`);
  }

  #members(nesting: number): (readonly [JsonString, JsonNode])[] {
    const members: (readonly [JsonString, JsonNode])[] = [];
    this.#at++;
    this.#skipSpace();
    if (this.#peek() === '}') {
      this.#at++;
      return members;
    }
    for (;;) {
      this.#skipSpace();
      if (this.#peek() !== '"') this.#unexpected('looking for beginning of object key string');
      const name = this.#stringNode();
      this.#skipSpace();
      if (this.#peek() !== ':') this.#unexpected('after object key');
      this.#at++;
      members.push([name, this.#value(nesting + 1)]);
      this.#skipSpace();
      const char = this.#peek();
      if (char !== ',' && char !== '}') this.#unexpected('after object key:value pair');
      this.#at++;
      if (char === '}') return members;
    }
  }

  #items(nesting: number): JsonNode[] {
    const items: JsonNode[] = [];
    this.#at++;
    this.#skipSpace();
    if (this.#peek() === ']') {
      this.#at++;
      return items;
    }
    for (;;) {
      items.push(this.#value(nesting + 1));
      this.#skipSpace();
      const char = this.#peek();
      if (char !== ',' && char !== ']') this.#unexpected('after array element');
      this.#at++;
      if (char === ']') return items;
    }
  }

  #string(): string {
    let string = '';
    this.#at++;
    for (;;) {
      // Copies unescaped characters in runs, because values can be long.
      const from = this.#at;
      while (isPlain(this.#text.charCodeAt(this.#at))) this.#at++;
      string += this.#text.slice(from, this.#at);
      const char = this.#peek();
      if (char < ' ') this.#unexpected('in string literal');
      this.#at++;
      if (char === '"') return string;
      string += this.#escape();
    }
  }

  #escape(): string {
    const char = this.#peek();
    if (char === 'u') {
      const digits = this.#text.slice(this.#at + 1, this.#at + 5);
      const validDigits = /^[0-9a-fA-F]*/.exec(digits)![0].length;
      if (validDigits < 4) {
        this.#at += 1 + validDigits;
        this.#unexpected('in \\u hexadecimal character escape');
      }
      this.#at += 5;
      const unit = Number.parseInt(digits, 16);
      if (!isSurrogate(unit)) return String.fromCharCode(unit);
      const other = /^\\u(d[c-f][0-9a-f]{2})/i.exec(this.#text.slice(this.#at, this.#at + escapeLength));
      if (unit >= 0xdc00 || other === null) {
        this.#unpairedAt ??= this.#at;
        return '\uFFFD';
      }
      this.#at += escapeLength;
      return String.fromCharCode(unit, Number.parseInt(other[1]!, 16));
    }
    const plain = escapes[char];
    if (plain === undefined) this.#unexpected('in string escape code');
    this.#at++;
    return plain;
  }

  #literal(word: string): void {
    for (const char of word) {
      if (this.#peek() !== char) this.#unexpected(`in literal ${word} (expecting '${char}')`);
      this.#at++;
    }
  }

  #number(): void {
    numberPattern.lastIndex = this.#at;
    const found = numberPattern.exec(this.#text);
    if (found === null) {
      this.#at++;
      this.#unexpected('in numeric literal');
    }
    this.#at += found[0].length;
  }

  #skipSpace(): void {
    while (' \t\r\n'.includes(this.#text[this.#at] ?? '.')) this.#at++;
  }

  /** Returns the next code unit. @throws JsonError at the end of the text, which no caller expects */
  #peek(): string {
    const char = this.#text[this.#at];
    if (char === undefined) throw new JsonError('unexpected EOF');
    return char;
  }

  #unexpected(where: string): never {
    const char = this.#peek();
    const shown = char === "'" ? `'\\''` : char === '"' ? `'"'` : `'${JSON.stringify(char).slice(1, -1)}'`;
    throw new JsonError(`invalid character ${shown} ${where}`);
  }

  #position(at: number): string {
    while (this.#counted < at) {
      if (this.#text[this.#counted++] !== '\n') continue;
      this.#line++;
      this.#lineStart = this.#counted;
    }
    return `${this.#line}:${at - this.#lineStart + 1}`;
  }
}

function isSurrogate(unit: number): boolean {
  return unit >= 0xd800 && unit < 0xe000;
}

/**
 * Reports whether a code unit is literal in a string: not a quote, a backslash or a control character.
 * Returns false for NaN, which marks the end of the text.
 */
function isPlain(unit: number): boolean {
  return unit >= 0x20 && unit !== 0x22 && unit !== 0x5c;
}
