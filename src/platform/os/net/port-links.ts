import { must } from '../../../base/assert.ts';
import type { Link, LinkEvents } from '../../links.ts';
import { decodeFrame, encodeFrame } from './link-frames.ts';

/** The subset of a MessagePort, Worker or `parentPort` that a link needs. */
export interface MessagePortLike {
  postMessage(value: unknown, transfer?: readonly ArrayBuffer[]): void;
  on(event: 'message', listener: (value: unknown) => void): unknown;
  once(event: 'close', listener: () => void): unknown;
  close(): void;
}

/**
 * A value sent through the port: first the sender's shared counter of unread bytes, then the encoded
 * messages.
 */
type PortMessage = Int32Array | Uint8Array;

/**
 * Returns a Link between two threads of this process. Messages are encoded as on a WebSocket. Posting an
 * object instead would clone the whole backing buffer of every byte string, and its size would be unknown.
 */
export function linkOverPort(port: MessagePortLike, events: LinkEvents): Link {
  let closing = false;
  let reason = 'the other thread closed the link';
  // The counter is in shared memory, because acknowledging each message would wake the sender.
  const buffered = new Int32Array(new SharedArrayBuffer(4));
  let bufferedByOther: Int32Array | undefined;
  port.postMessage(buffered);

  port.on('message', (value) => {
    if (closing) return;
    const received = value as PortMessage;
    if (received instanceof Int32Array) {
      bufferedByOther = received;
    } else {
      Atomics.sub(must(bufferedByOther), 0, received.length);
      events.message(decodeFrame(received));
    }
  });
  port.once('close', () => {
    closing = true;
    events.closed(reason);
  });

  return {
    send(message) {
      if (closing) return;
      // Copy into an exact-size buffer, which can be transferred to the other thread without another copy.
      const bytes = new Uint8Array(encodeFrame(message));
      Atomics.add(buffered, 0, bytes.length);
      port.postMessage(bytes, [bytes.buffer]);
    },
    bufferedBytes: () => Atomics.load(buffered, 0),
    close() {
      if (closing) return;
      closing = true;
      reason = 'closed by this side';
      port.close();
    },
  };
}
