import { BoundedErrorList } from '../validation/bounded-error-list.ts';
import { isMap } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { isJsonNumber, stringifyJson } from '../formats/large-integers.ts';
import { goTypeOf } from '../schema/conversion-problem.ts';
import type { FieldType, ListType, ScalarType, Struct } from '../schema/schema.ts';
import { goText } from '../patch/strategic-merge-patch.ts';
import { pathText } from './field-set.ts';
import { defaultKey, shapeOf } from './shape.ts';

/**
 * Validates an applied object against its schema, with the errors of structured-merge-diff. It is stricter
 * than decoding, because it also rejects unknown fields and duplicate list keys.
 */
export function typedProblemOf(
  object: JsonMap,
  struct: Struct,
  { allowsDuplicates = false } = {},
): string | undefined {
  const errors = new BoundedErrorList();
  checkStruct(object, struct, [], { errors, allowsDuplicates }, false);
  const problems = errors.list;
  const [only] = problems;
  return problems.length < 2 ? only : ['errors:', ...problems.map((one) => `  ${one}`)].join('\n');
}

type Path = readonly string[];

interface Check {
  readonly errors: BoundedErrorList;
  readonly allowsDuplicates: boolean;
}

/**
 * `isOpen` is true if an ancestor preserves unknown fields. Unknown fields can then be applied, although they
 * are pruned.
 */
function checkStruct(value: unknown, struct: Struct, path: Path, check: Check, isOpen: boolean): void {
  if (!isMap(value)) {
    addProblem(check, path, `expected map, got &{${goText(value)}}`);
    return;
  }
  const allowsUnknown = isOpen || struct.keepsUnknown || struct.fields.length === 0;
  for (const key of Object.keys(value)) {
    const item = value[key];
    const field = struct.byName.get(key);
    const below = [...path, `f:${key}`];
    const isMetadata = struct.embedded && key === 'metadata';
    if (field !== undefined) checkValue(item, field.type, below, check, allowsUnknown && !isMetadata);
    else if (!allowsUnknown) addProblem(check, below, 'field not declared in schema');
  }
}

function checkValue(value: unknown, type: FieldType, path: Path, check: Check, isOpen: boolean): void {
  if (value === null) return;
  switch (type.kind) {
    case 'scalar': {
      const problem = scalarProblem(value, type);
      if (problem !== undefined) addProblem(check, path, problem);
      return;
    }
    case 'struct':
      return checkStruct(value, type.struct, path, check, isOpen);
    case 'variant':
      if (isMap(value)) checkStruct(value, type.object.struct, path, check, isOpen);
      return;
    case 'map':
      if (!isMap(value)) addProblem(check, path, `expected map, got &{${goText(value)}}`);
      else
        for (const key in value) checkValue(value[key], type.element, [...path, `f:${key}`], check, isOpen);
      return;
    case 'list':
      return checkList(value, type, path, check, isOpen);
  }
}

function checkList(value: unknown, type: ListType, path: Path, check: Check, isOpen: boolean): void {
  if (!Array.isArray(value)) {
    addProblem(check, path, `expected list, got &{${goText(value)}}`);
    return;
  }
  const shape = shapeOf(type, value);
  const seen = new Set<string>();
  for (const [index, item] of (value as readonly unknown[]).entries()) {
    const problem = shape.kind === 'list' ? itemProblem(item, type) : undefined;
    if (problem !== undefined) {
      addProblem(check, path, `element ${index}: ${problem}`);
      continue;
    }
    const step = shape.kind === 'list' ? (shape.step(item) ?? `i:${index}`) : `i:${index}`;
    if (seen.has(step) && !check.allowsDuplicates)
      addProblem(check, path, `duplicate entries for key ${pathText([step])}`);
    seen.add(step);
    checkValue(item, type.element, [...path, step], check, isOpen);
  }
}

/** Returns an error if no path step can be computed for a list item. */
function itemProblem(item: unknown, type: ListType): string | undefined {
  if (type.listType === 'set') {
    if (isMap(item)) return "associative list without keys has an element that's a map type";
    if (Array.isArray(item)) return 'not supported: associative list with lists as elements';
    return item === null ? "associative list without keys has an element that's an explicit null" : undefined;
  }
  if (item === null) return 'associative list with keys may not have a null element';
  if (!isMap(item)) return 'associative list with keys may not have non-map elements';
  const missing = type.listMapKeys.filter(
    (key) => item[key] === undefined && defaultKey(type, key) === undefined,
  );
  if (missing.length < type.listMapKeys.length) return undefined;
  const names = missing.map((key) => JSON.stringify(key)).join(' ');
  return `associative list with keys has an element that omits all key fields [${names}] (and doesn't have default values for any key fields)`;
}

function scalarProblem(value: unknown, { scalar }: ScalarType): string | undefined {
  switch (scalar) {
    case 'raw':
    case 'any':
    case 'FieldsV1':
      return undefined;
    case 'int32':
    case 'int64':
    case 'float64':
      return isJsonNumber(value) ? undefined : `expected numeric (int or float), got ${goTypeOf(value)}`;
    case 'bool':
      return typeof value === 'boolean' ? undefined : `expected boolean, got &{${goText(value)}}`;
    case 'Quantity':
    case 'IntOrString':
      return typeof value === 'object' ? `expected any scalar, got &{${goText(value)}}` : undefined;
    case 'string':
    case 'bytes':
    case 'Time':
    case 'MicroTime':
      return typeof value === 'string'
        ? undefined
        : `expected string, got &value.valueUnstructured{Value:${goSyntax(value)}}`;
  }
}

function addProblem({ errors }: Check, path: Path, problem: string): void {
  if (!errors.isFull) errors.add(path.length === 0 ? problem : `${pathText(path)}: ${problem}`);
}

/** Formats a value like Go's %#v. */
function goSyntax(value: unknown): string {
  if (value === null) return 'interface {}(nil)';
  if (Array.isArray(value)) return `[]interface {}{${value.map(goSyntax).join(', ')}}`;
  if (!isMap(value)) return stringifyJson(value);
  const parts = Object.keys(value)
    .toSorted()
    .map((key) => `${JSON.stringify(key)}:${goSyntax(value[key])}`);
  return `map[string]interface {}{${parts.join(', ')}}`;
}
