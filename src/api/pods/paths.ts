import type { FieldErrors } from '../validation/field-errors.ts';

/** The rules for paths of files. */

/** No step leads back. */
export function checkNoBackSteps(path: string, field: string, errors: FieldErrors): void {
  if (leadsBack(path)) errors.invalid(field, "must not contain '..'", path);
}

export function leadsBack(path: string): boolean {
  return path.includes('..') && path.split('/').includes('..');
}

/** Relative, and never out of where it begins. */
export function checkRelativePath(path: string, field: string, errors: FieldErrors): void {
  if (path.startsWith('/')) errors.invalid(field, 'must be a relative path', path);
  checkNoBackSteps(path, field, errors);
}

/** The same, and with no name that volumes keep for themselves (`..data`). */
export function checkPathInside(path: string, field: string, errors: FieldErrors): void {
  checkRelativePath(path, field, errors);
  if (path.startsWith('..') && !path.startsWith('../'))
    errors.invalid(field, "must not start with '..'", path);
}
