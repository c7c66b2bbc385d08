import { expired, forbidden, internal, timeout, tooManyRequests } from '../../../src/api/meta/errors.ts';
import { NetworkError } from '../../../src/platform/errors.ts';
import { durationMillis } from '../../cluster/input/schema.ts';
import type { FaultKind } from '../../engine/core/fault-hits.ts';
import type { RandomStream } from '../../engine/core/random-streams.ts';
import type { World } from '../../engine/world.ts';
import type { Request } from './api/connection.ts';

/** What a fault does to a call, and how reports count it. */
export const effects = {
  /** Fails without an effect. */
  fail: 'write-rejected',
  /** Fails at its timeout, without an effect. */
  hang: 'connection-timed-out',
  /** Takes effect and fails. */
  'lose-response': 'response-lost',
  /** Fails, and takes effect after the delay, even if the caller has stopped. */
  late: 'write-delayed',
  /** Takes effect and returns after the delay. */
  'slow-request': 'packet-slow',
  /** Takes effect at once and returns after the delay. */
  'slow-response': 'packet-held',
  /** Takes effect, and the caller is killed before the response. */
  kill: 'crash-after-write',
} as const satisfies Record<string, FaultKind>;
export type Effect = keyof typeof effects;

/** The value of a `fault` step. An absent filter matches every call. */
export interface CallFault {
  readonly effect: Effect;
  readonly for: string;
  readonly target?: string;
  /** A verb, a subresource, `write` or `read`. */
  readonly verb?: string;
  readonly key?: string;
  readonly instance?: number;
  /** The probability for each matching call. Defaults to 1. */
  readonly chance?: number;
  /** The most calls that it hits. */
  readonly times?: number;
  /** After its first hit, it hits every matching call for that object, and no other. */
  readonly sticky?: boolean;
  /** Defaults to 1s. */
  readonly delay?: string;
}

/** The value of a `stale` step, which holds back the watch events of a resource. */
export interface WatchFault {
  readonly resource: string;
  readonly for: string;
  /** A watch that was held back then continues, breaks, or finds its events compacted. Defaults to `resume`. */
  readonly end?: 'resume' | 'break' | 'compact';
}

interface ActiveFault extends CallFault {
  readonly source: CallFault;
  readonly untilMillis: number;
  readonly random: RandomStream;
  hits: number;
  victim?: Request;
}

/** Decides which calls and watch events the active faults hit. */
export class CallFaults {
  /** The `fault` and `stale` values that have hit a call or an event. */
  readonly used = new Set<unknown>();
  /** The time until which a fault has held back a watch event. */
  heldUntilMillis = -Infinity;
  readonly #world: World;
  readonly #endMillis: number;
  readonly #faults: ActiveFault[] = [];
  readonly #stale = new Map<string, { readonly fault: WatchFault; readonly untilMillis: number }>();

  /** No fault lasts beyond `endMillis`. */
  constructor(world: World, endMillis: number) {
    this.#world = world;
    this.#endMillis = endMillis;
  }

  add(fault: CallFault): void {
    const random = this.#world.random.stream(`fault/${fault.effect}/${fault.for}`);
    this.#faults.push({ ...fault, source: fault, untilMillis: this.endOf(fault.for), random, hits: 0 });
  }

  addStale(fault: WatchFault): void {
    this.#stale.set(fault.resource, { fault, untilMillis: this.endOf(fault.for) });
  }

  /** Returns when a fault that starts now ends. */
  endOf(duration: string): number {
    const { now } = this.#world;
    return Math.max(now, Math.min(this.#endMillis, now + durationMillis(duration)));
  }

  /** Returns the fault that hits this call, if any. */
  hit(request: Request, instance: number): ActiveFault | undefined {
    const { now, hits } = this.#world;
    const fault = this.#faults.find(
      (one) => now < one.untilMillis && (one.instance ?? instance) === instance && isHit(one, request),
    );
    if (fault === undefined) return undefined;
    fault.hits++;
    this.used.add(fault.source);
    if (fault.sticky === true) fault.victim = request;
    hits.hit(effects[fault.effect]);
    return fault;
  }

  /** Returns how long the next watch event is held back, and the error that then replaces it. */
  holdEvent(resource: string): { readonly millis: number; readonly error?: Error } | undefined {
    const { now, hits } = this.#world;
    const { fault, untilMillis = 0 } = this.#stale.get(resource) ?? {};
    if (fault === undefined || now >= untilMillis) return undefined;
    const millis = untilMillis - now;
    this.heldUntilMillis = Math.max(this.heldUntilMillis, untilMillis);
    this.used.add(fault);
    hits.hit(fault.end === 'compact' ? 'events-skipped' : 'event-delayed');
    if (fault.end === 'break') return { millis, error: new NetworkError('ECONNRESET', injected) };
    if (fault.end !== 'compact') return { millis };
    return { millis, error: expired('too old resource version') };
  }
}

function isHit(fault: ActiveFault, { target, verb, subresource, key, isWrite }: Request): boolean {
  const { victim, hits, times = Infinity, random, chance = 1 } = fault;
  if (hits >= times || (fault.target ?? target) !== target || (fault.key ?? key) !== key) return false;
  if (![verb, subresource, isWrite ? 'write' : 'read'].includes(fault.verb ?? verb)) return false;
  return victim === undefined ? random.chance(chance) : victim.target === target && victim.key === key;
}

const injected = 'injected fault';

/** Returns the error of a call that a fault has hit. Only with `fail` may it state that the call had no effect. */
export type ErrorOf = (effect: Effect, random: RandomStream, request: Request) => Error;

export const apiErrorOf: ErrorOf = (effect, random, { target, key, verb, body }) => {
  if (effect === 'hang') return new NetworkError('ETIMEDOUT', injected);
  if (verb === 'list' && 'continue' in (body as object) && random.chance(0.5)) return expired(injected);
  const ambiguous = [
    () => new NetworkError('ECONNRESET', injected),
    () => internal(injected),
    () => timeout(injected),
  ];
  const definite = [
    () => new NetworkError('ECONNREFUSED', injected),
    () => tooManyRequests(injected, 1),
    () => forbidden({ group: '', resource: target }, key, injected),
  ];
  return random.pick<() => Error>(effect === 'fail' ? [...ambiguous, ...definite] : ambiguous)();
};
