import { compileRegex } from '../cel/regex.ts';
import { characterCount } from '../cel/values.ts';
import type { FieldError } from '../validation/field-error.ts';
import { FieldErrors } from '../validation/field-errors.ts';
import { equalJson, isMap, listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { isJsonNumber, stringifyJson } from '../formats/large-integers.ts';
import { hasStringFormat } from '../formats/string-formats.ts';
import { charge } from '../validation/work-budget.ts';
import { isUnchangedValue, oldItems } from './correlation.ts';

/** Marks that there is no old value, or none that can be correlated with the new one. */
const noOldValue = Symbol('nothing');

/**
 * Validates `value` against an OpenAPI `schema`, with the error order and messages of kube-apiserver. `field`
 * prefixes the field paths of errors, but not their messages. On update, values that are unchanged from `old`
 * are not validated, because the schema may have become stricter (ratcheting).
 */
export function validateValue(
  schema: JsonMap,
  value: unknown,
  field = '',
  old: unknown = noOldValue,
): readonly FieldError[] {
  return new Validation(field).check(schema, value, '', old);
}

class Validation {
  readonly #field: string;
  #visits = 0;

  constructor(field: string) {
    this.#field = field;
  }

  check(schema: JsonMap, value: unknown, name: string, old: unknown): readonly FieldError[] {
    charge(workOf(schema, value) + name.length * workPerCharacter);
    this.#visits++;
    if (old !== noOldValue && isUnchangedValue(schema, value, old)) return [];
    const errors = new FieldErrors();
    const wrongType = typeProblem(schema, value);
    if (wrongType !== undefined) {
      const found = wrongType.found;
      errors.add(
        'TypeInvalid',
        this.#fieldPath(name),
        found,
        `${name} in body must be of type ${wrongType.expected}: "${found}"`,
      );
    }
    if (value !== null) this.#combinations(schema, value, name, errors);
    if (typeof value === 'string') this.#text(schema, value, name, errors);
    if (isJsonNumber(value)) this.#number(schema, value, name, errors);
    if (Array.isArray(value)) this.#list(schema, value, name, old, errors);
    // kube-apiserver never accepts null for an enum, even if the enum lists it.
    if (
      Array.isArray(schema['enum']) &&
      !schema['enum'].some((one) => one !== null && equalJson(one, value))
    ) {
      const values = schema['enum'].map((one) => (typeof one === 'string' ? one : stringifyJson(one)));
      errors.notSupported(this.#fieldPath(name), value, values);
    }
    if (isMap(value)) this.#object(schema, value, name, old, errors);
    return errors.list;
  }

  #fieldPath(name: string): string {
    return [this.#field, name].filter((part) => part !== '').join('.') || '<nil>';
  }

  #addInvalid(errors: FieldErrors, name: string, value: unknown, what: string): void {
    errors.invalid(this.#fieldPath(name), `${name} in body ${what}`, value);
  }

  /** Adds an error about the value as a whole, which has no field path of its own. */
  #addUnscopedError(errors: FieldErrors, message: string): void {
    errors.invalid(this.#fieldPath(''), message, '');
  }

  #combinations(schema: JsonMap, value: unknown, name: string, errors: FieldErrors): void {
    const results = (key: string): readonly Attempt[] =>
      listOf(schema[key]).map((one) => {
        const before = this.#visits;
        return { errors: this.check(mapOf(one), value, name, noOldValue), visits: this.#visits - before };
      });
    const shown = `"${name}"`;
    const anyOf = schema['anyOf'] === undefined ? [] : results('anyOf');
    if (anyOf.length > 0 && anyOf.every((one) => one.errors.length > 0)) {
      this.#addUnscopedError(errors, `${shown} must validate at least one schema (anyOf)`);
      errors.addAll(bestAttemptErrors(anyOf));
    }
    const oneOf = schema['oneOf'] === undefined ? [] : results('oneOf');
    const valid = oneOf.filter((one) => one.errors.length === 0).length;
    if (oneOf.length > 0 && valid !== 1) {
      const found = valid === 0 ? 'Found none valid' : `Found ${valid} valid alternatives`;
      this.#addUnscopedError(errors, `${shown} must validate one and only one schema (oneOf). ${found}`);
      if (valid === 0) errors.addAll(bestAttemptErrors(oneOf));
    }
    const allOf = schema['allOf'] === undefined ? [] : results('allOf');
    for (const one of allOf) errors.addAll(one.errors);
    const broken = allOf.filter((one) => one.errors.length > 0).length;
    if (broken > 0) {
      const none = broken === allOf.length ? '. None validated' : '';
      this.#addUnscopedError(errors, `${shown} must validate all the schemas (allOf)${none}`);
    }
    if (isMap(schema['not']) && this.check(schema['not'], value, name, noOldValue).length === 0) {
      this.#addUnscopedError(errors, `${shown} must not validate the schema (not)`);
    }
  }

  /** Validates a string. Only the first violation among maxLength, minLength and pattern is reported. */
  #text(schema: JsonMap, value: string, name: string, errors: FieldErrors): void {
    const { maxLength, minLength, pattern } = schema;
    const length = characterCount(value);
    if (typeof maxLength === 'number' && length > maxLength) errors.tooLong(this.#fieldPath(name), maxLength);
    else if (typeof minLength === 'number' && length < minLength) {
      this.#addInvalid(errors, name, value, `should be at least ${minLength} chars long`);
    } else if (typeof pattern === 'string' && pattern !== '' && !compileRegex(pattern).test(value)) {
      this.#addInvalid(errors, name, value, `should match '${pattern}'`);
    }
    const format = textOf(schema['format']);
    if (format !== '' && hasStringFormat(format, value) === false) {
      const detail = `${name} in body must be of type ${format}: ${JSON.stringify(value)}`;
      errors.add('TypeInvalid', this.#fieldPath(name), value, detail);
    }
  }

  #number(schema: JsonMap, value: number | bigint, name: string, errors: FieldErrors): void {
    const { type, format, multipleOf, maximum, minimum } = schema;
    // A bound that is out of range for the schema's own type makes every value invalid.
    const numbers = {
      Checked: value,
      MultipleOf: multipleOf,
      'Minimum boundary': minimum,
      'Maximum boundary': maximum,
    };
    for (const [role, number] of Object.entries(numbers)) {
      const expected = isJsonNumber(number) ? rangeViolation(Number(number), type, format) : undefined;
      if (expected !== undefined)
        this.#addUnscopedError(errors, `${role} value must be of type ${expected} in ${name}`);
    }
    if (typeof multipleOf === 'number' && multipleOf <= 0) {
      const detail = `factor MultipleOf declared for ${name} must be positive: ${multipleOf}`;
      errors.invalid(this.#fieldPath(name), detail, multipleOf);
    } else if (typeof multipleOf === 'number' && !isMultiple(value, multipleOf)) {
      this.#addInvalid(errors, name, value, `should be a multiple of ${multipleOf}`);
    }
    if (typeof maximum === 'number') {
      const isExclusive = schema['exclusiveMaximum'] === true;
      if (isExclusive ? value >= maximum : value > maximum) {
        this.#addInvalid(
          errors,
          name,
          value,
          `should be less than ${isExclusive ? '' : 'or equal to '}${maximum}`,
        );
      }
    }
    if (typeof minimum === 'number') {
      const isExclusive = schema['exclusiveMinimum'] === true;
      if (isExclusive ? value <= minimum : value < minimum) {
        this.#addInvalid(
          errors,
          name,
          value,
          `should be greater than ${isExclusive ? '' : 'or equal to '}${minimum}`,
        );
      }
    }
  }

  #list(schema: JsonMap, value: readonly unknown[], name: string, old: unknown, errors: FieldErrors): void {
    const { items, maxItems, minItems } = schema;
    if (isMap(items)) {
      const before = oldItems(schema, old);
      for (const [index, item] of value.entries()) {
        const known = before(item);
        errors.addAll(this.check(items, item, `${name}[${index}]`, known === undefined ? noOldValue : known));
      }
    }
    if (typeof minItems === 'number' && value.length < minItems) {
      this.#addInvalid(errors, name, value.length, `should have at least ${minItems} items`);
    }
    if (typeof maxItems === 'number' && value.length > maxItems) {
      errors.tooMany(this.#fieldPath(name), value.length, maxItems);
    }
  }

  #object(schema: JsonMap, value: JsonMap, name: string, old: unknown, errors: FieldErrors): void {
    const { minProperties, maxProperties, additionalProperties } = schema;
    const count = Object.keys(value).length;
    if (typeof minProperties === 'number' && count < minProperties) {
      this.#addInvalid(errors, name, count, `should have at least ${minProperties} properties`);
    }
    if (typeof maxProperties === 'number' && count > maxProperties) {
      errors.tooMany(this.#fieldPath(name), count, maxProperties);
    }
    const properties = mapOf(schema['properties']);
    for (const key of Object.keys(value)) {
      const item = value[key];
      const inner = Object.hasOwn(properties, key) ? properties[key] : additionalProperties;
      const path = name === '' ? key : `${name}.${key}`;
      if (inner === false) {
        errors.invalid(this.#fieldPath(name), `${path} in body is a forbidden property`, key);
      } else if (isMap(inner)) {
        const before = isMap(old) && Object.hasOwn(old, key) ? old[key] : noOldValue;
        errors.addAll(this.check(inner, item, path, before));
      }
    }
    for (const key of listOf(schema['required']).map(textOf)) {
      if (!Object.hasOwn(value, key)) errors.required(this.#fieldPath(name === '' ? key : `${name}.${key}`));
    }
  }
}

const workPerCharacter = 0.005;
const workPerComparison = 0.05;

/** Returns the work of validating one value, excluding its children and pattern matching. */
function workOf(schema: JsonMap, value: unknown): number {
  const keyCount = isMap(value) ? Object.keys(value).length : 0;
  const comparisons = listOf(schema['enum']).length * (1 + keyCount) + listOf(schema['required']).length;
  const characters =
    textOf(value).length + textOf(schema['pattern']).length + textOf(schema['format']).length;
  return 1 + keyCount + comparisons * workPerComparison + characters * workPerCharacter;
}

/** The errors from one alternative, and the number of values that it visited. */
interface Attempt {
  readonly errors: readonly FieldError[];
  readonly visits: number;
}

/** Returns the errors of the first alternative that visited the most values, to explain why all failed. */
function bestAttemptErrors(attempts: readonly Attempt[]): readonly FieldError[] {
  return attempts.reduce((best, one) => (one.visits > best.visits ? one : best)).errors;
}

function typeProblem(
  schema: JsonMap,
  value: unknown,
): { readonly expected: string; readonly found: string } | undefined {
  if (value === null && schema['nullable'] === true) return undefined;
  const expected = schema['x-kubernetes-int-or-string'] === true ? 'integer,string' : textOf(schema['type']);
  const found = typeOf(value);
  const fits =
    expected === '' || expected.split(',').includes(found) || (expected === 'number' && found === 'integer');
  return fits ? undefined : { expected, found };
}

/** Returns the JSON Schema type of a value. */
function typeOf(value: unknown): string {
  if (value === null) return 'null';
  if (Array.isArray(value)) return 'array';
  return typeof value === 'bigint' || Number.isSafeInteger(value) ? 'integer' : typeof value;
}

/** Go parses numbers outside this range as floats. */
function isInt64(value: number): boolean {
  return Number.isInteger(value) && Math.abs(value) <= 2 ** 63;
}

/**
 * Returns a description of the type and format if `value` is out of range for them. Other formats impose no
 * range.
 */
function rangeViolation(value: number, type: unknown, format: unknown): string | undefined {
  if (type === 'number')
    return format === 'float' && !Number.isFinite(Math.fround(value))
      ? 'number with format float'
      : undefined;
  if (type !== 'integer') return undefined;
  if (format === 'int32') return (value | 0) === value ? undefined : 'integer with format int32';
  if (isInt64(value)) return undefined;
  return format === 'int64' ? 'integer with format int64' : 'integer (default format)';
}

/** Allows for floating-point error, so that 0.3 is a multiple of 0.1. */
function isMultiple(value: number | bigint, of: number): boolean {
  if (typeof value === 'bigint' && Number.isInteger(of)) return value % BigInt(of) === 0n;
  const quotient = Number(value) / of;
  return Math.abs(quotient - Math.round(quotient)) < 1e-9;
}
