/**
 * Tests that an address leads to a joining server before it becomes a member. The joining server sends a nonce to
 * every client of its ports, because a connection alone would also succeed to another host with that address.
 */

import { decodeUtf8, encodeUtf8 } from '../../base/bytes.ts';
import { NetworkError } from '../../platform/errors.ts';
import type { Address, Listener } from '../../platform/network.ts';
import type { Platform } from '../../platform/platform.ts';
import { ignoredEvents, type ByteStream, type StreamEvents } from '../../platform/streams.ts';

/** The timeout for connecting, and again for the nonce. Both must fit into the timeout of a join request. */
export const probeMillisMax = 4000;

/** Sends `nonce` to every client of `addresses` until `run` settles. Rejects with a NetworkError if one is in use. */
export async function whileServingNonce<T>(
  { network }: Platform,
  addresses: readonly Address[],
  nonce: string,
  run: () => Promise<T>,
): Promise<T> {
  const accept = (stream: ByteStream): StreamEvents => {
    stream.write(encodeUtf8(nonce));
    stream.end();
    return ignoredEvents;
  };
  const listeners: Listener[] = [];
  try {
    for (const address of addresses) listeners.push(await network.streams.listen(address, accept));
    return await run();
  } finally {
    await Promise.all(listeners.map((listener) => listener.close()));
  }
}

/** Returns why `address` does not accept a connection or does not send `nonce`, or undefined if it does. */
export async function probePort(
  { clock, network }: Platform,
  address: Address,
  nonce = '',
): Promise<string | undefined> {
  const done = Promise.withResolvers<void>();
  let received = '';
  const data = (bytes: Uint8Array): void => {
    received += decodeUtf8(bytes);
    if (received.length >= nonce.length) done.resolve();
  };
  const events = { ...ignoredEvents, data, ended: () => done.resolve(), closed: () => done.resolve() };
  try {
    const stream = await network.streams.connect(address, events, { timeoutMillis: probeMillisMax });
    const timer = clock.setTimer(probeMillisMax, () => done.resolve());
    if (nonce !== '') await done.promise;
    timer.cancel();
    stream.destroy();
    return received.startsWith(nonce) ? undefined : 'another host responds at that address';
  } catch (error) {
    if (error instanceof NetworkError) return error.message;
    throw error;
  }
}
