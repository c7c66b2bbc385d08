/**
 * sim/runner/js-guest runs a JavaScript or TypeScript program as a guest. Each start has a new `vm` context and
 * new modules, and Node's modules are replaced by ones that use the guest's environment. This guards
 * determinism. It is not a security boundary.
 */

import { AsyncLocalStorage } from 'node:async_hooks';
import { constants } from 'node:os';

import { init as initLexer } from 'es-module-lexer';

import { UserError } from '../../../src/base/user-error.ts';
import { adoptProcess } from '../../engine/core/user-code.ts';
import type { GuestEnvironment, GuestProcess, GuestProgram } from '../../cluster/guests/guest.ts';
import { installNodeTraps } from '../node-traps.ts';
import { createBuiltIn } from './built-ins.ts';
import { createFetch } from './fetch.ts';
import { toGuestPath } from './guest-paths.ts';
import { Lifecycle } from './lifecycle.ts';
import { MemoryMeter, startSampling } from './memory-meter.ts';
import { ModuleSystem } from './module-system.ts';
import { createConsole, fillProcess } from './process-object.ts';
import { ProgramFiles } from './program-files.ts';
import { createRealm, loadSharedGlobals } from './realm.ts';
import { OpenPorts } from './server.ts';
import { createTimers } from './timers.ts';

/** The programs that this thread has compiled, by path. */
const compiled = new Map<string, ProgramFiles>();

/** Compiles the program at `path` and the modules that it imports. Rejects with a UserError. */
export async function loadJavaScriptGuest(path: string): Promise<GuestProgram> {
  await initLexer();
  let files: ProgramFiles;
  try {
    const known = compiled.get(path);
    files = known?.isCurrent() === true ? known : new ProgramFiles(path);
    compiled.set(path, files);
  } catch (error) {
    throw new UserError(`cannot load ${path}: ${(error as Error).message}`, { cause: error, exitCode: 2 });
  }
  const shared = loadSharedGlobals();
  installNodeTraps();
  startSampling();
  return { start: (environment) => start(files, shared, environment), paths: () => files.paths };
}

function start(files: ProgramFiles, shared: object, environment: GuestEnvironment): GuestProcess {
  const life = new Lifecycle(environment, (frame) => files.has(/(\/.*):\d+:\d+/.exec(frame)?.[1] ?? ''));
  adoptProcess(life);
  const builtIns = new Map<string, unknown>();
  const builtIn = (name: string): unknown => {
    if (!builtIns.has(name)) builtIns.set(name, createBuiltIn(name, parts));
    return builtIns.get(name);
  };
  const timers = createTimers(life, (callback) =>
    builtIns.has('async_hooks') ? AsyncLocalStorage.bind(callback) : callback,
  );
  const meter = new MemoryMeter(environment.memoryLimitBytes, (path) => files.has(path));
  const checkMemory = <T>(value?: T): T | undefined => {
    if (!meter.isOverLimit()) return value;
    environment.exceedMemoryLimit();
    life.signal('SIGKILL', constants.signals.SIGKILL);
    return life.exitAndUnwind(undefined);
  };
  const { context, adopt } = createRealm(life, timers, checkMemory, (path) => files.has(path));
  const fetch = createFetch(life, adopt);
  const parts = {
    life,
    files,
    timers,
    ports: new OpenPorts(),
    fetch,
    adopt,
    builtIn,
    createRequire: (parent: string) => modules.createRequire(parent),
  };
  const process = fillProcess(life, toGuestPath(files.entry), builtIn);
  const console = createConsole(life, process);
  builtIns.set('process', process).set('console', console);
  const { performance, PerformanceObserver } = builtIn('perf_hooks') as Record<string, unknown>;
  const { webcrypto: crypto } = builtIn('crypto') as { readonly webcrypto: unknown };
  Object.assign(context, shared, { process, console, fetch, performance, PerformanceObserver, crypto });
  const modules: ModuleSystem = new ModuleSystem(files, context, builtIn);
  life.call(() => {
    const pending = modules.runEntry();
    life.isEntryPending = pending !== undefined;
    pending
      ?.catch((error: unknown) => life.onUncaught(error, 'uncaughtException'))
      .finally(() => (life.isEntryPending = false));
  });
  life.checkIdle();
  return { exited: life.exited, memoryBytes: () => meter.bytes(), servers: parts.ports };
}
