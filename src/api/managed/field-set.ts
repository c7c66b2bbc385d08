import { compareStrings } from '../../base/order.ts';
import { isMap } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { stringifyJson } from '../formats/large-integers.ts';
import { parseExactJson, readJson } from '../schema/json-reader.ts';
import { encodeUtf8 } from '../../base/bytes.ts';
import { measureJson } from '../schema/value-count.ts';
import { charge } from '../validation/work-budget.ts';

/**
 * This directory tracks field ownership for server-side apply (structured-merge-diff's fieldpath, typed and
 * merge packages).
 *
 * A FieldSet is a set of paths. A path is a list of steps in FieldsV1 notation:
 * - `f:NAME` is a struct field or a map key.
 * - `k:{JSON}` is the list item with these keys.
 * - `v:JSON` is an item of a list of scalars.
 * - `i:N` is the item at an index. It is read from old objects, but never generated.
 *
 * The code is pure. Objects must be canonical and have a schema. The API server decides which manager
 * applies, when, and how conflicts are reported.
 *
 * Invariants:
 * - A set is immutable once it has been returned. Every operation returns a new set.
 * - Serialization round-trips, and its order is fixed: fields, keys, values, indexes.
 * - Every owned field exists in the object. An Apply manager can change a field that another one owns only by
 *   force.
 */
export class FieldSet {
  // Allocated lazily, because most sets have either no members or no children.
  #members: Set<string> | undefined;
  #children: Map<string, FieldSet> | undefined;

  /** The steps that are complete paths in the set. */
  get members(): ReadonlySet<string> {
    return this.#members ?? noSteps;
  }

  /** The steps that have paths below them. No child set is empty. */
  get children(): ReadonlyMap<string, FieldSet> {
    return this.#children ?? noChildren;
  }

