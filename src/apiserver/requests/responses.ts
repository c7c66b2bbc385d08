import type { JsonMap } from '../../api/formats/json.ts';
import type { ApiError, Status } from '../../api/meta/status.ts';
import { concatBytes, encodeUtf8 } from '../../base/bytes.ts';
import { defineLimit } from '../../base/limits.ts';
import { byteStringOf } from '../../base/protobuf.ts';
import type { HttpResponse } from '../../platform/http.ts';
import { json } from '../serialization/json.ts';
import type { Serializer } from '../serialization/serializer.ts';
import type { ApiResponse, MemoryHolder } from './held-memory.ts';

/** Longer bodies are sent in chunks, so that a list is never one huge write. */
const chunkBytes = defineLimit('apiserver.response-chunk-bytes', 64 * 1024, [256, 8192]);

/** A handler's own headers. The handler chain adds the common ones. */
type Headers = Readonly<Record<string, string>>;

/**
 * Encodes a value as a response. Unless the serializer is JSON, the value must have `kind` and `apiVersion`.
 */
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

/** Adds the warnings to the response's Warning header. */
export function withWarnings(response: HttpResponse, warnings: ReadonlySet<string>): HttpResponse {
  if (warnings.size === 0) return response;
  const text = truncateWarnings([...warnings])
    .map((one) => `299 - ${JSON.stringify(one)}`)
    .join(', ');
  // A header value must not contain control characters. JSON has escaped all of them except DEL.
  const warning = byteStringOf(encodeUtf8(text.replaceAll('\x7f', '\\u007f')));
  return { ...response, headers: { ...response.headers, warning } };
}

/** kube-apiserver's limits, in characters. Clients reject response headers that are too long. */
const warningsLengthMax = 4096;
const truncatedLength = 256;

/** If the warnings exceed the total limit, truncates each one and drops those that still do not fit. */
function truncateWarnings(warnings: readonly string[]): readonly string[] {
  if (warnings.join('').length <= warningsLengthMax) return warnings;
  const kept: string[] = [];
  for (const warning of warnings) {
    if (kept.join('').length >= warningsLengthMax) break;
    kept.push(warning.slice(0, truncatedLength));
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

/** Builds a response from encoded pieces. A short body is sent at once and a long one in chunks. */
export function piecesResponse(contentType: string, pieces: readonly Uint8Array[]): ApiResponse {
  let length = 0;
  for (const piece of pieces) length += piece.length;
  const headers = { 'content-type': contentType };
  if (length <= chunkBytes.value) return { status: 200, headers, body: concatBytes(pieces) };
  // With a Content-Length, the body needs no chunked transfer encoding.
  return {
    status: 200,
    headers: { ...headers, 'content-length': String(length) },
    body: chunksOf(pieces),
    contents: { chargeTo: (holder) => holdPieces(holder, pieces) },
  };
}

/** Long pieces are held one by one, because lists share them. */
function holdPieces(holder: MemoryHolder, pieces: readonly Uint8Array[]): void {
  let byteLength = 0;
  for (const piece of pieces) {
    if (isLong(piece)) holder.hold(piece.buffer);
    else byteLength += piece.length;
  }
  holder.hold({ byteLength });
}

async function* chunksOf(pieces: readonly Uint8Array[]): AsyncGenerator<Uint8Array, void> {
  let chunk: Uint8Array[] = [];
  let length = 0;
  for (const [index, piece] of pieces.entries()) {
    chunk.push(piece);
    length += piece.length;
    if (length < chunkBytes.value && !isLong(piece) && !isLong(pieces[index + 1])) continue;
    yield concatBytes(chunk);
    chunk = [];
    length = 0;
  }
  if (chunk.length > 0) yield concatBytes(chunk);
}

/**
 * A long piece is a chunk of its own. It is then not copied, and anything cached for it from an earlier
 * response can be reused.
 */
function isLong(piece: Uint8Array | undefined): boolean {
  return piece !== undefined && piece.length >= chunkBytes.value / 4;
}
