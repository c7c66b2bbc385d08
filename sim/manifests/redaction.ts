/**
 * Removes credentials from whatever leaves a run: pages, reports and saved scenarios. A run itself has the real values.
 *
 * Invariants:
 * - R1: Of a secret value, only the hosts and ports that it names remain, because the models derive dependencies from them.
 * - R2: Two values get the same placeholder only if they are equal, so that a step still changes what it changed.
 */

import { equalJson, isMap, mapOf, textOf, type JsonMap } from '../../src/api/formats/json.ts';
import { readDocuments } from '../../src/api/yaml/document.ts';
import { formatYaml } from '../../src/api/yaml/format.ts';
import { decodeBase64, encodeBase64, unwrapBase64 } from '../../src/base/base64.ts';
import { decodeUtf8, encodeUtf8 } from '../../src/base/bytes.ts';
import type { ReadFile } from './read-files.ts';

/** The name of a variable, a flag or a chart's value that holds a credential, and not the name of a Secret. */
export const credentialName =
  /(?:passw(?:or)?d|(?<![a-z])pass|pwd|token|(?<!existing[-_]?)secret|credentials?|(?:api|access|private|secret|license)[-_]?key)$/i;
const addressName = /(?:host(?:name)?|addr(?:ess)?|server|endpoint|service|port)s?$/i;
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

/** Use one instance for all parts of an output (R2). */
export class Redaction {
  readonly #numbers = new Map<string, number>();
  readonly #keptTexts: readonly string[];

  /** `keptTexts` remain in a value that has them. They are the `setting` selectors, which the scenario shows anyway. */
  constructor(keptTexts: readonly string[] = []) {
    this.#keptTexts = keptTexts;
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
    const documents = readDocuments(content, 'kubernetes', { onDuplicate: () => undefined });
    if (!documents.ok)
      return /\b(?:Secret|stringData)\b/.test(content) ? this.#placeholder(content) : this.#text(content);
    const values = documents.value.map(({ value }) => value);
    if (!values.some(isMap)) return this.#text(content);
    const redacted = this.data(values);
    // Formatting it again also drops the comments, which may have an earlier password.
    return equalJson(values, redacted) ? content : redacted.map((value) => formatYaml(value)).join('---\n');
  }

  #walk(value: unknown, place: Place): unknown {
    if (typeof value === 'string') return this.#text(value);
    if (Array.isArray(value)) return value.map((item, i) => this.#item(item, value[i - 1], place));
    if (!isMap(value)) return value;
    // A step names its object as in `patch: {secret: db, merge: {...}}`.
    const isOfSecret =
      place.isOfSecret === true ||
      /^Secret(?:List)?$/.test(textOf(value['kind'])) ||
      (typeof (value['secret'] ?? value['secrets']) === 'string' &&
        ('merge' in value || 'strategic' in value || 'json' in value));
    return Object.fromEntries(
      Object.entries(value).map(([key, field]) => [
        key,
        this.#field(value, key, field, { ...place, isOfSecret }),
      ]),
    );
  }

  /** The value of a flag such as `--password` may be the next argument. */
  #item(item: unknown, previous: unknown, place: Place): unknown {
    const isValue = typeof item === 'string' && !item.startsWith('-') && /^--?[\w-]+$/.test(textOf(previous));
    return isValue ? this.#named(textOf(previous), item) : this.#walk(item, place);
  }

  #field(parent: JsonMap, key: string, field: unknown, place: Place): unknown {
    if (key === 'stringData' || (key === 'data' && place.isOfSecret === true))
      return this.#entries(field, key === 'data');
    if (key === appliedAnnotation) return this.#placeholder(textOf(field));
    if (key === 'value' && place.isOfSecret === true) return this.#patchValue(textOf(parent['path']), field);
    if (typeof field === 'string' && key === 'value') return this.#named(textOf(parent['name']), field);
    if (typeof field === 'string' && place.hasFreeKeys === true) return this.#named(key, field);
    // The keys of a ConfigMap and of a chart's values are the user's own.
    return this.#walk(field, key === 'data' || key === 'values' ? { ...place, hasFreeKeys: true } : place);
  }

  /** Redacts the `value` of a JSON patch's operation on a Secret. */
  #patchValue(path: string, value: unknown): unknown {
    const [, field, key] = /^\/(data|stringData)(?:\/(.*))?$/.exec(path) ?? [];
    if (field === undefined) return this.#walk(value, {});
    return key === undefined
      ? this.#entries(value, field === 'data')
      : this.#secret(key, value, field === 'data');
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

  #named(name: string, value: string): string {
    const isCredential = credentialName.test(name) && !reference.test(value);
    return isCredential ? this.#remainderOf(name, value) : this.#text(value);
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
    if (/^redacted-\d+$/.test(value)) return value;
    if (!this.#numbers.has(value)) this.#numbers.set(value, this.#numbers.size + 1);
    return `redacted-${this.#numbers.get(value)}`;
  }
}

interface Place {
  readonly isOfSecret?: boolean;
  readonly hasFreeKeys?: boolean;
}
