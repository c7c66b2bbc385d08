/** The thread behind policy-process.ts. It performs the child's I/O while the scheduler's thread is blocked. */

import type * as childProcess from 'node:child_process';
import type * as workerThreads from 'node:worker_threads';

export interface RelayData {
  readonly words: readonly string[];
  readonly lineLengthMax: number;
  /** Receives a RelayRequest, and responds to each with one RelayResponse. */
  readonly port: workerThreads.MessagePort;
  /** Set to 1 after each response. */
  readonly responded: Int32Array;
}

/** Text to write before the next line is read, or a request to stop the child within this time. */
export type RelayRequest = string | { readonly graceMillis: number };

/** A line of the child, or why there is none. */
export type RelayResponse = string | { readonly problem: string };

/**
 * The worker evaluates the source text of this function, so that it needs no script of its own. It must therefore
 * refer to nothing outside itself.
 */
export function relayLines(load: (module: string) => unknown): void {
  const { spawn } = load('node:child_process') as typeof childProcess;
  const { workerData } = load('node:worker_threads') as typeof workerThreads;
  const { words, lineLengthMax, port, responded } = workerData as RelayData;

  // Windows has no process groups. It kills a child that is not detached when this process exits.
  const hasGroups = process.platform !== 'win32';
  // The child leads a process group, which includes the processes that it starts.
  const child = spawn(words[0]!, words.slice(1), { stdio: ['pipe', 'pipe', 'inherit'], detached: hasGroups });
  // The watcher kills that group when its input closes. That happens even if this process is killed.
  const watcher =
    child.pid === undefined || !hasGroups
      ? undefined
      : spawn('/bin/sh', ['-c', `read _; kill -s KILL -- -${child.pid}`], {
          stdio: ['pipe', 'ignore', 'ignore'],
          detached: true,
        });
  const killGroup = (): void => void (hasGroups ? watcher?.stdin.destroy() : child.kill());
  const watcherExited = new Promise(
    (resolve) => watcher?.on('exit', resolve).on('error', resolve) ?? resolve(0),
  );
  const exited = new Promise<string>((resolve) => {
    child.on('error', (error: NodeJS.ErrnoException) => {
      const reason = error.code === 'ENOENT' ? 'it does not exist' : error.message;
      resolve(`cannot start ${words[0]}: ${error.code === 'EACCES' ? 'it is not executable' : reason}`);
    });
    child.on('exit', (code, signal) => {
      killGroup();
      resolve(
        signal === null ? `its process exited with code ${code}` : `its process was killed by ${signal}`,
      );
    });
  });
  // The exit status explains a failed write.
  child.stdin.on('error', () => {});

  // Output is read only on request, so a child that writes without end is blocked and uses no memory here.
  const chunks = child.stdout.setEncoding('utf8')[Symbol.asyncIterator]() as AsyncIterator<string>;
  let buffered = '';
  const exchange = async (text: string): Promise<RelayResponse> => {
    if (text !== '') child.stdin.write(text);
    while (!buffered.includes('\n')) {
      if (buffered.length > lineLengthMax)
        return { problem: `wrote a line of over ${lineLengthMax} characters` };
      const chunk = await chunks.next().catch(() => undefined);
      if (chunk === undefined || chunk.done === true) return { problem: await exited };
      buffered += chunk.value;
    }
    const line = buffered.slice(0, buffered.indexOf('\n'));
    buffered = buffered.slice(line.length + 1);
    return line;
  };
  const stop = async (graceMillis: number): Promise<RelayResponse> => {
    child.stdin.end();
    setTimeout(killGroup, graceMillis);
    await Promise.all([exited, watcherExited]);
    return { problem: 'its process was stopped' };
  };

  let latest = 0;
  port.on('message', (request: RelayRequest) => {
    const id = ++latest;
    void (typeof request === 'string' ? exchange(request) : stop(request.graceMillis)).then((response) => {
      // The other thread no longer waits for an exchange that has timed out.
      if (id !== latest) return;
      port.postMessage(response);
      Atomics.store(responded, 0, 1);
      Atomics.notify(responded, 0);
    });
  });
}
