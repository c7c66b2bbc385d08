import { closeSync, openSync, readSync } from 'node:fs';
import { isatty } from 'node:tty';

import { chunkBytes, statOf, unreadable } from './files.ts';
import { recordInput } from '../../../../src/host/files/recorded-inputs.ts';

const standardInput = new Set(['-', '/dev/stdin']);
const pollMillis = 10;

export function isPipe(path: string): boolean {
  return standardInput.has(path) || statOf(path)?.isFIFO() === true;
}

/** Yields full chunks, so that the first one shows the format. Nothing is stored, since it may hold Secrets. */
export function* readPipe(path: string): Generator<Buffer> {
  recordInput(standardInput.has(path) ? '/dev/stdin' : path);
  let descriptor = 0;
  try {
    if (!standardInput.has(path)) descriptor = openSync(path, 'r');
    let chunk = isatty(descriptor) ? Buffer.alloc(0) : readChunk(descriptor);
    if (chunk.length === 0) throw new Error('nothing was piped into it, or it was already read');
    for (; chunk.length > 0; chunk = readChunk(descriptor)) yield chunk;
  } catch (error) {
    throw unreadable(path, (error as Error).message);
  } finally {
    if (descriptor !== 0) closeSync(descriptor);
  }
}

function readChunk(descriptor: number): Buffer {
  const chunk = Buffer.allocUnsafe(chunkBytes);
  for (let filled = 0; ;) {
    try {
      const length = readSync(descriptor, chunk, filled, chunkBytes - filled, null);
      filled += length;
      if (length === 0 || filled === chunkBytes) return chunk.subarray(0, filled);
    } catch (error) {
      // Standard input may be non-blocking.
      if ((error as NodeJS.ErrnoException).code !== 'EAGAIN') throw error;
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, pollMillis);
    }
  }
}

/** Passes the first chunk and all chunks to `read`, and iterates only once. */
export function* withFirst<T, R>(
  chunks: Generator<T>,
  read: (first: T, all: Iterable<T>) => Iterable<R>,
): Generator<R> {
  function* all(first: T): Generator<T> {
    yield first;
    yield* chunks;
  }
  for (const first of chunks) yield* read(first, all(first));
}
