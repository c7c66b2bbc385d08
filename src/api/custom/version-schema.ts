import { must } from '../../base/assert.ts';
import type { JsonMap } from '../formats/json.ts';
import { withDefaults } from '../schema/defaults.ts';
import { prune } from '../schema/prune.ts';
import type { Struct } from '../schema/schema.ts';
import { structFromOpenApi } from '../schema/structural.ts';
import { withinBudget } from '../validation/work-budget.ts';
import { growthMax, growthOf } from './default-growth.ts';
import type { Growth } from './default-growth.ts';
import { withoutNulls } from './nulls.ts';

/**
 * Prunes and defaults objects according to the schema of one version. The schema is compiled on first use,
 * because most versions that add-ons define never have an object.
 */
export class VersionSchema {
  readonly schema: JsonMap;
  readonly #name: string;
  #compiled: { readonly struct: Struct; readonly growth: Growth | undefined } | undefined;

  constructor(schema: JsonMap, name: string) {
    this.schema = schema;
    this.#name = name;
  }

  get struct(): Struct {
    return this.#compile().struct;
  }

  prune(object: JsonMap): JsonMap {
    return prune(object, this.struct).value;
  }

  /** Applies the defaults. Returns undefined if they would make the object too large. */
  applyDefaults(object: JsonMap, keepsInvalidNulls = false): JsonMap | undefined {
    if ((this.#compile().growth?.(object) ?? 0) > growthMax) return undefined;
    return withDefaults(withoutNulls(object, this.schema, keepsInvalidNulls), this.struct);
  }

  #compile() {
    // It has its own budget, so that the cost of an object does not depend on whether it is the first.
    this.#compiled ??= withinBudget(() => ({
      struct: structFromOpenApi(this.schema, this.#name),
      growth: growthOf(this.schema),
    }));
    return must(this.#compiled, 'a schema that fits into the store must compile within the work budget');
  }
}
