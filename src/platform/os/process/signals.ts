/**
 * Makes drydock's processes ignore the signals that Go programs such as etcd and the kubelet ignore. Node would exit on
 * most of them, and on SIGUSR1 it would open its debugger to every local user.
 *
 * They get an empty handler instead of SIG_IGN, so a child starts with the defaults. Node ignores SIGPIPE and SIGXFSZ
 * itself, and cannot handle real-time signals. Signals are not ignored until this file has loaded, so it imports nothing.
 */

const noDebuggerFlag = '--disable-sigusr1';

/** Starts Node so that SIGUSR1 has no effect, even before the script can call `ignoreSignals`. */
export const nodeCommand: readonly [string, string] = [process.execPath, noDebuggerFlag];

const nodeFlags = (): string => [process.env['NODE_OPTIONS'], ...process.execArgv].join(' ');

function ignoredSignals(): string[] {
  const signals = ['SIGUSR1', 'SIGUSR2', 'SIGALRM', 'SIGVTALRM', 'SIGIO', 'SIGPWR', 'SIGXCPU'];
  // V8's profiler takes its samples with SIGPROF.
  return /--(inspect|prof|cpu-prof)/.test(nodeFlags()) ? signals : [...signals, 'SIGPROF'];
}

/** Call this first in every process. */
export function ignoreSignals(): void {
  for (const signal of ignoredSignals()) process.on(signal, () => {});
  // Without the flag, a signal may have opened the debugger while Node was starting.
  if (process.features.inspector && !/--(inspect|disable-sigusr1)/.test(nodeFlags()))
    setImmediate(() => process.getBuiltinModule('node:inspector').close()).unref();
}

/** Returns the command that runs the CommonJS text `program` and ignores these signals. */
export function inlineNodeCommand(program: string): readonly [string, ...string[]] {
  const handlers = `for (const signal of ${JSON.stringify(ignoredSignals())}) process.on(signal, () => {});`;
  return [...nodeCommand, '-e', `${handlers}\n${program}`];
}

/** Returns the environment for a long-running program of the user, which may be written for Node. */
export function environmentWithoutDebugger(): NodeJS.ProcessEnv {
  return { ...process.env, NODE_OPTIONS: `${process.env['NODE_OPTIONS'] ?? ''} ${noDebuggerFlag}`.trim() };
}
