/** The thread behind policy-process.ts. It performs the child's I/O while the scheduler's thread is blocked. */

import type { ChildProcessByStdio } from 'node:child_process';
import type { Readable, Writable } from 'node:stream';
import { workerData } from 'node:worker_threads';

import { startProcessGroup } from './process-group.ts';
import { serveRequests, type Respond } from './serve-requests.ts';

export interface RelayData {
  readonly words: readonly string[];
  readonly env: NodeJS.ProcessEnv;
  readonly lineLengthMax: number;
}

/** Text to write before the next line is read, or a request to stop the child within this time. */
export type RelayRequest = string | { readonly graceMillis: number };

/** A line of the child, or why there is none. */
export type RelayResponse = string | { readonly problem: string };

function relayLines({ words, env, lineLengthMax }: RelayData): Respond<RelayRequest, RelayResponse> {
  const group = startProcessGroup(words, { stdio: ['pipe', 'pipe', 'inherit'], env });
  const child = group.child as ChildProcessByStdio<Writable, Readable, null>;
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
      if (chunk === undefined || chunk.done === true) return { problem: await group.exited };
      buffered += chunk.value;
    }
    const line = buffered.slice(0, buffered.indexOf('\n'));
    buffered = buffered.slice(line.length + 1);
    return line;
  };
  const stop = async (graceMillis: number): Promise<RelayResponse> => {
    child.stdin.end();
    await group.stop(graceMillis);
    return { problem: 'its process was stopped' };
  };

  return (request) => (typeof request === 'string' ? exchange(request) : stop(request.graceMillis));
}

serveRequests(relayLines(workerData as RelayData));
