/** The request of the `service` workload in a real run. */

import { encodeUtf8 } from '../../../src/base/bytes.ts';
import { NetworkError } from '../../../src/platform/errors.ts';
import type { Address } from '../../../src/platform/network.ts';
import type { ByteStream, Streams } from '../../../src/platform/streams.ts';

const statusLineLength = 'HTTP/1.1 200'.length;

/** Sends `GET /` on a new connection. Returns why it failed, or undefined after a status below 500. */
export async function sendRequest(
  from: Pick<Streams, 'connect'>,
  to: Address,
  timeoutMillis: number,
): Promise<string | undefined> {
  let settle!: (failure: string | undefined) => void;
  const result = new Promise<string | undefined>((resolve) => (settle = resolve));
  const timer = setTimeout(() => settle(`no response within ${timeoutMillis} ms`), timeoutMillis);
  let head = '';
  const data = (bytes: Uint8Array): void => {
    head += Buffer.from(bytes.subarray(0, statusLineLength)).toString('latin1');
    if (head.length < statusLineLength) return;
    settle(/^HTTP\/1\.[01] [1-4]/.test(head) ? undefined : `the response began with ${JSON.stringify(head)}`);
  };
  const closed = (error?: string): void => settle(error ?? 'the connection was closed without a response');
  let stream: ByteStream | undefined;
  try {
    stream = await from.connect(to, { data, drained: () => {}, ended: closed, closed }, { timeoutMillis });
    stream.write(encodeUtf8(`GET / HTTP/1.1\r\nHost: ${to.host}:${to.port}\r\nConnection: close\r\n\r\n`));
    return await result;
  } catch (error) {
    if (!(error instanceof NetworkError)) throw error;
    return error.message;
  } finally {
    clearTimeout(timer);
    stream?.destroy();
  }
}
