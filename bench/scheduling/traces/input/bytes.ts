import { crc32, gunzipSync, inflateRawSync } from 'node:zlib';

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
import { readPipe, withFirst } from './pipes.ts';
import { findZipMember } from './zip.ts';

/** The values of zlib's `windowBits` that select a container. */
const windowBits = { gzip: 31, raw: -15 } as const;

/** Data up to these sizes is decompressed at once, because compiling pako takes longer than reading it. */
const small = { storedBytes: 2 ** 20, contentBytes: 16 * 2 ** 20 } as const;

/** Yields the content of a file in chunks. gzip and zip are recognized by content. @throws UserError */
export function readBytes(path: string): Iterable<Uint8Array> {
  const location = mustLocate(path);
  const { file } = location;
  const [magic] = readRange(file, 0, 4);
  const start = magic?.toString('latin1') ?? '';
  if (start === 'PK\x03\x04') {
    const member = findZipMember(location);
    const content = member.isDeflated
      ? decompress(path, { ...member, file }, 'raw')
      : readRange(file, member.start, member.end);
    return verified(path, content, member.crc);
  }
  if (location.member !== undefined) throw unreadable(path, `${file} is not a directory or a zip archive`);
  return start.startsWith('\x1f\x8b')
    ? decompress(path, { file, start: 0, end: location.sizeBytes }, 'gzip')
    : readRange(file);
}

/** Like `readBytes`, for a pipe or `-`. */
export function readPipedBytes(path: string): Iterable<Uint8Array> {
  return withFirst(readPipe(path), (first, all): Iterable<Uint8Array> =>
    first.toString('latin1', 0, 2) === '\x1f\x8b' ? inflate(path, all, 'gzip') : all,
  );
}

function* verified(path: string, chunks: Iterable<Uint8Array>, expectedCrc: number): Generator<Uint8Array> {
  let crc = 0;
  for (const chunk of chunks) {
    crc = crc32(chunk, crc);
    yield chunk;
  }
  if (crc !== expectedCrc) throw unreadable(path, 'the compressed data is damaged (incorrect data check)');
}

function* decompress(
  path: string,
  { file, start, end }: { readonly file: string; readonly start: number; readonly end: number },
  container: keyof typeof windowBits,
): Generator<Uint8Array> {
  const stored = (): Iterable<Buffer> => readRange(file, start, end);
  const content =
    end - start > small.storedBytes ? undefined : inflateAtOnce(Buffer.concat([...stored()]), container);
  if (content === undefined) yield* inflate(path, stored(), container);
  else for (let at = 0; at < content.length; at += chunkBytes) yield content.subarray(at, at + chunkBytes);
}

/** Returns undefined if the content is too large or the data is damaged, both of which `inflate` handles. */
function inflateAtOnce(stored: Buffer, container: keyof typeof windowBits): Buffer | undefined {
  try {
    return (container === 'gzip' ? gunzipSync : inflateRawSync)(stored, {
      maxOutputLength: small.contentBytes,
    });
  } catch {
    return undefined;
  }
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
