import { Console } from 'node:console';
import { constants } from 'node:os';
import { Readable, Writable } from 'node:stream';

import type { Lifecycle } from './lifecycle.ts';

const pid = 1;

/** Completes the guest's `process`. Its figures are constants, so that they cannot change a run. */
export function fillProcess(life: Lifecycle, entry: string, builtIn: (name: string) => unknown) {
  const { args, env, clock } = life.environment;
  const output = (name: 'stdout' | 'stderr', fd: number): Writable => {
    const write = (chunk: Buffer, _encoding: string, done: () => void): void => {
      life.write(name, chunk.toString());
      done();
    };
    return Object.assign(new Writable({ write }), { fd });
  };
  const nanos = (): bigint => BigInt(Math.round(clock.monotonicMillis() * 1e6));
  const hrtime = ([seconds, rest] = [0, 0]): number[] => {
    const elapsed = nanos() - BigInt(seconds) * 1_000_000_000n - BigInt(rest);
    return [Number(elapsed / 1_000_000_000n), Number(elapsed % 1_000_000_000n)];
  };
  const memory = { rss: 2 ** 26, heapTotal: 2 ** 25, heapUsed: 2 ** 24, external: 0, arrayBuffers: 0 };
  const unsupported = (name: string) => (): never => life.denyAndThrow(`use process.${name}`);
  const { version, versions, release, features } = process;
  life.environment.onTerminate(() => life.signal('SIGTERM', constants.signals.SIGTERM));
  return Object.assign(life.process, {
    [Symbol.toStringTag]: 'process',
    argv: ['node', entry, ...args],
    argv0: 'node',
    execPath: '/usr/local/bin/node',
    execArgv: [],
    title: 'node',
    env: { ...env },
    pid,
    ppid: 0,
    platform: 'linux',
    arch: 'x64',
    version,
    versions: { ...versions },
    release: { ...release },
    features: { ...features },
    config: { variables: {} },
    stdout: output('stdout', 1),
    stderr: output('stderr', 2),
    stdin: Readable.from([]),
    cwd: () => '/',
    umask: () => 0o022,
    getuid: () => 1000,
    geteuid: () => 1000,
    getgid: () => 1000,
    getegid: () => 1000,
    hrtime: Object.assign(hrtime, { bigint: nanos }),
    uptime: () => clock.monotonicMillis() / 1000,
    memoryUsage: Object.assign(() => ({ ...memory }), { rss: () => memory.rss }),
    cpuUsage: () => ({ user: 0, system: 0 }),
    resourceUsage: () => ({ userCPUTime: 0, systemCPUTime: 0, maxRSS: memory.rss / 1024 }),
    getActiveResourcesInfo: () => [],
    setSourceMapsEnabled() {},
    getBuiltinModule: (name: string) => builtIn(name.replace(/^node:/, '')),
    nextTick: (callback: (...args: unknown[]) => void, ...rest: unknown[]) =>
      process.nextTick(() => life.call(() => callback(...rest))),
    emitWarning: (warning: unknown) => life.write('stderr', `Warning: ${String(warning)}\n`),
    exit: (code?: number) => life.exitAndUnwind(code),
    abort: () => life.exitAndUnwind(128 + constants.signals.SIGABRT),
    kill(target: number, signal: NodeJS.Signals | 0 = 'SIGTERM') {
      if (target !== pid) life.denyAndThrow(`send a signal to the process ${target}`);
      if (signal !== 0) life.later(() => life.signal(signal, constants.signals[signal] ?? signal));
      return true;
    },
    chdir: unsupported('chdir'),
    dlopen: unsupported('dlopen'),
  });
}

export function createConsole(life: Lifecycle, { stdout, stderr }: ReturnType<typeof fillProcess>): object {
  const { clock } = life.environment;
  const output = new Console({ stdout, stderr, colorMode: false, ignoreErrors: false });
  const starts = new Map<string, number>();
  const timeLog = (label = 'default'): void =>
    output.log(`${label}: ${(clock.monotonicMillis() - (starts.get(label) ?? 0)).toFixed(3)}ms`);
  const time = (label = 'default'): void => void starts.set(label, clock.monotonicMillis());
  return Object.assign(output, { Console, time, timeLog, timeEnd: timeLog });
}
