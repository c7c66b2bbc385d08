import { promisify } from 'node:util';

import type { Timer } from '../../../src/platform/clock.ts';
import type { Lifecycle } from './lifecycle.ts';

type Callback = (...args: unknown[]) => void;
interface SleepOptions {
  readonly signal?: AbortSignal;
  readonly ref?: boolean;
}

const delayMillisMax = 2 ** 31 - 1;

/** Returns `node:timers` on the guest's clock. `bind` ties a callback to the current asynchronous context. */
export function createTimers(life: Lifecycle, bind: (callback: Callback) => Callback) {
  const { clock } = life.environment;
  const byId = new Map<number, Timeout>();
  let lastId = 0;

  class Timeout {
    readonly #id = ++lastId;
    readonly #fire: () => void;
    readonly #start: (fire: () => void) => Timer;
    readonly #repeats: boolean;
    #timer: Timer | undefined;
    #hasRef = true;
    #isCleared = false;

    constructor(
      callback: Callback,
      args: readonly unknown[],
      start: (fire: () => void) => Timer,
      repeats: boolean,
    ) {
      if (typeof callback !== 'function')
        throw new TypeError('The "callback" argument must be of type function');
      const bound = bind(callback);
      this.#fire = () => Reflect.apply(bound, this, args);
      this.#start = start;
      this.#repeats = repeats;
      this.refresh();
    }

    refresh(): this {
      if (this.#isCleared || life.hasExited) return this;
      this.#timer?.cancel();
      this.#timer = this.#start(() => {
        this.#timer = undefined;
        if (this.#repeats) this.refresh();
        else byId.delete(this.#id);
        life.call(this.#fire);
        this.#setRef(this.#hasRef);
      });
      return this.#setRef(this.#hasRef);
    }

    close(): this {
      this.#isCleared = true;
      this.#timer?.cancel();
      this.#timer = undefined;
      byId.delete(this.#id);
      return this.#setRef(this.#hasRef);
    }

    ref(): this {
      return this.#setRef(true);
    }

    unref(): this {
      return this.#setRef(false);
    }

    hasRef(): boolean {
      return this.#hasRef;
    }

    [Symbol.toPrimitive](): number {
      if (this.#timer !== undefined) byId.set(this.#id, this);
      return this.#id;
    }

    #setRef(hasRef: boolean): this {
      this.#hasRef = hasRef;
      life.keepAlive(this, hasRef && this.#timer !== undefined);
      return this;
    }
  }

  const after = (delay: unknown) => (fire: () => void) =>
    Number(delay) < 1 ? life.setZeroTimer(1, fire) : clock.setTimer(delayOf(delay), fire);
  const setTimeout = (callback: Callback, delay: unknown = 0, ...args: unknown[]): Timeout =>
    new Timeout(callback, args, after(delay), false);
  // An interval without a delay is an idiom that keeps a process alive, so it does not count as a busy loop.
  const setInterval = (callback: Callback, delay?: unknown, ...args: unknown[]): Timeout =>
    new Timeout(callback, args, after(delay), true);
  const setImmediate = (callback: Callback, ...args: unknown[]): Timeout =>
    new Timeout(callback, args, (fire) => life.setZeroTimer(0, fire), false);
  const clear = (timeout: unknown): void => {
    (timeout instanceof Timeout ? timeout : byId.get(Number(timeout)))?.close();
  };

  const wait = <T>(
    start: (wake: Callback) => Timeout,
    value: T,
    { signal, ref }: SleepOptions = {},
  ): Promise<T> =>
    new Promise((resolve, reject) => {
      if (signal?.aborted === true) return reject(abortError(signal));
      const onAbort = (): void => {
        timeout.close();
        reject(abortError(signal!));
      };
      const timeout = start(() => {
        signal?.removeEventListener('abort', onAbort);
        resolve(value);
      });
      if (ref === false) timeout.unref();
      signal?.addEventListener('abort', onAbort, { once: true });
    });
  const sleep = <T>(delay: unknown, value?: T, options?: SleepOptions) =>
    wait((wake) => setTimeout(wake, delay), value, options);
  const promises = {
    setTimeout: sleep,
    setImmediate: <T>(value?: T, options?: SleepOptions) => wait(setImmediate, value, options),
    async *setInterval<T>(delay: unknown, value?: T, options?: SleepOptions) {
      for (let dueMillis = clock.monotonicMillis(); ;) {
        dueMillis += delayOf(delay);
        yield await sleep(Math.round(dueMillis - clock.monotonicMillis()), value, options);
      }
    },
    scheduler: {
      wait: (delay: unknown, options?: SleepOptions) => sleep(delay, undefined, options),
      yield: () => wait(setImmediate, undefined),
    },
  };
  return {
    setTimeout: Object.assign(setTimeout, { [promisify.custom]: sleep }),
    setImmediate: Object.assign(setImmediate, { [promisify.custom]: promises.setImmediate }),
    setInterval,
    clearTimeout: clear,
    clearInterval: clear,
    clearImmediate: clear,
    promises,
  };
}

function delayOf(value: unknown): number {
  return Number(value) >= 1 && Number(value) <= delayMillisMax ? Math.trunc(Number(value)) : 1;
}

export type Timers = ReturnType<typeof createTimers>;

/** Returns the error with which Node rejects an aborted operation. */
export function abortError({ reason }: AbortSignal): Error {
  return Object.assign(new Error('The operation was aborted', { cause: reason }), {
    name: 'AbortError',
    code: 'ABORT_ERR',
  });
}
