import type { JsonMap } from '../formats/json.ts';
import { withDefaults } from '../schema/defaults.ts';
import { prune } from '../schema/prune.ts';
import type { Struct } from '../schema/schema.ts';
import { structFromOpenApi } from '../schema/structural.ts';
import { growthMax, growthOf } from './default-growth.ts';
import type { Growth } from './default-growth.ts';
import { withoutNulls } from './nulls.ts';

/** Prunes and defaults objects according to the schema of one version. */
export class VersionSchema {
  readonly schema: JsonMap;
  readonly struct: Struct;
  readonly #growth: Growth | undefined;

  constructor(schema: JsonMap, name: string) {
    this.schema = schema;
    this.struct = structFromOpenApi(schema, name);
    this.#growth = growthOf(schema);
  }

  prune(object: JsonMap): JsonMap {
    return prune(object, this.struct).value;
  }

  /** Applies the defaults. Returns undefined if they would make the object too large. */
  applyDefaults(object: JsonMap): JsonMap | undefined {
    if ((this.#growth?.(object) ?? 0) > growthMax) return undefined;
    return withDefaults(withoutNulls(object, this.schema), this.struct);
  }
}
