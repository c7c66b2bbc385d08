import { Packr } from 'msgpackr';

/**
 * The msgpack codec for log entries, snapshots and WAL records. `useRecords: false` keeps every value
 * self-describing, so that it can be decoded without the values written before it. Bigints and numbers keep
 * their types.
 */
const packr = new Packr({ useRecords: false });

/** Encodes plain data: null, booleans, numbers, bigints, strings, Uint8Array, arrays and objects. */
export function encode(value: unknown): Uint8Array {
  const bytes: Uint8Array = packr.pack(value);
  return bytes;
}

/**
 * Decodes the output of `encode`. The type is not validated, because the bytes come from checksummed files
 * and peers.
 */
export function decode<T>(bytes: Uint8Array): T {
  return packr.unpack(bytes) as T;
}
