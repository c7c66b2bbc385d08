import { equalBytes } from '../../../src/base/bytes.ts';
import type { Event, KeyRange } from '../../../src/mvcc/types.ts';

/**
 * The store's actual history, as reported by the first member to apply each revision. `add` checks that the
 * other members agree.
 */
export class StoreHistory {
  readonly #revisions = new Map<number, readonly Event[]>();
  #newest = 0;

  get newest(): number {
    return this.#newest;
  }

  at(revision: number): readonly Event[] | undefined {
    return this.#revisions.get(revision);
  }

  /**
   * Records a revision. If it was already recorded with different events, returns a description of the
   * difference.
   */
  add(revision: number, events: readonly Event[]): string | undefined {
    const first = this.#revisions.get(revision);
    if (first === undefined) {
      this.#revisions.set(revision, events);
      this.#newest = Math.max(this.#newest, revision);
      return undefined;
    }
    return differenceOf(first, events);
  }

  /** Returns the changes with revisions in (after, upTo] that match `filter`, in order. */
  changes(after: number, upTo: number, filter: (event: Event) => boolean): Event[] {
    const found: Event[] = [];
    for (let revision = after + 1; revision <= upTo; revision++) {
      for (const event of this.#revisions.get(revision) ?? []) if (filter(event)) found.push(event);
    }
    return found;
  }
}

/** Describes the first difference between two lists of events, or returns undefined if they are equal. */
export function differenceOf(expected: readonly Event[], got: readonly Event[]): string | undefined {
  for (let i = 0; i < Math.max(expected.length, got.length); i++) {
    const a = expected[i];
    const b = got[i];
    if (a === undefined || b === undefined || !sameChange(a, b)) {
      return `${describeEvent(b)} instead of ${describeEvent(a)}`;
    }
  }
  return undefined;
}

/** Reports whether two events are the same change of the same key, ignoring `prevKv`. */
export function sameChange(a: Event, b: Event): boolean {
  return (
    a.type === b.type &&
    a.kv.key === b.kv.key &&
    a.kv.modRevision === b.kv.modRevision &&
    equalBytes(a.kv.value, b.kv.value)
  );
}

export function describeEvent(event: Event | undefined): string {
  return event === undefined ? 'nothing' : `the ${event.type} of ${event.kv.key} at ${event.kv.modRevision}`;
}

export function covers({ key, rangeEnd }: KeyRange, candidate: string): boolean {
  if (rangeEnd === undefined || rangeEnd === '') return candidate === key;
  return candidate >= key && (rangeEnd === '\0' || candidate < rangeEnd);
}
