/** Draws the values of fields by their types and a vocabulary. The results need not be valid. */

import { isMap, listOf, mapOf, type JsonMap } from '../../../../src/api/formats/json.ts';
import { applyMergePatch } from '../../../../src/api/patch/merge-patch.ts';
import type { RandomStream } from '../../../engine/core/random-streams.ts';
import type { FieldNode } from './fields.ts';
import { prerequisites, vocabulary, type Vocabulary } from './vocabulary.ts';

/** The fields from a struct down to a leaf. */
export type Path = readonly FieldNode[];

const itemsMax = 3;

export class Values {
  readonly #random: RandomStream;
  readonly #own: Vocabulary;

  constructor(random: RandomStream, own: Vocabulary = {}) {
    this.#random = random;
    this.#own = own;
  }

  choicesOf(node: FieldNode): readonly unknown[] | undefined {
    return lookUp(this.#own, node) ?? lookUp(vocabulary, node);
  }

  /** Returns a struct with only its required fields. */
  minimal(fields: readonly FieldNode[]): JsonMap {
    const required = fields.filter(({ field }) => field.required || field.name === 'spec');
    return Object.fromEntries(required.map((node) => [node.field.name, this.#draw(node, undefined, [])]));
  }

  /** Returns a copy of a struct with a new value at the path. */
  set(struct: JsonMap, [node, ...rest]: Path): JsonMap {
    if (node === undefined) return struct;
    return { ...struct, [node.field.name]: this.#draw(node, struct[node.field.name], rest) };
  }

  /** Returns a copy of a value without the leaf at the path, or without a list item or optional struct around it. */
  remove(value: unknown, path: Path): unknown {
    const [node, ...rest] = path;
    if (Array.isArray(value) && value.length > 0) {
      const index = this.#random.integer(value.length);
      const keepsItem = node !== undefined && this.#random.chance(0.5);
      return keepsItem ? value.with(index, this.remove(value[index], path)) : value.toSpliced(index, 1);
    }
    if (node === undefined || !isMap(value)) return undefined;
    const { [node.field.name]: old, ...others } = value;
    const next = node.field.pointer && this.#random.chance(0.3) ? undefined : this.remove(old, rest);
    return next === undefined ? others : { ...others, [node.field.name]: next };
  }

  #draw(node: FieldNode, old: unknown, rest: Path): unknown {
    const random = this.#random;
    const { kind } = node.field.type;
    if (kind === 'map') {
      const entries = this.choicesOf(node) ?? [{ a: this.#drawItem(node, undefined, rest) }];
      return applyMergePatch(old, random.pick(entries));
    }
    if (kind !== 'list') return this.#drawItem(node, old, rest);
    const items = listOf(old);
    const appends = items.length === 0 || (items.length < itemsMax && random.chance(0.35));
    const index = appends ? items.length : random.integer(items.length);
    const item = this.#drawItem(node, items[index], rest);
    return Array.isArray(item) ? item : items.toSpliced(index, 1, item);
  }

  #drawItem(node: FieldNode, old: unknown, rest: Path): unknown {
    const { item, children } = node;
    const choices = this.choicesOf(node);
    if (item.kind === 'scalar')
      return this.#random.pick(
        choices?.length ? choices : (item.values ?? vocabulary[item.scalar] ?? ['a', 'b']),
      );
    const start = old ?? (choices?.length ? this.#random.pick(choices) : {});
    if (Array.isArray(start)) return start;
    const missing = old === undefined ? children.filter(({ field }) => !(field.name in mapOf(start))) : [];
    return this.set({ ...this.minimal(missing), ...mapOf(start) }, rest);
  }
}

function lookUp<T>(table: Readonly<Record<string, T>>, { keys }: FieldNode): T | undefined {
  const key = keys.find((one) => Object.hasOwn(table, one));
  return key === undefined ? undefined : table[key];
}

/** Applies the prerequisites of the fields on a path, wherever the value has those fields. */
export function withPrerequisites(value: unknown, path: Path): unknown {
  const [node, ...rest] = path;
  if (Array.isArray(value)) return value.map((item) => withPrerequisites(item, path));
  if (node === undefined || !isMap(value) || !(node.field.name in value)) return value;
  const patches = path.flatMap((one) => Object.entries(lookUp(prerequisites, one) ?? {}));
  const inner = withPrerequisites(value[node.field.name], rest);
  const patched = patches
    .filter(([type]) => node.keys.includes(`${type}.${node.field.name}`))
    .reduce((struct, [, patch]) => mapOf(applyMergePatch(struct, patch)), value);
  return { ...patched, [node.field.name]: inner };
}
