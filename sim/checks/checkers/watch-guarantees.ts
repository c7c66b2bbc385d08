import { decodeUtf8, equalBytes } from '../../../src/base/bytes.ts';
import type { Event, KeyRange, KeyValue } from '../../../src/mvcc/types.ts';
import type {
  Checker,
  FactType,
  InvolvedOperation,
  Observation,
  Violation,
} from '../../cluster/observations.ts';
import { covers, describeEvent, sameChange, StoreHistory } from './store-history.ts';

interface Watch {
  readonly started: InvolvedOperation;
  readonly range: KeyRange;
  readonly prevKv: boolean;
  readonly filters: readonly ('no-put' | 'no-delete')[];
  /** All changes in the range up to this revision have been delivered. */
  revision: number;
  /** The latest progress notification. No change at or below this revision may follow. */
  bookmark: number;
  /** Whether any event has been delivered. */
  begun: boolean;
}

/**
 * Descriptions of the watch guarantees (etcd's "KV API guarantees" and the nine checks of its robustness
 * tests).
 */
const guarantees = {
  filter: 'a watch delivers only changes that match its range and filters',
  ordered: 'a watch delivers changes in revision order',
  unique: 'a watch delivers no change twice',
  atomic: 'a watch delivers all changes of a revision in one response',
  bookmarkable: 'a progress notification follows all changes up to its revision',
  resumable: 'a watch starts with the first change at or after its start revision',
  isCreate: 'an event correctly reports whether it created its key',
  reliable: 'a watch skips no change',
  prevKv: 'an event includes the previous value if it was requested',
} as const;

type Guarantee = keyof typeof guarantees;

/**
 * Checks every watch response against the store's actual history for the nine watch guarantees: Filter,
 * Ordered, Unique, Atomic, Bookmarkable, Resumable, IsCreate, Reliable and PrevKV.
 */
export class WatchGuarantees implements Checker {
  readonly name: string;
  readonly factTypes: readonly FactType[] = [
    'revision-applied',
    'request-applied',
    'watch-started',
    'watch-events',
    'watch-progress',
    'watch-due',
    'watch-ended',
  ];
  exercised = false;
  readonly #history = new StoreHistory();
  readonly #watches = new Map<string, Watch>();
  #compacted = 0;

  constructor(name = 'watch-guarantees') {
    this.name = name;
  }

  observe(observation: Observation): Violation | undefined {
    switch (observation.type) {
      case 'revision-applied':
        this.#history.add(observation.revision, observation.events);
        return undefined;
      case 'request-applied':
        if (observation.request.type === 'compact') {
          this.#compacted = Math.max(this.#compacted, observation.request.revision);
        }
        return undefined;
      case 'watch-started': {
        const { range, afterRevision, prevKv = false, filters = [] } = observation;
        const description = `started to watch ${range.key} after revision ${afterRevision}`;
        const started = { atMillis: observation.atMillis, actor: observation.watch, description };
        const watch = { started, range, prevKv, filters, revision: afterRevision, bookmark: 0, begun: false };
        this.#watches.set(observation.watch, watch);
        return undefined;
      }
      case 'watch-due': {
        const watch = this.#watches.get(observation.watch);
        const left = watch && this.#expected(watch, observation.revision)[0];
        if (left === undefined && observation.lacksProgress !== true) return undefined;
        const message = `watch ${observation.watch} has stalled: its member serves reads, but does not deliver ${left ? describeEvent(left) : 'the requested progress'}`;
        return { checker: this.name, atMillis: observation.atMillis, message };
      }
      case 'watch-ended':
        this.#watches.delete(observation.watch);
        return undefined;
      case 'watch-events':
      case 'watch-progress': {
        this.exercised = true;
        const watch = this.#watches.get(observation.watch);
        const message =
          watch === undefined
            ? `watch ${observation.watch} delivered a response after it ended`
            : observation.type === 'watch-events'
              ? this.#checkEvents(observation.watch, watch, observation.events, observation.revision)
              : this.#checkProgress(observation.watch, watch, observation.revision);
        if (message === undefined) return undefined;
        const operations = involvedIn(observation, watch);
        return { checker: this.name, atMillis: observation.atMillis, message, operations };
      }
      default:
        return undefined;
    }
  }

