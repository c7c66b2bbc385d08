import { decodeBase64 } from '../../base/base64.ts';
import { decodeUtf8 } from '../../base/bytes.ts';
import { isJsonNumber } from '../formats/large-integers.ts';
import { nestingMax } from '../formats/nesting.ts';
import { YamlError, type YamlMapping, type YamlNode, type YamlScalar } from './node.ts';
import { formatNumericKey, resolvePlain, type Dialect, type ScalarValue } from './scalars.ts';
import { setOwn } from '../formats/json.ts';

/** The most nodes that a request may have, or that aliases may add to a file. */
export const nodesMax = 120_000;
/** The same limit for the characters of scalars. It is larger than any request. */
const lengthMax = 4 * 1024 * 1024;

/** The same limit for scalars that are ten times slower: numeric keys, numbers beyond 2^53 and tagged values. */
const slowScalarsMax = 10_000;

export interface ValueOptions {
  readonly dialect: Dialect;
  /** The length of the text, if it is a file. It raises the limits, so that only aliases can exceed them. */
  readonly fileLength?: number;
  /** Called for each repeated key. Its last value wins. By default, such a key is an error. */
  readonly onDuplicate?: ((key: string, line: number) => void) | undefined;
  /** Returns what to store for a scalar in the list or map `parent`. */
  readonly revive?: (value: ScalarValue, node: YamlScalar, parent: object, key: string | number) => unknown;
}

/** Converts nodes to plain values, expanding aliases and merge keys. Results share no object. */
export class ValueBuilder {
  readonly #options: ValueOptions;
  #nodesLeft: number;
  #lengthLeft: number;
  #slowScalarsLeft: number;

  constructor(options: ValueOptions) {
    this.#options = options;
    this.#nodesLeft = nodesMax + (options.fileLength ?? 0);
    this.#slowScalarsLeft = slowScalarsMax + (options.fileLength ?? 0);
    this.#lengthLeft = lengthMax + (options.fileLength ?? 0);
  }

  /** The limits apply to all calls together. @throws YamlError */
  build(root: YamlNode): unknown {
    return this.#build(root, [], 0, 0);
  }

  #build(node: YamlNode, parent: object, key: string | number, depth: number): unknown {
    this.#charge(node, depth);
    if (node.shape === 'scalar') {
      const { revive } = this.#options;
      return revive === undefined ? this.#resolve(node) : revive(this.#resolve(node), node, parent, key);
    }
    if (node.shape === 'list') {
      const list: unknown[] = [];
      for (const item of node.items) list.push(this.#build(item, list, list.length, depth + 1));
      return list;
    }
    const map = {};
    this.#fill(map, node, depth);
    return map;
  }

  #fill(map: Record<string, unknown>, { entries }: YamlMapping, depth: number, isMerged = false): void {
    // In Go, a merge replaces the keys before it. In the YAML specification, it only adds missing keys.
    const mergeReplaces = this.#options.dialect === 'kubernetes';
    const ownNames = isMerged || entries.some(({ key }) => isMergeKey(key)) ? new Set<string>() : undefined;
    const earlierNames = isMerged && !mergeReplaces ? new Set(Object.keys(map)) : undefined;
    for (const { key, value } of entries) {
      this.#charge(key, depth);
      if (isMergeKey(key)) {
        const sources = value.shape === 'list' ? value.items : [value];
        for (const source of mergeReplaces ? sources.toReversed() : sources) {
          if (source.shape !== 'mapping')
            throw new YamlError(
              'BAD_MERGE',
              key.line,
              'map merge requires map or sequence of maps as the value',
            );
          this.#charge(source, depth + 1);
          this.#fill(map, source, depth + 1, true);
        }
        continue;
      }
      const name = this.#resolveKey(key);
      if (ownNames?.has(name) ?? Object.hasOwn(map, name))
        (this.#options.onDuplicate ?? rejectDuplicate)(name, key.line);
      ownNames?.add(name);
      if (earlierNames?.has(name) === true) continue;
      setOwn(map, name, this.#build(value, map, name, depth + 1));
    }
  }

  #resolveKey(node: YamlNode): string {
    if (node.shape === 'scalar') {
      const value = this.#resolve(node);
      if (typeof value === 'number') this.#chargeSlowScalar(node.line);
      if (this.#options.dialect !== 'kubernetes') return String(value ?? '');
      if (value !== null)
        return typeof value === 'number' ? formatNumericKey(value, node.text) : String(value);
    }
    throw new YamlError('BAD_KEY', node.line, 'invalid map key');
  }

  #resolve({ text, isPlain, tag, line }: YamlScalar): ScalarValue {
    const { dialect } = this.#options;
    if (tag === '') {
      const value = isPlain ? resolvePlain(text, dialect) : text;
      if (isJsonNumber(value) && Math.abs(Number(value)) > Number.MAX_SAFE_INTEGER)
        this.#chargeSlowScalar(line);
      return value;
    }
    this.#chargeSlowScalar(line);
    if (tag === '!!binary') {
      const bytes = decodeBase64(text.replaceAll('\n', ''));
      if (bytes !== undefined) return decodeUtf8(bytes);
      throw new YamlError('BAD_TAG', line, '!!binary value contains invalid base64 data');
    }
    if (!['!!null', '!!bool', '!!int', '!!float'].includes(tag)) return text;
    const value = resolvePlain(text, dialect);
    const actual = tagOf(value);
    if (actual === tag || (actual === '!!int' && tag === '!!float')) return value;
    throw new YamlError('BAD_TAG', line, `cannot decode ${actual} \`${text}\` as a ${tag}`);
  }

  #chargeSlowScalar(line: number): void {
    if (--this.#slowScalarsLeft < 0)
      throw new YamlError(
        'TOO_LARGE',
        line,
        `more than ${slowScalarsMax} numeric keys, large numbers and tags; send JSON`,
      );
  }

  #charge(node: YamlNode, depth: number): void {
    if (node.shape === 'scalar') this.#lengthLeft -= node.text.length;
    else if (depth >= nestingMax)
      throw new YamlError('TOO_DEEP', node.line, `exceeded max depth of ${nestingMax}`);
    if (--this.#nodesLeft < 0 || this.#lengthLeft < 0)
      throw new YamlError('EXCESSIVE_ALIASING', node.line, 'document contains excessive aliasing');
  }
}

function rejectDuplicate(_key: string, line: number): never {
  throw new YamlError('DUPLICATE_KEY', line, 'duplicate key');
}

function isMergeKey(key: YamlNode): boolean {
  return (
    key.shape === 'scalar' &&
    key.text === '<<' &&
    (key.tag === '' ? key.isPlain : ['!', '!!merge'].includes(key.tag))
  );
}

function tagOf(value: ScalarValue): string {
  if (value === null) return '!!null';
  if (typeof value === 'string') return '!!str';
  if (typeof value === 'boolean') return '!!bool';
  return Number.isInteger(Number(value)) ? '!!int' : '!!float';
}
