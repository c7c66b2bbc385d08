import { equalJson, isMap, setOwn } from './json.ts';
import { isTooDeep, nestingMax } from './nesting.ts';

/**
 * RFC 6902, over values that are never changed in place, as laxly as the real server does it (evanphx/json-patch):
 * `replace` also makes what is not there, an absent value is null, indexes may count from the end, and whatever stands
 * before the first slash of a path is ignored.
 */

/** The document after an operation, wrapped because it may be anything; undefined when it does not apply. */
type Outcome = { readonly value: unknown } | undefined;

/** What all copies of a patch together may hold, as JSON: a short patch must not make a huge object. */
const copiedCharactersMax = 3 * 1024 * 1024;

/** The document after all operations (`{ op, path, value, from }`); undefined when one of them does not apply. */
export function applyOperations(original: unknown, operations: readonly unknown[]): Outcome {
  let document = original;
  let copied = 0;
  for (const operation of operations) {
    if (!isMap(operation)) return undefined;
    const next = applyOperation(document, operation, (value) => {
      copied += JSON.stringify(value).length;
      return copied <= copiedCharactersMax;
    });
    if (next === undefined) return undefined;
    document = next.value;
  }
  return { value: document };
}

function applyOperation(
  document: unknown,
  operation: Readonly<Record<string, unknown>>,
  mayCopy: (value: unknown) => boolean,
): Outcome {
  const path = stepsOf(operation['path']);
  if (path === undefined) return undefined;
  const { value = null } = operation;
  switch (operation['op']) {
    case 'add':
      return add(document, path, value);
    case 'remove':
      return remove(document, path);
    case 'replace':
      if (path.length === 0) return typeof value === 'object' && value !== null ? { value } : undefined;
      return replace(document, path, value);
    case 'move':
    case 'copy': {
      const from = stepsOf(operation['from']);
      if (from === undefined || from.length === 0) return undefined;
      const source = read(document, from);
      if (operation['op'] === 'move') {
        const removed = remove(document, from);
        return removed && source && add(removed.value, path, source.value);
      }
      // Copying what is not there gives null, where there is a place for it.
      if (source === undefined && !isMap(read(document, from.slice(0, -1))?.value)) return undefined;
      const copy = source?.value ?? null;
      return mayCopy(copy) ? add(document, path, copy) : undefined;
    }
    case 'test': {
      const found = read(document, path);
      const holds = found === undefined ? value === null : equalJson(found.value, value);
      return holds ? { value: document } : undefined;
    }
    default:
      return undefined;
  }
}

/** RFC 6901: `/metadata/annotations/example.com~1name`. */
function stepsOf(path: unknown): readonly string[] | undefined {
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

/** Rebuilds the containers along `path`, changing the last one. */
function change(
  document: unknown,
  path: readonly string[],
  last: (container: unknown, step: string) => Outcome,
): Outcome {
  const [step, ...rest] = path;
  if (step === undefined) return undefined;
  if (rest.length === 0) return last(document, step);
  if (Array.isArray(document)) {
    const index = indexOf(step, document.length);
    if (index === undefined || index === document.length) return undefined;
    const inner = change(document[index], rest, last);
    return inner && { value: document.with(index, inner.value) };
  }
  if (!isMap(document) || !Object.hasOwn(document, step)) return undefined;
  const inner = change(document[step], rest, last);
  return inner && { value: withKey(document, step, inner.value) };
}

function add(document: unknown, path: readonly string[], value: unknown): Outcome {
  if (isTooDeep(value, nestingMax - path.length)) return undefined;
  return change(document, path, (container, step) => {
    if (Array.isArray(container)) {
      // From the end is counted with the new item in its place.
      const index = step === '-' ? container.length : indexOf(step, container.length, container.length + 1);
      return index === undefined ? undefined : { value: container.toSpliced(index, 0, value) };
    }
    return isMap(container) ? { value: withKey(container, step, value) } : undefined;
  });
}

function replace(document: unknown, path: readonly string[], value: unknown): Outcome {
  if (isTooDeep(value, nestingMax - path.length)) return undefined;
  return change(document, path, (container, step) => {
    if (Array.isArray(container)) {
      const index = indexOf(step, container.length);
      if (index === undefined || index === container.length) return undefined;
      return { value: container.with(index, value) };
    }
    return isMap(container) ? { value: withKey(container, step, value) } : undefined;
  });
}

function remove(document: unknown, path: readonly string[]): Outcome {
  return change(document, path, (container, step) => {
    if (Array.isArray(container)) {
      const index = indexOf(step, container.length);
      if (index === undefined || index === container.length) return undefined;
      return { value: container.toSpliced(index, 1) };
    }
    if (!isMap(container) || !Object.hasOwn(container, step)) return undefined;
    const { [step]: _, ...rest } = container;
    return { value: rest };
  });
}

/** A list index in [0, length], as Go reads numbers; negative ones count from `end`. */
function indexOf(step: string, length: number, end = length): number | undefined {
  if (!/^[+-]?\d+$/.test(step)) return undefined;
  const number = Number(step);
  const index = number < 0 ? number + end : number;
  return index >= 0 && index <= length ? index : undefined;
}

function withKey(map: Readonly<Record<string, unknown>>, key: string, value: unknown): unknown {
  const result = { ...map };
  setOwn(result, key, value);
  return result;
}
