import type { FieldError } from '../validation/field-error.ts';
import { FieldErrors } from '../validation/field-errors.ts';
import { isMap, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { goTypeOf } from '../schema/conversion-problem.ts';
import { goText } from '../patch/strategic-merge-patch.ts';

const replicasMax = 2 ** 31 - 1;

/**
 * Checks that the fields behind the `scale` subresource hold values that fit a Scale, regardless of what the
 * schema allows.
 */
export function validateScale(scale: JsonMap, object: JsonMap): readonly FieldError[] {
  const errors = new FieldErrors();
  for (const path of [textOf(scale['specReplicasPath']), textOf(scale['statusReplicasPath'])]) {
    const count = Number(read(object, path, 'int64', errors) ?? 0);
    if (count < 0) errors.invalid(path, 'should be a non-negative integer', count);
    if (count > replicasMax) errors.invalid(path, `should be less than or equal to ${replicasMax}`, count);
  }
  read(object, textOf(scale['labelSelectorPath']), 'string', errors);
  return errors.list;
}

/** Returns the value at `path`, or undefined if it is absent. A value of the wrong type adds an error. */
function read(object: JsonMap, path: string, type: 'int64' | 'string', errors: FieldErrors): unknown {
  if (path === '') return undefined;
  const value = path
    .split('.')
    .slice(1)
    .reduce<unknown>(
      (part, step) => (isMap(part) && Object.hasOwn(part, step) ? part[step] : undefined),
      object,
    );
  if (value === undefined || value === null) return undefined;
  if (goTypeOf(value) === type) return value;
  const detail = `${path} accessor error: ${goText(value)} is of the type ${goTypeOf(value)}, expected ${type}`;
  errors.invalid(path, detail, type === 'int64' ? 0 : '');
  return undefined;
}
