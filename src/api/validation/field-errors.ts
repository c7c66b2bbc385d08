import { omitValue } from './field-error.ts';
import type { FieldError, FieldErrorType } from './field-error.ts';
import { equalJson } from '../formats/json.ts';
import { charge } from './work-budget.ts';

/**
 * The cost of an error under a work budget. Errors repeat paths and value lists, which can be arbitrarily
 * long.
 */
const workPerError = 5;
const workPerCharacter = 0.05;

/**
 * Collects validation errors in the order in which they are found. Valid objects cost nothing here, because
 * callers build a field path only when they report an error.
 */
export class FieldErrors {
  readonly list: FieldError[] = [];

  add(type: FieldErrorType, field: string, value: unknown, detail: string): void {
    this.#push({ type, field, value, detail });
  }

  /** Appends errors that were collected elsewhere. */
  addAll(errors: readonly FieldError[]): void {
    charge(errors.length * workPerCharacter);
    for (const error of errors) this.list.push(error);
  }

  /** Marks the errors that `check` adds as ratcheted. Use it for every rule that is added to a released kind. */
  ratcheted(check: () => void): void {
    const start = this.list.length;
    check();
    for (const error of this.list.splice(start)) this.list.push({ ...error, isRatcheted: true });
  }

  required(field: string, detail = ''): void {
    this.#push({ type: 'Required', field, detail });
  }

  forbidden(field: string, detail: string): void {
    this.#push({ type: 'Forbidden', field, detail });
  }

  /** Adds an Invalid error. The message includes `value` only if it is given. */
  invalid(field: string, detail: string, value: unknown = omitValue): void {
    this.add('Invalid', field, value, detail);
  }

  /** Adds one Invalid error for each of `problems`. */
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

  /** Checks that a required value is one of `supported`. */
  oneOf(field: string, value: unknown, supported: readonly string[]): void {
    if (value === undefined || value === '') this.required(field);
    else this.optionalOneOf(field, value, supported);
  }

  /** Checks that an optional value is one of `supported`. An empty string does not count as absent. */
  optionalOneOf(field: string, value: unknown, supported: readonly string[]): void {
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

  /** Checks that a number is not negative. An absent value is valid. */
  notNegative(field: string, value: unknown): void {
    if (typeof value === 'number' && value < 0) {
      this.invalid(field, 'must be greater than or equal to 0', value);
    }
  }

  /**
   * Checks that a field is unchanged. `shown` replaces `value` in the message where Go would print it
   * differently.
   */
  immutable(field: string, value: unknown, old: unknown, shown: unknown = value): void {
    if (!equalJson(value, old)) this.invalid(field, 'field is immutable', shown ?? null);
  }

  #push(error: FieldError): void {
    charge(workPerError + (error.field.length + error.detail.length) * workPerCharacter);
    this.list.push(error);
  }
}
