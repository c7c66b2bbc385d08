import { concatBytes, decodeUtf8 } from '../../base/bytes.ts';
import type { Clock } from '../../platform/clock.ts';
import { RuntimeError, type Runtime } from '../runtime/runtime.ts';

/** Output beyond this limit is discarded. */
const outputBytesMax = 10 * 1024;

/**
 * Runs a command in a container. `exitCode` is undefined if the command timed out and was killed. Rejects if the
 * runtime is unavailable, so that its outage does not count as a failed probe.
 */
export async function runInContainer(
  clock: Clock,
  runtime: Runtime,
  containerId: string,
  command: readonly [string, ...string[]],
  timeoutMillis: number,
): Promise<{ readonly exitCode: number | undefined; readonly output: string }> {
  const chunks: Uint8Array[] = [];
  let bytesLeft = outputBytesMax;
  const output = (_stream: unknown, bytes: Uint8Array): void => {
    const kept = bytes.subarray(0, bytesLeft);
    bytesLeft -= kept.length;
    if (kept.length > 0) chunks.push(kept);
  };
  try {
    const options = { command, terminal: false, output, interactive: { drained() {} } };
    const child = await runtime.exec(containerId, options);
    child.pipes?.end();
    const finished = new AbortController();
    const timeout = clock.sleep(timeoutMillis, finished.signal).then(() => undefined);
    const status = await Promise.race([child.exited, timeout]);
    finished.abort();
    if (status === undefined) child.signal('SIGKILL');
    return { exitCode: status?.exitCode, output: decodeUtf8(concatBytes(chunks)) };
  } catch (error) {
    if (!(error instanceof RuntimeError) || error.code === 'Unavailable') throw error;
    return { exitCode: 126, output: error.message };
  }
}
