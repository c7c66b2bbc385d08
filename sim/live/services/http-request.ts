/**
 * The request of the `service` workload in a real run.
 *
 * Invariants:
 * - The connection is closed when the call ends. A failure of the network is a result, and not a rejection.
 * - The timeout runs in the broker's process, so that a delay of this process is not taken for an outage.
 */

import { NetworkError } from '../../../src/platform/errors.ts';
import type { Address } from '../../../src/platform/network.ts';
import type { SocketBroker } from '../../../src/platform/os/net/socket-broker.ts';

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
  from: SocketBroker,
  to: Address,
  { protocol, path, headers, timeoutMillis, failingStatus }: LiveRequest,
): Promise<string | undefined> {
  const lines = Object.entries({ host: `${to.host}:${to.port}`, connection: 'close', ...headers }).map(
    ([name, value]) => `${name}: ${value}\r\n`,
  );
  const text = `GET ${path} HTTP/1.1\r\n${lines.join('')}\r\n`;
  const bytesMin = protocol === 'tcp' ? 0 : statusLineLength;
  try {
    const { head, error } = await from.exchange(to, { text, bytesMin, timeoutMillis });
    if (protocol === 'tcp') return undefined;
    if (head.length < bytesMin) return error ?? 'the connection was closed without a response';
    const status = Number(/^HTTP\/1\.[01] (\d+)/.exec(head)?.[1]);
    return status < failingStatus ? undefined : `the response began with ${JSON.stringify(head)}`;
  } catch (error) {
    if (!(error instanceof NetworkError)) throw error;
    return error.message;
  }
}
