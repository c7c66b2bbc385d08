/**
 * Removes credentials from whatever leaves a run: pages, reports and saved scenarios. A run itself has the real values.
 *
 * Invariants:
 * - R1: Of a secret value, only the hosts and ports that it names remain, because the models derive dependencies from them.
 * - R2: Two values get the same placeholder only if they are equal, so that a step still changes what it changed.
 * - R3: Of a setting, a command, a chart's value, an annotation or a custom resource, only the words remain that
 *   plain-words.ts allows. redaction-places.ts selects the allow list.
 */

import { equalJson, isMap, mapOf, textOf, type JsonMap } from '../../src/api/formats/json.ts';
import { readDocuments } from '../../src/api/yaml/document.ts';
import { formatYaml } from '../../src/api/yaml/format.ts';
import { decodeBase64, encodeBase64, unwrapBase64 } from '../../src/base/base64.ts';
import { decodeUtf8, encodeUtf8 } from '../../src/base/bytes.ts';
import { fieldAt, stringsAt } from './fields.ts';
import { addressName, keepPlainWords, type WordRule } from './plain-words.ts';
import { choiceFields, PublicWords } from './public-words.ts';
import type { ReadFile } from './read-files.ts';
import { placeOfField, placeOfObject, type Place } from './redaction-places.ts';

/** The name of a variable, a flag or a chart's value that holds a credential, and not the name of a Secret. */
export const credentialName =
  /(?:passw(?:or)?d|(?<![a-z])pass|pwd|token|(?<!existing[-_]?)secret|credentials?|(?:api|access|private|secret|license)[-_]?key)$/i;
