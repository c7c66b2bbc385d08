/**
 * Remembers the values that redaction has removed from the input, and hides them in other texts.
 *
 * Invariants:
 * - H1: Two values get the same placeholder only if they are equal, so that a step still changes what it changed.
 * - H2: A value that is an ordinary word, a number or a name in the input stays in drydock's own texts. They never
 *   quote a field without redacting it, and hiding `test` or `postgres` there would garble them and reveal the value.
 */

import { decodeBase64 } from '../../src/base/base64.ts';
import { decodeUtf8 } from '../../src/base/bytes.ts';
import { KnownValues, type KnownValue } from './known-values.ts';
import { isName, isPlainWord } from './plain-words.ts';
import { PublicWords } from './public-words.ts';

interface Hidden extends KnownValue {
  /** Whether it is in a Secret or has the name of a credential, as opposed to a word that no allow list has. */
  readonly isCertain: boolean;
  /** Whether it cannot occur in drydock's own texts by chance. */
  readonly isDistinctive: boolean;
}

/** A shorter value of a Secret occurs in any text. */
const outputLengthMin = 4;
const distinctiveLengthMin = 6;
const tokenLengthMin = 8;
/** A longer word is data. */
const tokenLengthMax = 4096;
/** A word, a number, or a piece of JSON whose replacement would make a JSON report invalid. */
const ordinary = /^(?:[A-Za-z][a-z]{0,11}|[^\p{L}]*)$|"\s*[:,]/u;
const delimiters = /^[\s"'`,\\[\]{}]+|[\s"'`,\\[\]{}]+$/g;
const placeholder = /^redacted-\d+$/;
const basicCredential = /(?<=\bBasic )[A-Za-z0-9+/]{4,}={0,2}/g;

export class HiddenValues {
  /** The words that the input has as names. */
  readonly names = new PublicWords();
  readonly #numbers = new Map<string, number>();
  readonly #known = new KnownValues<Hidden>();
  readonly #added = new Set<string>();
  #count = 0;

  /** The number of replacements so far. */
  get count(): number {
    return this.#count;
  }

  placeholderOf(value: string): string {
    return placeholder.test(value) ? value : `redacted-${this.numberOf(value)}`;
  }

  /** It also replaces a number, so that the field keeps its type. */
  numberOf(value: string): number {
    this.#count++;
    return this.#numbers.getOrInsertComputed(value, () => this.#numbers.size + 1);
  }

  /** Adds the value of a Secret or a credential. `kept` is the part of it that an exported copy still has. */
  addCredential(value: string, kept = ''): void {
    // A keystore or an archive has thousands of words, and no output has them as text.
    if (value.length > tokenLengthMax && value.includes('\uFFFD')) return;
    const lines = value.trim().split('\n');
    const text = value.replaceAll(delimiters, '');
    const isDistinctive =
      text.length >= distinctiveLengthMin &&
      !ordinary.test(text) &&
      !isPlainWord(text) &&
      !kept.includes(text);
    if (lines.length === 1 && isDistinctive)
      // The base64 of a URL begins like that of its exported copy.
      this.#add({ text, isWord: isName(text), isCertain: true, isDistinctive }, !text.includes('://'));
    for (const line of lines.map((one) => one.trim()).filter(({ length }) => length >= outputLengthMin))
      this.#add({ text: line, isWord: false, isCertain: true, isDistinctive: false }, lines.length === 1);
    // A certificate is public, and a `caBundle` has the same base64.
    if (!value.startsWith('-----BEGIN CERTIFICATE') || value.includes('PRIVATE KEY'))
      for (const word of value.split(/[\s"'`;]+/)) if (!kept.includes(word)) this.addWord(word, false);
  }

  /** Adds a word that no allow list has. `isWhole` is set if it is all of a variable's value or of an argument. */
  addWord(word: string, isWhole: boolean): void {
    if (word.length > tokenLengthMax) return;
    // A flag such as `-p` may have its value without a separator.
    const parts = [word.replace(/^-[a-z]/, ''), ...word.split(/[^\w+/-]+/), ...word.split(/[^A-Za-z0-9]+/)];
    for (const text of new Set(parts.map((part) => part.replaceAll(delimiters, ''))))
      if (text.length >= tokenLengthMin && /\p{L}/u.test(text) && !isName(text))
        this.#add({ text, isWord: false, isCertain: false, isDistinctive: true }, !text.includes('://'));
    if (isWhole && word.length >= distinctiveLengthMin)
      this.#add({ text: word, isWord: true, isCertain: false, isDistinctive: false }, true);
  }

  /** Hides the values in a text of drydock (H2). */
  inText(text: string): string {
    return this.#replace(text, (one) => one.isDistinctive && !this.names.has(one.text));
  }

  /** Hides the values in the output of a program. */
  inOutput(text: string): string {
    return this.#replace(text, (one) => one.isCertain || !this.names.has(one.text)).replaceAll(
      basicCredential,
      (word) =>
        /^\w[ -~]*:[ -~]+\n?$/.test(decodeUtf8(decodeBase64(word) ?? new Uint8Array()))
          ? this.placeholderOf(word)
          : word,
    );
  }

  #replace(text: string, isHidden: (value: Hidden) => boolean): string {
    return this.#known.replaceIn(text, isHidden, (value, isEncoded) =>
      // Twelve letters and digits are valid base64 too.
      isEncoded
        ? `redacted${String(this.numberOf(value.text)).padStart(4, '0')}`
        : this.placeholderOf(value.text),
    );
  }

  #add(value: Hidden, isEncodedToo: boolean): void {
    const key = JSON.stringify(value);
    if (this.#added.has(key) || value.text.includes('redacted-')) return;
    this.#added.add(key);
    this.#known.add(value);
    if (isEncodedToo) this.#known.addEncoded(value);
  }
}
