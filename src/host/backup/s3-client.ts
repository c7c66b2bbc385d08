/** A client for the few S3 operations that snapshots need. Load it lazily. */

import { createHash } from 'node:crypto';
import { createReadStream, createWriteStream } from 'node:fs';
import { pipeline } from 'node:stream/promises';

import aws4 from 'aws4';
import { XMLBuilder, XMLParser } from 'fast-xml-parser';

import { listOf, mapOf, textOf, type JsonMap } from '../../api/formats/json.ts';
import { decodeUtf8, emptyBytes, readAllBytes } from '../../base/bytes.ts';
import { UserError } from '../../base/user-error.ts';
import { NetworkError } from '../../platform/errors.ts';
import type { Platform } from '../../platform/platform.ts';
import { diskError, systemCode } from '../../platform/os/system-errors.ts';
import type { S3Settings } from './snapshot-settings.ts';

/** A larger file is uploaded in parts of this size, one at a time. S3 allows 10,000 parts of at least 5 MiB. */
const partBytes = 8 * 2 ** 20;
const attemptsMax = 3;
const retryMillis = 500;
const documentBytesMax = 4 * 2 ** 20;
/** A page has up to 1,000 objects. */
const listPagesMax = 100;
const abortUploadMillisMax = 5000;

const xml = new XMLParser({
  parseTagValue: false,
  trimValues: false,
  htmlEntities: true,
  isArray: (name) => name === 'Contents',
});

const remedies: Readonly<Record<string, string>> = {
  InvalidAccessKeyId: 'check --etcd-s3-access-key',
  SignatureDoesNotMatch: 'check --etcd-s3-secret-key',
  NoSuchBucket: 'create the bucket, or correct --etcd-s3-bucket',
  NoSuchKey: '`drydock snapshot list` shows the snapshots',
  AuthorizationHeaderMalformed: 'check --etcd-s3-region',
  PermanentRedirect: 'check --etcd-s3-region and --etcd-s3-endpoint',
  RequestTimeTooSkewed: "correct this host's clock",
};

/** An error response of the service. */
class S3Error extends Error {
  readonly isTransient: boolean;

  constructor(status: number, document: JsonMap) {
    const [code, message] = [
      textOf(mapOf(document['Error'])['Code']),
      textOf(mapOf(document['Error'])['Message']),
    ];
    const remedy = Object.hasOwn(remedies, code) ? `; ${remedies[code]}` : '';
    super(
      code === ''
        ? `unexpected response with status ${status}`
        : `${code}: ${message.replace(/\.$/, '')}${remedy}`,
    );
    this.isTransient = status >= 500 || status === 429 || ['InternalError', 'RequestTimeout'].includes(code);
  }
}

interface S3Request {
  readonly method: 'GET' | 'PUT' | 'POST' | 'DELETE';
  readonly key: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly body?: Uint8Array;
  readonly signal?: AbortSignal | undefined;
}

interface S3Response {
  readonly headers: Readonly<Record<string, string>>;
  readonly chunks: AsyncIterable<Uint8Array>;
}

/** One bucket. All methods reject with a UserError or a DiskError. */
export class S3Client {
  readonly #platform: Platform;
  readonly #settings: S3Settings;
  readonly #signal: AbortSignal | undefined;

  /** `signal` aborts the requests in progress. */
  constructor(platform: Platform, settings: S3Settings, signal?: AbortSignal) {
    this.#platform = platform;
    this.#settings = settings;
    this.#signal = signal;
  }

  urlOf(key: string): string {
    return `s3://${this.#settings.bucket}/${key}`;
  }

