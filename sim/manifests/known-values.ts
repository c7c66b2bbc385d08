/**
 * Finds values in a text: as they are, escaped for JSON, YAML, XML, Markdown, a URL or a shell, or within base64.
 *
 * The time of a search does not grow with the number of values, because a repository can have thousands.
 */

import { encodeUtf8 } from '../../src/base/bytes.ts';

export interface KnownValue {
  readonly text: string;
  /** Whether it counts only between other characters than letters and digits, because a longer word can contain it. */
  readonly isWord: boolean;
}

/** The number of characters by which the indexes find the values that a text may have. */
const keyLength = 4;
/** A shorter part of base64 occurs by chance. */
const partLengthMin = 7;
/** Base64 is searched in parts of this length, because programs wrap it and messages shorten it. */
const partLength = 16;
/** The parts of this many characters of a value are searched. */
const encodedLengthMax = 512;
/** A longer value is found as it is, or else by its start, because its pattern would take long to compile. */
const patternLengthMax = 200;
const runs = new RegExp(`[A-Za-z0-9]{${keyLength},}`, 'g');
/** An escape sequence is matched first, because its letters do not belong to the base64 after it. */
const encodedRuns = new RegExp(
  String.raw`\\(?:u[\da-f]{4}|[nrt\\])|[A-Za-z0-9+/]{${partLengthMin},}={0,2}`,
  'g',
);
const wordStart = String.raw`(?<=^|[^A-Za-z0-9]|\\[nrt]|\\u[\da-f]{4}|%[\dA-F]{2}|\[\d+m)`;

/** The values with a part of each, by the start of that part. */
type Index<V> = Map<string, { readonly part: string; readonly value: V }[]>;

export class KnownValues<V extends KnownValue> {
  /** Each value by its longest run of letters and digits, which no escaping changes, or by '' if that is too short. */
  readonly #plain: Index<V> = new Map();
  /** Each value by the parts of its base64. */
  readonly #encoded: Index<V> = new Map();
  readonly #patterns = new Map<V, RegExp>();

  add(value: V): void {
    const longest = (value.text.match(runs) ?? []).reduce((a, b) => (b.length > a.length ? b : a), '');
    addEntry(this.#plain, longest.slice(0, partLength), value);
  }

  addEncoded(value: V): void {
    for (const part of encodedPartsOf(value.text)) addEntry(this.#encoded, part, value);
  }

  /** Replaces the values that `isHidden` selects. Of base64 that contains one, it replaces the whole word. */
  replaceIn(
    text: string,
    isHidden: (value: V) => boolean,
    replacementOf: (value: V, isEncoded: boolean) => string,
  ): string {
    if (this.#plain.size + this.#encoded.size === 0) return text;
    const candidates = new Set(this.#plain.get('')?.map(({ value }) => value));
    for (const run of new Set(text.match(runs)))
      for (const value of valuesIn(run, this.#plain)) candidates.add(value);
    const plain = [...candidates]
      .filter(isHidden)
      .toSorted((a, b) => b.text.length - a.text.length)
      .reduce(
        (rest, value) =>
          (value.text.length > patternLengthMax
            ? rest.replaceAll(value.text, () => replacementOf(value, false))
            : rest
          ).replaceAll(this.#patternOf(value), (found, placeholder) =>
            placeholder === undefined ? replacementOf(value, false) : found,
          ),
        text,
      );
    return plain.replaceAll(encodedRuns, (run) => {
      const found = valuesIn(run, this.#encoded).find(isHidden);
      return found === undefined ? run : replacementOf(found, true);
    });
  }

  #patternOf(value: V): RegExp {
    return this.#patterns.getOrInsertComputed(value, () => patternOf(value));
  }
}

/** The group matches a placeholder, which a value such as `acted` must not change. */
function patternOf({ text, isWord }: KnownValue): RegExp {
  const start = Array.from(text.slice(0, patternLengthMax), characterPattern).join('');
  const body = text.length > patternLengthMax ? String.raw`${start}[\w+/=.%-]*` : start;
  return new RegExp(`${isWord ? `${wordStart}${body}(?![A-Za-z0-9])` : body}|(redacted-\\d+)`, 'g');
}

function addEntry<V>(index: Index<V>, part: string, value: V): void {
  const key = part.slice(0, keyLength);
  if (index.get(key)?.push({ part, value }) === undefined) index.set(key, [{ part, value }]);
}

/** Returns the values that have a part in `run`. */
function valuesIn<V>(run: string, index: Index<V>): readonly V[] {
  const found: V[] = [];
  for (let i = 0; i + keyLength <= run.length; i++)
    for (const { part, value } of index.get(run.slice(i, i + keyLength)) ?? [])
      if (run.startsWith(part, i)) found.push(value);
  return found;
}

function characterPattern(character: string): string {
  if (/[A-Za-z0-9]/.test(character)) return character;
  const hex = (number: number, digits: number): string =>
    number
      .toString(16)
      .padStart(digits, '0')
      .replaceAll(/[a-f]/g, (digit) => `[${digit}${digit.toUpperCase()}]`);
  const units = character.split('').map((unit) => unit.charCodeAt(0));
  const forms = [
    ...(character === "'" ? [String.raw`'\\+''`, "''"] : character === ' ' ? [String.raw`\+`] : []),
    ...('<>&"\''.includes(character) ? [String.raw`&#?\w{2,4};`] : []),
    Array.from(encodeUtf8(character), (byte) => `%${hex(byte, 2)}`).join(''),
    units.map((unit) => String.raw`\\+u${hex(unit, 4)}`).join(''),
    // The limit keeps the search for a value with several backslashes linear.
    String.raw`\\{0,3}${units.map((unit) => `\\u${unit.toString(16).padStart(4, '0')}`).join('')}`,
  ];
  return `(?:${forms.join('|')})`;
}

/** Returns the parts of base64 that depend only on `text`, for each of the three offsets that it can have in a group. */
function encodedPartsOf(text: string): readonly string[] {
  const bytes = encodeUtf8(text.slice(0, encodedLengthMax));
  return [0, 1, 2].flatMap((offset) => {
    const whole = Uint8Array.of(...new Uint8Array(offset), ...bytes).toBase64();
    const own = whole.slice(Math.ceil((offset * 4) / 3), Math.floor(((offset + bytes.length) * 4) / 3));
    if (own.length < partLengthMin) return [];
    return Array.from({ length: Math.ceil(own.length / partLength) }, (_, i) =>
      own.slice(0, (i + 1) * partLength).slice(-partLength),
    );
  });
}
