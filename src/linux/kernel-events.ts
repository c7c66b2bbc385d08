import { decodeUtf8 } from '../base/bytes.ts';
import { ProcessError } from '../platform/errors.ts';
import type { Platform } from '../platform/platform.ts';
import { searchPath, type NetworkCommands } from './network-commands.ts';

/** The delay before a monitor that has exited is started again. */
const restartMillis = 3000;
/** Longer lines are truncated. Events are recognized by their first words. */
const lineLengthMax = 1024;

export interface KernelEventSource {
  /** Programs that print one event per line until they are killed. If one exits by itself, the next is used. */
  readonly programs: readonly (readonly [string, ...string[]])[];
  readonly onLine: (line: string) => void;
  /** Called when a program has started. After a restart, events may have been missed. */
  readonly onStart: (isRestart: boolean) => void;
}

/** Follows the output of a monitor program in the namespace of `commands`, until `signal` aborts. */
export async function followKernelEvents(
  platform: Platform,
  { namespacePath }: NetworkCommands,
  { programs, onLine, onStart }: KernelEventSource,
  signal: AbortSignal,
): Promise<void> {
  const { clock, logger, processes } = platform;
  let hasStarted = false;
  for (let index = 0; !signal.aborted;) {
    const program = programs[index]!;
    let [partial, stderr] = ['', ''];
    let wasKilled = false;
    try {
      const child = await processes.spawn({
        command: namespacePath === undefined ? program : ['nsenter', `--net=${namespacePath}`, ...program],
        environment: { PATH: searchPath, LC_ALL: 'C' },
        workingDirectory: '/',
        output(stream, bytes) {
          if (stream === 'stderr') return void (stderr = (stderr + decodeUtf8(bytes)).slice(-lineLengthMax));
          const lines = (partial + decodeUtf8(bytes)).split('\n');
          partial = lines.pop()!.slice(0, lineLengthMax);
          for (const line of lines) onLine(line);
        },
        // The program's standard input closes when this process dies, so that it can exit too.
        interactive: { drained() {} },
      });
      const kill = (): void => child.signal('SIGKILL');
      signal.addEventListener('abort', kill, { once: true });
      if (signal.aborted) kill();
      else onStart(hasStarted);
      hasStarted = true;
      wasKilled = (await child.exited).signal !== undefined;
      signal.removeEventListener('abort', kill);
    } catch (error) {
      if (!(error instanceof ProcessError)) throw error;
      stderr = error.message;
    }
    if (signal.aborted) return;
    if (!wasKilled && index + 1 < programs.length) {
      logger.info('network monitor is unavailable, using another one', {
        program: program[0],
        problem: stderr,
      });
      index++;
      continue;
    }
    logger.warn('network monitor exited, restarting it', { program: program[0], problem: stderr });
    await clock.sleep(restartMillis, signal);
  }
}
