/** Creates the global object of one start of a guest. */

import { constants, createContext, Script, type Context } from 'node:vm';

import type { Lifecycle } from './lifecycle.ts';
import type { Timers } from './timers.ts';

/** Globals of Node that use no clock, randomness or I/O. The binary types are shared, because Buffer extends one. */
const sharedGlobals = (
  'AbortController ArrayBuffer Blob Buffer ByteLengthQueuingStrategy CountQueuingStrategy CustomEvent DOMException ' +
  'Event EventTarget File FormData Headers ReadableStream Request Response TextDecoder TextDecoderStream TextEncoder ' +
  'TextEncoderStream TransformStream URL URLSearchParams Uint8Array WritableStream atob btoa structuredClone'
).split(' ');

/** Globals that use the real network or threads. */
const unsupportedGlobals = [
  'BroadcastChannel',
  'CompressionStream',
  'DecompressionStream',
  'EventSource',
  'MessageChannel',
  'WebSocket',
];

const additionsPerMemoryCheck = 16;

/**
 * Replaces what the language itself provides of the clock, the time zone, randomness, threads and garbage
 * collection. Node's modules return objects of the outer realm, so `instanceof` accepts those too.
 */
const prelude = new Script(
  `'use strict';
({ now, random, escape, checkMemory, outer }) => {
  for (const name of 'Object Function Array Promise Map Set RegExp Date Error TypeError RangeError SyntaxError'.split(' ')) {
    const type = globalThis[name];
    const isInstance = (constructor, value) => Function.prototype[Symbol.hasInstance].call(constructor, value);
    Object.defineProperty(type, Symbol.hasInstance, {
      value(value) {
        return isInstance(this, value) || (this.prototype === type.prototype && isInstance(outer[name], value));
      },
    });
  }
  // Node's EventEmitter throws an unhandled error as it is only if it is an instance of the outer Error.
  Object.setPrototypeOf(Error.prototype, outer.Error.prototype);
  Math.random = random;

  // The core checks memory between events, which is too late for a loop that fills the heap in one.
  let additions = 0;
  for (const [{ prototype }, name] of [[Array, 'push'], [Map, 'set'], [Set, 'add']]) {
    const real = prototype[name];
    prototype[name] = function (...args) {
      if (++additions % ${additionsPerMemoryCheck} === 0) checkMemory();
      return Reflect.apply(real, this, args);
    };
  }

  const RealDate = Date;
  const realParse = Date.parse;
  const parse = (text) => realParse(String(text).replace(/^\\d{4}-\\d\\d-\\d\\d[T ][\\d:.]+$/, '$&Z'));
  const millisOf = (args) =>
    args.length === 0 ? now() : args.length > 1 ? RealDate.UTC(...args) : typeof args[0] === 'string' ? parse(args[0]) : args[0];
  globalThis.Date = Date.prototype.constructor = new Proxy(RealDate, {
    apply: () => new RealDate(now()).toString(),
    construct: (_, args, target) => Reflect.construct(RealDate, [millisOf(args)], target),
  });
  Object.assign(RealDate, { now, parse });
  const dates = Date.prototype;
  for (const name of Object.getOwnPropertyNames(dates))
    if (/^[gs]etUTC/.test(name)) dates[name.replace('UTC', '')] = dates[name];
  dates.getTimezoneOffset = () => 0;
  dates.toDateString = function () { return this.toUTCString().replace(/^(\\w+), (\\d+) (\\w+) (\\S+) .*/, '$1 $3 $2 $4'); };
  dates.toTimeString = function () { return this.toUTCString().replace(/.* (\\S+) GMT/, '$1 GMT+0000 (Coordinated Universal Time)'); };
  dates.toString = function () { return isNaN(this) ? 'Invalid Date' : this.toDateString() + ' ' + this.toTimeString(); };
  const inUtc = ([locale = 'en-US', options]) => [locale, { timeZone: 'UTC', ...options }];
  for (const name of ['toLocaleString', 'toLocaleDateString', 'toLocaleTimeString']) {
    const real = dates[name];
    dates[name] = function (...args) { return real.apply(this, inUtc(args)); };
  }
  const formats = Intl.DateTimeFormat.prototype;
  const { get: formatOf } = Object.getOwnPropertyDescriptor(formats, 'format');
  const { formatToParts } = formats;
  Object.defineProperty(formats, 'format', { get() { return (date = now()) => formatOf.call(this)(date); } });
  formats.formatToParts = function (date = now()) { return formatToParts.call(this, date); };
  const createFormat = (type, args) => new type(...inUtc(args));
  Intl.DateTimeFormat = new Proxy(Intl.DateTimeFormat, { construct: createFormat, apply: (type, _, args) => createFormat(type, args) });
  delete globalThis.Temporal;

  globalThis.WeakRef = class WeakRef {
    #target;
    constructor(target) { this.#target = target; }
    deref() { return this.#target; }
  };
  globalThis.FinalizationRegistry = class FinalizationRegistry { register() {} unregister() { return false; } };
  Atomics.wait = Atomics.waitAsync = () => escape('wait on the real clock with Atomics.wait');
  const { Module, Instance } = WebAssembly;
  WebAssembly.compile = async (bytes) => new Module(bytes);
  WebAssembly.instantiate = async (source, imports) => {
    if (source instanceof Module) return new Instance(source, imports);
    const module = new Module(source);
    return { module, instance: new Instance(module, imports) };
  };
}`,
  { filename: 'drydock:prelude' },
);

/** Loads the globals that Node loads on first use, which must not happen inside a simulation. */
export function loadSharedGlobals(): Record<string, unknown> {
  return Object.fromEntries(sharedGlobals.map((name) => [name, Reflect.get(globalThis, name)]));
}

export function createRealm(
  life: Lifecycle,
  allTimers: Timers,
  globals: object,
  checkMemory: () => void,
): Context {
  const { promises: _, ...timers } = allTimers;
  const { clock, random } = life.environment;
  const context = createContext(constants.DONT_CONTEXTIFY);
  prelude.runInContext(context)({
    now: () => clock.wallMillis(),
    random: () => random.float(),
    escape: (attempt: string) => life.escapeAndThrow(attempt),
    checkMemory,
    outer: globalThis,
  });
  const unsupported = (name: string) =>
    function (): never {
      return life.escapeAndThrow(`use ${name}, which is not simulated`);
    };
  return Object.assign(context, {
    ...Object.fromEntries(unsupportedGlobals.map((name) => [name, unsupported(name)])),
    ...timers,
    ...globals,
    global: context,
    AbortSignal: createAbortSignal(timers),
    queueMicrotask: (callback: () => void) => queueMicrotask(() => life.call(callback)),
  });
}

/** Node's `timeout` uses the real clock, and its `any` depends on garbage collection. */
function createAbortSignal({ setTimeout }: Pick<Timers, 'setTimeout'>): object {
  const statics = {
    prototype: AbortSignal.prototype,
    abort: (reason: unknown) => AbortSignal.abort(reason),
    timeout(millis: number) {
      const controller = new AbortController();
      const reason = new DOMException('The operation was aborted due to timeout', 'TimeoutError');
      setTimeout(() => controller.abort(reason), millis).unref();
      return controller.signal;
    },
    any(signals: Iterable<AbortSignal>) {
      const controller = new AbortController();
      for (const signal of signals) {
        if (signal.aborted) controller.abort(signal.reason);
        signal.addEventListener('abort', () => controller.abort(signal.reason));
      }
      return controller.signal;
    },
  };
  return Object.assign(function AbortSignal() {}, statics);
}
