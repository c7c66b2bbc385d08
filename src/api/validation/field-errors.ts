import { unshown } from './field-error.ts';
import type { FieldError, FieldErrorType } from './field-error.ts';
import { equalJson } from '../formats/json.ts';
import { charge } from './work-budget.ts';

/** Where a check has a budget. Errors repeat paths and lists of values, however long these are. */
const workPerError = 5;
const workPerCharacter = 0.05;

/**
 * Collects the rules that an object breaks, in the order in which they are checked. Valid objects cost nothing here:
 * callers make the path of a field when there is something to say of it.
 */
export class FieldErrors {
  readonly list: FieldError[] = [];

  add(type: FieldErrorType, field: string, value: unknown, detail: string): void {
    this.#push({ type, field, value, detail });
  }

  /** What was found elsewhere. */
  addAll(errors: readonly FieldError[]): void {
    charge(errors.length * workPerCharacter);
    for (const error of errors) this.list.push(error);
  }

  required(field: string, detail = ''): void {
    this.#push({ type: 'Required', field, detail });
  }

  forbidden(field: string, detail: string): void {
    this.#push({ type: 'Forbidden', field, detail });
  }

  /** Without a value nothing is shown of it. */
  invalid(field: string, detail: string, value: unknown = unshown): void {
    this.add('Invalid', field, value, detail);
  }

  /** One error for each of the things that are wrong with `value`. */
  problems(field: string, value: unknown, problems: readonly string[]): void {
    for (const detail of problems) this.add('Invalid', field, value, detail);
  }

  duplicate(field: string, value: unknown): void {
    this.add('Duplicate', field, value, '');
  }

  notFound(field: string, value: string, detail = ''): void {
    this.add('NotFound', field, value, detail);
  }

  notSupported(field: string, value: unknown, supported: readonly string[]): void {
    const list = supported.map((one) => JSON.stringify(one)).join(', ');
    this.add('NotSupported', field, value, `supported values: ${list}`);
  }

  /** A value that must be there, and one of those supported. */
  oneOf(field: string, value: unknown, supported: readonly string[]): void {
    if (value === undefined || value === '') this.required(field);
    else this.among(field, value, supported);
  }

  /** A value that may be absent; an empty one is not. */
  among(field: string, value: unknown, supported: readonly string[]): void {
    if (value !== undefined && !supported.includes(value as string))
      this.notSupported(field, value, supported);
  }

  tooMany(field: string, count: number, max: number): void {
    this.add('TooMany', field, count, `must have at most ${max} ${max === 1 ? 'item' : 'items'}`);
  }

  tooLong(field: string, maxBytes: number): void {
    this.add(
      'TooLong',
      field,
      undefined,
      `may not be more than ${maxBytes} ${maxBytes === 1 ? 'byte' : 'bytes'}`,
    );
  }

  /** Absent values are no one's fault. */
  notNegative(field: string, value: unknown): void {
    if (typeof value === 'number' && value < 0) {
      this.invalid(field, 'must be greater than or equal to 0', value);
    }
  }

  /** `value` is shown as `shown` where Go would print another form of it. */
  immutable(field: string, value: unknown, old: unknown, shown: unknown = value): void {
    if (!equalJson(value, old)) this.invalid(field, 'field is immutable', shown ?? null);
  }

  #push(error: FieldError): void {
    charge(workPerError + (error.field.length + error.detail.length) * workPerCharacter);
    this.list.push(error);
  }
}
