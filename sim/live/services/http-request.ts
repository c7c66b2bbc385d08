/**
 * The request of the `service` workload in a real run.
 *
 * Invariant: the connection is closed when the call ends. A failure of the network is a result, and not a
 * rejection.
 */

import { encodeUtf8 } from '../../../src/base/bytes.ts';
import { NetworkError } from '../../../src/platform/errors.ts';
import type { Address } from '../../../src/platform/network.ts';
import type { ByteStream, Streams } from '../../../src/platform/streams.ts';

const statusLineLength = 'HTTP/1.1 200'.length;

export interface LiveRequest {
  /** With `tcp`, the request succeeds as soon as the connection is open. */
  readonly protocol?: 'http' | 'tcp' | undefined;
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly timeoutMillis: number;
  /** The lowest status that is a failure. */
  readonly failingStatus: number;
}

/** Sends a GET request on a new connection. Returns why it failed, or undefined. */
export async function sendRequest(
  from: Pick<Streams, 'connect'>,
  to: Address,
  { protocol, path, headers, timeoutMillis, failingStatus }: LiveRequest,
): Promise<string | undefined> {
  let settle!: (failure: string | undefined) => void;
  const result = new Promise<string | undefined>((resolve) => (settle = resolve));
  const timer = setTimeout(() => settle(`no response within ${timeoutMillis} ms`), timeoutMillis);
  let head = '';
  const data = (bytes: Uint8Array): void => {
    head += Buffer.from(bytes.subarray(0, statusLineLength)).toString('latin1');
    if (head.length < statusLineLength) return;
    const status = Number(/^HTTP\/1\.[01] (\d+)/.exec(head)?.[1]);
    settle(status < failingStatus ? undefined : `the response began with ${JSON.stringify(head)}`);
  };
  const closed = (error?: string): void => settle(error ?? 'the connection was closed without a response');
  let stream: ByteStream | undefined;
  try {
    stream = await from.connect(to, { data, drained: () => {}, ended: closed, closed }, { timeoutMillis });
    if (protocol === 'tcp') return undefined;
    const lines = Object.entries({ host: `${to.host}:${to.port}`, connection: 'close', ...headers }).map(
      ([name, value]) => `${name}: ${value}\r\n`,
    );
    stream.write(encodeUtf8(`GET ${path} HTTP/1.1\r\n${lines.join('')}\r\n`));
    return await result;
  } catch (error) {
    if (!(error instanceof NetworkError)) throw error;
    return error.message;
  } finally {
    clearTimeout(timer);
    stream?.destroy();
  }
}
