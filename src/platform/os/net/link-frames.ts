import { Packr, Unpackr } from 'msgpackr';

/**
 * Encodes link messages as MessagePack. Records are disabled because their definitions would have to outlive
 * a connection. A bigint is always encoded as int64 or uint64, and a number beyond 32 bits as float64, so
 * each decodes to its original type.
 */
const options = { useRecords: false, int64AsType: 'bigint' } as const;
const packr = new Packr(options);
const unpackr = new Unpackr(options);

/** Encodes a message into a shared buffer. Send or copy the result in the same event loop iteration. */
export function encodeFrame(message: unknown): Uint8Array {
  return packr.pack(message);
}

/** Decodes a message, whose byte strings are views of `bytes`. Throws if `bytes` is malformed. */
export function decodeFrame(bytes: Uint8Array): unknown {
  // Use a plain Uint8Array, or the decoded byte strings would be Node Buffers.
  return unpackr.unpack(new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.byteLength));
}
