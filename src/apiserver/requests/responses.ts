import type { JsonMap } from '../../api/formats/json.ts';
import type { ApiError, Status } from '../../api/meta/status.ts';
import { concatBytes, encodeUtf8 } from '../../base/bytes.ts';
import { byteStringOf } from '../../base/protobuf.ts';
import type { HttpResponse } from '../../platform/http.ts';
import { json } from '../serialization/json.ts';
import type { Serializer } from '../serialization/serializer.ts';

/** A body longer than this is sent in chunks, so that no list is one giant write. */
const chunkBytes = 64 * 1024;

/** What a handler answers; the server adds what every response has. */
type Headers = Readonly<Record<string, string>>;

/** Any API value: `kind` and `apiVersion` are in it, or the media type is JSON. */
export function valueResponse(
  status: number,
  value: object,
  serializer: Serializer = json,
  headers: Headers = {},
): HttpResponse {
  return {
    status,
    headers: { 'content-type': serializer.contentType, ...headers },
    body: serializer.encode(value as JsonMap),
  };
}

export function textResponse(status: number, text: string, headers: Headers = {}): HttpResponse {
  return {
    status,
    headers: { 'content-type': 'text/plain; charset=utf-8', ...headers },
    body: encodeUtf8(text),
  };
}

/** The response with a Warning header for each sentence. */
export function withWarnings(response: HttpResponse, sentences: ReadonlySet<string>): HttpResponse {
  if (sentences.size === 0) return response;
  const text = shortened([...sentences])
    .map((one) => `299 - ${JSON.stringify(one)}`)
    .join(', ');
  // A header holds bytes, and no controls: JSON has escaped all but this one.
  const warning = byteStringOf(encodeUtf8(text.replaceAll('\x7f', '\\u007f')));
  return { ...response, headers: { ...response.headers, warning } };
}

/** The real server's bounds, in characters: clients refuse a head that is too long. */
const warningsLengthMax = 4096;
const shortenedLength = 256;

/** When they are too long together each is cut, and those beyond the bound are left out. */
function shortened(sentences: readonly string[]): readonly string[] {
  if (sentences.join('').length <= warningsLengthMax) return sentences;
  const kept: string[] = [];
  for (const sentence of sentences) {
    if (kept.join('').length >= warningsLengthMax) break;
    kept.push(sentence.slice(0, shortenedLength));
  }
  return kept;
}

export function errorResponse(error: ApiError, serializer: Serializer): HttpResponse {
  return statusResponse(error.status, serializer);
}

export function statusResponse(status: Status, serializer: Serializer): HttpResponse {
  const retryAfter = status.details?.retryAfterSeconds;
  const headers: Headers = retryAfter === undefined ? {} : { 'retry-after': String(retryAfter) };
  return valueResponse(status.code, status, serializer, headers);
}

/** An answer of many pieces: at once when it is short, in chunks when it is long. */
export function piecesResponse(contentType: string, pieces: readonly Uint8Array[]): HttpResponse {
  let length = 0;
  for (const piece of pieces) length += piece.length;
  const headers = { 'content-type': contentType };
  if (length <= chunkBytes) return { status: 200, headers, body: concatBytes(pieces) };
  // With its length said a body needs no frames around its chunks.
  return { status: 200, headers: { ...headers, 'content-length': String(length) }, body: chunksOf(pieces) };
}

async function* chunksOf(pieces: readonly Uint8Array[]): AsyncGenerator<Uint8Array, void> {
  let chunk: Uint8Array[] = [];
  let length = 0;
  for (const [index, piece] of pieces.entries()) {
    chunk.push(piece);
    length += piece.length;
    if (length < chunkBytes && !isLong(piece) && !isLong(pieces[index + 1])) continue;
    yield concatBytes(chunk);
    chunk = [];
    length = 0;
  }
  if (chunk.length > 0) yield concatBytes(chunk);
}

/** Such a piece is a chunk by itself: it is not copied, and what was made of it for an earlier answer can be found again. */
function isLong(piece: Uint8Array | undefined): boolean {
  return piece !== undefined && piece.length >= chunkBytes / 4;
}
