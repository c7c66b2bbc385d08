import { pipeline, Readable } from 'node:stream';
import { promisify } from 'node:util';
import { constants, crc32, createGunzip, deflateRaw } from 'node:zlib';

import type { Http, HttpRequest, HttpResponse } from '../../http.ts';
import { bodyOf } from './outgoing-request.ts';

/** kube-apiserver's threshold. Smaller responses are faster to send than to compress. */
const plainBytesMax = 128 * 1024;
/** Parses the header as kube-apiserver does, so `gzip;q=1` does not match. */
const acceptsGzip = /(^|,)\s*gzip\s*(,|$)/;

/**
 * Compresses a large response if the client accepts gzip. A response of unknown length may be long-running,
 * like a watch, and is left unchanged.
 */
export function gzipIfLarge(request: HttpRequest, response: HttpResponse): HttpResponse {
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

/** Returns an Http that asks for gzip and decompresses the responses, as kubectl does. */
export function acceptingGzip(http: Http): Http {
  return {
    serve: (...parameters) => http.serve(...parameters),
    async request(address, request, options, accept) {
      const headers = { ...request.headers, 'accept-encoding': 'gzip' };
      const response = await http.request(address, { ...request, headers }, options, accept);
      if (response.headers['content-encoding'] !== 'gzip') return response;
      const chunks = Readable.from(response.body instanceof Uint8Array ? [response.body] : response.body);
      // An error destroys the last stream too, and so reaches its reader.
      const plain = pipeline(chunks, createGunzip(), () => {});
      return { ...response, body: bodyOf(plain, address, options.signal) };
    },
  };
}

/** The gzip header (RFC 1952 §2.3): deflate, no file name, no timestamp, fastest level, unknown OS. */
const gzipHeader = new Uint8Array([0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 4, 0xff]);
/** An empty final deflate block (RFC 1951 §3.2.3). */
const lastBlock = [3, 0];
/** Produces self-contained, byte-aligned deflate blocks, which can be concatenated. */
const selfContained = { level: constants.Z_BEST_SPEED, finishFlush: constants.Z_SYNC_FLUSH };
const deflate = promisify(deflateRaw);

/** Caches the compressed form of each chunk for the chunk's lifetime, because list responses share chunks. */
const deflated = new WeakMap<Uint8Array, Promise<Uint8Array>>();

/** Compresses one chunk at a time on zlib's thread pool. Chunks must be immutable. */
async function* gzipped(body: HttpResponse['body']): AsyncGenerator<Uint8Array, void> {
  let checksum = 0;
  let length = 0;
  let hasStarted = false;
  for await (const chunk of body instanceof Uint8Array ? [body] : body) {
    // Yield the header inside the loop, so that the body's iterator is closed if the client disconnects.
    if (!hasStarted) yield gzipHeader;
    hasStarted = true;
    checksum = crc32(chunk, checksum);
    length += chunk.length;
    const blocks = deflated.getOrInsertComputed(chunk, () => deflate(chunk, selfContained).then(copyBytes));
    yield await blocks;
  }
  const end = new Uint8Array([...lastBlock, ...new Uint8Array(8)]);
  const trailer = new DataView(end.buffer, lastBlock.length);
  trailer.setUint32(0, checksum, true);
  trailer.setUint32(4, length, true);
  yield end;
}

/** Copies zlib's result, which is a view of a larger buffer. */
function copyBytes(buffer: Buffer): Uint8Array {
  return new Uint8Array(buffer);
}
