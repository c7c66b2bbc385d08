import { fieldErrorText } from './field-error.ts';
import type { FieldError } from './field-error.ts';

/**
 * Omits those ratcheted errors of an update that the stored object has too, so that a rule which is
 * newer than an object does not block its updates.
 */
export function withoutStoredErrors(
  errors: readonly FieldError[],
  validateStored: () => readonly FieldError[],
): readonly FieldError[] {
  if (!errors.some(({ isRatcheted }) => isRatcheted)) return errors;
  const stored = new Set(validateStored().map(identityOf));
  return errors.filter((error) => !error.isRatcheted || !stored.has(identityOf(error)));
}

/** Ignores list indexes, because an update can move an invalid item. */
function identityOf(error: FieldError): string {
  return fieldErrorText({ ...error, field: error.field.replaceAll(/\[\d+\]/g, '') });
}