  /** Returns the objects directly below `prefix`. */
  list(prefix: string): Promise<readonly { readonly key: string; readonly bytes: number }[]> {
    return this.#described('list', prefix, async () => {
      const objects = [];
      let position = {};
      for (let page = 0; page < listPagesMax; page++) {
        const query = { 'list-type': '2', prefix, delimiter: '/', ...position };
        const { document } = await this.#call({ method: 'GET', key: '', query });
        if (document['ListBucketResult'] === undefined) throw new S3Error(200, document);
        const { Contents, NextContinuationToken } = mapOf(document['ListBucketResult']);
        for (const { Key, Size } of listOf(Contents).map(mapOf))
          objects.push({ key: textOf(Key), bytes: Number(Size) });
        if (textOf(NextContinuationToken) === '') return objects;
        position = { 'continuation-token': textOf(NextContinuationToken) };
      }
      throw new UserError(`${this.urlOf(prefix)} has too many objects: choose another --etcd-s3-folder`);
    });
  }

  delete(key: string): Promise<void> {
    return this.#described('delete', key, async () => void (await this.#call({ method: 'DELETE', key })));
  }

  /** Uploads a file of `bytes`. The service verifies each request's SHA-256, and shows only complete objects. */
  upload(key: string, path: string, bytes: number): Promise<void> {
    return this.#described('upload', key, async () => {
      if (bytes > partBytes) return await this.#uploadParts(key, path);
      for await (const body of partsOf(path)) await this.#call({ method: 'PUT', key, body });
    });
  }

  download(key: string, path: string): Promise<void> {
    const attempt = async (): Promise<void> => {
      const { chunks } = await this.#send({ method: 'GET', key });
      await pipeline(chunks, createWriteStream(path, { mode: 0o600 })).catch((error: unknown) => {
        throw error instanceof NetworkError || systemCode(error) === ''
          ? error
          : diskError(error, 'write', path);
      });
    };
    return this.#described('download', key, () => this.#withRetries(attempt));
  }

  async #uploadParts(key: string, path: string): Promise<void> {
    const { document } = await this.#call({ method: 'POST', key, query: { uploads: '' } });
    const uploadId = textOf(mapOf(document['InitiateMultipartUploadResult'])['UploadId']);
    if (uploadId === '') throw new S3Error(200, document);
    try {
      const parts: { PartNumber: number; ETag: string | undefined }[] = [];
      for await (const body of partsOf(path)) {
        const number = parts.length + 1;
        const query = { partNumber: String(number), uploadId };
        parts.push({
          PartNumber: number,
          ETag: (await this.#call({ method: 'PUT', key, query, body })).headers['etag'],
        });
      }
      const body = Buffer.from(new XMLBuilder().build({ CompleteMultipartUpload: { Part: parts } }));
      await this.#call({ method: 'POST', key, query: { uploadId }, body });
    } catch (error) {
      // The parts of an incomplete upload take up space until it is aborted. The first error is the one to report.
      const signal = AbortSignal.timeout(abortUploadMillisMax);
      await this.#call({ method: 'DELETE', key, query: { uploadId }, signal }).catch(() => {});
      throw error;
    }
  }

  /** Sends a request whose response is empty or an XML document. */
  #call(
    request: S3Request,
  ): Promise<{ readonly headers: S3Response['headers']; readonly document: JsonMap }> {
    return this.#withRetries(async () => {
      const { headers, chunks } = await this.#send(request);
      const document = await readDocument(chunks);
      // The completion of an upload can fail after its status was sent.
      if (document['Error'] !== undefined) throw new S3Error(200, document);
      return { headers, document };
    });
  }

  /** @throws NetworkError, or S3Error unless the status is a success */
  async #send({
    method,
    key,
    query = {},
    body = emptyBytes,
    signal = this.#signal,
  }: S3Request): Promise<S3Response> {
    const {
      endpoint,
      bucket,
      isPathStyle,
      region,
      credentials,
      ca,
      skipsVerification,
      proxy,
      timeoutMillis,
    } = this.#settings;
    const url = new URL(endpoint);
    if (!isPathStyle) url.hostname = `${bucket}.${url.hostname}`;
    const segments = [...(isPathStyle ? [bucket] : []), ...key.split('/')];
    const parameters = Object.entries(query).map(([name, value]) => `${name}=${encodeURIComponent(value)}`);
    const unsigned = {
      service: 's3',
      region,
      method,
      host: url.host,
      path: `/${segments.map(encodeURIComponent).join('/')}${parameters.length > 0 ? `?${parameters.join('&')}` : ''}`,
      headers: {
        'X-Amz-Content-Sha256': createHash('sha256').update(body).digest('hex'),
        // Buckets with Object Lock require this checksum.
        ...(body.length > 0 && { 'Content-MD5': createHash('md5').update(body).digest('base64') }),
      },
    };
    const signed = aws4.sign(unsigned, credentials);
    const headers = Object.fromEntries(
      Object.entries(signed.headers ?? {}).map(([name, value]) => [name.toLowerCase(), String(value)]),
    );
    const isTls = url.protocol === 'https:';
    const host = url.hostname.replaceAll(/^\[|\]$/g, '');
    const stalled = new AbortController();
    const response = await this.#platform.network.http.request(
      { host, port: Number(url.port || (isTls ? 443 : 80)) },
      { method, path: signed.path ?? unsigned.path, headers, body },
      {
        tls: isTls ? { ca, trustsSystem: true, serverName: host, isUnchecked: skipsVerification } : 'none',
        ...(proxy !== 'none' && { proxy: proxy ?? 'environment' }),
        timeoutMillis,
        signal: signal === undefined ? stalled.signal : AbortSignal.any([signal, stalled.signal]),
      },
    );
    const chunks = withIdleTimeout(response.body, timeoutMillis, stalled);
    if (response.status >= 300) throw new S3Error(response.status, await readDocument(chunks));
    return { headers: response.headers, chunks };
  }

  async #withRetries<T>(attempt: () => Promise<T>): Promise<T> {
    for (let attempts = 1; ; attempts++) {
      try {
        return await attempt();
      } catch (error) {
        const isTransient =
          error instanceof S3Error
            ? error.isTransient
            : error instanceof NetworkError && error.code !== 'EUNTRUSTED';
        if (!isTransient || attempts === attemptsMax || this.#signal?.aborted === true) throw error;
        await this.#platform.clock.sleep(retryMillis * attempts, this.#signal);
      }
    }
  }

  async #described<T>(action: string, key: string, run: () => Promise<T>): Promise<T> {
    try {
      return await run();
    } catch (error) {
      if (!(error instanceof S3Error || error instanceof NetworkError)) throw error;
      const isUntrusted = error instanceof NetworkError && error.code === 'EUNTRUSTED';
      const remedy = isUntrusted
        ? '; specify its CA with --etcd-s3-endpoint-ca, or --etcd-s3-insecure for plain HTTP'
        : '';
      throw new UserError(
        `failed to ${action} ${this.urlOf(key)} at ${this.#settings.endpoint}: ${error.message}${remedy}`,
        {
          cause: error,
        },
      );
    }
  }
}

async function* partsOf(path: string): AsyncGenerator<Uint8Array> {
  try {
    // A read from a regular file is short only at its end.
    yield* createReadStream(path, { highWaterMark: partBytes });
  } catch (error) {
    throw diskError(error, 'read', path);
  }
}

/** Aborts `stalled` if no chunk arrives for `millis`. @throws NetworkError */
async function* withIdleTimeout(
  body: Uint8Array | AsyncIterable<Uint8Array>,
  millis: number,
  stalled: AbortController,
): AsyncGenerator<Uint8Array> {
  using timer = setTimeout(() => stalled.abort(), millis);
  try {
    for await (const chunk of body instanceof Uint8Array ? [body] : body) {
      yield chunk;
      timer.refresh();
    }
  } catch (error) {
    throw stalled.signal.aborted ? new NetworkError('ETIMEDOUT', `no data received for ${millis} ms`) : error;
  }
}

/** Returns an empty document for a body that is not XML, such as the error page of a proxy. */
async function readDocument(chunks: AsyncIterable<Uint8Array>): Promise<JsonMap> {
  const text = decodeUtf8(await readAllBytes(chunks, documentBytesMax));
  try {
    return mapOf(xml.parse(text));
  } catch {
    return {};
  }
}
