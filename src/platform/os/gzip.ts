import { pipeline, Readable } from 'node:stream';
import { constants, createGzip } from 'node:zlib';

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

/** zlib works in other threads, and only a little ahead of who reads. */
async function* gzipped(body: HttpResponse['body']): AsyncGenerator<Uint8Array, void> {
  const source = Readable.from(body instanceof Uint8Array ? [body] : body);
  // What fails is thrown by the iterator.
  yield* pipeline(source, createGzip({ level: constants.Z_BEST_SPEED }), () => {});
}
