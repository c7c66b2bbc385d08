import { AssertionError } from '../../../src/base/assert.ts';
import { durationMillis } from '../../cluster/input/schema.ts';
import type { RandomStream } from '../../engine/core/random-streams.ts';
import type { World } from '../../engine/world.ts';
import type { Request } from './api/connection.ts';
import { apiErrorOf, type CallFaults, type ErrorOf } from './call-faults.ts';
import type { Call, Instance } from './instance.ts';

interface WrapOptions<T> {
  /** The asynchronous methods to intercept. Other members pass through. */
  readonly reads?: readonly (keyof T)[];
  readonly writes?: readonly (keyof T)[];
  readonly errorOf: ErrorOf;
  /** Identifies the object of a call. Defaults to the first argument, if that is a string. */
  readonly keyOf?: (method: string, args: readonly unknown[]) => string;
  readonly timeoutMillis?: number;
}

/** Carries the calls of all instances, with latency and faults. */
export class Calls {
  /** Called when an instance sends a call, and just before it receives the outcome. */
  readonly onSend = new Set<(call: Call) => void>();
  readonly onOutcome = new Set<(call: Call) => void>();
  /** The call that is taking effect, during the synchronous part of that. */
  current: Call | undefined;
  /** The number of calls that have returned an error. */
  failures = 0;
  /** When an injected fault last made a call fail. */
  faultedAtMillis = -Infinity;
  /** When the last call that a fault has hit is over. */
  faultyUntilMillis = 0;
  readonly #world: World;
  readonly #faults: CallFaults;
  readonly #random: RandomStream;

  constructor(world: World, faults: CallFaults) {
    this.#world = world;
    this.#faults = faults;
    this.#random = world.random.stream('latency');
  }

  /** Performs any call of an instance. Concurrent calls may overtake each other. */
  send<T>(
    instance: Instance,
    request: Request,
    perform: () => T | Promise<T>,
    errorOf = apiErrorOf,
  ): Promise<T> {
    const { incarnation, host } = instance;
    if (!incarnation.alive) return new Promise(() => {});
    const world = this.#world;
    const fault = this.#faults.hit(request, host.index);
    const effect = fault?.effect;
    const call: Call = { ...request, instance, sentAtMillis: world.now, fault: effect };
    this.#notify(this.onSend, call);
    instance.calls.push(call);
    const { timeoutMillis = 60_000 } = request;
    let delayMillis = 0;
    if (fault !== undefined) {
      delayMillis = Math.min(
        timeoutMillis,
        effect === 'hang' ? Infinity : durationMillis(fault.delay ?? '1s'),
      );
      this.faultyUntilMillis = Math.max(this.faultyUntilMillis, world.now + delayMillis);
    }
    return new Promise((resolve, reject) => {
      const respond = (outcome: { result: T } | { error: unknown }): void => {
        const isDelayed = effect === 'hang' || effect === 'slow-response';
        incarnation.after(this.#latency() + (isDelayed ? delayMillis : 0), 'response', () => {
          call.outcome = { atMillis: world.now, ...outcome };
          this.#notify(this.onOutcome, call);
          if ('result' in outcome) return resolve(outcome.result);
          this.failures++;
          reject(outcome.error);
        });
      };
      const fail = (): void => {
        this.faultedAtMillis = world.now;
        respond({ error: errorOf(fault!.effect, fault!.random, request) });
      };
      const finish = (outcome: { result: T } | { error: unknown }): void => {
        if ('error' in outcome && isBug(outcome.error)) world.loop.fail(undefined, outcome.error);
        else if (effect === 'kill' && incarnation.alive) host.kill();
        else if (effect === 'lose-response') fail();
        else if (effect !== 'late') respond(outcome);
      };
      if (effect === 'fail' || effect === 'hang') return fail();
      if (effect === 'late') fail();
      const isHeld = effect === 'late' || effect === 'slow-request';
      world.schedule(this.#latency() + (isHeld ? delayMillis : 0), 'request', () => {
        this.#perform(call, perform).then(
          (result) => finish({ result }),
          (error: unknown) => finish({ error }),
        );
      });
    });
  }

  /** Returns a dependency, such as a runtime, a store or a disk, whose calls the faults of `target` can hit. */
  wrap<T extends object>(instance: Instance, target: string, dependency: T, options: WrapOptions<T>): T {
    const { reads = [], writes = [], errorOf, keyOf, timeoutMillis } = options;
    return new Proxy(dependency, {
      get: (_, name) => {
        const member: unknown = dependency[name as keyof T];
        if (typeof member !== 'function') return member;
        const isWrite = writes.includes(name as keyof T);
        if (!isWrite && !reads.includes(name as keyof T)) return member.bind(dependency);
        const verb = String(name);
        return (...body: unknown[]) => {
          const key = keyOf?.(verb, body) ?? (typeof body[0] === 'string' ? body[0] : '');
          const request = { target, verb, key, isWrite, body, timeoutMillis };
          return this.send(instance, request, () => member.apply(dependency, body), errorOf);
        };
      },
    });
  }

  /** Calls `deliver` when a watch of the instance may deliver its next event, or with the error that ends it. */
  awaitDelivery({ incarnation }: Instance, resource: string, deliver: (error?: Error) => void): void {
    if (!incarnation.alive) return;
    const held = this.#faults.holdEvent(resource);
    incarnation.after(held?.millis ?? this.#latency(), 'watch', () => deliver(held?.error));
  }

  async #perform<T>(call: Call, perform: () => T | Promise<T>): Promise<T> {
    this.current = call;
    try {
      return perform();
    } finally {
      this.current = undefined;
    }
  }

  /** An exception of a contract must not reach the component, which might swallow it. */
  #notify(listeners: Iterable<(call: Call) => void>, call: Call): void {
    try {
      for (const listener of listeners) listener(call);
    } catch (error) {
      this.#world.loop.fail(undefined, error);
    }
  }

  #latency(): number {
    return this.#random.between(0.2, 4);
  }
}

function isBug(error: unknown): boolean {
  return [AssertionError, TypeError, RangeError, ReferenceError].some((type) => error instanceof type);
}
