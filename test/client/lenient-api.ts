import { ApiModel } from '../../sim/swarm/component/api/api-model.ts';
import type { Strategy } from '../../src/api/meta/resource.ts';
import { builtinResources } from '../../src/api/meta/resources.ts';

const lenient: Partial<Strategy> = {
  applyDefaults: (object) => object,
  prepareForCreate: (object) => ({ ...object, metadata: { ...object.metadata, generation: 1 } }),
  prepareForUpdate: (object) => object,
  prepareForStatusUpdate: ({ metadata, status }, old) => ({ ...old, metadata, status }),
  updatePart: (_name, object) => ({ object, problems: [] }),
  validate: () => [],
  validateUpdate: () => [],
  validateStatusUpdate: () => [],
};

/**
 * Returns the API model of the component scope without defaults and validation, so that the objects of a unit test
 * need only the fields that matter. Its clock stands still, and generated names sort in the order of creation.
 */
export function createLenientApi(): ApiModel {
  const digits = counterDigits();
  const api = new ApiModel(() => Date.parse('2026-11-23T00:00:00Z'), { integer: () => digits.next().value });
  api.resources = builtinResources.map((one) => ({ ...one, strategy: { ...one.strategy, ...lenient } }));
  return api;
}

/** Counts in five digits, the length of a generated suffix. */
function* counterDigits(): Generator<number> {
  for (let count = 0; ; count++) yield* Array.from(`${count}`.padStart(5, '0'), Number);
}
