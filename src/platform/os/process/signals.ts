/**
 * Makes drydock's processes ignore the signals that Go programs such as etcd and the kubelet ignore. Node would exit on
 * most of them, and on SIGUSR1 it would open its debugger to every local user.
 *
 * They get an empty handler instead of SIG_IGN, so a child starts with the defaults. Node ignores SIGPIPE and SIGXFSZ
 * itself, and cannot handle real-time signals. `--version` loads this file, so it must import nothing.
 */

const noDebuggerFlag = '--disable-sigusr1';

/** Starts Node so that SIGUSR1 has no effect, even before the script can call `ignoreSignals`. */
export const nodeCommand: readonly [string, string] = [process.execPath, noDebuggerFlag];

/** Call this first in every process. `inlineNodeCommand` sends its text to a child, so it must refer to nothing outside itself. */
export function ignoreSignals(): void {
  const flags = [process.env['NODE_OPTIONS'], ...process.execArgv].join(' ');
  const signals = ['SIGUSR1', 'SIGUSR2', 'SIGALRM', 'SIGVTALRM', 'SIGIO', 'SIGPWR', 'SIGXCPU'];
  // V8's profiler takes its samples with SIGPROF.
  if (!/--(inspect|prof|cpu-prof)/.test(flags)) signals.push('SIGPROF');
  for (const signal of signals) process.on(signal, () => {});
  // Without the flag, a signal may have opened the debugger while Node was starting.
  if (process.features.inspector && !/--(inspect|disable-sigusr1)/.test(flags))
    setImmediate(() => process.getBuiltinModule('node:inspector').close()).unref();
}

/** Returns the command that runs the CommonJS text `program` and ignores these signals. */
export function inlineNodeCommand(program: string): readonly [string, ...string[]] {
  return [...nodeCommand, '-e', `(${ignoreSignals.toString()})();\n${program}`];
}

/** Returns the environment for a long-running program of the user, which may be written for Node. */
export function environmentWithoutDebugger(): NodeJS.ProcessEnv {
  return { ...process.env, NODE_OPTIONS: `${process.env['NODE_OPTIONS'] ?? ''} ${noDebuggerFlag}`.trim() };
}
