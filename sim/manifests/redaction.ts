/**
 * Removes credentials from whatever leaves a run: pages, reports and saved scenarios. A run itself has the real values.
 *
 * Invariants:
 * - R1: Of a secret value, only the hosts and ports that it names remain, because the models derive dependencies from them.
 * - R2: Two values get the same placeholder only if they are equal, so that a step still changes what it changed.
 * - R3: Of a setting, a command, a chart's value, an annotation or a custom resource, only the words remain that
 *   plain-words.ts allows. The name of a setting can only remove more.
 */

import { equalJson, isMap, mapOf, textOf, type JsonMap } from '../../src/api/formats/json.ts';
import { isKnownGroupVersion } from '../../src/api/schema/library.ts';
import { readDocuments } from '../../src/api/yaml/document.ts';
import { formatYaml } from '../../src/api/yaml/format.ts';
import { decodeBase64, encodeBase64, unwrapBase64 } from '../../src/base/base64.ts';
import { decodeUtf8, encodeUtf8 } from '../../src/base/bytes.ts';
import { addressName, keepPlainWords, type WordRule } from './plain-words.ts';
import type { ReadFile } from './read-files.ts';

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
/** The fields that select or refer to other objects. They must stay equal to the names and labels of those. */
const identityKey =
  /^(?:apiVersion|kind|uid|names?|namespaces?|image|labels|selector|matchLabels|matchExpressions)$|[a-z](?:Name|Ref|Selector)s?$/;
/** The keys of a scenario's workloads that are commands. */
const workloadCommands = new Set(['add', 'write', 'read', 'setup']);
/** The maps and lists of built-in kinds and scenarios whose contents only a driver, a chart or a program defines. */
const freeFields = new Set(
  'annotations volumeAttributes options parameters mountOptions httpGet values set merge strategic json'.split(
    ' ',
  ),
);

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
      return /\b(?:Secret|stringData)\b/.test(content)
        ? this.#placeholder(content)
        : this.#words('', content, 'name');
    const values = documents.value.map(({ value }) => value);
    if (!values.some(isMap)) return this.#text(content);
    const redacted = this.data(values);
    // Formatting it again also drops the comments, which may have an earlier password.
    const isUnchanged = equalJson(values, redacted) && !content.includes('#');
    return isUnchanged ? content : redacted.map((value) => formatYaml(value)).join('---\n');
  }

  #walk(value: unknown, place: Place): unknown {
    if (typeof value === 'string') return this.#words('', value, place.rule);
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
    if (key === 'value' && place.isOfSecret === true) return this.#patchValue(textOf(parent['path']), field);
    if (key === 'binaryData') return this.#entries(field, true);
    const inner = placeOfField(parent, key, field, place);
    if (typeof field !== 'string') return this.#walk(field, inner);
    const name =
      key === 'value' ? textOf(parent['name'] ?? parent['path']) : inner.rule === undefined ? '' : key;
    return this.#named(name, field, inner.rule, inner.rule === 'command' ? '' : `${name}=`);
  }

  /** Redacts the `value` of a JSON patch's operation on a Secret. */
  #patchValue(path: string, value: unknown): unknown {
    const [, field, key] = /^\/(data|stringData)(?:\/(.*))?$/.exec(path) ?? [];
    if (field === undefined) return this.#walk(value, { rule: 'name' });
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

  #named(name: string, value: string, rule: WordRule | undefined, before: string): string {
    const isCredential = credentialName.test(name) && !reference.test(value);
    return isCredential ? this.#remainderOf(name, value) : this.#words(before, value, rule);
  }

  /** Applies R3. `before` is the text that precedes the value in a container's settings. */
  #words(before: string, value: string, rule: WordRule | undefined): string {
    const text = this.#text(value);
    if (rule === undefined) return text;
    const selected = this.#keptTexts.filter((each) => (before + text).includes(each));
    const kept = new Set(selected.flatMap((each) => each.split(/[\s"'`;=:]+/)));
    const replace = (word: string): string =>
      kept.has(word)
        ? word
        : [...selected.filter((each) => word.includes(each)), this.#placeholder(word)].join('-');
    return keepPlainWords(text, { rule, before, replace });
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
  /** The allow list for the texts here. Without one, they are names and typed fields. */
  readonly rule?: WordRule | undefined;
  /** Whether the texts here are a schema or a container's behaviour, which describe settings instead of having them. */
  readonly isDescription?: boolean;
  /** Whether the keys here are the user's own, so that none of them has a meaning. */
  readonly hasFreeKeys?: boolean;
  readonly isArguments?: boolean;
  readonly isWorkload?: boolean;
}

function placeOfObject({ apiVersion, kind }: JsonMap): Place {
  if (kind === 'CustomResourceDefinition') return { isDescription: true };
  const isCustom =
    typeof apiVersion === 'string' && typeof kind === 'string' && !isKnownGroupVersion(apiVersion);
  return isCustom ? { rule: 'name' } : {};
}

function placeOfField(parent: JsonMap, key: string, field: unknown, place: Place): Place {
  const { rule, hasFreeKeys = false } = place;
  if (place.isDescription === true || (hasFreeKeys && rule === 'setting')) return place;
  // The list `exec` of a behaviour has patterns of commands.
  if (key === 'exec' && Array.isArray(field) && field.every(isMap)) return { isDescription: true };
  if ((key === 'command' || key === 'args') && !isMap(field))
    return { rule: 'command', isArguments: key === 'args' };
  if (place.isWorkload === true && workloadCommands.has(key) && typeof field === 'string')
    return { rule: 'command' };
  if (key === 'env' || key === 'httpHeaders') return { rule: 'setting', hasFreeKeys: isMap(field) };
  if (key === 'data' && isMap(field)) return { rule: 'setting', hasFreeKeys: true };
  if (typeof parent['op'] === 'string') {
    if (key !== 'value') return {};
    const path = textOf(parent['path']);
    if (/\/(?:command|args)(?:\/|$)/.test(path)) return { rule: 'command', isArguments: true };
    if (/\/(?:env|httpHeaders)(?:\/|$)/.test(path)) return { rule: 'setting' };
    if (/^\/data(?:\/|$)/.test(path)) return { rule: 'setting', hasFreeKeys: true };
    if (path.split('/').some((part) => identityKey.test(part))) return {};
  }
  if (key === 'valueFrom' || (identityKey.test(key) && !hasFreeKeys)) return {};
  // The list `values` has file names, or the label values of a selector.
  if (key === 'values' && Array.isArray(field)) return {};
  if (freeFields.has(key) && place.isWorkload !== true && typeof field === 'object')
    return { ...place, rule: 'name', hasFreeKeys: hasFreeKeys || key === 'annotations' };
  return key === 'workload' ? { ...place, isWorkload: true } : place;
}
