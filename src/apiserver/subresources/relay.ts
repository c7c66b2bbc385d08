import { must } from '../../base/assert.ts';
import type { ByteStream, StreamEvents } from '../../platform/streams.ts';
import { ChannelSocket } from '../../streaming/channel-socket.ts';
import { SpdyConnection, type SpdyStream } from '../../streaming/spdy-connection.ts';
import type { SpdyHeaders } from '../../streaming/spdy-headers.ts';

/** A message that says of the channel in it: no more will come (v5). */
const closeChannel = 255;

/** A channel of the client's, and the kubelet's stream behind it. */
export interface RelayedStream {
  readonly channel: number;
  readonly headers: SpdyHeaders;
  /** Whether the kubelet sends on it. The relay lasts until all such have ended. */
  readonly isOutput: boolean;
  /** The client's first message on it. */
  readonly greeting?: Uint8Array;
  /** What the client gets of one write of the kubelet's. Default: the same. */
  readonly convert?: (bytes: Uint8Array) => Uint8Array;
}

/** A client that has streams as channels of a WebSocket, and a kubelet that has them in SPDY. */
export class Relay {
  readonly #protocol: string;
  readonly #wanted: readonly RelayedStream[];
  readonly #streams = new Map<number, SpdyStream>();
  #kubelet: SpdyConnection | undefined;
  #client: ChannelSocket | undefined;
  #isKubeletGone = false;
  /** Outputs that have not ended. */
  #open: number;

  /** `protocol`: the client's. Streams are opened in the order of `wanted`. */
  constructor(protocol: string, wanted: readonly RelayedStream[]) {
    this.#protocol = protocol;
    this.#wanted = wanted;
    this.#open = wanted.filter(({ isOutput }) => isOutput).length;
  }

  /** Comes first, and waits for the client. */
  readonly kubelet = (stream: ByteStream): StreamEvents => {
    stream.pause();
    this.#kubelet = new SpdyConnection(stream, 'client', {
      opened: () => ({ data: () => {}, ended: () => {}, broken: () => {} }),
      drained: () => this.#client?.socket.resume(),
      closed: () => {
        this.#isKubeletGone = true;
        this.#client?.socket.close();
      },
    });
    return this.#kubelet;
  };

  readonly client = (stream: ByteStream): StreamEvents => {
    const kubelet = must(this.#kubelet, 'the kubelet was reached before the client was answered');
    const client = new ChannelSocket(stream, this.#protocol, {
      message: (channel, bytes) => {
        if (channel === closeChannel) this.#streams.get(bytes[0]!)?.end();
        else if (this.#streams.get(channel)?.write(bytes) === false) client.socket.pause();
      },
      drained: () => kubelet.resume(),
      closed: () => kubelet.close(),
    });
    this.#client = client;
    if (this.#isKubeletGone) client.socket.close();
    for (const wanted of this.#wanted) this.#openStream(kubelet, client, wanted);
    kubelet.resume();
    return client.socket;
  };

  #openStream(kubelet: SpdyConnection, client: ChannelSocket, wanted: RelayedStream): void {
    const { channel, headers, isOutput, greeting, convert } = wanted;
    let hasEnded = !isOutput;
    const close = (): void => {
      if (hasEnded) return;
      hasEnded = true;
      if (--this.#open === 0) client.socket.close();
    };
    const data = (bytes: Uint8Array): void => {
      const told = convert?.(bytes) ?? bytes;
      if (isOutput && told.length > 0 && !client.send(channel, told)) kubelet.pause();
    };
    this.#streams.set(channel, kubelet.open(headers, { data, ended: close, broken: close }));
    if (greeting !== undefined) client.send(channel, greeting);
  }
}
