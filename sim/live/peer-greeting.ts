import type { Recognize, PathPair } from './relay.ts';

/** A peer sends its greeting first, so a connection without one in this many bytes is not a peer's. */
const greetingBytesMax = 16 * 1024;
const headEnd = Buffer.from('\r\n\r\n');

/**
 * Identifies the member that dialled from the first message on a link (Hello in src/etcd/peer/peers.ts),
 * which contains its ID as text. The port cannot identify it, because all members reach a member at the same
 * address. Links are WebSockets, whose clients mask their frames (RFC 6455, section 5.3).
 */
export function recognizePeer(members: ReadonlyMap<string, PathPair>): Recognize {
  let received = Buffer.alloc(0);
  return (bytes) => {
    if (received.length > greetingBytesMax) return undefined;
    received = Buffer.concat([received, bytes]);
    const head = received.indexOf(headEnd);
    if (head < 0) return undefined;
    const message = firstMessage(received.subarray(head + headEnd.length));
    if (message === undefined) return undefined;
    for (const [id, paths] of members) if (message.includes(id)) return paths;
    return undefined;
  };
}

/** Returns the unmasked payload of the first frame, or undefined until it is complete. */
function firstMessage(frame: Buffer): Buffer | undefined {
  if (frame.length < 2) return undefined;
  const short = frame[1]! & 0x7f;
  const at = short === 126 ? 4 : 2;
  if (short === 127 || frame.length < at + 4) return undefined;
  const length = short === 126 ? frame.readUInt16BE(2) : short;
  const mask = frame.subarray(at, at + 4);
  const masked = frame.subarray(at + 4, at + 4 + length);
  if (masked.length < length) return undefined;
  return Buffer.from(masked.map((byte, i) => byte ^ mask[i % 4]!));
}
