/**
 * Selects the destination of a stream in an agent's tunnel. The server begins the stream with the line
 * `CONNECT HOST PORT`, and the agent replies with an empty line or with an error message. A stream that begins
 * with anything else, such as a TLS handshake, is for the kubelet.
 */

import { concatBytes, decodeUtf8, encodeUtf8 } from '../base/bytes.ts';
import type { Address } from '../platform/network.ts';
import type { ByteStream, StreamEvents } from '../platform/streams.ts';

/** The request header with which an agent announces that its tunnel also leads to its pods. */
export const tunnelTargetsHeader = { name: 'drydock-tunnel-targets', value: 'pods' } as const;

const lineBytesMax = 512;
const newline = 0x0a;
const requestStart = 'C'.charCodeAt(0);

/** Opens a stream to `target`. The caller may write at once. A rejection closes the stream with its reason. */
export function openToTarget(
  open: (events: StreamEvents) => ByteStream,
  { host, port }: Address,
  events: StreamEvents,
): ByteStream {
  let problem: string | undefined;
  const receive = afterFirstLine((line) => {
    if (line === '') return (bytes) => events.data(bytes);
    problem = line ?? 'invalid reply from the agent';
    stream.destroy();
    return () => {};
  });
  const stream = open({
    data: receive,
    drained: () => events.drained(),
    ended: () => events.ended(),
    closed: (error) => events.closed(problem ?? error),
  });
  stream.write(encodeUtf8(`CONNECT ${host} ${port}\n`));
  return stream;
}

/** Reports to the server whether the agent has connected a stream to its target. */
export function replyToTarget(stream: ByteStream, problem: string | undefined): void {
  stream.write(encodeUtf8(`${(problem ?? '').replaceAll('\n', ' ').slice(0, lineBytesMax / 4)}\n`));
}

/**
 * Reads the destination of an incoming stream, and then calls `route` with it, or with undefined for the
 * kubelet. The handlers that `route` returns receive the rest of the stream.
 */
export function acceptTarget(
  stream: ByteStream,
  route: (target: Address | undefined) => StreamEvents,
): StreamEvents {
  let events: StreamEvents | undefined;
  let receive: ((bytes: Uint8Array) => void) | undefined;
  const start = (target: Address | undefined): ((bytes: Uint8Array) => void) => {
    const routed = route(target);
    events = routed;
    return (bytes) => routed.data(bytes);
  };
  const readRequest = afterFirstLine((line) => {
    const [, host, port] = /^CONNECT (\S+) (\d{1,5})$/.exec(line ?? '') ?? [];
    if (host !== undefined) return start({ host, port: Number(port) });
    stream.destroy();
    return () => {};
  });
  return {
    data(bytes) {
      receive ??= bytes[0] === requestStart ? readRequest : start(undefined);
      receive(bytes);
    },
    drained: () => events?.drained(),
    ended: () => (events === undefined ? stream.destroy() : events.ended()),
    closed: (error) => events?.closed(error),
  };
}

/**
 * Returns a receiver that passes the first line to `handle`, or undefined if it is too long, and all later
 * bytes to the function that `handle` returns.
 */
function afterFirstLine(
  handle: (line: string | undefined) => (bytes: Uint8Array) => void,
): (bytes: Uint8Array) => void {
  let head: Uint8Array = new Uint8Array(0);
  let forward: ((bytes: Uint8Array) => void) | undefined;
  return (bytes) => {
    if (forward !== undefined) return forward(bytes);
    head = concatBytes([head, bytes]);
    const end = head.subarray(0, lineBytesMax).indexOf(newline);
    if (end < 0 && head.length < lineBytesMax) return;
    forward = handle(end < 0 ? undefined : decodeUtf8(head.subarray(0, end)));
    const rest = head.subarray(end + 1);
    if (rest.length > 0) forward(rest);
  };
}
