import { equalJson, isMap, listOf } from '../formats/json.ts';
import { exactNumber, isJsonNumber } from '../formats/large-integers.ts';

/**
 * A compiled JSONPath such as `.spec.containers[*].name` or `.status.conditions[?(@.type=="Ready")].status`.
 * Returns the values that it matches in an object.
 */
export type JsonPath = (object: unknown) => readonly unknown[];

type Step = (value: unknown) => readonly unknown[];

/** `.name`, or `..name` for recursive descent. Captures the second dot, if any, and the escaped name. */
const fieldPattern = /^\.(\.?)((?:[^\s.,[\]{}\\]|\\.)+)/;
/** A backslash and the character that it escapes. */
const escapePattern = /\\(.)/g;
/** `[?(@.path)]` or `[?(@.path == operand)]`. Captures the path, the operator and the operand. */
const filterPattern = /^\[\?\(\s*@([^=!<>\s)]*)\s*(?:(==|!=|<=?|>=?)\s*("[^"]*"|'[^']*'|[^\s)]+)\s*)?\)\]/;
/** `[subscript, ...]`. Captures the text between the brackets. */
const subscriptsPattern = /^\[([^\]]*)\]/;
/** The subscript `'name'`. Captures the name. */
const quotedNamePattern = /^'([^'[]*)'$/;
/** The subscript `index`, `start:end` or `start:end:stride`. Captures each number, which may be empty. */
const slicePattern = /^(-?\d*)(?::(-?\d*)(?::(\d*))?)?$/;
/** A string in single or double quotes. Captures the quote and the content. */
const stringLiteralPattern = /^(['"])(.*)\1$/;

/** Compiles the JSONPath of a printer column. Returns undefined if it is invalid. */
export function parseJsonPath(path: string): JsonPath | undefined {
  const steps: Step[] = [];
  let rest = path.replace(/^\$/, '').trim();
  // Kubernetes wraps the path in braces, so a closing brace ends it.
  while (rest !== '' && !rest.startsWith('}')) {
    const step = nextStep(rest);
    if (step === undefined) return undefined;
    steps.push(step[0]);
    rest = rest.slice(step[1]).trimStart();
  }
  return (object) => steps.reduce<readonly unknown[]>((values, step) => values.flatMap(step), [object]);
}

/** Parses the step at the start of `text`, and returns it with its length. */
function nextStep(text: string): readonly [Step, number] | undefined {
  const field = fieldPattern.exec(text);
  if (field !== null) {
    const name = field[2]!.replaceAll(escapePattern, '$1');
    if (field[1] !== '') return [(value) => descendantsNamed(value, name), field[0].length];
    return [name === '*' ? all : (value) => own(value, name), field[0].length];
  }
  const filter = filterPattern.exec(text);
  if (filter !== null) return [filterStep(filter[1]!, filter[2], filter[3] ?? ''), filter[0].length];
  const bracket = subscriptsPattern.exec(text);
  if (bracket === null) return undefined;
  // Only the first value of a path is ever used, so the first subscript that matches is enough.
  const subscripts = bracket[1]!.split(',').map((subscript) => parseSubscript(subscript.trim()));
  if (!subscripts.every((subscript) => subscript !== undefined)) return undefined;
  return [(value) => firstOf(subscripts, value), bracket[0].length];
}

function firstOf(subscripts: readonly Step[], value: unknown): readonly unknown[] {
  for (const subscript of subscripts) {
    const found = subscript(value);
    if (found.length > 0) return found;
  }
  return [];
}

/** Parses one subscript. A quoted name is itself parsed as a path, so its dots must be escaped. */
function parseSubscript(text: string): Step | undefined {
  const name = quotedNamePattern.exec(text)?.[1];
  if (name !== undefined) return parseJsonPath(`.${name}`);
  if (text === '*') return listOf;
  const [, from, to, stride] = slicePattern.exec(text) ?? [];
  if (from === undefined) return undefined;
  return (value) => {
    const list = listOf(value);
    const resolveIndex = (index: string): number => Number(index) + (Number(index) < 0 ? list.length : 0);
    const start = resolveIndex(from);
    const end = to === undefined ? start + 1 : to === '' ? list.length : resolveIndex(to);
    if (start < 0 || end < 0 || end > list.length) return [];
    return list.slice(start, end).filter((_, index) => index % Number(stride || 1) === 0);
  };
}

function own(value: unknown, name: string): readonly unknown[] {
  return isMap(value) && Object.hasOwn(value, name) ? [value[name]] : [];
}

function all(value: unknown): readonly unknown[] {
  if (Array.isArray(value)) return value;
  return isMap(value) ? Object.values(value) : [];
}

/** Returns the fields with this name at any depth. */
function descendantsNamed(value: unknown, name: string): readonly unknown[] {
  return [...own(value, name), ...all(value).flatMap((part) => descendantsNamed(part, name))];
}

/**
 * Returns a step that selects the list items for which the comparison holds. Without an operator, it selects
 * the items that have the field.
 */
function filterStep(path: string, operator: string | undefined, literal: string): Step {
  const read = parseJsonPath(path) ?? (() => []);
  const readOperand = literal.startsWith('@') ? parseJsonPath(literal.slice(1)) : () => [literalOf(literal)];
  return (value) =>
    listOf(value).filter((item) => {
      const [found] = read(item);
      if (operator === undefined || found === undefined) return operator === undefined && found !== undefined;
      return compares(found, operator, readOperand?.(item)[0]);
    });
}

function literalOf(text: string): unknown {
  const quoted = stringLiteralPattern.exec(text)?.[2];
  if (quoted !== undefined) return quoted;
  if (text === 'true' || text === 'false') return text === 'true';
  return exactNumber(text);
}

function compares(found: unknown, operator: string, operand: unknown): boolean {
  if (operator === '==') return equalJson(found, operand);
  if (operator === '!=') return !equalJson(found, operand);
  if (typeof found !== typeof operand && !(isJsonNumber(found) && isJsonNumber(operand))) return false;
  const [a, b] = [found as number, operand as number];
  if (operator === '<') return a < b;
  if (operator === '<=') return a <= b;
  return operator === '>' ? a > b : a >= b;
}
