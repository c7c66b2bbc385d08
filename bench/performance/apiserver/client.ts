import { connect, constants, type ClientHttp2Session } from 'node:http2';
import { Agent, request, type RequestOptions } from 'node:https';

import { concatBytes } from '../../../src/base/bytes.ts';

export interface Credentials {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
}

export interface BufferedResponse {
  readonly status: number;
  readonly body: Uint8Array;
}

type Headers = Readonly<Record<string, string>>;

/** The HTTP client that generates load. It buffers whole responses, and streams watches. */
export interface LoadClient {
  request(method: string, path: string, body?: Uint8Array, contentType?: string): Promise<BufferedResponse>;
  /** Sends a GET request with the given headers. */
  read(path: string, headers: Headers): Promise<BufferedResponse>;
  /** Opens a watch and resolves once it is established. `onBytes` receives each chunk. */
  watch(path: string, onBytes: (chunk: Uint8Array) => void): Promise<void>;
  close(): void;
}

const socketsMax = 512;

/** An HTTP/1.1 client, with one connection per request in flight. */
export class Http1Client implements LoadClient {
  readonly #port: number;
  readonly #agent: Agent;

  constructor(port: number, credentials: Credentials) {
    this.#port = port;
    this.#agent = new Agent({ ...credentials, keepAlive: true, maxSockets: socketsMax });
  }

  request(
    method: string,
    path: string,
    body?: Uint8Array,
    contentType = 'application/json',
  ): Promise<BufferedResponse> {
    return this.#exchange(
      method,
      path,
      body === undefined ? {} : { 'content-type': contentType, 'content-length': String(body.length) },
      body,
    );
  }

  read(path: string, headers: Headers): Promise<BufferedResponse> {
    return this.#exchange('GET', path, headers);
  }

  #exchange(method: string, path: string, headers: Headers, body?: Uint8Array): Promise<BufferedResponse> {
    return new Promise((resolve, reject) => {
      const outgoing = request(this.#options(method, path, headers), (response) => {
        const chunks: Uint8Array[] = [];
        response.on('data', (chunk: Uint8Array) => chunks.push(chunk));
        response.on('end', () => resolve({ status: response.statusCode ?? 0, body: concatBytes(chunks) }));
      });
      outgoing.once('error', reject).end(body);
    });
  }

  watch(path: string, onBytes: (chunk: Uint8Array) => void): Promise<void> {
    return new Promise((resolve, reject) => {
      const outgoing = request(this.#options('GET', path, {}), (response) => {
        response.on('data', onBytes).on('error', () => {});
        resolve();
      });
      outgoing.once('error', reject).end();
    });
  }

  close(): void {
    this.#agent.destroy();
  }

  #options(method: string, path: string, headers: RequestOptions['headers']): RequestOptions {
    return {
      host: '127.0.0.1',
      port: this.#port,
      method,
      path,
      headers: { accept: 'application/json', ...headers },
      agent: this.#agent,
    };
  }
}

/** An HTTP/2 client that multiplexes all requests on one connection, like the Kubernetes clients. */
export class Http2Client implements LoadClient {
  readonly #session: ClientHttp2Session;

  constructor(port: number, credentials: Credentials) {
    this.#session = connect(`https://127.0.0.1:${port}`, {
      ...credentials,
      settings: { initialWindowSize: 4 * 1024 * 1024 },
    });
    this.#session.once('connect', () => this.#session.setLocalWindowSize(64 * 1024 * 1024));
  }

  request(
    method: string,
    path: string,
    body?: Uint8Array,
    contentType = 'application/json',
  ): Promise<BufferedResponse> {
    return this.#exchange(method, path, body === undefined ? {} : { 'content-type': contentType }, body);
  }

  read(path: string, headers: Headers): Promise<BufferedResponse> {
    return this.#exchange('GET', path, headers);
  }

  #exchange(method: string, path: string, headers: Headers, body?: Uint8Array): Promise<BufferedResponse> {
    return new Promise((resolve, reject) => {
      const stream = this.#session.request(
        { ':method': method, ':path': path, accept: 'application/json', ...headers },
        { endStream: body === undefined },
      );
      let status = 0;
      const chunks: Uint8Array[] = [];
      stream.once('response', (headers) => (status = Number(headers[constants.HTTP2_HEADER_STATUS])));
      stream.on('data', (chunk: Uint8Array) => chunks.push(chunk));
      stream.once('error', reject).once('end', () => resolve({ status, body: concatBytes(chunks) }));
      if (body !== undefined) stream.end(body);
    });
  }

  watch(path: string, onBytes: (chunk: Uint8Array) => void): Promise<void> {
    return new Promise((resolve, reject) => {
      const stream = this.#session.request({ ':path': path, accept: 'application/json' });
      stream.on('data', onBytes).once('error', reject);
      stream.once('response', () => {
        stream.on('error', () => {});
        resolve();
      });
    });
  }

  close(): void {
    this.#session.destroy();
  }
}
