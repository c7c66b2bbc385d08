import { fieldErrorText } from '../../../src/api/validation/field-error.ts';
import type { Resource } from '../../../src/api/meta/resource.ts';
import type { ApiObject } from '../../../src/api/types/meta.ts';
import { created } from './kind-cases.ts';
import type { Snippet } from './kind-cases.ts';

/**
 * Values to set on the base object, by dotted path, such as `{ 'spec.containers.0.image': '' }`. A value of
 * undefined removes the field.
 */
export type Change = Readonly<Record<string, unknown>>;

function changed(object: unknown, change: Change): unknown {
  const result = structuredClone(object);
  for (const [path, value] of Object.entries(change)) {
    const steps = path.split('.');
    const last = steps.pop()!;
    let place = result as Record<string, unknown>;
    for (const step of steps) place = (place[step] ??= {}) as Record<string, unknown>;
    if (value === undefined) delete place[last];
    else place[last] = value;
  }
  return result;
}

/**
 * Runs variations of `base`, an object without metadata, through a kind's strategy as the API server would.
 */
export class KindTester {
  readonly #resource: Resource;
  readonly #base: object;

  constructor(resource: Resource, base: object) {
    this.#resource = resource;
    this.#base = base;
  }

  /** Returns the object as prepared for create, without validating it. */
  make(change: Change = {}): ApiObject {
    return created(this.#resource, changed(this.#base, change) as Snippet);
  }

  /** Returns the validation errors of a create. */
  createErrors(change: Change): readonly string[] {
    return this.#resource.strategy.validate(this.make(change)).map(fieldErrorText);
  }

  warnings(change: Change): readonly string[] {
    return this.#resource.strategy.warningsOf!(this.make(change));
  }

  /** Returns the validation errors of an update. The old object is the base with `before` applied. */
  updateErrors(change: Change, before: Change = {}): readonly string[] {
    const { strategy } = this.#resource;
    const old = changed(this.make(), before) as ApiObject;
    const updated = strategy.prepareForUpdate(strategy.applyDefaults(changed(old, change) as ApiObject), old);
    return strategy.validateUpdate(updated, old).map(fieldErrorText);
  }

  statusErrors(change: Change, before: Change = {}): readonly string[] {
    const { strategy } = this.#resource;
    const old = changed(this.make(), before) as ApiObject;
    const updated = strategy.prepareForStatusUpdate!(changed(old, change) as ApiObject, old, {
      nowMillis: 0,
    });
    return strategy.validateStatusUpdate!(updated, old).map(fieldErrorText);
  }

  /** Returns the validation errors of an update through the subresource `part`. */
  subresourceErrors(part: string, change: Change, before: Change = {}): readonly string[] {
    const { strategy } = this.#resource;
    const old = strategy.applyDefaults(changed(this.make(), before) as ApiObject);
    const sent = strategy.applyDefaults(changed(old, change) as ApiObject);
    return strategy.updatePart!(part, sent, old, { nowMillis: 0 }).problems.map(fieldErrorText);
  }

  cells(change: Change, nowMillis = 0): readonly unknown[] {
    return this.#resource.cellsOf(changed(this.make(), change) as ApiObject, nowMillis);
  }
}