  #checkEvents(name: string, watch: Watch, events: readonly Event[], upTo: number): string | undefined {
    if (upTo > this.#history.newest) {
      return `watch ${name} reported revision ${upTo}, which no member has applied`;
    }
    const expected = this.#expected(watch, upTo);
    for (let i = 0; i < Math.max(expected.length, events.length); i++) {
      const got = events[i];
      const want = expected[i];
      if (got !== undefined && want !== undefined && sameChange(got, want)) {
        const problem = this.#checkDetails(watch, got, want);
        if (problem !== undefined) return problem(name);
        continue;
      }
      return got === undefined
        ? this.#missing(name, watch, want!, events)
        : this.#unexpected(name, watch, got, want, events, i);
    }
    watch.begun ||= events.length > 0;
    watch.revision = Math.max(watch.revision, upTo);
    return undefined;
  }

  #checkProgress(name: string, watch: Watch, upTo: number): string | undefined {
    if (upTo < watch.revision) {
      return violationMessage(
        'ordered',
        `${name} reported progress to revision ${upTo}`,
        `it was already at revision ${watch.revision}`,
      );
    }
    const [left] = this.#expected(watch, upTo);
    if (left !== undefined) {
      return violationMessage(
        'bookmarkable',
        `${name} reported progress to revision ${upTo}`,
        `${describeEvent(left)} was not delivered`,
      );
    }
    watch.revision = Math.max(watch.revision, upTo);
    watch.bookmark = Math.max(watch.bookmark, upTo);
    return undefined;
  }

  #expected({ range, filters, revision }: Watch, upTo: number): readonly Event[] {
    return this.#history.changes(revision, upTo, (event) => matches({ range, filters }, event));
  }

  /** Checks the version, create revision and previous value of an event that is otherwise correct. */
  #checkDetails(watch: Watch, got: Event, want: Event): ((name: string) => string) | undefined {
    const { createRevision, modRevision, version } = got.kv;
    if (got.type === 'put' && (createRevision !== want.kv.createRevision || version !== want.kv.version)) {
      const reported = `${describeEvent(got)} as version ${version} of a key created at ${createRevision}`;
      const actual = `it is version ${want.kv.version} of one created at ${want.kv.createRevision}`;
      return (name) => violationMessage('isCreate', `${name} delivered ${reported}`, actual);
    }
    if (!watch.prevKv || sameValue(got.prevKv, want.prevKv)) return undefined;
    // The previous value may have been compacted.
    if (got.prevKv === undefined && modRevision - 1 <= this.#compacted) return undefined;
    return (name) =>
      violationMessage(
        'prevKv',
        `${name} delivered ${describeEvent(got)} with the previous value ${showKv(got.prevKv)}`,
        `it was ${showKv(want.prevKv)}`,
      );
  }

  #missing(name: string, watch: Watch, want: Event, delivered: readonly Event[]): string {
    const whole = !delivered.some(({ kv }) => kv.modRevision === want.kv.modRevision);
    const guarantee = !whole ? 'atomic' : watch.begun || delivered.length > 0 ? 'reliable' : 'resumable';
    return violationMessage(
      guarantee,
      `${name} advanced past revision ${watch.revision}`,
      `${describeEvent(want)} was not delivered`,
    );
  }

  /** Determines which guarantee is violated when `got` is not the expected next event. */
  #unexpected(
    name: string,
    watch: Watch,
    got: Event,
    want: Event | undefined,
    events: readonly Event[],
    at: number,
  ): string {
    const before = events.slice(0, at);
    const { kv } = got;
    const delivered = `${name} delivered ${describeEvent(got)}`;
    if (!matches(watch, got)) {
      const { key, rangeEnd } = watch.range;
      const filters = watch.filters.length === 0 ? '' : `, ${watch.filters.join(' and ')}`;
      return violationMessage(
        'filter',
        delivered,
        `it watches ${key}${rangeEnd === undefined ? '' : ` to ${rangeEnd}`}${filters}`,
      );
    }
    const real = (this.#history.at(kv.modRevision) ?? []).find((event) => sameChange(event, got));
    if (real === undefined) {
      const there = (this.#history.at(kv.modRevision) ?? []).map(withValue).join(', ');
      return violationMessage(
        'filter',
        `${name} delivered ${withValue(got)}`,
        `revision ${kv.modRevision} contains ${there || 'no change'}`,
      );
    }
    if (kv.modRevision <= watch.bookmark) {
      return violationMessage(
        'bookmarkable',
        delivered,
        `it had already reported progress to revision ${watch.bookmark}`,
      );
    }
    if (kv.modRevision <= watch.revision || before.some((event) => sameChange(event, got))) {
      return violationMessage(
        'unique',
        delivered,
        `it had already delivered all changes up to ${watch.revision}`,
      );
    }
    if (events.slice(at + 1).some((event) => sameChange(event, want!))) {
      return violationMessage(
        'ordered',
        delivered,
        `${describeEvent(want)} precedes it and was delivered after it`,
      );
    }
    return this.#missing(name, watch, want!, before);
  }
}

/** Number of a response's events that a violation lists. */
const shownEventsMax = 5;

/** Returns the start of a watch and the response that violated a guarantee. */
function involvedIn(
  response: Observation & { readonly type: 'watch-events' | 'watch-progress' },
  watch: Watch | undefined,
): readonly InvolvedOperation[] {
  const events = response.type === 'watch-events' ? response.events : [];
  const shown = events.slice(0, shownEventsMax).map(describeEvent);
  if (events.length > shown.length) shown.push(`${events.length - shown.length} more events`);
  const description = `received ${shown.join(', ') || 'a progress notification'} up to revision ${response.revision}`;
  const received = { atMillis: response.atMillis, actor: response.watch, description };
  return watch === undefined ? [received] : [watch.started, received];
}

function matches({ range, filters }: Pick<Watch, 'range' | 'filters'>, { type, kv }: Event): boolean {
  return covers(range, kv.key) && !filters.includes(type === 'put' ? 'no-put' : 'no-delete');
}

function violationMessage(guarantee: Guarantee, what: string, but: string): string {
  return `watch ${what}, but ${but}; ${guarantee}: ${guarantees[guarantee]}`;
}

function withValue(event: Event): string {
  const value = event.type === 'put' ? ` as "${decodeUtf8(event.kv.value)}"` : '';
  return `${describeEvent(event)}${value}`;
}

function sameValue(a: KeyValue | undefined, b: KeyValue | undefined): boolean {
  if (a === undefined || b === undefined) return a === b;
  return a.key === b.key && a.modRevision === b.modRevision && equalBytes(a.value, b.value);
}

function showKv(kv: KeyValue | undefined): string {
  return kv === undefined ? 'nothing' : `"${decodeUtf8(kv.value)}" of revision ${kv.modRevision}`;
}
