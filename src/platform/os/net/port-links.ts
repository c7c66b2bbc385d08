import { must } from '../../../base/assert.ts';
import type { Link, LinkEvents } from '../../links.ts';
import { decodeFrame, encodeFrame } from './link-frames.ts';

/** The subset of a MessagePort, Worker or `parentPort` that a link needs. */
export interface MessagePortLike {
  postMessage(value: unknown): void;
  postMessage(value: unknown, transfer: ArrayBuffer[]): void;
  on(event: 'message', listener: (value: unknown) => void): unknown;
  once(event: 'close', listener: () => void): unknown;
  close(): void;
}

/**
 * A value sent through the port: first the sender's shared counter of unread bytes, then batches of encoded
 * messages.
 */
type PortMessage = Int32Array | readonly Uint8Array[];

/** A batch of this size is posted at once, so that the other thread can work on it. */
const batchBytesMax = 128 * 1024;

/**
 * Returns a Link between two threads of this process. Messages are encoded as on a WebSocket. Posting an
 * object instead would clone the whole backing buffer of every byte string, and its size would be unknown.
 *
 * The messages of one event loop iteration are posted together. The store then replicates and syncs a busy
 * API server's writes as one batch, instead of waking for each.
 */
export function linkOverPort(port: MessagePortLike, events: LinkEvents): Link {
  let closing = false;
  let reason = 'the other thread closed the link';
  // The counter is in shared memory, because acknowledging each message would wake the sender.
  const buffered = new Int32Array(new SharedArrayBuffer(4));
  let bufferedByOther: Int32Array | undefined;
  port.postMessage(buffered);

  let batch: Uint8Array<ArrayBuffer>[] = [];
  let batchBytes = 0;
  const flush = (): void => {
    if (closing || batch.length === 0) return;
    const buffers = batch.map(({ buffer }) => buffer);
    port.postMessage(batch, buffers);
    batch = [];
    batchBytes = 0;
  };

  port.on('message', (value) => {
    const received = value as PortMessage;
    if (received instanceof Int32Array) {
      bufferedByOther = received;
      return;
    }
    for (const frame of received) {
      if (closing) return;
      Atomics.sub(must(bufferedByOther), 0, frame.length);
      events.message(decodeFrame(frame));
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
      batch.push(bytes);
      batchBytes += bytes.length;
      if (batchBytes >= batchBytesMax) flush();
      else if (batch.length === 1) setImmediate(flush);
    },
    bufferedBytes: () => Atomics.load(buffered, 0),
    close() {
      if (closing) return;
      flush();
      closing = true;
      reason = 'closed by this side';
      port.close();
    },
  };
}
