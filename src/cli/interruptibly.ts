import { UserError } from '../base/user-error.ts';

/**
 * Turns SIGINT, SIGTERM and SIGHUP into an abort, so that a run removes its objects and processes. Further signals
 * are ignored meanwhile, because every step of the cleanup has a time limit.
 */
export async function interruptibly<T>(what: string, run: (signal: AbortSignal) => Promise<T>): Promise<T> {
  const stop = new AbortController();
  const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;
  const onSignal = (): void => {
    if (!stop.signal.aborted) process.stderr.write('stopping the run and removing its objects\n');
    stop.abort(new UserError(`${what} was interrupted`, { exitCode: 130 }));
  };
  for (const name of signals) process.on(name, onSignal);
  try {
    const result = await run(stop.signal);
    stop.signal.throwIfAborted();
    return result;
  } finally {
    for (const name of signals) process.off(name, onSignal);
  }
}
