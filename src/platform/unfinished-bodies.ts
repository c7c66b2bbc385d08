import { emptyBytes, encodeUtf8 } from '../base/bytes.ts';
import type { HttpResponse } from './http.ts';

/** The memory for the request bodies that one listener is still receiving over one protocol. */
export const unfinishedBytesMax = 32 * 1024 * 1024;

/** The response to a request whose body was dropped. Kubernetes clients retry it. */
export const bodyDroppedResponse = {
  status: 429,
  headers: { 'content-type': 'text/plain', 'retry-after': '1' },
  body: encodeUtf8('Too many requests, please try again later.\n'),
} satisfies HttpResponse;

/** A request body that is still arriving. */
export interface UnfinishedBody {
  /** Does nothing once the body has been dropped or taken. */
  append(chunk: Uint8Array): void;
  /** Returns the bytes so far and stops accounting for them. It must also be called if the client disconnects. */
  take(): Uint8Array;
}

interface Client {
  bytes: number;
  /** The functions that drop each body, oldest first. */
  readonly drops: Set<() => void>;
}

/**
 * Bounds the memory of bodies that are still arriving, and whose senders are therefore not authenticated yet.
 * When it runs out, the client that holds the most loses its oldest body, so stalled uploads block no others.
 */
export class UnfinishedBodies {
  readonly #clients = new Map<string, Client>();
  #bytes = 0;

  /** Begins a body from the client at `remoteHost`. `onDropped` may be called by any `append`. */
  open(remoteHost: string, onDropped: () => void): UnfinishedBody {
    const client = this.#clients.getOrInsertComputed(remoteHost, () => ({ bytes: 0, drops: new Set() }));
    // Chunks are copied, because a small one can keep a large network buffer alive.
    let buffer: Uint8Array = emptyBytes;
    let length = 0;
    const replaceBuffer = (next: Uint8Array): void => {
      client.bytes += next.length - buffer.length;
      this.#bytes += next.length - buffer.length;
      buffer = next;
    };
    const take = (): Uint8Array => {
      const body = length === buffer.length ? buffer : buffer.subarray(0, length);
      replaceBuffer(emptyBytes);
      if (client.drops.delete(drop) && client.drops.size === 0) this.#clients.delete(remoteHost);
      return body;
    };
    const drop = (): void => {
      take();
      onDropped();
    };
    const append = (chunk: Uint8Array): void => {
      if (!client.drops.has(drop)) return;
      if (length + chunk.length > buffer.length) {
        const larger = new Uint8Array(Math.max(length + chunk.length, 2 * length));
        larger.set(buffer);
        replaceBuffer(larger);
      }
      buffer.set(chunk, length);
      length += chunk.length;
      while (this.#bytes > unfinishedBytesMax) this.#dropOne();
    };
    client.drops.add(drop);
    return { append, take };
  }

  #dropOne(): void {
    const largest = [...this.#clients.values()].reduce((a, b) => (b.bytes > a.bytes ? b : a));
    const [drop] = largest.drops;
    drop!();
  }
}
