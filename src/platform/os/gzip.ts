import { promisify } from 'node:util';
import { constants, crc32, deflateRaw } from 'node:zlib';

import type { HttpRequest, HttpResponse } from '../http.ts';

/** kube-apiserver's bound: less is sent sooner than it is compressed. */
const plainBytesMax = 128 * 1024;
/** As kube-apiserver reads the header: `gzip;q=1` is something else. */
const acceptsGzip = /(^|,)\s*gzip\s*(,|$)/;

/** A long answer compressed, if the client takes that. One that does not say its length may last, as a watch does, and stays as it is. */
export function gzipIfLong(request: HttpRequest, response: HttpResponse): HttpResponse {
  const { headers, body } = response;
  const length = body instanceof Uint8Array ? body.length : Number(headers['content-length'] ?? 0);
  if (length <= plainBytesMax || headers['content-encoding'] !== undefined) return response;
  if (!acceptsGzip.test(request.headers['accept-encoding'] ?? '')) return response;
  const { 'content-length': _length, vary, ...others } = headers;
  return {
    ...response,
    headers: {
      ...others,
      'content-encoding': 'gzip',
      vary: vary === undefined ? 'Accept-Encoding' : `${vary}, Accept-Encoding`,
    },
    body: gzipped(body),
  };
}

/** RFC 1952 §2.3: deflate, no name, no time, the fastest level, any system. */
const gzipHeader = new Uint8Array([0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 4, 0xff]);
/** RFC 1951 §3.2.3: the last block, and empty. */
const lastBlock = [3, 0];
/** Blocks that refer to nothing before them and end on a byte: any others may follow. */
const alone = { level: constants.Z_BEST_SPEED, finishFlush: constants.Z_SYNC_FLUSH };
const deflate = promisify(deflateRaw);

/** Lists share their chunks, so each is compressed once. It is kept as long as the chunk is. */
const deflated = new WeakMap<Uint8Array, Promise<Uint8Array>>();

/** zlib works in other threads, on one chunk at a time. Chunks must never change. */
async function* gzipped(body: HttpResponse['body']): AsyncGenerator<Uint8Array, void> {
  let checksum = 0;
  let length = 0;
  let hasBegun = false;
  for await (const chunk of body instanceof Uint8Array ? [body] : body) {
    // Within the loop, which lets go of the body when the client leaves.
    if (!hasBegun) yield gzipHeader;
    hasBegun = true;
    checksum = crc32(chunk, checksum);
    length += chunk.length;
    let blocks = deflated.get(chunk);
    if (blocks === undefined) deflated.set(chunk, (blocks = deflate(chunk, alone).then(ownBytes)));
    yield await blocks;
  }
  const end = new Uint8Array([...lastBlock, ...new Uint8Array(8)]);
  const trailer = new DataView(end.buffer, lastBlock.length);
  trailer.setUint32(0, checksum, true);
  trailer.setUint32(4, length, true);
  yield end;
}

/** zlib's answer is a part of a larger buffer. */
function ownBytes(buffer: Buffer): Uint8Array {
  return new Uint8Array(buffer);
}
