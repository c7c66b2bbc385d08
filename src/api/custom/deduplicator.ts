import { memoized } from '../../base/memo.ts';
import { equalJson } from '../formats/json.ts';
import type { ApiObject } from '../types/meta.ts';

/** These bound the memory that is retained for definitions that have been deleted. */
const recentSpecsMax = 32;
const descriptionLimits = { textsMax: 8192, lengthMax: 2048 };

/**
 * Makes cached CustomResourceDefinitions share their equal parts. Descriptions are about two thirds of a real
 * definition, and most of them occur in many schemas, such as those of a pod template.
 */
export class DefinitionDeduplicator {
  /** By UID, oldest first. A new definition is served from one revision, and its status creates the next. */
  readonly #recentSpecs = new Map<string, unknown>();
  readonly #intern = memoized(descriptionLimits, (text) => text);

  /** Replaces parts of a newly parsed definition with equal ones. */
  deduplicate(definition: ApiObject & { spec?: unknown }): void {
    const { uid } = definition.metadata;
    const recent = this.#recentSpecs.get(uid);
    if (equalJson(definition.spec, recent)) {
      definition.spec = recent;
      return;
    }
    this.#shareDescriptions(definition.spec);
    this.#recentSpecs.set(uid, definition.spec);
    if (this.#recentSpecs.size > recentSpecsMax)
      this.#recentSpecs.delete(this.#recentSpecs.keys().next().value!);
  }

  #shareDescriptions(value: unknown): void {
    if (typeof value !== 'object' || value === null) return;
    if ('description' in value && typeof value.description === 'string')
      value.description = this.#intern(value.description);
    for (const inner of Object.values(value)) this.#shareDescriptions(inner);
  }
}
