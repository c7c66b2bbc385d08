import { decodeBase64 } from '../base/base64.ts';
import { decodeUtf8, encodeUtf8 } from '../base/bytes.ts';
import type { ByteStream } from '../platform/streams.ts';
import { invalidPayload, WebSocket, type WebSocketEvents } from './web-socket.ts';

const digitZero = 0x30;

export interface ChannelEvents extends Omit<WebSocketEvents, 'message'> {
  message(channel: number, bytes: Uint8Array): void;
}

/**
 * Multiplexes numbered channels over one WebSocket, as in Kubernetes' `channel.k8s.io` protocols. The first
 * byte of each message is its channel. In the `base64` variants, that byte is an ASCII digit and the rest is
 * base64 text.
 */
export class ChannelSocket {
  readonly socket: WebSocket;
  readonly #isBase64: boolean;

  constructor(stream: ByteStream, protocol: string, events: ChannelEvents) {
    this.#isBase64 = protocol.includes('base64');
    this.socket = new WebSocket(stream, () => ({
      ...events,
      message: (bytes) => {
        const [channel] = bytes;
        if (channel === undefined) return;
        const rest = bytes.subarray(1);
        if (!this.#isBase64) return events.message(channel, rest);
        const decoded = decodeBase64(decodeUtf8(rest));
        if (decoded === undefined) this.socket.close(invalidPayload);
        else events.message(channel - digitZero, decoded);
      },
    }));
  }

  /** Sends a message. Returns false if the caller should wait for `drained`. */
  send(channel: number, bytes: Uint8Array): boolean {
    return this.#isBase64
      ? this.socket.sendText(Uint8Array.of(digitZero + channel), encodeUtf8(bytes.toBase64()))
      : this.socket.send(Uint8Array.of(channel), bytes);
  }
}
