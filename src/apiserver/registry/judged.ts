import type { FieldError } from '../../api/validation/field-error.ts';
import type { Resource } from '../../api/meta/resource.ts';
import type { ApiObject } from '../../api/types/meta.ts';

/** A kind in a cluster with a rule of its own: `judge` makes of what is wrong with an object what is wrong with it here. */
export function judged(
  resource: Resource,
  judge: (errors: readonly FieldError[], object: ApiObject) => readonly FieldError[],
): Resource {
  const { strategy } = resource;
  return {
    ...resource,
    strategy: {
      ...strategy,
      validate: (object) => [...judge(strategy.validate(object), object)],
      validateUpdate: (object, old) => [...judge(strategy.validateUpdate(object, old), object)],
    },
  };
}
