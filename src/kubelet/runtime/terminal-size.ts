import { ProcessError } from '../../platform/errors.ts';
import type { Platform } from '../../platform/platform.ts';
import type { TerminalSize } from './runtime.ts';

/**
 * Resizes the terminal on stdin of the child of script(1). It retries, because the child may not have started
 * yet.
 */
const script = `for wait in 0 0.05 0.2 1; do
  sleep $wait
  # The file has no final newline, so the exit status of read is ignored.
  read -r child _ <"/proc/$1/task/$1/children"
  [ -n "$child" ] && stty -F "/proc/$child/fd/0" rows "$2" cols "$3" && break
done 2>/dev/null`;

/** Returns a function that resizes a terminal created by `inTerminal`. Resizes are applied in order. */
export function terminalResizer(
  { processes, logger, containment }: Platform,
  toolPath: string,
  scriptPid: number,
): (size: TerminalSize) => void {
  const resize = async ({ rows, columns }: TerminalSize): Promise<void> => {
    try {
      const child = await processes.spawn({
        command: ['sh', '-c', script, 'drydock-resize', String(scriptPid), String(rows), String(columns)],
        environment: { PATH: toolPath },
        workingDirectory: '/',
        output: () => {},
      });
      await child.exited;
    } catch (error) {
      if (!(error instanceof ProcessError)) return containment.contain('request', error, { scriptPid });
      logger.warn('failed to resize terminal', { problem: error.message });
    }
  };
  let last = Promise.resolve();
  return (size) => void (last = last.then(() => resize(size)));
}
