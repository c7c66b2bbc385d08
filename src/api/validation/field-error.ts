import { escapeJsonLikeGo } from '../formats/json.ts';
import { stringifyJson } from '../formats/large-integers.ts';

/**
 * The type of a validation error, which determines the text before the detail (apimachinery's
 * `field.ErrorType`).
 */
export type FieldErrorType =
  | 'Required'
  | 'Invalid'
  | 'NotSupported'
  | 'Duplicate'
  | 'Forbidden'
  | 'TooLong'
  | 'TooMany'
  | 'NotFound'
  | 'TypeInvalid'
  | 'Internal';

/** A validation error, with the path of the invalid field, such as `spec.containers[0].name`. */
export interface FieldError {
  readonly type: FieldErrorType;
  readonly field: string;
  readonly detail: string;
  /** The invalid value, which only some error types print. Undefined and null stand for a nil pointer. */
  readonly value?: unknown;
  /** Set for a rule that an earlier release did not enforce, so that stored objects may violate it. */
  readonly isRatcheted?: true;
}

/** Omits the value from the message, as in `Invalid value: specifying both is not supported`. */
export const omitValue = Symbol('unshown');

const errorTypes: Readonly<
  Record<FieldErrorType, { readonly reason: string; readonly text: string; readonly showsValue: boolean }>
> = {
  Required: { reason: 'FieldValueRequired', text: 'Required value', showsValue: false },
  Invalid: { reason: 'FieldValueInvalid', text: 'Invalid value', showsValue: true },
  NotSupported: { reason: 'FieldValueNotSupported', text: 'Unsupported value', showsValue: true },
  Duplicate: { reason: 'FieldValueDuplicate', text: 'Duplicate value', showsValue: true },
  Forbidden: { reason: 'FieldValueForbidden', text: 'Forbidden', showsValue: false },
  TooLong: { reason: 'FieldValueTooLong', text: 'Too long', showsValue: false },
  TooMany: { reason: 'FieldValueTooMany', text: 'Too many', showsValue: true },
  NotFound: { reason: 'FieldValueNotFound', text: 'Not found', showsValue: true },
  TypeInvalid: { reason: 'FieldValueTypeInvalid', text: 'Invalid value', showsValue: true },
  Internal: { reason: 'InternalError', text: 'Internal error', showsValue: false },
};

/** Returns the `reason` for the Status cause. */
export function fieldErrorReason(error: FieldError): string {
  return errorTypes[error.type].reason;
}

/** Returns the message without the field path: `Invalid value: "X": must be lower case`. */
export function fieldErrorBody(error: FieldError): string {
  const { text, showsValue } = errorTypes[error.type];
  const value = showsValue && error.value !== omitValue ? `: ${showValue(error.value)}` : '';
  return error.detail === '' ? `${text}${value}` : `${text}${value}: ${error.detail}`;
}

/** Returns the full message: `metadata.name: Required value: name or generateName is required`. */
export function fieldErrorText(error: FieldError): string {
  return `${error.field}: ${fieldErrorBody(error)}`;
}

/**
 * Formats a value as Go does: strings are quoted like %q, a nil pointer is null, and everything else is JSON.
 */
function showValue(value: unknown): string {
  if (value === undefined || value === null) return 'null';
  const text = stringifyJson(value);
  return typeof value === 'string' ? text : escapeJsonLikeGo(text);
}
