import { TokenBucket } from '../base/token-bucket.ts';
import type { ObjectReference } from '../api/types/meta.ts';

/** What a component tells about an object, for `kubectl describe`. */
export interface Occurrence {
  readonly involvedObject: ObjectReference;
  readonly type: 'Normal' | 'Warning';
  readonly reason: string;
  readonly message: string;
  readonly component: string;
  readonly atMillis: number;
}

/** An occurrence, and what makes it the same as another: those are one Event, which counts. */
export interface Correlated extends Occurrence {
  readonly key: string;
}

/** Of what is told about one object: a burst, then one in five minutes. */
const burstPerObject = 25;
const perSecondPerObject = 1 / 300;
/** So many that differ in their message alone are told one by one; later ones together, if each comes within ten minutes of the one before. */
const similarMax = 9;
const similarMillis = 600_000;
/** Objects, and kinds of occurrence, that are remembered. */
const rememberedMax = 4096;

interface Similar {
  readonly messages: Set<string>;
  atMillis: number;
}

/**
 * Keeps a controller that makes five hundred pods from telling it five hundred times: client-go's EventCorrelator, with its numbers.
 * What is told of one object is bounded, and occurrences that differ in their message alone become one Event after the first nine.
 */
export class EventCorrelator {
  /** By object and by kind of occurrence; the longest unused first. */
  readonly #budgets = new Map<string, TokenBucket>();
  readonly #similar = new Map<string, Similar>();

  /** @returns undefined when too much was told of the object already */
  correlate(occurrence: Occurrence): Correlated | undefined {
    const { involvedObject, component, type, reason, message, atMillis } = occurrence;
    const { kind, namespace, name, uid } = involvedObject;
    const object = JSON.stringify([component, kind, namespace, name, uid]);
    const budget = recall(
      this.#budgets,
      object,
      () => new TokenBucket(burstPerObject, perSecondPerObject, atMillis),
    );
    if (!budget.take(atMillis)) return undefined;

    const group = JSON.stringify([object, type, reason]);
    const similar = recall(this.#similar, group, () => ({ messages: new Set(), atMillis }));
    if (atMillis - similar.atMillis > similarMillis) similar.messages.clear();
    similar.atMillis = atMillis;
    if (similar.messages.size < similarMax) similar.messages.add(message);
    if (similar.messages.has(message)) return { ...occurrence, key: JSON.stringify([group, message]) };
    return { ...occurrence, message: `(combined from similar events): ${message}`, key: group };
  }
}

function recall<T>(known: Map<string, T>, key: string, make: () => T): T {
  const value = known.get(key) ?? make();
  known.delete(key);
  known.set(key, value);
  if (known.size > rememberedMax) {
    const [oldest] = known.keys();
    known.delete(oldest!);
  }
  return value;
}
