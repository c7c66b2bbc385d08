import { sha512 } from '@noble/hashes/sha2.js';

import type { JsonMap } from '../../api/formats/json.ts';
import type { HttpRequest, HttpResponse } from '../../platform/http.ts';
import { json } from '../serialization/json.ts';
import { jsonFor } from '../serialization/negotiation.ts';
import type { Serializer } from '../serialization/serializer.ts';

/** A JSON document that is encoded once and sent many times. */
export class Document {
  readonly value: JsonMap;
  #bytes: Uint8Array | undefined;
  #hash: string | undefined;

  constructor(value: JsonMap) {
    this.value = value;
  }

  get bytes(): Uint8Array {
    return (this.#bytes ??= json.encode(this.value));
  }

  /** The SHA-512 of the encoded document, in upper-case hex. */
  get hash(): string {
    return (this.#hash ??= sha512(this.bytes).toHex().toUpperCase());
  }

  /** Responds with the document as JSON, indented if the client requests that. */
  respond(request: HttpRequest, query: URLSearchParams, headers: HttpResponse['headers'] = {}): HttpResponse {
    return this.respondWith(jsonFor(request, query), headers);
  }

  /** Responds with the document in any media type. Protobuf requires it to be an API object. */
  respondWith(serializer: Serializer, headers: HttpResponse['headers'] = {}): HttpResponse {
    return {
      status: 200,
      headers: { 'content-type': serializer.contentType, ...headers },
      body: serializer === json ? this.bytes : serializer.encode(this.value),
    };
  }
}

/** Reports whether the request's If-None-Match header matches `etag`. */
export function matchesEtag({ headers }: HttpRequest, etag: string): boolean {
  return (headers['if-none-match'] ?? '')
    .split(',')
    .some((one) => one.trim().replace(/^W\//, '') === etag || one.trim() === '*');
}

export function notModified(headers: HttpResponse['headers']): HttpResponse {
  return { status: 304, headers, body: new Uint8Array(0) };
}