const addressList = /^[\w.-]+(?::\d+)?(?:,[\w.-]+(?::\d+)?)*\n?$/;
const addressLine = /\b(?:host|port|server|address)\s*[=:]\s*[\w.-]+(?::\d+)?(?![\w:/@])/gi;
const url = /\b([a-z][\w+.:-]{0,40}:\/\/)(?:(\S*)@)?([\w.-]+(?::\d+)?)(?![\w.:-]*@)/gi;
const assignment = /(?<![\w.-])([\w.-]+)=([^\s,&"']+)/g;
/** A reference to another variable or to a file is not a credential. */
const reference = /^(?:\$[({]|\/|$)/;
const appliedAnnotation = 'kubectl.kubernetes.io/last-applied-configuration';
/** A shorter value of a Secret occurs in any text. */
const knownValueLengthMin = 4;
/** The API server validates these keys as JSON. */
const jsonKeys = new Set(['.dockerconfigjson', '.dockercfg']);
/** A longer number can be a credential. */
const plainNumberMax = 99_999;
/** The maps in which a key may look like an index. */
const entriesKey = /^(?:data|stringData|binaryData|annotations)$/;

/** Use one instance for all parts of an output (R2). */
export class Redaction {
  readonly #numbers = new Map<string, number>();
  readonly #keptTexts: readonly string[];
  readonly #publicWords: PublicWords;
  /** Set while the instance only collects the texts that remain anyway. */
  #collected: PublicWords | undefined;

  /** `keptTexts` remain in a value that has them. They are the `setting` selectors, which the scenario shows anyway. */
  constructor(keptTexts: readonly string[] = [], publicWords = new PublicWords()) {
    this.#keptTexts = keptTexts;
    this.#publicWords = publicWords;
  }

  /** Returns the words in the names, labels, typed fields, schemas and charts of a scenario and its files. */
  static publicWordsOf(scenario: unknown, files: readonly ReturnType<ReadFile>[] = []): PublicWords {
    const reader = new Redaction();
    const words = (reader.#collected = new PublicWords());
    reader.data(scenario);
    for (const content of files) {
      if (typeof content === 'string') reader.data(valuesIn(content)?.filter(isMap));
      else if ('documents' in content) {
        reader.data(content.documents.map(({ object }) => object));
        words.addChart(content.sources);
      }
    }
    return words;
  }

  /** The number of different values that were removed so far. */
  get count(): number {
    return this.#numbers.size;
  }

  /** Redacts any plain data: a scenario, a step, an object or a list of objects. */
  data<T>(value: T): T {
    return this.#walk(value, {}) as T;
  }

  /** Redacts the output of a program, which may have any line of a value of `secrets`. */
  output(text: string, secrets: readonly { readonly data?: Readonly<Record<string, string>> }[]): string {
    const known = secrets
      .flatMap(({ data = {} }) => Object.values(data))
      .flatMap((value) => decodeUtf8(decodeBase64(value) ?? new Uint8Array()).split('\n'))
      .map((line) => line.trim())
      .filter((line) => line.length >= knownValueLengthMin && text.includes(line))
      .toSorted((a, b) => b.length - a.length);
    return this.#text(known.reduce((rest, line) => rest.replaceAll(line, this.#placeholder(line)), text));
  }

  /** Redacts what a scenario has read from one path. */
  file(content: ReturnType<ReadFile>): ReturnType<ReadFile> {
    if (typeof content !== 'string') {
      // The sources include a chart's values, and serve only to find lines.
      return 'documents' in content ? { ...this.data(content), sources: {} } : content;
    }
    const values = valuesIn(content);
    if (values === undefined)
      return /\b(?:Secret|stringData)\b/.test(content)
        ? this.#placeholder(content)
        : this.#words('', content, 'value');
    if (!values.some(isMap)) return this.#text(content);
    const redacted = this.data(values);
    // Formatting it again also drops the comments, which may have an earlier password.
    const isUnchanged = equalJson(values, redacted) && !content.includes('#');
    return isUnchanged ? content : redacted.map((value) => formatYaml(value)).join('---\n');
  }

  #walk(value: unknown, place: Place): unknown {
    if (typeof value === 'string') return this.#words('', value, place.rule);
    if (typeof value === 'number' && place.rule !== undefined && place.rule !== 'name')
      return Math.abs(value) > plainNumberMax ? this.#numberOf(String(value)) : value;
    if (Array.isArray(value))
      return value.map((item, i) => this.#item(item, value.slice(Math.max(0, i - 4), i), place));
    if (!isMap(value)) return value;
    // A step names its object as in `patch: {secret: db, merge: {...}}`.
    const isOfSecret =
      place.isOfSecret === true ||
      /^Secret(?:List)?$/.test(textOf(value['kind'])) ||
      (typeof (value['secret'] ?? value['secrets']) === 'string' &&
        ('merge' in value || 'strategic' in value || 'json' in value));
    const inner = { ...place, ...placeOfObject(value), isOfSecret };
    if (this.#collected !== undefined && inner.isDescription === true) {
      for (const choice of stringsAt(value, choiceFields)) this.#collected.add(choice);
      return value;
    }
    return Object.fromEntries(
      Object.entries(value).map(([key, field]) => [key, this.#field(value, key, field, inner)]),
    );
  }

  /** The value of a flag such as `--password` may be the next argument. */
  #item(item: unknown, earlier: readonly unknown[], place: Place): unknown {
    if (typeof item !== 'string') return this.#walk(item, place);
    const flag = textOf(earlier.at(-1));
    const before = earlier.map((each) => `${textOf(each)} `).join('');
    // The first of `args` is not the name of a program.
    const context = before === '' && place.isArguments === true ? '-- ' : before;
    const isValue = !item.startsWith('-') && /^--?[\w-]+$/.test(flag);
    return this.#named(isValue ? flag : '', item, place.rule, context);
  }

  #field(parent: JsonMap, key: string, field: unknown, place: Place): unknown {
    if (key === 'stringData' || (key === 'data' && place.isOfSecret === true))
      return this.#entries(field, key === 'data');
    if (key === appliedAnnotation) return this.#placeholder(textOf(field));
    if (key === 'binaryData') return this.#entries(field, true);
    if (typeof parent['op'] === 'string' && typeof parent['path'] === 'string')
      return key === 'value' ? this.#patchValue(parent['path'], field, place) : field;
    const inner = placeOfField(key, field, parent, place);
    const name = key === 'value' ? textOf(parent['name']) : inner.rule === undefined ? '' : key;
    if (typeof field === 'number' && credentialName.test(name)) return this.#numberOf(String(field));
    if (typeof field !== 'string') return this.#walk(field, inner);
    return this.#named(name, field, inner.rule, inner.rule === 'command' ? '' : `${name}=`);
  }

  /** Redacts the `value` of a JSON patch's operation as the field that it becomes. */
  #patchValue(path: string, value: unknown, place: Place): unknown {
    const keys = path.split('/').slice(1);
    const steps = keys.map((key, i) =>
      /^(?:\d+|-)$/.test(key) && !entriesKey.test(keys[i - 1] ?? '')
        ? Number(key !== '0')
        : key.replaceAll('~1', '/').replaceAll('~0', '~'),
    );
    // Only the first item of a command is the name of a program.
    const object = steps.reduceRight(
      (inner, step) => (typeof step === 'string' ? { [step]: inner } : step === 0 ? [inner] : ['--', inner]),
      value,
    );
    return fieldAt(this.#walk(object, place), ...steps) ?? null;
  }

  #entries(entries: unknown, isEncoded: boolean): unknown {
    if (!isMap(entries)) return this.#secret('', entries, false);
    return Object.fromEntries(
      Object.entries(mapOf(entries)).map(([key, value]) => [key, this.#secret(key, value, isEncoded)]),
    );
  }

  #secret(key: string, value: unknown, isEncoded: boolean): unknown {
    if (value === null || value === '') return value;
    const bytes = isEncoded && typeof value === 'string' ? decodeBase64(unwrapBase64(value)) : undefined;
    const text =
      bytes === undefined ? (typeof value === 'string' ? value : formatYaml(value)) : decodeUtf8(bytes);
    const redacted = this.#remainderOf(key, text);
    return bytes === undefined ? redacted : encodeBase64(encodeUtf8(redacted));
  }

  #remainderOf(key: string, text: string): string {
    if (addressName.test(key) && addressList.test(text)) return text;
    const placeholder = this.#placeholder(text);
    if (jsonKeys.has(key)) return JSON.stringify({ auths: {}, value: placeholder });
    const urls = [...text.matchAll(url)].map(([, scheme, , host]) => `${scheme}${host}/${placeholder}`);
    const kept = [
      ...(urls.length > 0 ? urls : [placeholder]),
      ...(credentialName.test(key) ? [] : (text.match(addressLine) ?? [])),
      ...this.#keptTexts.filter((each) => text.includes(each)),
    ];
    return kept.join('\n');
  }

  #named(name: string, value: string, rule: WordRule | undefined, before: string): string {
    const isCredential = credentialName.test(name) && !reference.test(value);
    return isCredential ? this.#remainderOf(name, value) : this.#words(before, value, rule);
  }

  /** Applies R3. `before` is the text that precedes the value in a container's settings. */
  #words(before: string, value: string, rule: WordRule | undefined): string {
    const text = this.#text(value);
    if (rule === undefined) {
      this.#collected?.add(text);
      return text;
    }
    const selected = this.#keptTexts.filter((each) => (before + text).includes(each));
    const kept = new Set(selected.flatMap((each) => each.split(/[\s"'`;=:]+/)));
    const replace = (word: string): string =>
      kept.has(word)
        ? word
        : [...selected.filter((each) => word.includes(each)), this.#placeholder(word)].join('-');
    return keepPlainWords(text, { rule, before, isPublic: (word) => this.#publicWords.has(word), replace });
  }

  /** Redacts the credentials in URLs, and in assignments such as `--password=VALUE`. */
  #text(text: string): string {
    const withoutUsers = text.includes('://')
      ? text.replaceAll(url, (whole, scheme: string, user: string | undefined, host: string) =>
          user?.includes(':') === true && !user.includes('$')
            ? `${scheme}${this.#placeholder(user)}@${host}`
            : whole,
        )
      : text;
    return withoutUsers.replaceAll(assignment, (whole, name: string, value: string) =>
      credentialName.test(name) && !reference.test(value) ? `${name}=${this.#placeholder(value)}` : whole,
    );
  }

  #placeholder(value: string): string {
    return /^redacted-\d+$/.test(value) ? value : `redacted-${this.#numberOf(value)}`;
  }

  /** It also replaces a number, so that the field keeps its type. */
  #numberOf(value: string): number {
    if (!this.#numbers.has(value)) this.#numbers.set(value, this.#numbers.size + 1);
    return this.#numbers.get(value)!;
  }
}

function valuesIn(text: string): readonly unknown[] | undefined {
  const documents = readDocuments(text, 'kubernetes', { onDuplicate: () => undefined });
  return documents.ok ? documents.value.map(({ value }) => value) : undefined;
}
