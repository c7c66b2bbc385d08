import { hashString, RollingHash } from './hash.ts';

/** One event, as a run that is compared with another keeps it. */
export interface TracedEvent {
  readonly atMillis: number;
  /** -1: of the world itself. */
  readonly host: number;
  readonly kind: string;
  /** Of everything up to here. */
  readonly hash: number;
}

/** What a run leaves behind to be compared with another run of the same seed. */
export interface RunRecord {
  readonly hash: string;
  /** Empty unless they were asked for. */
  readonly events: readonly TracedEvent[];
}

export interface TraceOptions {
  /** Keep all events, some dozens of bytes each. Default false. */
  readonly keepEvents?: boolean;
}

/** Hashes everything that happens in a run: two runs of one seed must give the same hash, to the event. */
export class Trace {
  readonly #hash = new RollingHash();
  readonly #kinds = new Map<string, number>();
  readonly #kept: TracedEvent[] | undefined;
  #events = 0;

  constructor({ keepEvents = false }: TraceOptions = {}) {
    if (keepEvents) this.#kept = [];
  }

  get events(): number {
    return this.#events;
  }

  /** One event of the loop. */
  event(atMillis: number, host: number, kind: string): void {
    this.#mix(atMillis, host, kind);
    this.#events++;
    this.#kept?.push({ atMillis, host, kind, hash: this.#hash.word() });
  }

  /** A detail within an event: what a digest of time, host and kind would not show. */
  detail(atMillis: number, host: number, kind: string, detail: string | number): void {
    this.#mix(atMillis, host, kind);
    if (typeof detail === 'number') this.#hash.mixFloat(detail);
    else this.#hash.mix(hashString(detail));
  }

  /** One random draw, a float in [0, 1). */
  draw(value: number): void {
    this.#hash.mix((value * 0x1_0000_0000) | 0);
  }

  hash(): string {
    return this.#hash.digest();
  }

  record(): RunRecord {
    return { hash: this.hash(), events: this.#kept ?? [] };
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

/** The first event that is not the same in two runs of a seed. */
export interface Divergence {
  /** How many events came before it. */
  readonly index: number;
  /**
   * As each run has it; undefined in one that was over by then. Both alike: it happened in both, and did something else in each,
   * such as drawing another number.
   */
  readonly events: readonly [TracedEvent | undefined, TracedEvent | undefined];
}

/** Finds the first difference of two runs that kept their events, or undefined when they are the same. */
export function compareRuns(a: RunRecord, b: RunRecord): Divergence | undefined {
  if (a.hash === b.hash) return undefined;
  let index = 0;
  while (index < a.events.length && a.events[index]!.hash === b.events[index]?.hash) index++;
  // What an event does shows in the hash of the next one.
  if (index > 0 && sameEvent(a.events[index], b.events[index])) index--;
  return { index, events: [a.events[index], b.events[index]] };
}

function sameEvent(a: TracedEvent | undefined, b: TracedEvent | undefined): boolean {
  return a?.atMillis === b?.atMillis && a?.host === b?.host && a?.kind === b?.kind;
}
