import { AssertionError } from '../../../src/base/assert.ts';
import { runningUserCode } from './user-code.ts';

/**
 * Runtime traps. While a simulation runs, any use of the real clock, timers or randomness throws an error
 * that names the host and the replacement to use. The type checker and test/tidy.test.ts catch such uses in
 * drydock's code; the traps also catch them in dependencies.
 *
 * process.nextTick is not trapped, because Node's rejection handling uses it and it is drained with the
 * microtasks.
 */

/** The trapped functions, each with the remedy for its error message. */
const trapped: readonly (readonly [object: string, member: string, remedy: string])[] = [
  ['Math', '.random', 'use platform.random'],
  ['globalThis', '.setTimeout', 'use platform.clock.setTimer'],
  ['globalThis', '.setInterval', 'use platform.clock.setTimer'],
  ['globalThis', '.setImmediate', 'use platform.clock.setTimer'],
  ['globalThis', '.fetch', 'use platform.network'],
  ['performance', '.now', 'use platform.clock'],
  ['process', '.hrtime', 'use platform.clock'],
  ['process', '.uptime', 'use platform.clock'],
  ...['instant', 'timeZoneId', 'zonedDateTimeISO', 'plainDateTimeISO', 'plainDateISO', 'plainTimeISO'].map(
    (method) => ['Temporal.Now', `.${method}`, 'use platform.clock'] as const,
  ),
  ['crypto', '.randomUUID', 'use platform.random'],
  ['crypto', '.getRandomValues', 'use platform.random'],
];

type Holder = Record<string, unknown>;

let depth = 0;
let restoreAll: (() => void)[] = [];
let runningHost: () => string = () => 'no host';

/**
 * Installs the traps and returns a function that removes them. With nested calls, they stay installed until
 * the last one is undone. `currentHost` returns the name of the running host.
 */
export function setTraps(currentHost: () => string): () => void {
  const outer = runningHost;
  runningHost = currentHost;
  if (depth++ === 0) {
    restoreAll = [trapDate()];
    for (const [object, member, remedy] of trapped) {
      const holder = object
        .split('.')
        .reduce<unknown>((parent, name) => (parent as Holder | undefined)?.[name], globalThis);
      const method = member.slice(1);
      if (typeof holder !== 'object' || holder === null) continue;
      if (typeof (holder as Holder)[method] !== 'function') continue;
      restoreAll.push(replace(holder as Holder, method, () => throwTrap(object + member, remedy)));
    }
  }
  let set = true;
  return () => {
    if (!set) return;
    set = false;
    runningHost = outer;
    if (--depth > 0) return;
    for (const restore of restoreAll) restore();
    restoreAll = [];
  };
}

function throwTrap(name: string, remedy: string): never {
  // A user's code may catch the error.
  runningUserCode()?.escape(`use ${name.replace('globalThis.', '')}`);
  throw new AssertionError(`${runningHost()} used ${name} in a simulation: ${remedy}`);
}

/** Traps reads of the current date. `new Date(millis)` is deterministic and remains allowed. */
function trapDate(): () => void {
  const Real = Date;
  const trap = function (...args: unknown[]): unknown {
    if (new.target === undefined || args.length === 0)
      return throwTrap('the current Date', 'use platform.clock');
    return Reflect.construct(Real, args, new.target === trap ? Real : new.target);
  };
  Object.setPrototypeOf(trap, Real);
  trap.prototype = Real.prototype;
  (trap as unknown as Holder)['now'] = () => throwTrap('the current time of Date', 'use platform.clock');
  return replace(globalThis as unknown as Holder, 'Date', trap);
}

function replace(holder: Holder, name: string, value: unknown): () => void {
  const own = Object.getOwnPropertyDescriptor(holder, name);
  Object.defineProperty(holder, name, {
    value,
    configurable: true,
    writable: true,
    enumerable: own?.enumerable ?? true,
  });
  return () => {
    if (own === undefined) delete holder[name];
    else Object.defineProperty(holder, name, own);
  };
}