  /** Adds a path of one step. Only for use while building the set. */
  add(step: string): void {
    (this.#members ??= new Set()).add(step);
  }

  /** Sets the non-empty child set below a step. Only for use while building the set. */
  addBelow(step: string, child: FieldSet): void {
    (this.#children ??= new Map()).set(step, child);
  }

  /** Adds a path. Only for use while building the set. */
  insert(path: readonly string[], from = 0): void {
    const step = path[from];
    if (step === undefined) return;
    if (from === path.length - 1) {
      this.add(step);
      return;
    }
    let child = this.children.get(step);
    if (child === undefined) this.addBelow(step, (child = new FieldSet()));
    child.insert(path, from + 1);
  }

  get isEmpty(): boolean {
    return this.members.size === 0 && this.children.size === 0;
  }

  /** The number of paths in the set. */
  get size(): number {
    let size = this.members.size;
    for (const child of this.children.values()) size += child.size;
    return size;
  }

  has(path: readonly string[]): boolean {
    const [step, ...rest] = path;
    if (step === undefined) return false;
    return rest.length === 0 ? this.members.has(step) : (this.children.get(step)?.has(rest) ?? false);
  }

  union(other: FieldSet): FieldSet {
    if (other.isEmpty) return this;
    if (this.isEmpty) return other;
    const result = this.#copy();
    for (const step of other.members) result.add(step);
    for (const [step, child] of other.children) {
      const own = this.children.get(step);
      result.addBelow(step, own === undefined ? child : own.union(child));
    }
    return result;
  }

  /** Computes the union in one pass. Repeated calls to `union` would copy the growing set each time. */
  static unionOf(sets: readonly FieldSet[]): FieldSet {
    if (sets.length === 1) return sets[0]!;
    const result = new FieldSet();
    const below = new Map<string, FieldSet[]>();
    for (const set of sets) {
      for (const step of set.members) result.add(step);
      for (const [step, child] of set.children) {
        below.getOrInsert(step, []).push(child);
      }
    }
    for (const [step, children] of below) result.addBelow(step, FieldSet.unionOf(children));
    return result;
  }

  intersection(other: FieldSet): FieldSet {
    const result = new FieldSet();
    for (const step of this.members) if (other.members.has(step)) result.add(step);
    for (const [step, child] of this.children) {
      const below = other.children.get(step);
      const both = below === undefined ? undefined : child.intersection(below);
      if (both !== undefined && !both.isEmpty) result.addBelow(step, both);
    }
    return result;
  }

  /** Returns the paths that are not in `other`. A path in `other` does not remove the paths below it. */
  difference(other: FieldSet): FieldSet {
    return this.#without(other, false);
  }

  /** Returns the paths that are not in `other` and not below a path in `other`. */
  recursiveDifference(other: FieldSet): FieldSet {
    return this.#without(other, true);
  }

  /** Shares unchanged subtrees, because usually little is removed. */
  #without(other: FieldSet, isRecursive: boolean): FieldSet {
    let result: FieldSet | undefined;
    // Iterate over the smaller set, because one large set may be subtracted from thousands of small ones.
    const isSmaller = this.members.size + this.children.size < other.members.size + other.children.size;
    for (const step of isSmaller ? [...this.members, ...this.children.keys()] : other.members) {
      if (!other.members.has(step)) continue;
      if (this.members.has(step)) (result ??= this.#copy()).#members?.delete(step);
      if (isRecursive && this.children.has(step)) (result ??= this.#copy()).#children?.delete(step);
    }
    for (const step of (isSmaller ? this : other).children.keys()) {
      const [own, child] = [(result ?? this).children.get(step), other.children.get(step)];
      if (own === undefined || child === undefined) continue;
      const rest = own.#without(child, isRecursive);
      if (rest === own) continue;
      result ??= this.#copy();
      if (rest.isEmpty) result.#children?.delete(step);
      else result.addBelow(step, rest);
    }
    return result ?? this;
  }

  #copy(): FieldSet {
    const result = new FieldSet();
    if (this.#members !== undefined) result.#members = new Set(this.#members);
    if (this.#children !== undefined) result.#children = new Map(this.#children);
    return result;
  }

  equals(other: FieldSet): boolean {
    return (
      this.members.size === other.members.size &&
      this.children.size === other.children.size &&
      [...this.members].every((step) => other.members.has(step)) &&
      [...this.children].every(([step, child]) => other.children.get(step)?.equals(child) ?? false)
    );
  }

  /** Yields every path in serialization order. */
  *paths(prefix: readonly string[] = []): Generator<readonly string[]> {
    for (const step of this.#steps()) {
      const path = [...prefix, step];
      if (this.members.has(step)) yield path;
      yield* this.children.get(step)?.paths(path) ?? [];
    }
  }

  toFieldsV1(isMember = false): JsonMap {
    const result: Record<string, unknown> = isMember ? { '.': {} } : {};
    for (const step of this.#steps()) {
      result[step] = this.children.get(step)?.toFieldsV1(this.members.has(step)) ?? {};
    }
    return result;
  }

  #steps(): readonly string[] {
    const steps = this.#members === undefined ? [] : [...this.#members];
    if (this.#children !== undefined) {
      for (const step of this.#children.keys()) if (!this.members.has(step)) steps.push(step);
    }
    if (steps.length < 2) return steps;
    steps.sort();
    // The prefixes f, k and v already sort correctly. Only the rare index steps need a custom order.
    return steps.some((step) => step.charCodeAt(0) === indexLetter) ? steps.sort(compareSteps) : steps;
  }
}

const noSteps: ReadonlySet<string> = new Set();
const noChildren: ReadonlyMap<string, FieldSet> = new Map();

/** Limits recursion on untrusted input. No real set is this deep. */
const depthMax = 100;

/** Parses the FieldsV1 of a stored object, whose steps were normalized when it was written. */
export function storedFieldSet(fields: unknown): FieldSet | undefined {
  // kube-apiserver escapes more characters than drydock does.
  return fieldSetFromV1(fields, 0, (step) => (step.includes('\\u') ? (normalizeStep(step) ?? step) : step));
}

/** Parses FieldsV1. Returns undefined if it is invalid. */
export function fieldSetFromV1(
  fields: unknown,
  depth = 0,
  normalize: (step: string) => string | undefined = normalizeStep,
): FieldSet | undefined {
  if (!isMap(fields) || depth > depthMax) return undefined;
  const set = new FieldSet();
  for (const step of Object.keys(fields)) {
    const below = fields[step];
    if (step === '.') continue;
    if (!isMap(below) || !/^[fkvi]:/s.test(step)) return undefined;
    const child = fieldSetFromV1(below, depth + 1, normalize);
    const normal = normalize(step);
    if (child === undefined || normal === undefined) return undefined;
    if (child.isEmpty || Object.hasOwn(below, '.')) set.add(normal);
    if (!child.isEmpty) set.addBelow(normal, child);
  }
  return set;
}

/**
 * For larger sets, `containsAny` iterates over the FieldsV1 instead, because thousands of managers may be
 * checked against one large set.
 */
const directLookupStepsMax = 32;

/** Reports whether FieldsV1 contains any path of `set`. If not, the caller can skip parsing it. */
export function containsAny(fields: JsonMap, set: FieldSet): boolean {
  if (set.members.size + set.children.size > directLookupStepsMax) {
    return Object.keys(fields).some((step) => {
      const below = fields[step] as JsonMap;
      const child = set.children.get(step);
      return (set.members.has(step) && isMember(below)) || (child !== undefined && containsAny(below, child));
    });
  }
  for (const step of set.members) {
    if (Object.hasOwn(fields, step) && isMember(fields[step] as JsonMap)) return true;
  }
  for (const [step, child] of set.children) {
    if (Object.hasOwn(fields, step) && containsAny(fields[step] as JsonMap, child)) return true;
  }
  return false;
}

/** Reports whether FieldsV1 contains every path of `set`. */
export function containsAll(fields: JsonMap, set: FieldSet): boolean {
  for (const step of set.members) {
    if (!Object.hasOwn(fields, step) || !isMember(fields[step] as JsonMap)) return false;
  }
  for (const [step, child] of set.children) {
    if (!Object.hasOwn(fields, step) || !containsAll(fields[step] as JsonMap, child)) return false;
  }
  return true;
}

/** Reports whether a FieldsV1 node is itself a member, rather than only the parent of members. */
function isMember(below: JsonMap): boolean {
  for (const step in below) return step === '.' || Object.hasOwn(below, '.');
  return true;
}

/** Formats a path as conflict errors print it: `.spec.containers[name="web"].image`. */
export function pathText(path: readonly string[]): string {
  return path
    .map((step) => {
      const text = step.slice(2);
      switch (step[0]) {
        case 'f':
          return `.${text}`;
        case 'k':
          return `[${Object.entries(parseExactJson(text) as JsonMap)
            .map(([key, value]) => `${key}=${stringifyJson(value)}`)
            .join(',')}]`;
        case 'v':
          return `[=${text}]`;
        default:
          return `[${text}]`;
      }
    })
    .join('');
}

/** Returns the step for the list item with these keys. */
export function keyStep(keys: readonly (readonly [name: string, value: unknown])[]): string {
  return `k:${stringifyJson(Object.fromEntries(keys.toSorted((a, b) => compareStrings(a[0], b[0]))))}`;
}

/** The work of normalizing each field of a key step. */
const workPerKey = 50;

/** Normalizes a key step, whose JSON can have any key order and whitespace. Returns undefined if it is invalid. */
function normalizeStep(step: string): string | undefined {
  if (!step.startsWith('k:')) return step;
  charge(workPerKey * measureJson(encodeUtf8(step)).count);
  const keys = readJson(step.slice(2));
  return keys.ok && isMap(keys.value.value) ? keyStep(Object.entries(keys.value.value)) : undefined;
}

const stepOrder = 'fkvi';
const indexLetter = 0x69;

function compareSteps(a: string, b: string): number {
  return stepOrder.indexOf(a[0]!) - stepOrder.indexOf(b[0]!) || compareStrings(a, b);
}
