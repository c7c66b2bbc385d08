/**
 * The errors that the retry loops of one process cannot get past, which `drydock status` shows. They are kept in
 * memory, so a retry costs no write, and a host whose disk or store has failed can still report them.
 *
 * ```ts
 * platform.lastingErrors?.publish({ component: 'manifests', object: path, cause, remedy: 'correct the file' });
 * platform.lastingErrors?.clear('manifests', path);
 * ```
 */

import type { Metrics } from '../base/metrics.ts';
import { redact } from '../base/redact.ts';
import type { Clock } from './clock.ts';

/** Failures are usual for this long while a server starts or the store elects a leader. */
export const transientMillisMax = 15_000;
/** The bound is for each component, so that a thousand failing pods cannot hide a failing disk. */
export const errorsPerComponentMax = 20;
const textLengthMax = 1000;

/** The remedy of a loop whose errors can have any cause. */
export const retriedRemedy = 'remove that cause; drydock retries by itself';

/** A failed attempt. No field may quote a credential or the contents of a file or an object. */
export interface Failure {
  /** A fixed name, such as `manifests`. It is a label of the metric. */
  readonly component: string;
  /** What the attempt was for, such as a path or `Pod default/web`. */
  readonly object: string;
  readonly cause: string;
  /** Defaults to `retriedRemedy`. */
  readonly remedy?: string;
  /** Lists the error at once. Otherwise, it is listed when it is published again after `transientMillisMax`. */
  readonly isImmediate?: boolean;
  /** For a caller that cannot observe a success: the error ends unless it is published again within this time. */
  readonly lifetimeMillis?: number;
}

export interface LastingError extends Required<Pick<Failure, 'component' | 'object' | 'cause' | 'remedy'>> {
  /** The time since the first failure. */
  readonly ageSeconds: number;
}

interface Entry {
  readonly failure: Failure;
  readonly firstMillis: number;
  readonly endMillis: number;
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
    const entries = this.#components.getOrInsertComputed(failure.component, () => new Map<string, Entry>());
    this.#dropEnded(entries);
    const previous = entries.get(failure.object);
    if (previous === undefined && entries.size >= errorsPerComponentMax) return;
    const nowMillis = this.#clock.monotonicMillis();
    const firstMillis = previous?.firstMillis ?? nowMillis;
    const isLasting = failure.isImmediate === true || nowMillis - firstMillis >= transientMillisMax;
    const endMillis = nowMillis + (failure.lifetimeMillis ?? Infinity);
    entries.set(failure.object, { failure, firstMillis, endMillis, isLasting });
  }

  /** For a loop that attempts all its objects in each pass: publishes `failures`, and clears the other objects. */
  replace(component: string, failures: readonly Omit<Failure, 'component'>[]): void {
    for (const object of this.#components.get(component)?.keys() ?? [])
      if (!failures.some((failure) => failure.object === object)) this.clear(component, object);
    for (const failure of failures) this.publish({ ...failure, component });
  }

  /** Call this after a success, and when the attempts end. Without `object`, it clears the whole component. */
  clear(component: string, object?: string): void {
    if (object === undefined) this.#components.get(component)?.clear();
    else this.#components.get(component)?.delete(object);
  }

  list(): readonly LastingError[] {
    return [...this.#components.keys()].flatMap((component) => {
      const errors = this.#errorsOf(component);
      if (errors.length < errorsPerComponentMax) return errors;
      const cause = `only ${errorsPerComponentMax} errors are listed, so more may be failing`;
      return [
        ...errors,
        { component, object: 'other objects', cause, remedy: "see the host's log", ageSeconds: 0 },
      ];
    });
  }

  addMetric(metrics: Metrics): void {
    const help = 'Errors that a component keeps getting, which `drydock status` lists.';
    metrics.labelled('drydock_lasting_errors', help, 'gauge', ['component'], () =>
      [...this.#components.keys()].map(
        (component) => [[component], this.#errorsOf(component).length] as const,
      ),
    );
  }

  #errorsOf(component: string): readonly LastingError[] {
    const nowMillis = this.#clock.monotonicMillis();
    return [...(this.#components.get(component)?.values() ?? [])]
      .filter(({ isLasting, endMillis }) => isLasting && nowMillis < endMillis)
      .map(({ failure: { object, cause, remedy = retriedRemedy }, firstMillis }) => ({
        component,
        object: redact(object),
        // Redacting a longer part keeps the cut from splitting a credential.
        cause: redact(cause.slice(0, 2 * textLengthMax)).slice(0, textLengthMax),
        remedy,
        ageSeconds: Math.floor((nowMillis - firstMillis) / 1000),
      }));
  }

  #dropEnded(entries: Map<string, Entry>): void {
    const nowMillis = this.#clock.monotonicMillis();
    for (const [object, { endMillis }] of entries) if (endMillis <= nowMillis) entries.delete(object);
  }
}

/** Returns the cause of any exception. The message of a SyntaxError is withheld, because it quotes the input. */
export function causeOf(error: unknown): string {
  return error instanceof Error && !(error instanceof SyntaxError)
    ? error.message
    : "an unexpected exception, which is in the host's log";
}
