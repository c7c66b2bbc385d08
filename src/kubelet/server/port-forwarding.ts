import { encodeUtf8 } from '../../base/bytes.ts';
import type { Platform } from '../../platform/platform.ts';
import type { ByteStream, StreamEvents } from '../../platform/streams.ts';
import { SpdyConnection } from '../../streaming/spdy-connection.ts';
import type { SpdyStream, SpdyStreamEvents } from '../../streaming/spdy-connection.ts';
import { containFailure } from '../failures.ts';
import { connectToPod, type PodEndpoint } from './pod-port.ts';

const ignored: SpdyStreamEvents = { data: () => {}, ended: () => {}, broken: () => {} };

/**
 * Serves port forwarding to a pod over one SPDY connection. Each request has a data stream and an error
 * stream.
 */
export class PortForwarding {
  readonly connection: SpdyConnection;
  readonly #platform: Platform;
  readonly #pod: PodEndpoint;
  /** Error streams whose data stream has not been opened yet, by request ID. */
  readonly #errorStreams = new Map<string, SpdyStream>();
  readonly #sockets = new Set<ByteStream>();
  /**
   * Streams whose socket cannot accept more data. There is no per-stream flow control, so they pause the
   * whole connection.
   */
  readonly #blocked = new Set<SpdyStream>();

  constructor(platform: Platform, pod: PodEndpoint, stream: ByteStream) {
    this.#platform = platform;
    this.#pod = pod;
    this.connection = new SpdyConnection(stream, 'server', {
      opened: (opened) => this.#open(opened),
      drained: () => {
        for (const socket of this.#sockets) socket.resume();
      },
      closed: () => {
        for (const socket of this.#sockets) socket.destroy();
      },
    });
  }

  #open(stream: SpdyStream): SpdyStreamEvents {
    const { streamtype, requestid = '', port } = stream.headers;
    if (streamtype === 'error') {
      this.#errorStreams.set(requestid, stream);
      // The connection limits only open streams, so drop a reset one to keep this map bounded.
      return { ...ignored, broken: () => void this.#errorStreams.delete(requestid) };
    }
    const errors = this.#errorStreams.get(requestid);
    this.#errorStreams.delete(requestid);
    return this.#forward(stream, errors, Number(port));
  }

  #forward(stream: SpdyStream, errors: SpdyStream | undefined, port: number): SpdyStreamEvents {
    const early: Uint8Array[] = [];
    let socket: ByteStream | undefined;
    let hasClientEnded = false;
    let isFinished = false;
    const finish = (failure?: string): void => {
      isFinished = true;
      if (socket !== undefined) this.#sockets.delete(socket);
      this.#release(stream);
      if (failure !== undefined)
        errors?.write(encodeUtf8(`error forwarding port ${port} to pod: ${failure}`));
      errors?.end();
      stream.end();
    };
    const send = (bytes: Uint8Array): void => {
      if (isFinished) return;
      if (socket === undefined) early.push(bytes);
      if (socket?.write(bytes) !== true) this.#waitFor(stream);
    };
    const start = (connected: ByteStream): void => {
      if (isFinished) return connected.destroy();
      socket = connected;
      this.#sockets.add(connected);
      this.#release(stream);
      for (const bytes of early.splice(0)) send(bytes);
      if (hasClientEnded) connected.end();
    };
    const events: StreamEvents = {
      data: (bytes) => {
        if (!stream.write(bytes)) socket?.pause();
      },
      drained: () => this.#release(stream),
      ended: () => stream.end(),
      closed: () => finish(),
    };
    connectToPod(this.#platform, this.#pod, port, events)
      .then(start)
      .catch((error: unknown) => finish(containFailure(this.#platform, 'request', error, { port })));
    return {
      data: send,
      ended: () => {
        hasClientEnded = true;
        socket?.end();
      },
      broken: () => {
        isFinished = true;
        socket?.destroy();
      },
    };
  }

  #waitFor(stream: SpdyStream): void {
    this.#blocked.add(stream);
    this.connection.pause();
  }

  #release(stream: SpdyStream): void {
    if (this.#blocked.delete(stream) && this.#blocked.size === 0) this.connection.resume();
  }
}
