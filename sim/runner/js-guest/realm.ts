/** Creates the global object of one start of a guest. */

import { File } from 'node:buffer';
import { constants, createContext, Script, type Context } from 'node:vm';

import { embedFile } from '../../../src/embed/embed-file.ts';
import type { Lifecycle } from './lifecycle.ts';
import { memoryCheckName } from './memory-checks.ts';
import { timeAndLocale } from './time-and-locale.ts';
import type { Timers } from './timers.ts';

/** Gives a new value that Node created the prototypes of the guest, so that it equals the guest's own values. */
export type Adopt = <T>(value: T) => T;

/** Globals of Node that use no clock, randomness or I/O. The binary types are shared, because Buffer extends one. */
const sharedGlobals = (
  'AbortController ArrayBuffer Blob Buffer ByteLengthQueuingStrategy CountQueuingStrategy CustomEvent DOMException ' +
  'Event EventTarget FormData Headers ReadableStream Request Response TextDecoder TextDecoderStream TextEncoder ' +
  'TextEncoderStream TransformStream URL URLSearchParams Uint8Array WritableStream atob btoa'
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

const languageTypes =
  'Object Function Array Promise Map Set RegExp Date Error TypeError RangeError SyntaxError'.split(' ');

/**
 * Replaces what the language itself provides of randomness, threads and garbage
 * collection. Node's modules return objects of the outer realm, so `instanceof` accepts those too.
 */
const prelude = new Script(embedFile(import.meta, 'realm-prelude.cjs'), { filename: 'drydock:prelude' });

/** Loads the globals that Node loads on first use, which must not happen inside a simulation. */
export function loadSharedGlobals(): Record<string, unknown> {
  return Object.fromEntries(sharedGlobals.map((name) => [name, Reflect.get(globalThis, name)]));
}

export function createRealm(
  life: Lifecycle,
  allTimers: Timers,
  checkMemory: () => void,
  isGuestFile: (path: string) => boolean,
): { readonly context: Context; readonly adopt: Adopt } {
  const { promises: _, ...timers } = allTimers;
  const { clock, random } = life.environment;
  const context = createContext(constants.DONT_CONTEXTIFY);
  timeAndLocale.runInContext(context)(() => clock.wallMillis());
  prelude.runInContext(context)({
    random: () => random.float(),
    deny: (attempt: string) => life.denyAndThrow(attempt),
    checkMemory,
    isGuestFile,
    languageTypes,
    outer: globalThis,
  });
  const unsupported = (name: string) =>
    function (): never {
      return life.denyAndThrow(`use ${name}`);
    };
  const adopt = createAdopt(context);
  Object.assign(context, {
    ...Object.fromEntries(unsupportedGlobals.map((name) => [name, unsupported(name)])),
    ...timers,
    [memoryCheckName]: checkMemory,
    global: context,
    structuredClone: (...args: Parameters<typeof structuredClone>) => adopt(structuredClone(...args)),
    File: class extends File {
      constructor(...[parts, name, options]: ConstructorParameters<typeof File>) {
        super(parts, name, { lastModified: clock.wallMillis(), ...options });
      }
    },
    AbortSignal: createAbortSignal(timers),
    queueMicrotask: (callback: () => void) => queueMicrotask(() => life.call(callback)),
  });
  return { context, adopt };
}

function createAdopt(context: Context): Adopt {
  const prototypes = new Map<object, object>(
    languageTypes.map((name) => [Reflect.get(globalThis, name).prototype, context[name].prototype]),
  );
  return (root) => {
    const pending: unknown[] = [root];
    while (pending.length > 0) {
      const value = pending.pop();
      const prototype = typeof value === 'object' && value && prototypes.get(Object.getPrototypeOf(value));
      if (!prototype) continue;
      const isCollection = value instanceof Map || value instanceof Set;
      for (const item of isCollection ? value : Object.values(value)) pending.push(item);
      Object.setPrototypeOf(value, prototype);
    }
    return root;
  };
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
