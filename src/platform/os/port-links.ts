import { must } from '../../base/assert.ts';
import type { Link, LinkEvents } from '../links.ts';
import { decodeFrame, encodeFrame } from './link-frames.ts';

/** As much of a MessagePort, or of a Worker and its `parentPort`, as a link needs. */
export interface MessagePortLike {
  postMessage(value: unknown, transfer?: readonly ArrayBuffer[]): void;
  on(event: 'message', listener: (value: unknown) => void): unknown;
  once(event: 'close', listener: () => void): unknown;
  close(): void;
}

/** What travels through the port: first the sender's count of bytes that are not taken yet, then messages as bytes. */
type Parcel = Int32Array | Uint8Array;

/**
 * A Link between two threads of this process. Messages are packed as on a WebSocket: a posted object
 * would be cloned with the whole buffer behind every byte string in it, and nobody would know its size.
 */
export function linkOverPort(port: MessagePortLike, events: LinkEvents): Link {
  let closing = false;
  let reason = 'the other thread closed the link';
  // In shared memory: a receipt for each message would wake its sender.
  const buffered = new Int32Array(new SharedArrayBuffer(4));
  let bufferedByOther: Int32Array | undefined;
  port.postMessage(buffered);

  port.on('message', (value) => {
    if (closing) return;
    const parcel = value as Parcel;
    if (parcel instanceof Int32Array) {
      bufferedByOther = parcel;
    } else {
      Atomics.sub(must(bufferedByOther), 0, parcel.length);
      events.message(decodeFrame(parcel));
    }
  });
  port.once('close', () => {
    closing = true;
    events.closed(reason);
  });

  return {
    send(message) {
      if (closing) return;
      // A copy of exactly these bytes, which can then change threads without another.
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
