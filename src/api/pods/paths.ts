import type { FieldErrors } from '../validation/field-errors.ts';

/** Validates file paths. */

/** Checks that a path has no `..` segment. */
export function checkNoBackSteps(path: string, field: string, errors: FieldErrors): void {
  if (hasBackStep(path)) errors.invalid(field, "must not contain '..'", path);
}

export function hasBackStep(path: string): boolean {
  return path.includes('..') && path.split('/').includes('..');
}

/** Checks that a path is relative and cannot escape its base directory. */
export function checkRelativePath(path: string, field: string, errors: FieldErrors): void {
  if (path.startsWith('/')) errors.invalid(field, 'must be a relative path', path);
  checkNoBackSteps(path, field, errors);
}

/** Like `checkRelativePath`, but also rejects the names that volumes reserve, such as `..data`. */
export function checkPathInside(path: string, field: string, errors: FieldErrors): void {
  checkRelativePath(path, field, errors);
  if (path.startsWith('..') && !path.startsWith('../'))
    errors.invalid(field, "must not start with '..'", path);
}
