/**
 * Locks between processes with flock(2). `Disk.lock` does not work here, because it identifies the holder by its PID,
 * and each node has its own PID namespace.
 *
 * Invariant: the holder is a shell that exits when its standard input closes, so a lock ends with this process.
 */

import { decodeUtf8 } from '../../../../base/bytes.ts';
import { ProcessError } from '../../../../platform/errors.ts';
import type { Processes } from '../../../../platform/processes.ts';
import { RuntimeError } from '../../runtime.ts';

export interface FileLock {
  readonly path: string;
  readonly mode: 'shared' | 'exclusive';
  readonly waitSecondsMax: number;
  readonly signal?: AbortSignal | undefined;
}

/** Other processes held the lock for longer than the caller waits. */
export class LockTimeoutError extends RuntimeError {}

const timeoutExitCode = 75;
const script = `exec 9>>"$1" && flock "--$2" --wait "$3" --conflict-exit-code ${timeoutExitCode} 9 && echo && read -r _`;

/** Runs `work` under the lock. Rejects with 'ImagePull' if the lock cannot be taken. */
export async function withFileLock<T>(
  { processes, toolPath }: { readonly processes: Processes; readonly toolPath: string },
  { path, mode, waitSecondsMax, signal }: FileLock,
  work: () => Promise<T>,
): Promise<T> {
  const locked = Promise.withResolvers<undefined>();
  let problem = '';
  const holder = await processes
    .spawn({
      command: ['sh', '-c', script, 'drydock-lock', path, mode, String(waitSecondsMax)],
      environment: { PATH: toolPath, LC_ALL: 'C' },
      workingDirectory: '/',
      output: (stream, bytes) => {
        if (stream === 'stdout') locked.resolve(undefined);
        else problem += decodeUtf8(bytes);
      },
      interactive: { drained: () => {} },
    })
    .catch((error: unknown) => {
      if (!(error instanceof ProcessError)) throw error;
      throw new RuntimeError('ImagePull', `cannot lock ${path}: ${error.message}`, { cause: error });
    });
  const kill = (): void => holder.signal('SIGKILL');
  try {
    signal?.throwIfAborted();
    signal?.addEventListener('abort', kill);
    const exit = await Promise.race([locked.promise, holder.exited]);
    // From here on, the lock must last until `work` has ended.
    signal?.removeEventListener('abort', kill);
    signal?.throwIfAborted();
    if (exit === undefined) return await work();
    if (exit.exitCode !== timeoutExitCode)
      throw new RuntimeError('ImagePull', `cannot lock ${path}: ${problem.trim() || 'flock was killed'}`);
    const cause = `other pulls, imports or removals have held it for ${waitSecondsMax} s`;
    throw new LockTimeoutError('ImagePull', `cannot lock ${path}: ${cause}; try again when they have ended`);
  } finally {
    kill();
    await holder.exited;
  }
}
