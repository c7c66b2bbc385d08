import { crc32 } from 'node:zlib';

import {
  Z_BUF_ERROR,
  Z_NO_FLUSH,
  Z_OK,
  Z_STREAM_END,
  zlibInflate,
  zlibInflateInit2,
  zlibInflateReset,
  ZStream,
} from 'pako';

import { chunkBytes, mustLocate, readRange, unreadable } from './files.ts';
import { findZipMember } from './zip.ts';

/** The values of zlib's `windowBits` that select a container. */
const windowBits = { gzip: 31, raw: -15 } as const;

/** Yields the content of a file in chunks. gzip and zip are recognized by content. @throws UserError */
export function readBytes(path: string): Iterable<Uint8Array> {
  const location = mustLocate(path);
  const { file } = location;
  const [magic] = readRange(file, 0, 4);
  const start = magic?.toString('latin1') ?? '';
  if (start === 'PK\x03\x04') {
    const member = findZipMember(location);
    const stored = readRange(file, member.start, member.end);
    return verified(path, member.isDeflated ? inflate(path, stored, 'raw') : stored, member.crc);
  }
  if (location.member !== undefined) throw unreadable(path, `${file} is not a directory or a zip archive`);
  return start.startsWith('\x1f\x8b') ? inflate(path, readRange(file), 'gzip') : readRange(file);
}

function* verified(path: string, chunks: Iterable<Uint8Array>, expectedCrc: number): Generator<Uint8Array> {
  let crc = 0;
  for (const chunk of chunks) {
    crc = crc32(chunk, crc);
    yield chunk;
  }
  if (crc !== expectedCrc) throw unreadable(path, 'the compressed data is damaged (incorrect data check)');
}

/** Uses pako, because node:zlib can stream only asynchronously. */
function* inflate(
  path: string,
  chunks: Iterable<Uint8Array>,
  container: keyof typeof windowBits,
): Generator<Uint8Array> {
  const stream = new ZStream();
  zlibInflateInit2(stream, windowBits[container]);
  let hasEnded = false;
  for (const input of chunks) {
    Object.assign(stream, { input, next_in: 0, avail_in: input.length });
    do {
      if (hasEnded) {
        // Concatenated gzip files are one file. Zeros after the end are padding.
        if (container === 'raw' || input[stream.next_in] === 0) return;
        zlibInflateReset(stream);
      }
      Object.assign(stream, { output: new Uint8Array(chunkBytes), next_out: 0, avail_out: chunkBytes });
      const status = zlibInflate(stream, Z_NO_FLUSH);
      hasEnded = status === Z_STREAM_END;
      if (!hasEnded && status !== Z_OK && status !== Z_BUF_ERROR)
        throw unreadable(path, `the compressed data is damaged (${stream.msg})`);
      if (stream.next_out > 0) yield stream.output.subarray(0, stream.next_out);
    } while (stream.avail_in > 0 || (stream.avail_out === 0 && !hasEnded));
  }
  if (!hasEnded) throw unreadable(path, 'the compressed data is truncated');
}
