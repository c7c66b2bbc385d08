/**
 * Removes credentials from whatever leaves a run: pages, reports and saved scenarios. It finds them in the fields that
 * the schemas mark, and then knows them by their values in any other text.
 *
 * Invariants:
 * - R1: Of a secret value, only the hosts and ports that it names remain, because the models derive dependencies from them.
 * - R2: Of a marked field or a custom resource, only the words remain that plain-words.ts allows.
 */

import { equalJson, isMap, listOf, mapOf, textOf, type JsonMap } from '../../src/api/formats/json.ts';
import { readDocuments } from '../../src/api/yaml/document.ts';
import { formatYaml } from '../../src/api/yaml/format.ts';
import { decodeBase64, unwrapBase64 } from '../../src/base/base64.ts';
import { decodeUtf8, encodeUtf8 } from '../../src/base/bytes.ts';
import { fieldAt, stringsAt } from './fields.ts';
import {
  nameKey,
  placeOfField,
  placeOfObject,
  placeOfSchema,
  type MarkedSchema,
  type Place,
} from './field-marks.ts';
import { HiddenValues } from './hidden-values.ts';
import { addressName, isName, keepPlainWords, type WordRule } from './plain-words.ts';
import { choiceFields, PublicWords } from './public-words.ts';
import type { ReadFile } from './read-files.ts';
import { changeRedactor } from './quoted-values.ts';

/** The name of a variable, a flag or a chart's value that holds a credential, and not the name of a Secret. */
export const credentialName =
  /(?:passw(?:or)?d|(?<![a-z])pass|pwd|token|(?<!existing[-_]?)secret|credentials?|(?:api|access|private|secret|license)[-_]?key)$/i;
