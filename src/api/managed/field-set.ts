import { compareStrings } from '../../base/order.ts';
import { isMap } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { stringifyJson } from '../formats/large-integers.ts';
import { parseExactJson, readJson } from '../schema/json-reader.ts';

/**
 * managed/: who owns which field (structured-merge-diff's fieldpath, typed and merge packages).
 *
 * A FieldSet is a set of paths. A path is a list of steps, written as in FieldsV1:
 *   f:NAME     a field of an object or a key of a map
 *   k:{JSON}   the item of a list with those keys
 *   v:JSON     the item of a list of scalars
 *   i:N        the item at that index (read from old objects, never made here)
 *
 * Boundary: pure; objects are in canonical form and described by a schema. Who applies, when, and what is answered to a
 * conflict is the API server's.
 *
 * Invariants
 *   M1  Sets are not changed once they are handed out; every operation makes another one.
 *   M2  Reading what was written gives the same set, and writing is in one order: fields, keys, values, indexes.
 *   M3  No field is owned that is not in the object, and no two appliers own a field with different values but by force.
 */
export class FieldSet {
  // Most sets have either no members or no children.
  #members: Set<string> | undefined;
  #children: Map<string, FieldSet> | undefined;

  /** Steps whose path is in the set. */
  get members(): ReadonlySet<string> {
    return this.#members ?? noSteps;
  }

  /** Steps below which there are paths; none of these sets is empty. */
  get children(): ReadonlyMap<string, FieldSet> {
    return this.#children ?? noChildren;
  }

  /** For whoever is building the set: the path of one step. */
  add(step: string): void {
    (this.#members ??= new Set()).add(step);
  }

  /** For whoever is building the set: what is below a step, and not empty. */
  addBelow(step: string, child: FieldSet): void {
    (this.#children ??= new Map()).set(step, child);
  }

  /** For whoever is building the set. */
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

  /** How many paths it has. */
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

  /** In one pass: `union` again and again would copy the growing set each time. */
  static unionOf(sets: readonly FieldSet[]): FieldSet {
    if (sets.length === 1) return sets[0]!;
    const result = new FieldSet();
    const below = new Map<string, FieldSet[]>();
    for (const set of sets) {
      for (const step of set.members) result.add(step);
      for (const [step, child] of set.children) {
        if (!below.has(step)) below.set(step, []);
        below.get(step)!.push(child);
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

  /** What `other` has not. A path in `other` takes out itself only, not what is below it. */
  difference(other: FieldSet): FieldSet {
    return this.#without(other, false);
  }

  /** What `other` has not; a path in `other` takes out everything below it. */
  recursiveDifference(other: FieldSet): FieldSet {
    return this.#without(other, true);
  }

  /** Mostly there is little to take out: what stays as it is is shared. */
  #without(other: FieldSet, isRecursive: boolean): FieldSet {
    let result: FieldSet | undefined;
    // Each of thousands of small sets may lose one large set.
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

  /** Every path, in the order of writing. */
  *paths(): Generator<readonly string[]> {
    for (const step of this.#steps()) {
      if (this.members.has(step)) yield [step];
      for (const below of this.children.get(step)?.paths() ?? []) yield [step, ...below];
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
    // The letters before the colon are in order but for the indexes, which are hardly ever there.
    return steps.some((step) => step.charCodeAt(0) === indexLetter) ? steps.sort(compareSteps) : steps;
  }
}

const noSteps: ReadonlySet<string> = new Set();
const noChildren: ReadonlyMap<string, FieldSet> = new Map();

/** Deeper sets are an attack. */
const depthMax = 100;

/** A set from FieldsV1; undefined when it is none. */
export function fieldSetFromV1(fields: unknown, depth = 0): FieldSet | undefined {
  if (!isMap(fields) || depth > depthMax) return undefined;
  const set = new FieldSet();
  for (const [step, below] of Object.entries(fields)) {
    if (step === '.') continue;
    if (!isMap(below) || !/^[fkvi]:/s.test(step)) return undefined;
    const child = fieldSetFromV1(below, depth + 1);
    if (child === undefined) return undefined;
    if (child.isEmpty || Object.hasOwn(below, '.')) set.add(normalStep(step));
    if (!child.isEmpty) set.addBelow(normalStep(step), child);
  }
  return set;
}

/** Beyond this it is the fields that are gone through: thousands of managers may be asked about one large set. */
const lookedUpStepsMax = 32;

/** Whether FieldsV1 holds any path of `set`. What this denies need not be read. */
export function holdsAny(fields: JsonMap, set: FieldSet): boolean {
  if (set.members.size + set.children.size > lookedUpStepsMax) {
    return Object.entries(fields as Record<string, JsonMap>).some(([step, below]) => {
      const child = set.children.get(step);
      return (set.members.has(step) && isMember(below)) || (child !== undefined && holdsAny(below, child));
    });
  }
  for (const step of set.members) {
    if (Object.hasOwn(fields, step) && isMember(fields[step] as JsonMap)) return true;
  }
  for (const [step, child] of set.children) {
    if (Object.hasOwn(fields, step) && holdsAny(fields[step] as JsonMap, child)) return true;
  }
  return false;
}

/** Whether FieldsV1 holds every path of `set`. */
export function holdsAll(fields: JsonMap, set: FieldSet): boolean {
  for (const step of set.members) {
    if (!Object.hasOwn(fields, step) || !isMember(fields[step] as JsonMap)) return false;
  }
  for (const [step, child] of set.children) {
    if (!Object.hasOwn(fields, step) || !holdsAll(fields[step] as JsonMap, child)) return false;
  }
  return true;
}

/** Whether the path to `below` itself is in the set, not only something below it. */
function isMember(below: JsonMap): boolean {
  for (const step in below) return step === '.' || Object.hasOwn(below, '.');
  return true;
}

/** `.spec.containers[name="web"].image`, as conflicts name fields. */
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

/** The step of a list's item with these keys. */
export function keyStep(keys: readonly (readonly [name: string, value: unknown])[]): string {
  return `k:${stringifyJson(Object.fromEntries(keys.toSorted((a, b) => compareStrings(a[0], b[0]))))}`;
}

/** Keys may come in any order and with any spacing. */
function normalStep(step: string): string {
  if (!step.startsWith('k:')) return step;
  const keys = readJson(step.slice(2));
  return keys.ok && isMap(keys.value.value) ? keyStep(Object.entries(keys.value.value)) : step;
}

const stepOrder = 'fkvi';
const indexLetter = 0x69;

function compareSteps(a: string, b: string): number {
  return stepOrder.indexOf(a[0]!) - stepOrder.indexOf(b[0]!) || compareStrings(a, b);
}
