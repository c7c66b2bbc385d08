import { EventEmitter } from 'node:events';
import { inspect } from 'node:util';

import type { Timer } from '../../../src/platform/clock.ts';
import type { UserCode } from '../../engine/core/user-code.ts';
import type { GuestEnvironment } from '../../cluster/guests/guest.ts';

export type Operation = (...args: never[]) => unknown;

/** Unwinds the stack of a guest that has exited. */
const exitSignal = new Error('the process has exited');
const unsettledAwaitExitCode = 13;
/** Each timer of zero in a chain takes at least this long, so that a loop that polls with them lets time pass. */
const chainedDelayMillis = 0.1;
const chainMillisMax = 5000;

/** One process of a guest: what keeps it alive, how it handles uncaught errors, and its exit. */
export class Lifecycle implements UserCode {
  readonly environment: GuestEnvironment;
  /** The guest's `process`. */
  readonly process: EventEmitter & { exitCode?: number | string } = new EventEmitter();
  /** Whether the entry module is waiting for a top-level `await`. */
  isEntryPending = false;
  readonly #exited = Promise.withResolvers<number>();
  readonly #isGuestFrame: (line: string) => boolean;
  readonly #handles = new Set<object>();
  #state: 'running' | 'exiting' | 'exited' = 'running';
  #idleCheck: Timer | undefined;
  /** When the last timer of zero fired, and the total delay of the chain of such timers that led to it. */
  #chain = { atMillis: -1, millis: 0 };

  constructor(environment: GuestEnvironment, isGuestFrame: (line: string) => boolean) {
    this.environment = environment;
    this.#isGuestFrame = isGuestFrame;
  }

  get exited(): Promise<number> {
    return this.#exited.promise;
  }

  get hasExited(): boolean {
    return this.#state === 'exited';
  }

  /** Calls the guest from an event, unless it has exited. */
  call(run: () => void): void {
    if (this.hasExited) return;
    try {
      run();
    } catch (error) {
      this.onUncaught(error, 'uncaughtException');
    }
  }

  /** Calls the guest in a later event, and keeps it alive until then. */
  later(run: () => void): void {
    if (this.hasExited) return;
    const timer = this.setZeroTimer(0, () => {
      this.keepAlive(timer, false);
      this.call(run);
    });
    this.keepAlive(timer, true);
  }

  /** Returns a function that calls `operation` and passes the result to the callback in its last argument, if any. */
  withCallback(operation: Operation): (...args: unknown[]) => unknown {
    return (...args) => {
      const done = args.at(-1);
      if (typeof done !== 'function') return operation(...(args as never[]));
      try {
        const result = operation(...(args.slice(0, -1) as never[]));
        this.later(() => done(null, result));
      } catch (error) {
        this.later(() => done(error));
      }
      return undefined;
    };
  }

  /** Sets a timer for which the guest requested no delay. A long chain of them is a busy loop, and fails the run. */
  setZeroTimer(leastMillis: number, fire: () => void): Timer {
    const { clock } = this.environment;
    const isChained = this.#chain.atMillis === clock.monotonicMillis();
    const delayMillis = Math.max(leastMillis, isChained ? chainedDelayMillis : 0);
    const millis = delayMillis + (isChained ? this.#chain.millis : 0);
    if (millis > chainMillisMax)
      this.environment.spin(`looped for ${chainMillisMax / 1000} s on timers or callbacks without a delay`);
    return clock.setTimer(delayMillis, () => {
      this.#chain = { atMillis: clock.monotonicMillis(), millis };
      fire();
    });
  }

  /** Sets whether a timer, request or server keeps the process from exiting. */
  keepAlive(handle: object, isActive: boolean): void {
    if (isActive) this.#handles.add(handle);
    else if (this.#handles.delete(handle)) this.checkIdle();
  }

  /** Exits if nothing keeps the process alive once its microtasks have run. */
  checkIdle(isFinal = false): void {
    if (this.#handles.size > 0 || this.#idleCheck !== undefined || this.hasExited) return;
    this.#idleCheck = this.environment.clock.setTimer(0, () => {
      this.#idleCheck = undefined;
      if (this.#handles.size > 0) return;
      if (isFinal)
        return this.exit(this.process.exitCode ?? (this.isEntryPending ? unsettledAwaitExitCode : 0));
      this.call(() => this.process.emit('beforeExit', this.process.exitCode ?? 0));
      this.checkIdle(true);
    });
  }

  write(stream: 'stdout' | 'stderr', text: string): void {
    if (!this.hasExited) this.environment.write(stream, text);
  }

  exit(code: number | string): void {
    this.process.exitCode = code;
    if (this.#state === 'running') {
      this.#state = 'exiting';
      this.call(() => this.process.emit('exit', Number(code)));
    }
    this.#end(Number(this.process.exitCode) & 0xff);
  }

  /** Implements `process.exit`. Code that catches the exception can no longer have any effect. */
  exitAndUnwind(code: number | string | undefined): never {
    this.exit(code ?? this.process.exitCode ?? 0);
    throw exitSignal;
  }

  /** Delivers a signal. Without a listener, it ends the process. */
  signal(name: string, number: number): void {
    if (name === 'SIGKILL' || this.process.listenerCount(name) === 0) this.#end(128 + number);
    else this.call(() => this.process.emit(name, name, number));
  }

  escape(attempt: string): void {
    if (!this.hasExited) this.environment.escape(attempt);
  }

  /** Fails a call that would leave the simulation. */
  denyAndThrow(attempt: string): never {
    if (!this.hasExited) this.environment.deny(attempt);
    throw Object.assign(new Error(`a simulated controller cannot ${attempt}`), { code: 'EPERM' });
  }

  onUncaught(error: unknown, origin: 'uncaughtException' | 'unhandledRejection'): void {
    if (this.hasExited) return;
    const { process } = this;
    if (origin === 'unhandledRejection' && process.listenerCount(origin) > 0)
      return this.call(() => process.emit(origin, error, new Promise(() => {})));
    let fatal = error;
    try {
      process.emit('uncaughtExceptionMonitor', error, origin);
      if (this.#state === 'running' && process.emit('uncaughtException', error, origin)) return;
    } catch (thrown) {
      fatal = thrown;
    }
    if (this.hasExited) return;
    const lines = inspect(fatal)
      .replace(/^(\s+at .*) \{$/gm, '$1\n{')
      .split('\n');
    const text = lines.filter((line) => !/^\s+at /.test(line) || this.#isGuestFrame(line)).join('\n');
    this.write('stderr', `${text}\n`);
    this.environment.panic(
      `${origin === 'uncaughtException' ? 'uncaught exception' : 'unhandled rejection'}: ${text}`,
    );
    this.exit(1);
  }

  #end(code: number): void {
    if (this.hasExited) return;
    this.#state = 'exited';
    this.#exited.resolve(code);
  }
}