const addressList = /^[\w.-]+(?::\d+)?(?:,[\w.-]+(?::\d+)?)*\n?$/;
const addressLine = /\b(?:host|port|server|address)\s*[=:]\s*[\w.-]+(?::\d+)?(?![\w:/@])/gi;
const url = /\b([a-z][\w+.:-]{0,40}:\/\/)(?:(\S*)@)?([\w.-]+(?::\d+)?)(?![\w.:-]*@)/gi;
const assignment = /(?<![\w.-])([\w.-]+)=([^\s,&"']+)/g;
/** A setting in the text of a Secret, such as `password: VALUE`. */
const keyedValue = /(?<![\w.-])([\w.-]+)["']? ?[:= ] ?["']?(?=([^\s"',]+))/g;
/** A reference to another variable or to a file is not a credential. */
const reference = /^(?:\$[({]|\/|$)/;
const appliedAnnotation = 'kubectl.kubernetes.io/last-applied-configuration';
/** The API server validates these keys as JSON. */
const jsonKeys = new Set(['.dockerconfigjson', '.dockercfg']);
/** A longer number can be a credential. */
const plainNumberMax = 99_999;
/** The maps in which a key may look like an index. */
const entriesKey = /^(?:data|stringData|binaryData|annotations)$/;

export interface RedactionInput {
  /** A scenario or a part of one. It need not be valid. */
  readonly scenario?: unknown;
  /** What the scenario reads. */
  readonly files?: readonly ReturnType<ReadFile>[];
  readonly objects?: readonly object[];
  /** The changes of the scenario's remedy. */
  readonly changes?: readonly string[] | undefined;
}

/** Use one instance for all parts of an output, so that equal values get equal placeholders. */
export class Redaction {
  readonly #schema: MarkedSchema | undefined;
  readonly #hidden = new HiddenValues();
  readonly #publicWords = new PublicWords();
  /** The `setting` selectors of behaviours. They remain in a value that has them, because the scenario shows them anyway. */
  readonly #keptTexts = new Set<string>();
  /** What each redacted scalar became. */
  readonly #replacements = new Map<unknown, unknown>();
  /** The redacted text of each change of a remedy. */
  readonly #changes = new Map<string, string>();
  readonly #learned = new Set<unknown>();
  /** Set during the first pass over an input, which collects the texts that remain anyway. */
  #isCollecting = false;

  /** `schema` is that of a scenario. Without one, all data is treated as Kubernetes objects. */
  constructor(schema?: MarkedSchema) {
    this.#schema = schema;
  }

  /** The number of replacements so far. */
  get count(): number {
    return this.#hidden.count;
  }

  /** Finds the credentials in the inputs, and the words that their names, labels, schemas and charts make public. */
  learn(...inputs: readonly RedactionInput[]): this {
    const parts: (readonly [unknown, Place])[] = [];
    const isNew = (part: unknown): boolean => this.#learned.size < this.#learned.add(part).size;
    for (const { scenario, files = [], objects = [] } of inputs) {
      for (const { setting } of listOf(mapOf(scenario)['behaviours']).map(mapOf))
        if (typeof setting === 'string') this.#keptTexts.add(setting);
      parts.push([scenario, placeOfSchema(this.#schema)], [objects.filter(isNew), {}]);
      for (const content of files.filter(isNew)) {
        if (typeof content === 'string') {
          const values = valuesIn(content);
          parts.push(values === undefined ? [content, { rule: 'value' }] : [values.filter(isMap), {}]);
        } else if ('documents' in content) {
          parts.push([content.documents.map(({ object }) => object), {}]);
          this.#publicWords.addChart(content.sources);
        }
      }
    }
    for (this.#isCollecting of [true, false]) for (const [value, place] of parts) this.#walk(value, place);
    const changes = inputs.flatMap((input) => input.changes ?? []);
    const redact = changeRedactor(changes.length === 0 ? new Map() : this.#replacements);
    for (const change of changes)
      for (const escape of [String, (text: string) => JSON.stringify(text).slice(1, -1)])
        this.#changes.set(escape(change), escape(redact(change)));
    return this;
  }

  /** Redacts a scenario, or a value that has another schema. */
  data<T>(value: T, schema = this.#schema): T {
    return this.report(this.#walk(value, placeOfSchema(schema)) as T);
  }

  /** Hides the known credentials in each text of plain data. */
  report<T>(value: T): T {
    const hide = (one: unknown): unknown => {
      if (typeof one === 'string') return this.text(one);
      if (Array.isArray(one)) return one.map(hide);
      if (!isMap(one)) return one;
      return Object.fromEntries(Object.entries(one).map(([key, field]) => [this.text(key), hide(field)]));
    };
    // A recording has millions of texts, and seldom a credential.
    const json = JSON.stringify(value) ?? '';
    return this.text(json) === json ? value : (hide(value) as T);
  }

  /** Hides the known credentials in a text of drydock. */
  text(text: string): string {
    let rest = text;
    for (const [change, redacted] of this.#changes) rest = rest.replaceAll(change, () => redacted);
    return this.#hidden.inText(rest);
  }

  /** Redacts the output of a program, which may have any line of a credential, and credentials of its own. */
  output(text: string): string {
    return this.#text(this.#hidden.inOutput(text), false);
  }

  /** Redacts what a scenario has read from one path. */
  file(content: ReturnType<ReadFile>): ReturnType<ReadFile> {
    if (typeof content !== 'string') {
      // The sources include a chart's values, and serve only to find lines.
      return 'documents' in content ? this.data({ ...content, sources: {} }, {}) : content;
    }
    const values = valuesIn(content);
    if (values === undefined)
      return /\b(?:Secret|stringData)\b/.test(content)
        ? this.#hidden.placeholderOf(content)
        : this.text(this.#words('', content, 'value'));
    if (!values.some(isMap)) return this.text(this.#text(content));
    const redacted = this.data(values, {});
    // Formatting it again also drops the comments, which may have an earlier password.
    const isUnchanged = equalJson(values, redacted) && !content.includes('#');
    return isUnchanged ? content : redacted.map((value) => formatYaml(value)).join('---\n');
  }

  #walk(value: unknown, place: Place): unknown {
    if (typeof value === 'string') return this.#words('', value, place.rule);
    if (typeof value === 'number' && place.rule !== undefined && place.rule !== 'name')
      return Math.abs(value) > plainNumberMax ? this.#number(value) : value;
    if (Array.isArray(value))
      return value.map((item, i) =>
        this.#replaced(item, this.#item(item, value.slice(Math.max(0, i - 4), i), place)),
      );
    if (!isMap(value)) return value;
    const inner = { ...place, ...placeOfObject(value) };
    if (this.#isCollecting && inner.isDescription === true) {
      for (const choice of stringsAt(value, choiceFields)) this.#publicWords.add(choice);
      return value;
    }
    return Object.fromEntries(
      Object.entries(value).map(([key, field]) => [
        key,
        this.#replaced(field, this.#field(value, key, field, inner)),
      ]),
    );
  }

  #replaced(value: unknown, result: unknown): unknown {
    if (!this.#isCollecting && typeof value !== 'object' && value !== result)
      this.#replacements.set(value, result);
    return result;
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
    if (typeof field === 'number' && credentialName.test(name)) {
      this.#hidden.addCredential(String(field));
      return this.#number(field);
    }
    if (typeof field !== 'string') return this.#walk(field, inner);
    if (this.#isCollecting && inner.rule === undefined && nameKey.test(key)) this.#hidden.names.add(field);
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
      Object.entries(mapOf(entries)).map(([key, value]) => [
        key,
        this.#replaced(value, this.#secret(key, value, isEncoded)),
      ]),
    );
  }

  #secret(key: string, value: unknown, isEncoded: boolean): unknown {
    if (value === null || value === '') return value;
    const bytes = isEncoded && typeof value === 'string' ? decodeBase64(unwrapBase64(value)) : undefined;
    const text =
      bytes === undefined ? (typeof value === 'string' ? value : formatYaml(value)) : decodeUtf8(bytes);
    const redacted = this.#credential(key, text);
    return bytes === undefined ? redacted : encodeUtf8(redacted).toBase64();
  }

  #credential(key: string, text: string): string {
    if (this.#isCollecting) return text;
    const remainder = this.#remainderOf(key, text);
    this.#hidden.addCredential(text, remainder);
    for (const [, , user] of text.matchAll(url)) if (user !== undefined) this.#addPasswordOf(user);
    for (const [, name, value] of text.matchAll(keyedValue))
      if (credentialName.test(name!) && !reference.test(value!))
        this.#hidden.addCredential(value!, remainder);
    return remainder;
  }

  /** `user` is the part of a URL before the `@`. */
  #addPasswordOf(user: string): void {
    const password = user.slice(user.indexOf(':') + 1);
    this.#hidden.addCredential(password);
    this.#hidden.addCredential(
      new URLSearchParams(`p=${password.replaceAll(/[+&]/g, encodeURIComponent)}`).get('p')!,
    );
  }

  #remainderOf(key: string, text: string): string {
    if (addressName.test(key) && addressList.test(text)) return text;
    const placeholder = this.#placeholder(text);
    if (jsonKeys.has(key)) return JSON.stringify({ auths: {}, value: placeholder });
    const urls = [...text.matchAll(url)].map(([, scheme, , host]) => `${scheme}${host}/${placeholder}`);
    const kept = [
      ...(urls.length > 0 ? urls : [placeholder]),
      ...(credentialName.test(key) ? [] : (text.match(addressLine) ?? [])),
      ...[...this.#keptTexts].filter((each) => text.includes(each)),
    ];
    return kept.join('\n');
  }

  #named(name: string, value: string, rule: WordRule | undefined, before: string): string {
    const isCredential = credentialName.test(name) && !reference.test(value);
    return isCredential ? this.#credential(name, value) : this.#words(before, value, rule);
  }

  /** Applies R2. `before` is the text that precedes the value in a container's settings. */
  #words(before: string, value: string, rule: WordRule | undefined): string {
    if (this.#isCollecting && rule !== undefined) return value;
    const text = this.#text(value);
    if (rule === undefined) {
      if (this.#isCollecting) this.#publicWords.add(text);
      if (this.#isCollecting && !/\s/.test(text) && isName(text)) this.#hidden.names.add(text);
      return text;
    }
    const selected = [...this.#keptTexts].filter((each) => (before + text).includes(each));
    const kept = new Set(selected.flatMap((each) => each.split(/[\s"'`;=:]+/)));
    const replace = (word: string): string => {
      if (kept.has(word)) return word;
      this.#hidden.addWord(word, word === value && !word.startsWith('-'));
      return [...selected.filter((each) => word.includes(each)), this.#placeholder(word)].join('-');
    };
    return keepPlainWords(text, { rule, before, isPublic: (word) => this.#publicWords.has(word), replace });
  }

  /**
   * Redacts the credentials in URLs, and in assignments such as `--password=VALUE`. It learns only those of the input,
   * because a program's `token=expired` must not hide that word in later lines.
   */
  #text(text: string, isInput = true): string {
    const withoutUsers = text.includes('://')
      ? text.replaceAll(url, (whole, scheme: string, user: string | undefined, host: string) => {
          if (user?.includes(':') !== true || user.includes('$')) return whole;
          if (isInput) this.#addPasswordOf(user);
          return `${scheme}${this.#placeholder(user)}@${host}`;
        })
      : text;
    return withoutUsers.replaceAll(assignment, (whole, name: string, value: string) => {
      if (!credentialName.test(name) || reference.test(value)) return whole;
      if (isInput) this.#hidden.addCredential(value);
      return `${name}=${this.#placeholder(value)}`;
    });
  }

  /** The first pass takes no numbers, so that they follow the order of the input. */
  #placeholder(value: string): string {
    return this.#isCollecting ? '' : this.#hidden.placeholderOf(value);
  }

  #number(value: number): number {
    return this.#isCollecting ? 0 : this.#hidden.numberOf(String(value));
  }
}

function valuesIn(text: string): readonly unknown[] | undefined {
  const documents = readDocuments(text, 'kubernetes', { onDuplicate: () => undefined });
  return documents.ok ? documents.value.map(({ value }) => value) : undefined;
}
