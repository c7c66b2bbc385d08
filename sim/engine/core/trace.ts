import { hashString, RollingHash } from './hash.ts';

/** One event, as recorded for comparing two runs. */
export interface TracedEvent {
  readonly atMillis: number;
  /** The host's index, or -1 for the simulator itself. */
  readonly host: number;
  readonly kind: string;
  /** Hash of the trace up to and including this event. */
  readonly hash: number;
}

/** The data needed to compare a run with another run of the same seed. */
export interface RunRecord {
  readonly hash: string;
  /** Empty unless `keepEvents` was set. */
  readonly events: readonly TracedEvent[];
}

export interface TraceOptions {
  /** Retains all events, at a few dozen bytes each. Defaults to false. */
  readonly keepEvents?: boolean;
}

/**
 * Hashes everything that happens in a run. Two runs of one seed must have the same hash after every event.
 */
export class Trace {
  readonly #hash = new RollingHash();
  readonly #kinds = new Map<string, number>();
  readonly #recorded: TracedEvent[] | undefined;
  #events = 0;

  constructor({ keepEvents = false }: TraceOptions = {}) {
    if (keepEvents) this.#recorded = [];
  }

  get events(): number {
    return this.#events;
  }

  /** Records one event of the loop. */
  event(atMillis: number, host: number, kind: string): void {
    this.#mix(atMillis, host, kind);
    this.#events++;
    this.#recorded?.push({ atMillis, host, kind, hash: this.#hash.word() });
  }

  /** Records a detail of an event that its time, host and kind do not capture. */
  detail(atMillis: number, host: number, kind: string, detail: string | number): void {
    this.#mix(atMillis, host, kind);
    if (typeof detail === 'number') this.#hash.mixFloat(detail);
    else this.#hash.mix(hashString(detail));
  }

  /** Records one random value in [0, 1). */
  sample(value: number): void {
    this.#hash.mix((value * 0x1_0000_0000) | 0);
  }

  hash(): string {
    return this.#hash.digest();
  }

  record(): RunRecord {
    return { hash: this.hash(), events: this.#recorded ?? [] };
  }

  #mix(atMillis: number, host: number, kind: string): void {
    let kindHash = this.#kinds.get(kind);
    if (kindHash === undefined) {
      kindHash = hashString(kind);
      this.#kinds.set(kind, kindHash);
    }
    this.#hash.mixFloat(atMillis);
    this.#hash.mix(host);
    this.#hash.mix(kindHash);
  }
}

/** The first event that differs between two runs of a seed. */
export interface Divergence {
  /** Number of preceding events. */
  readonly index: number;
  /**
   * The event in each run, or undefined if that run had already ended. If both look the same, the event
   * behaved differently in each run, for example by generating a different random value.
   */
  readonly events: readonly [TracedEvent | undefined, TracedEvent | undefined];
}

/**
 * Returns the first difference between two runs recorded with `keepEvents`, or undefined if they are
 * identical.
 */
export function compareRuns(a: RunRecord, b: RunRecord): Divergence | undefined {
  if (a.hash === b.hash) return undefined;
  let index = 0;
  while (index < a.events.length && a.events[index]!.hash === b.events[index]?.hash) index++;
  // An event's effects first appear in the hash of the next event.
  if (index > 0 && sameEvent(a.events[index], b.events[index])) index--;
  return { index, events: [a.events[index], b.events[index]] };
}

function sameEvent(a: TracedEvent | undefined, b: TracedEvent | undefined): boolean {
  return a?.atMillis === b?.atMillis && a?.host === b?.host && a?.kind === b?.kind;
}
