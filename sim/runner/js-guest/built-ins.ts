/** The modules of Node.js as a guest sees them. Each start has its own copies, which the guest may modify. */

import { createRequire } from 'node:module';
import { posix } from 'node:path';
import { Transform } from 'node:stream';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { deserialize } from 'node:v8';

import { callAs } from '../../engine/core/user-code.ts';
import { createCrypto } from './crypto.ts';
import { createUndici } from './fetch.ts';
import { createFileSystem } from './file-system.ts';
import { toHostPath } from './guest-paths.ts';
import { createHttpClient } from './http-client.ts';
import type { Lifecycle } from './lifecycle.ts';
import type { ProgramFiles } from './program-files.ts';
import type { Adopt } from './realm.ts';
import { createServers, type OpenPorts } from './server.ts';
import { createThreadStream } from './thread-stream.ts';
import type { Timers } from './timers.ts';

type Module = Record<string, unknown>;

export interface BuiltInParts {
  readonly life: Lifecycle;
  readonly files: ProgramFiles;
  readonly timers: Timers;
  readonly ports: OpenPorts;
  /** Returns another module of the same start. */
  readonly builtIn: (name: string) => unknown;
  readonly fetch: typeof fetch;
  readonly adopt: Adopt;
  readonly createRequire: (parent: string) => unknown;
}

const requireReal = createRequire(import.meta.url);
const real = (name: string): Module => callAs(undefined, () => requireQuietly(`node:${name}`));

/**
 * Node reports deprecated modules such as `punycode` unless a dependency loads them. Here it cannot see that the
 * caller is one of the guest's dependencies.
 */
function requireQuietly(specifier: string): Module {
  // With --no-deprecation, the property is read-only.
  if (process.noDeprecation === true) return requireReal(specifier) as Module;
  process.noDeprecation = true;
  try {
    return requireReal(specifier) as Module;
  } finally {
    process.noDeprecation = false;
  }
}

/** The modules that use no clock, randomness or I/O. */
const pureModules =
  /^(assert|async_hooks|buffer|constants|events|path|punycode|querystring|readline|stream|string_decoder|url|util)(\/|$)/;

/** What the guest tried to do if it calls a function of a module that is not simulated. */
const attempts: Readonly<Record<string, string>> = {
  child_process: 'start a child process with',
  cluster: 'start a child process with',
  worker_threads: 'use threads with',
  ...Object.fromEntries(
    ['net', 'tls', 'http', 'https', 'http2', 'dgram', 'dns', 'dns/promises'].map((name) => [
      name,
      'use the real network with',
    ]),
  ),
};

const ignore = (): void => {};

