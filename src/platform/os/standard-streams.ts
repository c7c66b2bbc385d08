/** Writes logs to standard output and standard error, which may be full, closed, or not being read. */

/** The output that may wait for a slow reader. Further lines are dropped. */
const queuedBytesMax = 8 * 1024 * 1024;

type StandardStream = NodeJS.WriteStream & { readonly _handle?: { setBlocking?(isBlocking: boolean): void } };

let isService = false;

/** Makes a failure of standard output or standard error lose lines, instead of stopping or blocking this process. */
export function tolerateOutputFailures(): void {
  isService = true;
  for (const stream of [process.stdout, process.stderr]) {
    stream.removeAllListeners('error').on('error', () => {});
    makeNonBlocking(stream);
  }
}

/** Node makes a terminal blocking, and also a pipe each time that a child process inherits it. */
function makeNonBlocking(stream: StandardStream): void {
  stream._handle?.setBlocking?.(false);
}

/** Writes complete lines, and calls `done` once they have been written or dropped. */
export function writeLines(stream: StandardStream, text: string, done?: (isWritten: boolean) => void): void {
  if (stream.writableLength >= queuedBytesMax) return done?.(false);
  if (isService) makeNonBlocking(stream);
  stream.write(text, (error) => done?.(!error));
}
