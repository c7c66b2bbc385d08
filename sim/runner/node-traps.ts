/**
 * Traps for the modules of Node.js, which only a user's code can import. Unlike those of sim/engine/core/traps.ts they
 * stay installed, because a module may have copied a function before the run. They have no effect unless a
 * user's code is running inside a simulation.
 */

import { createRequire, syncBuiltinESMExports } from 'node:module';

import { runningUserCode } from '../engine/core/user-code.ts';

type Holder = Record<string | symbol, unknown>;
type Callable = (...args: unknown[]) => unknown;
/** Completes the sentence "NAME tried to ...". */
type Attempt = (name: string, args: readonly unknown[]) => string | undefined;

const fileFunctions =
  /^(access|appendFile|chmod|chown|copyFile|cp|create(Read|Write)Stream|exists|glob|link|lstat|mkdir|mkdtemp|open|opendir|readFile|readdir|readlink|realpath|rename|rm|rmdir|stat|statfs|symlink|truncate|unlink|utimes|watch|watchFile|writeFile)(Sync)?$/;

let isInstalled = false;
let nextTicks: Readonly<Record<'original' | 'trapped', typeof process.nextTick>> | undefined;

/** Installs the traps, once per thread. */
export function installNodeTraps(): void {
  if (isInstalled) return;
  isInstalled = true;
  const load = createRequire(import.meta.url) as (name: string) => Holder;
  const prototypeOf = (module: string, name: string): Holder =>
    (load(module)[name] as Holder)['prototype'] as Holder;
  const use =
    (module: string): Attempt =>
    (name) =>
      `use ${module}.${name}`;
  const network =
    (module: string): Attempt =>
    () =>
      `use the real network through ${module}`;
  const file: Attempt = (name, [path]) =>
    typeof path === 'number' ? undefined : `use the real file ${String(path)} through fs.${name}`;
  const spawn: Attempt = () => 'start a child process';

  for (const module of ['node:fs', 'node:fs/promises']) trap(load(module), fileFunctions, file);
  for (const module of ['node:http', 'node:https', 'node:http2', 'node:tls'])
    trap(load(module), /^(request|get|connect)$/, network(module));
  trap(prototypeOf('node:http', 'Agent'), /^addRequest$/, network('node:http'));
  trap(prototypeOf('node:net', 'Socket'), /^connect$/, network('node:net'));
  trap(prototypeOf('node:net', 'Server'), /^listen$/, network('a server'));
  trap(prototypeOf('node:dgram', 'Socket'), /^(bind|connect|send)$/, network('node:dgram'));
  for (const module of ['node:dns', 'node:dns/promises'])
    for (const holder of [load(module), prototypeOf(module, 'Resolver')])
      trap(holder, /^(lookup|resolve|reverse)/, network('node:dns'));
  trap(load('node:child_process'), /^(spawn|exec|fork)/, spawn);
  trap(prototypeOf('node:child_process', 'ChildProcess'), /^spawn$/, spawn);
  trap(load('node:worker_threads'), /^Worker$/, () => 'start a worker thread');
  for (const module of ['node:timers', 'node:timers/promises']) trap(load(module), /^set[A-Z]/, use(module));
  trap(load('node:crypto'), /^(random|generate)/, use('node:crypto'));
  trap(load('node:os'), /^uptime$/, use('node:os'));
  trap(AbortSignal as unknown as Holder, /^timeout$/, use('AbortSignal'));
  trap(process as unknown as Holder, /^(uptime|exit|kill)$/, use('process'));
  syncBuiltinESMExports();
  hideEventTimes();
  catchTickExceptions();
}

function trap(holder: Holder, names: RegExp, attemptOf: Attempt): void {
  for (const [name, { value, writable }] of Object.entries(Object.getOwnPropertyDescriptors(holder))) {
    if (!names.test(name) || typeof value !== 'function' || writable !== true) continue;
    const check = (args: readonly unknown[]): void => {
      const code = runningUserCode();
      const attempt = code && attemptOf(name, args);
      if (attempt === undefined || isFormattingStack()) return;
      code!.escape(attempt);
      throw new Error(`cannot ${attempt} in a simulation`);
    };
    holder[name] = new Proxy(value as Callable, {
      apply: (target, self, args) => (check(args), Reflect.apply(target, self, args)),
      construct: (target, args, newTarget) => (check(args), Reflect.construct(target, args, newTarget)),
    });
  }
}

/** Node reads the real clock for every event, such as an abort, so a trap would fail programs that do nothing wrong. */
function hideEventTimes(): void {
  const { get } = Object.getOwnPropertyDescriptor(Event.prototype, 'timeStamp')!;
  Object.defineProperty(Event.prototype, 'timeStamp', {
    get() {
      return runningUserCode() === undefined ? get!.call(this) : 0;
    },
  });
}

/**
 * Reports whether the caller is an `Error.prepareStackTrace`, as which test runners read source maps. V8 does
 * not call that function recursively.
 */
function isFormattingStack(): boolean {
  const { prepareStackTrace } = Error;
  Error.prepareStackTrace = () => 'formatted';
  try {
    return new Error().stack !== 'formatted';
  } finally {
    Error.prepareStackTrace = prepareStackTrace;
  }
}

/**
 * Node's streams and event targets call their listeners from `process.nextTick`. An exception there would unwind
 * the simulator's event loop, so it goes to the user's code that caused it.
 */
function catchTickExceptions(): void {
  const { nextTick } = process;
  process.nextTick = (callback, ...args: unknown[]) => {
    const code = runningUserCode();
    if (code?.onUncaught === undefined || typeof callback !== 'function') return nextTick(callback, ...args);
    nextTick(() => {
      // The watchdog has ended the event that this callback belongs to.
      if (runningUserCode() === undefined) return;
      try {
        callback(...args);
      } catch (error) {
        code.onUncaught!(error, 'uncaughtException');
      }
    });
  };
  nextTicks = { original: nextTick, trapped: process.nextTick };
}

/** vitest restores the original `process.nextTick` permanently if it sends two messages in one tick. */
export function restoreTickTrap(): void {
  if (process.nextTick === nextTicks?.original) process.nextTick = nextTicks.trapped;
}
