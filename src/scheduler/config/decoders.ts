import { fieldErrorText } from '../../api/validation/field-error.ts';
import { FieldErrors } from '../../api/validation/field-errors.ts';
import { isMap, type JsonMap } from '../../api/formats/json.ts';
import { findSchemaMismatch } from '../../api/schema/canonical.ts';
import { ConfigurationError } from '../framework.ts';

/**
 * Decodes a configuration value. `field` is its path, such as `a.b[0]`.
 *
 * @throws ConfigurationError if the value is invalid
 */
export type Decoder<T> = (value: unknown, field: string) => T;

export type Decoded<D> = D extends Decoder<infer T> ? T : never;

export const text: Decoder<string> = (value, field) => {
  if (typeof value !== 'string') throw new ConfigurationError(field, 'must be a string');
  return value;
};

export const bool: Decoder<boolean> = (value, field) => {
  if (typeof value !== 'boolean') throw new ConfigurationError(field, 'must be true or false');
  return value;
};

export function integer(min: number, max: number): Decoder<number> {
  return (value, field) => {
    if (typeof value !== 'number' || !Number.isInteger(value) || value < min || value > max) {
      throw new ConfigurationError(field, `not in valid range [${min}-${max}]`);
    }
    return value;
  };
}

export function oneOf<T extends string>(...choices: readonly T[]): Decoder<T> {
  return (value, field) => {
    const choice = choices.find((each) => each === value);
    if (choice === undefined) {
      throw new ConfigurationError(
        field,
        `must be ${choices.length > 1 ? 'one of ' : ''}${choices.join(', ')}`,
      );
    }
    return choice;
  };
}

export function list<T>(item: Decoder<T>): Decoder<readonly T[]> {
  return (value, field) => {
    if (!Array.isArray(value)) throw new ConfigurationError(field, 'must be a list');
    return value.map((each, i) => item(each, `${field}[${i}]`));
  };
}

/**
 * Decodes an object with optional fields. Unknown fields are rejected, so that a typo is not treated as an
 * omission.
 */
export function fields<T extends Readonly<Record<string, Decoder<unknown>>>>(
  decoders: T,
): Decoder<{ readonly [K in keyof T]?: Decoded<T[K]> }> {
  return (value, field) => {
    if (!isMap(value)) throw new ConfigurationError(field, 'must be a map');
    const entries = Object.entries(value).map(([key, inner]) => {
      const path = field === '' ? key : `${field}.${key}`;
      if (!Object.hasOwn(decoders, key)) throw new ConfigurationError(path, 'unknown field');
      return [key, decoders[key]!(inner, path)];
    });
    // Each value was produced by the decoder for its key.
    return Object.fromEntries(entries) as { readonly [K in keyof T]?: Decoded<T[K]> };
  };
}

/** Decodes an API struct by its schema name. `check` adds its validation errors. */
export function struct<T>(
  type: string,
  check: (value: JsonMap, field: string, errors: FieldErrors) => void,
): Decoder<T> {
  return (value, field) => {
    const mismatch = isMap(value) ? findSchemaMismatch(value, type) : { path: [], isUnknownField: false };
    if (mismatch !== undefined) {
      const path = [field, ...mismatch.path].join('.');
      throw new ConfigurationError(path, mismatch.isUnknownField ? 'unknown field' : 'has the wrong type');
    }
    const errors = new FieldErrors();
    check(value as JsonMap, field, errors);
    const [first] = errors.list;
    if (first !== undefined) throw new ConfigurationError(first.field, fieldErrorText(first));
    return value as T;
  };
}
