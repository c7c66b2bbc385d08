import { emptyBytes } from '../base/bytes.ts';
import type { Containment } from '../platform/containment.ts';
import { DiskError, NetworkError } from '../platform/errors.ts';
import {
  bodyTooLargeResponse,
  internalErrorResponse,
  requestBodyBytesMax,
  withoutQuery,
} from '../platform/http.ts';
import type { HttpHandler, HttpRequest, HttpResponse, HttpServerRequest } from '../platform/http.ts';
import { errorCode } from './frame.ts';
import type { HeaderBlock } from './header-block.ts';
import { encodeHeaders } from './hpack-encoder.ts';
import type { Http2Stream, StreamOwner } from './http2-stream.ts';
import { bodyDroppedResponse } from '../platform/unfinished-bodies.ts';
import type { UnfinishedBodies, UnfinishedBody } from '../platform/unfinished-bodies.ts';

/** A server's handler and options for plain HTTP requests. */
export interface HttpService {
  readonly handle: HttpHandler;
  readonly containment: Containment;
  /** See HttpServeOptions. */
  readonly reportsLargeBodies: boolean;
  readonly unfinished: UnfinishedBodies;
}

/** Serves one plain HTTP request on an HTTP/2 stream with an HttpHandler. */
export class HttpExchange implements StreamOwner {
  readonly #stream: Http2Stream;
  readonly #service: HttpService;
  readonly #block: HeaderBlock;
  #body: UnfinishedBody | undefined;
  #bytes = 0;
  #isDone = false;
  #isBodyTooLarge = false;
  #isHeadSent = false;
  #hasDisconnected = false;
  /** Created lazily, because few handlers watch for disconnects. */
  #disconnectController: AbortController | undefined;
  #iterator: AsyncIterator<Uint8Array> | undefined;
  #wake: (() => void) | undefined;
  #hasEnded = false;
  #onEnded: (() => void) | undefined;

  constructor(stream: Http2Stream, service: HttpService, block: HeaderBlock, endStream: boolean) {
    this.#stream = stream;
    this.#service = service;
    this.#block = block;
    if (endStream) void this.#respond();
  }

  headers(_block: HeaderBlock, endStream: boolean): void {
    if (endStream && !this.#isDone && !this.#isBodyTooLarge) void this.#respond();
  }

  data(bytes: Uint8Array, endStream: boolean): void {
    if (this.#isDone || this.#isBodyTooLarge) return;
    if (this.#bytes + bytes.length > requestBodyBytesMax) {
      this.#isBodyTooLarge = true;
      this.#body?.take();
      void this.#respond();
      return;
    }
    this.#bytes += bytes.length;
    this.#body ??= this.#service.unfinished.open(this.#stream.connection.transport.remoteHost, () => {
      this.#sendWhole(bodyDroppedResponse, bodyDroppedResponse.body);
      this.#isDone = true;
      this.#stream.stopReceiving();
    });
    this.#body.append(bytes);
    if (endStream && !this.#isDone) void this.#respond();
  }

  aborted(): void {
    this.#abandon();
    this.#hasDisconnected = true;
    this.#disconnectController?.abort();
    this.#wake?.();
    void this.#iterator?.return?.();
    this.finished();
  }

  finished(): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.#onEnded?.();
  }

  drained(): void {
    this.#wake?.();
  }

  /** Returns a signal that aborts if the client disconnects before the response is complete. */
  #disconnectSignal(): AbortSignal {
    if (this.#disconnectController === undefined) {
      this.#disconnectController = new AbortController();
      if (this.#hasDisconnected) this.#disconnectController.abort();
    }
    return this.#disconnectController.signal;
  }

