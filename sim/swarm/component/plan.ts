import type { ApiObject } from '../../../src/api/types/meta.ts';
import type { PropagationPolicy, ResourceRef } from '../../../src/client/api-client.ts';
import type { RandomStream } from '../../engine/core/random-streams.ts';
import type { Draft } from './api/api-model.ts';
import type { Step } from './component-scenario.ts';

/** An object's key, or an index that wraps around the objects that exist when the step runs. */
export type Choice = string | number;

export interface Deletion {
  readonly gracePeriodSeconds?: number;
  readonly propagationPolicy?: PropagationPolicy;
}

type AnyRef = ResourceRef<ApiObject>;

/** Collects the timeline of a generated scenario. Steps at time 0 run before the component starts. */
export class Plan {
  readonly random: RandomStream;
  readonly durationMillis: number;
  readonly #steps: { readonly atMillis: number; readonly step: Step }[] = [];

  constructor(random: RandomStream, durationMillis: number) {
    this.random = random;
    this.durationMillis = durationMillis;
  }

  get timeline(): readonly Step[] {
    return this.#steps.toSorted((a, b) => a.atMillis - b.atMillis).map(({ step }) => step);
  }

  /** Returns an integer for which every order of magnitude between the positive bounds is equally likely. */
  magnitude(least: number, most: number): number {
    return Math.floor(least * ((most + 1) / least) ** this.random.float());
  }

  /** Returns a random time. Most are shortly after another step, because races need steps that are close. */
  time(): number {
    if (this.random.chance(0.3)) return this.random.integer(this.durationMillis);
    return Math.min(this.durationMillis, this.timeOfAnyStep() + this.magnitude(1, 10_000));
  }

  timeOfAnyStep(): number {
    return this.#steps.length === 0 ? 0 : this.random.pick(this.#steps).atMillis;
  }

  /** Runs up to `countMax` operations from a random subset, because one that is always present masks bugs. */
  mix(countMax: number, operations: readonly ((atMillis: number) => void)[]): void {
    const enabled = [this.random.pick(operations), ...operations.filter(() => this.random.chance(0.5))];
    for (let left = 1 + this.random.integer(countMax); left > 0; left--)
      this.random.pick(enabled)(this.time());
  }

  /** Adds a step. `value` must be plain data. */
  add(millis: number, action: string, value: unknown): void {
    const atMillis = Math.round(Math.max(0, Math.min(this.durationMillis, millis)));
    this.#steps.push({ atMillis, step: { at: `${atMillis}ms`, [action]: value } });
  }

  /** Creates an object, with its status if it has one. The namespace defaults to `default`. */
  create(atMillis: number, { resource }: AnyRef, object: Draft): void {
    this.add(atMillis, 'create', { resource, object });
  }

  /** Applies a merge patch. */
  patch(atMillis: number, { resource }: AnyRef, object: Choice, patch: object, subresource?: string): void {
    this.add(atMillis, 'patch', {
      resource,
      object,
      patch,
      ...(subresource !== undefined && { subresource }),
    });
  }

  /** Applies a strategic merge patch, which keeps the other items of a list, to the object or its status. */
  merge(atMillis: number, { resource }: AnyRef, object: Choice, patch: object): void {
    const part = 'status' in patch && { subresource: 'status' };
    this.add(atMillis, 'patch', { resource, object, patch, type: 'strategic', ...part });
  }

  delete(atMillis: number, { resource }: AnyRef, object: Choice, options: Deletion = {}): void {
    this.add(atMillis, 'delete', { resource, object, ...options });
  }
}