export function createBuiltIn(name: string, parts: BuiltInParts): unknown {
  const { life, timers, ports, builtIn } = parts;
  const { hostname, env, args, clock } = life.environment;
  /** Returns the module with `overrides`. Its other functions are denied, except for those in `kept`. */
  const trapped = (overrides: object = {}, kept = /^$/): Module => {
    const module: Module = {};
    for (const [key, { value, get }] of Object.entries(Object.getOwnPropertyDescriptors(real(name)))) {
      const deny = function (first?: unknown): never {
        const argument = typeof first === 'string' ? ` (${first})` : '';
        return life.denyAndThrow(`${attempts[name] ?? 'use'} ${name}.${key}${argument}`);
      };
      if (kept.test(key)) module[key] = callAs(undefined, () => real(name)[key]);
      else module[key] = typeof value === 'function' || get !== undefined ? deny : value;
    }
    return Object.assign(module, overrides);
  };
  const constant = (values: object): Module =>
    Object.fromEntries(Object.entries(values).map(([key, value]) => [key, () => structuredClone(value)]));
  switch (name) {
    case 'timers':
      return timers;
    case 'timers/promises':
      return timers.promises;
    case 'fs':
      return createFileSystem(life, parts.files, timers);
    case 'fs/promises':
      return (builtIn('fs') as Module)['promises'];
    case 'crypto':
      return createCrypto(life);
    case 'undici':
      return createUndici(life, parts.fetch);
    case 'thread-stream':
      return createThreadStream(life);
    case 'http':
    case 'https': {
      const globalAgent = new (real(name)['Agent'] as new () => object)();
      const overrides = {
        ...createHttpClient(life, timers, `${name}:`),
        ...createServers(life, ports, 'http'),
        globalAgent,
      };
      return trapped(overrides, /^(Agent|\w+Message|ServerResponse|validate\w+|maxHeaderSize)$/);
    }
    case 'net':
    case 'http2':
      return trapped(createServers(life, ports), /^(isIP|BlockList|SocketAddress|Http2Server)/);
    case 'tls':
      return trapped(
        { ...createServers(life, ports), createSecureContext: () => ({}) },
        /^(rootCert|checkServerId)/,
      );
    case 'dns': {
      const lookup = (host: string, options?: { readonly all?: boolean }) => {
        if (host !== 'localhost') life.denyAndThrow(`look up ${host} on the real network`);
        return options?.all === true ? [{ address: '127.0.0.1', family: 4 }] : '127.0.0.1';
      };
      return trapped({
        lookup: life.withCallback(lookup),
        setDefaultResultOrder: ignore,
        promises: builtIn('dns/promises'),
      });
    }
    case 'os': {
      const homedir = env['HOME'];
      const system = {
        hostname,
        homedir,
        tmpdir: '/tmp',
        platform: 'linux',
        type: 'Linux',
        arch: 'x64',
        release: '6.1.0',
      };
      const resources = {
        cpus: [],
        availableParallelism: 1,
        totalmem: 2 ** 33,
        freemem: 2 ** 32,
        loadavg: [0, 0, 0],
      };
      const others = { endianness: 'LE', networkInterfaces: {}, userInfo: { username: 'guest', homedir } };
      return trapped({
        ...constant({ ...system, ...resources, ...others }),
        EOL: '\n',
        devNull: '/dev/null',
        uptime: () => clock.monotonicMillis() / 1000,
      });
    }
    case 'tty':
      return trapped({ isatty: () => false });
    case 'v8':
      return trapped(
        {
          ...constant({ getHeapStatistics: {}, getHeapSpaceStatistics: [] }),
          deserialize: (bytes: Uint8Array) => parts.adopt(deserialize(bytes)),
          startupSnapshot: constant({ isBuildingSnapshot: false }),
        },
        /erialize/,
      );
    case 'worker_threads':
      return trapped({ isMainThread: true, threadId: 0, parentPort: null, workerData: null });
    case 'cluster':
      return trapped({ isPrimary: true, isMaster: true, isWorker: false, on: ignore });
    case 'module':
      return trapped({ createRequire: parts.createRequire }, /^(isBuiltin|builtinModules)$/);
    case 'diagnostics_channel': {
      const channel = () => ({
        hasSubscribers: false,
        publish: ignore,
        subscribe: ignore,
        unsubscribe: ignore,
      });
      const events = ['start', 'end', 'asyncStart', 'asyncEnd', 'error'];
      const tracingChannel = () => ({
        ...channel(),
        ...Object.fromEntries(events.map((one) => [one, channel()])),
      });
      return trapped({ ...channel(), hasSubscribers: () => false, channel, tracingChannel });
    }
    case 'perf_hooks':
      return trapped(createPerformanceHooks(life), /^constants$/);
    case 'zlib':
      return trapped(createCompression(life), /Sync$|^crc32$/);
    case 'path':
    case 'path/posix': {
      const resolve = (...paths: string[]): string => posix.resolve('/', ...paths);
      return {
        ...posix,
        resolve,
        relative: (from: string, to: string) => posix.relative(resolve(from), resolve(to)),
      };
    }
    case 'url':
      return {
        ...real(name),
        fileURLToPath: (url: string | URL, options?: object) =>
          fileURLToPath(url, { windows: false, ...options }),
        pathToFileURL: (path: string, options?: object) => pathToFileURL(toHostPath(path), options),
      };
    case 'util': {
      const parseArgs = real(name)['parseArgs'] as (config: object) => unknown;
      return { ...real(name), parseArgs: (config?: object) => parseArgs({ args: [...args], ...config }) };
    }
    default:
      if (!pureModules.test(name)) return trapped();
      return typeof real(name) === 'function' ? real(name) : { ...real(name) };
  }
}

/** Metrics libraries create observers at startup. They observe nothing. */
function createPerformanceHooks({ environment: { clock } }: Lifecycle): object {
  const histogram = () => ({
    enable: ignore,
    disable: ignore,
    reset: ignore,
    percentile: () => 0,
    min: 0,
    max: 0,
    mean: 0,
    stddev: 0,
  });
  const now = (): number => clock.monotonicMillis();
  const entry = (name: string) => ({ name, startTime: now(), duration: 0 });
  return {
    performance: {
      now,
      timeOrigin: clock.wallMillis() - now(),
      mark: entry,
      measure: entry,
      clearMarks: ignore,
      clearMeasures: ignore,
      eventLoopUtilization: () => ({ idle: 0, active: 0, utilization: 0 }),
    },
    monitorEventLoopDelay: histogram,
    PerformanceObserver: class {
      readonly observe = ignore;
      readonly disconnect = ignore;
    },
  };
}

/** Node's asynchronous compression uses the thread pool, so these functions use the synchronous one. */
function createCompression(life: Lifecycle): Module {
  const module: Module = {};
  for (const [key, run] of Object.entries(
    real('zlib') as Record<string, (data: Buffer, options?: object) => Buffer>,
  )) {
    if (!key.endsWith('Sync')) continue;
    const name = key.slice(0, -'Sync'.length);
    module[name] = life.withCallback(run);
    module[`create${name[0]!.toUpperCase()}${name.slice(1)}`] = (options?: object) => {
      const chunks: Buffer[] = [];
      return new Transform({
        transform: (chunk: Buffer, _encoding, done) => void (chunks.push(chunk) && done()),
        flush: (done) => void life.withCallback(run)(Buffer.concat(chunks), options, done),
      });
    };
  }
  return module;
}