  #abandon(): void {
    this.#isDone = true;
    this.#body?.take();
  }

  async #respond(): Promise<void> {
    const { handle, containment, reportsLargeBodies } = this.#service;
    try {
      const isRejected = this.#isBodyTooLarge && !reportsLargeBodies;
      const response = isRejected ? bodyTooLargeResponse : await handle(this.#request());
      if (response.body instanceof Uint8Array) this.#sendWhole(response, response.body);
      else await this.#sendBody(response, response.body);
    } catch (error) {
      const fields = {
        method: this.#block.get(':method'),
        path: withoutQuery(this.#block.get(':path') ?? ''),
      };
      containment.contain(this.#isHeadSent ? 'watch' : 'request', error, fields);
      if (this.#isHeadSent) this.#stream.reset(errorCode.internalError);
      else this.#sendWhole(internalErrorResponse, internalErrorResponse.body);
      await this.#iterator?.return?.();
    }
  }

  #request(): HttpServerRequest {
    const { headers, repeated } = headersOf(this.#block);
    const body = this.#body?.take() ?? emptyBytes;
    const { identity, remoteHost } = this.#stream.connection.transport;
    return {
      method: this.#block.get(':method') ?? 'GET',
      path: this.#block.get(':path') ?? '/',
      headers,
      repeated,
      body,
      remoteHost,
      disconnectSignal: () => this.#disconnectSignal(),
      transfer: () => ({
        abort: () => this.#stream.evict(),
        whenEnded: (ended) => {
          if (this.#hasEnded) ended();
          else this.#onEnded = ended;
        },
      }),
      identity,
      ...(this.#isBodyTooLarge && { isBodyTooLarge: true }),
    };
  }

  #sendWhole(response: HttpResponse, body: Uint8Array): void {
    if (this.#isDone) return;
    this.#writeHead(response, body.length);
    this.#stream.sendData(emptyBytes, body, true);
    if (this.#isBodyTooLarge) this.#stream.stopReceiving();
  }

  async #sendBody(response: HttpResponse, body: AsyncIterable<Uint8Array>): Promise<void> {
    const iterator = body[Symbol.asyncIterator]();
    if (this.#isDone) {
      await iterator.return?.();
      return;
    }
    this.#iterator = iterator;
    this.#writeHead(response);
    for (;;) {
      let next: IteratorResult<Uint8Array>;
      try {
        next = await iterator.next();
      } catch (error) {
        if (!(error instanceof NetworkError || error instanceof DiskError)) throw error;
        // The body's source failed, so reset the client's stream too.
        this.#stream.reset(errorCode.internalError);
        return;
      }
      if (this.#isDone) return;
      if (next.done === true) break;
      if (this.#stream.sendData(emptyBytes, next.value, false)) continue;
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
      this.#wake = undefined;
      if (this.#isDone) return;
    }
    this.#iterator = undefined;
    this.#stream.sendData(emptyBytes, emptyBytes, true);
  }

  /** Sends the response headers. `length` is set if the body's size is known. */
  #writeHead({ status, headers, cookies }: Omit<HttpResponse, 'body'>, length?: number): void {
    const fields = [':status', String(status)];
    for (const name in headers) {
      const lower = name.toLowerCase();
      // Connection-specific headers are forbidden in HTTP/2 (RFC 9113 §8.2.2).
      if (lower === 'connection' || lower === 'transfer-encoding') continue;
      if (lower !== 'content-length' || length === undefined) fields.push(lower, headers[name]!);
    }
    if (cookies !== undefined) for (const cookie of cookies) fields.push('set-cookie', cookie);
    if (length !== undefined) fields.push('content-length', String(length));
    this.#stream.sendHeaders(encodeHeaders(fields), false);
    this.#isHeadSent = true;
  }
}

/** Collects the headers of a block. Names are untrusted, so `constructor` must work like any other. */
function headersOf({ fields }: HeaderBlock): Required<Pick<HttpRequest, 'headers' | 'repeated'>> {
  const headers: Record<string, string> = {};
  const repeated: Record<string, string[]> = {};
  for (let i = 0; i < fields.length; i += 2) {
    const name = fields[i] === ':authority' ? 'host' : fields[i]!;
    const value = fields[i + 1]!;
    if (name.startsWith(':')) continue;
    if (!Object.hasOwn(headers, name)) {
      headers[name] = value;
      continue;
    }
    if (Object.hasOwn(repeated, name)) repeated[name]!.push(value);
    else repeated[name] = [headers[name]!, value];
    headers[name] += `, ${value}`;
  }
  return { headers, repeated };
}
