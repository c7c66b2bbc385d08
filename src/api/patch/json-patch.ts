import { err, ok } from '../../base/result.ts';
import type { Result } from '../../base/result.ts';
import { copyMap, equalJson, isMap, setOwn } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { stringifyJson } from '../formats/large-integers.ts';
import { isTooDeep, nestingMax } from '../formats/nesting.ts';
import { parseExactJson } from '../schema/json-reader.ts';
import { countValues } from '../schema/value-count.ts';

/**
 * JSON Patch (RFC 6902). The inputs are not modified. It is as lenient as kube-apiserver
 * (evanphx/json-patch): `replace` also creates a missing field, an absent value is null, negative indexes
 * count from the end, and text before the first slash of a path is ignored.
 */

/** An optional value, wrapped because the value itself can be anything. */
type Outcome = { readonly value: unknown } | undefined;

type Container = unknown[] | Record<string, unknown>;

/**
 * The limit on the total JSON size of all copied values, so that a short patch cannot create a huge object.
 */
const copiedCharactersMax = 3 * 1024 * 1024;
const copiedValuesMax = 30_000;

/** Applies the operations (`{ op, path, value, from }`) and returns the result, or undefined if one fails. */
export function applyOperations(original: unknown, operations: readonly unknown[]): Outcome {
  const result = tryOperations(original, operations);
  return result.ok ? { value: result.value } : undefined;
}

/** Like `applyOperations`, but the error is the operation that failed. */
export function tryOperations(original: unknown, operations: readonly unknown[]): Result<unknown, unknown> {
  const draft = new Draft(original);
  for (const operation of operations) if (!isMap(operation) || !draft.apply(operation)) return err(operation);
  return ok(draft.document);
}

/**
 * A document that is being patched. Each container is copied on its first change and then modified in place.
 */
class Draft {
  document: unknown;
  readonly #own = new Set<unknown>();
  #copiedCharacters = 0;
  #copiedValues = 0;

  constructor(original: unknown) {
    this.document = original;
  }

  /** Applies one operation and reports whether it succeeded. */
  apply(operation: JsonMap): boolean {
    const path = parsePointer(operation['path']);
    if (path === undefined) return false;
    const { op, value = null } = operation;
    switch (op) {
      case 'add':
        return fits(value, path) && this.#add(path, value);
      case 'remove':
        return this.#remove(path);
      case 'replace':
        return fits(value, path) && this.#replace(path, value);
      case 'move':
      case 'copy': {
        const from = parsePointer(operation['from']);
        if (from === undefined || from.length === 0) return false;
        return op === 'move' ? this.#move(from, path) : this.#copy(from, path);
      }
      case 'test': {
        const found = read(this.document, path);
        return found === undefined ? value === null && this.#isInMap(path) : equalJson(found.value, value);
      }
      default:
        return false;
    }
  }

  #move(from: readonly string[], path: readonly string[]): boolean {
    const source = read(this.document, from);
    if (source === undefined) return false;
    // Checking the depth at a deeper path costs as much as a copy, so it counts against the copy limit.
    if (path.length > from.length && this.#textToCopy(source.value, path) === undefined) return false;
    return this.#remove(from) && this.#add(path, source.value);
  }

  #copy(from: readonly string[], path: readonly string[]): boolean {
    const source = read(this.document, from);
    // Copying a missing field of an existing map yields null.
    if (source === undefined && !this.#isInMap(from)) return false;
    const text = this.#textToCopy(source?.value ?? null, path);
    return text !== undefined && this.#add(path, parseExactJson(text));
  }

  #isInMap(path: readonly string[]): boolean {
    return isMap(read(this.document, path.slice(0, -1))?.value);
  }

  #textToCopy(value: unknown, path: readonly string[]): string | undefined {
    this.#copiedValues += countValues(value);
    if (this.#copiedValues > copiedValuesMax) return undefined;
    const text = stringifyJson(value);
    this.#copiedCharacters += text.length;
    return this.#copiedCharacters <= copiedCharactersMax && fits(value, path) ? text : undefined;
  }

  #add(path: readonly string[], value: unknown): boolean {
    const [container, step] = this.#open(path) ?? [];
    if (container === undefined || step === undefined) return false;
    if (!Array.isArray(container)) return put(container, step, value);
    // A negative index counts from the end of the list after the insertion.
    const index = step === '-' ? container.length : indexOf(step, container.length, container.length + 1);
    if (index !== undefined) container.splice(index, 0, value);
    return index !== undefined;
  }

  #replace(path: readonly string[], value: unknown): boolean {
    if (path.length === 0) {
      this.document = value;
      return typeof value === 'object' && value !== null;
    }
    const target = this.#open(path);
    return target !== undefined && put(...target, value);
  }

  #remove(path: readonly string[]): boolean {
    const [container, step] = this.#open(path) ?? [];
    if (container === undefined || step === undefined || read(container, [step]) === undefined) return false;
    if (Array.isArray(container)) container.splice(indexOf(step, container.length)!, 1);
    else delete container[step];
    return true;
  }

  /** Returns a writable copy of the parent container of `path`, and the last path segment. */
  #open(path: readonly string[]): readonly [Container, string] | undefined {
    let container = this.#owned(this.document);
    if (container === undefined || path.length === 0) return undefined;
    this.document = container;
    for (const step of path.slice(0, -1)) {
      const inner = this.#owned(read(container, [step])?.value);
      if (inner === undefined) return undefined;
      put(container, step, inner);
      container = inner;
    }
    return [container, path.at(-1)!];
  }

  #owned(value: unknown): Container | undefined {
    if (this.#own.has(value)) return value as Container;
    const copy = Array.isArray(value) ? [...(value as unknown[])] : isMap(value) ? copyMap(value) : undefined;
    if (copy !== undefined) this.#own.add(copy);
    return copy;
  }
}

function fits(value: unknown, path: readonly string[]): boolean {
  return !isTooDeep(value, nestingMax - path.length);
}

/** Sets a map key or an existing list item. Returns false if the list has no such index. */
function put(container: Container, step: string, value: unknown): boolean {
  if (Array.isArray(container)) {
    const index = indexOf(step, container.length);
    if (index === undefined || index === container.length) return false;
    container[index] = value;
  } else {
    setOwn(container, step, value);
  }
  return true;
}

/** Parses a JSON Pointer (RFC 6901) such as `/metadata/annotations/example.com~1name`. */
function parsePointer(path: unknown): readonly string[] | undefined {
  if (typeof path !== 'string') return undefined;
  return path
    .split('/')
    .slice(1)
    .map((step) => step.replaceAll('~1', '/').replaceAll('~0', '~'));
}

function read(document: unknown, path: readonly string[]): Outcome {
  let value = document;
  for (const step of path) {
    if (Array.isArray(value)) {
      const index = indexOf(step, value.length);
      if (index === undefined || index === value.length) return undefined;
      value = value[index];
    } else if (isMap(value) && Object.hasOwn(value, step)) {
      value = value[step];
    } else {
      return undefined;
    }
  }
  return { value };
}

/** Parses a list index in [0, length] with Go's integer syntax. A negative index counts back from `end`. */
function indexOf(step: string, length: number, end = length): number | undefined {
  if (!/^[+-]?\d+$/.test(step)) return undefined;
  const number = Number(step);
  const index = number < 0 ? number + end : number;
  return index >= 0 && index <= length ? index : undefined;
}
