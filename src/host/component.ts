import { ConsoleLogger } from '../platform/os/console-logger.ts';
import { createOsPlatform, type OsPlatform } from '../platform/os/os-platform.ts';
import { watchCertificate } from './pki/certificates.ts';

/**
 * Creates the Platform of a drydock process. It logs to standard error and reloads its certificate on
 * renewal.
 */
export async function createComponentPlatform(hostname: string, pkiDirectory: string): Promise<OsPlatform> {
  const tls = watchCertificate(hostname, pkiDirectory);
  return createOsPlatform({ hostname, tls, logger: new ConsoleLogger() });
}

const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;
/**
 * Signals within this interval count as one, because Ctrl-C can arrive both from the terminal and through
 * npm.
 */
const sameSignalMillis = 1000;

/** How long a shutdown may take, unless the component extends it. */
const shutdownMillisMax = 60_000;
/**
 * How long a listener, request or thread that was left open may keep the process alive after its component
 * has stopped.
 */
const lingerMillisMax = 1000;

/**
 * Runs a component until SIGINT, SIGTERM or SIGHUP. `run` must return when its signal aborts, and may request
 * more time to do so with `extendShutdown`. The process then exits even if the shutdown fails or hangs. A
 * second signal terminates it immediately.
 */
export async function runUntilSignal(
  run: (signal: AbortSignal, extendShutdown: (millis: number) => void) => Promise<void>,
): Promise<void> {
  const stop = new AbortController();
  let signalledAt = 0;
  let deadlineMillis = shutdownMillisMax;
  let deadline: NodeJS.Timeout | undefined;
  const restoreSignals = (): void => {
    for (const name of signals) process.off(name, onSignal);
  };
  const exit = (code: number): void => {
    // Node waits for all threads, and runs no handler meanwhile. If one hangs, a signal must still end the process.
    restoreSignals();
    process.exit(code);
  };
  const onSignal = (): void => {
    if (stop.signal.aborted) {
      if (performance.now() - signalledAt > sameSignalMillis) exit(130);
      return;
    }
    signalledAt = performance.now();
    deadline = setTimeout(() => {
      process.stderr.write(`drydock: shutdown did not finish within ${deadlineMillis / 1000} s, exiting\n`);
      exit(1);
    }, deadlineMillis);
    stop.abort();
  };
  for (const name of signals) process.on(name, onSignal);
  try {
    await run(stop.signal, (millis) => (deadlineMillis += millis));
  } finally {
    restoreSignals();
    clearTimeout(deadline);
    // By the time this timer fires, the caller has reported any failure and set the exit code.
    setTimeout(() => process.exit(), lingerMillisMax).unref();
  }
}

/** Resolves when `signal` aborts. */
export function aborted(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal.aborted) resolve();
    else signal.addEventListener('abort', () => resolve(), { once: true });
  });
}
