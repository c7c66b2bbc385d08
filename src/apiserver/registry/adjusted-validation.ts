import type { FieldError } from '../../api/validation/field-error.ts';
import type { Resource } from '../../api/meta/resource.ts';
import type { ApiObject } from '../../api/types/meta.ts';

/**
 * Returns the resource with its validation errors passed through `adjust`, which applies a cluster-wide
 * setting.
 */
export function withAdjustedValidation(
  resource: Resource,
  adjust: (errors: readonly FieldError[], object: ApiObject) => readonly FieldError[],
): Resource {
  const { strategy } = resource;
  return {
    ...resource,
    strategy: {
      ...strategy,
      validate: (object) => [...adjust(strategy.validate(object), object)],
      validateUpdate: (object, old) => [...adjust(strategy.validateUpdate(object, old), object)],
    },
  };
}
