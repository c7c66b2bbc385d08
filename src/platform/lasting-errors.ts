/**
 * The errors that the retry loops of one process cannot get past, which `drydock status` shows. They are kept in
 * memory, so a retry costs no write, and a host whose disk or store has failed can still report them.
 *
 * ```ts
 * platform.lastingErrors?.publish({ component: 'manifests', object: path, cause, remedy: 'correct the file' });
 * platform.lastingErrors?.clear('manifests', path);
 * ```
 */

import type { Clock } from './clock.ts';

/** Failures are usual for this long while a server starts or the store elects a leader. */
export const transientMillisMax = 15_000;
/** The bound is for each component, so that a thousand failing pods cannot hide a failing disk. */
export const errorsPerComponentMax = 20;
const textLengthMax = 1000;

/** A failed attempt. No field may quote a credential or the contents of a file or an object. */
export interface Failure {
  /** A fixed name, such as `manifests`. It is a label of the metric. */
  readonly component: string;
  /** What the attempt was for, such as a path or `Pod default/web`. */
  readonly object: string;
  readonly cause: string;
  readonly remedy: string;
  /** Lists the error at once. Otherwise, it is listed when it is published again after `transientMillisMax`. */
  readonly isImmediate?: boolean;
}

export interface LastingError extends Pick<Failure, 'component' | 'object' | 'cause' | 'remedy'> {
  /** The time since the first failure. */
  readonly ageSeconds: number;
}

interface Entry {
  readonly failure: Failure;
  readonly firstMillis: number;
  readonly isLasting: boolean;
}

export class LastingErrors {
  readonly #clock: Pick<Clock, 'monotonicMillis'>;
  readonly #components = new Map<string, Map<string, Entry>>();

  constructor(clock: Pick<Clock, 'monotonicMillis'>) {
    this.#clock = clock;
  }

  /** Call this after every failed attempt. It replaces the error with the same component and object. */
  publish(failure: Failure): void {
    const entries = this.#components.get(failure.component) ?? new Map<string, Entry>();
    this.#components.set(failure.component, entries);
    const previous = entries.get(failure.object);
    if (previous === undefined && entries.size >= errorsPerComponentMax) return;
    const nowMillis = this.#clock.monotonicMillis();
    const firstMillis = previous?.firstMillis ?? nowMillis;
    const isLasting = failure.isImmediate === true || nowMillis - firstMillis >= transientMillisMax;
    entries.set(failure.object, { failure, firstMillis, isLasting });
  }

  /** Call this after a success, and when the attempts end. Without `object`, it clears the whole component. */
  clear(component: string, object?: string): void {
    if (object === undefined) this.#components.get(component)?.clear();
    else this.#components.get(component)?.delete(object);
  }

  list(): readonly LastingError[] {
    const nowMillis = this.#clock.monotonicMillis();
    return [...this.#components.values()]
      .flatMap((entries) => [...entries.values()].filter(({ isLasting }) => isLasting))
      .map(({ failure: { component, object, cause, remedy }, firstMillis }) => ({
        component,
        object,
        cause: cause.slice(0, textLengthMax),
        remedy,
        ageSeconds: Math.floor((nowMillis - firstMillis) / 1000),
      }));
  }
}
