import { inject } from 'vitest';

import type { AdmissionOptions } from '../../src/apiserver/admission/admission.ts';
import { simulatedKeyRing } from '../../sim/engine/core/simulated-key-ring.ts';
import { ApiServer } from '../../src/apiserver/api-server.ts';
import type { ApiServerOptions } from '../../src/apiserver/api-server.ts';
import type { AuditOptions } from '../../src/apiserver/audit/audit.ts';
import type { StorageMediaType } from '../../src/apiserver/storage/stored-value.ts';
import type { HttpResponse, HttpServerRequest } from '../../src/platform/http.ts';
import type { Identity } from '../../src/platform/network.ts';
import { StoreClient } from './store-client.ts';
import type { TestPlatform } from './test-platform.ts';
import { settle, testPlatform } from './test-platform.ts';

export type Json = Record<string, any>; // oxlint-disable-line typescript/no-explicit-any

export interface TestResponse {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly text: string;
  readonly json: Json;
}

/** Disables ServiceAccount admission, because no controller creates the default service accounts here. */
export const testAdmission: AdmissionOptions = { enable: ['NodeRestriction'], disable: ['ServiceAccount'] };

export const admin: Identity = { user: 'admin', groups: ['system:masters'] };

export interface CallOptions {
  readonly headers?: Readonly<Record<string, string>>;
  readonly identity?: Identity | null;
  readonly raw?: Uint8Array;
}

/** An API server on an in-memory store, with helpers to send it HTTP requests. */
export class Harness {
  readonly etcd: StoreClient;
  readonly platform: TestPlatform;
  readonly server: ApiServer;

  constructor(
    options: {
      etcd?: StoreClient;
      platform?: TestPlatform;
      serviceCidrs?: readonly string[];
      admission?: AdmissionOptions;
      announces?: boolean;
      audit?: AuditOptions;
      storageMediaType?: StorageMediaType;
      more?: Partial<ApiServerOptions>;
    } = {},
  ) {
    this.etcd = options.etcd ?? new StoreClient();
    this.platform = options.platform ?? testPlatform();
    this.server = new ApiServer(this.platform, {
      etcd: this.etcd,
      listen: { host: '127.0.0.1', port: 6443 },
      advertise: { host: '127.0.0.1', port: 6443 },
      tls: 'mutual',
      serviceAccounts: { keys: simulatedKeyRing, issuers: ['https://kubernetes.default.svc'] },
      serviceCidrs: options.serviceCidrs ?? ['10.96.0.0/16'],
      admission: options.admission ?? testAdmission,
      announces: options.announces ?? false,
      ...(options.audit !== undefined && { audit: options.audit }),
      ...(options.storageMediaType !== undefined && { storageMediaType: options.storageMediaType }),
      ...options.more,
    });
  }

  /** In a unit test, the server starts on a bootstrapped store. For a first start, pass an empty `etcd`. */
  static async start(options: ConstructorParameters<typeof Harness>[0] = {}): Promise<Harness> {
    const { etcd, serviceCidrs, storageMediaType, more } = options;
    const hasDefaultStore = (etcd ?? serviceCidrs ?? storageMediaType ?? more) === undefined;
    const reuses = hasDefaultStore && inject('reusesBootstrap') === true;
    const harness = new Harness(reuses ? { ...options, etcd: await bootstrappedStore() } : options);
    await harness.server.start();
    await settle();
    return harness;
  }

  async respond(
    method: string,
    path: string,
    body?: unknown,
    options: CallOptions = {},
  ): Promise<HttpResponse> {
    const identity = options.identity === undefined ? admin : options.identity;
    const request: HttpServerRequest = {
      method,
      path,
      headers: options.headers ?? {},
      body:
        options.raw ??
        (body === undefined ? new Uint8Array(0) : new TextEncoder().encode(JSON.stringify(body))),
      remoteHost: '127.0.0.1',
      ...(identity !== null && { identity }),
    };
    return this.server.handle(request);
  }

  async call(method: string, path: string, body?: unknown, options: CallOptions = {}): Promise<TestResponse> {
    const response = await this.respond(method, path, body, options);
    const text = await readText(response.body);
    const isJson = response.headers['content-type']?.startsWith('application/json') === true && text !== '';
    return {
      status: response.status,
      headers: response.headers,
      text,
      json: isJson ? (JSON.parse(text) as Json) : {},
    };
  }

  async get(path: string, headers: Readonly<Record<string, string>> = {}): Promise<TestResponse> {
    return this.call('GET', path, undefined, { headers });
  }

  /** Sends a request and returns the response's JSON. Throws unless it succeeds. */
  async must(method: string, path: string, body?: unknown, options: CallOptions = {}): Promise<Json> {
    const response = await this.call(method, path, body, options);
    if (response.status >= 300) throw new Error(`${method} ${path}: ${response.status} ${response.text}`);
    return response.json;
  }

  patch(path: string, body: unknown, type = 'merge-patch'): Promise<TestResponse> {
    return this.call('PATCH', path, body, { headers: { 'content-type': `application/${type}+json` } });
  }

  async watch(path: string, headers: Readonly<Record<string, string>> = {}): Promise<WatchClient> {
    const response = await this.respond('GET', path, undefined, { headers });
    if (response.status !== 200)
      throw new Error(`watch: ${response.status} ${await readText(response.body)}`);
    return new WatchClient(response.body as AsyncIterable<Uint8Array>);
  }
}

let bootstrapRecords: ReturnType<StoreClient['range']> | undefined;

/**
 * Returns a new store with the objects that a server creates at its first start. Creating them takes two thirds
 * of a start, so only one server in each worker does.
 */
async function bootstrappedStore(): Promise<StoreClient> {
  // Its seed is not that of a test's platform, so that the test does not generate the same UIDs.
  bootstrapRecords ??= Harness.start({ etcd: new StoreClient(), platform: testPlatform(0xb007) }).then(
    ({ etcd }) => etcd.range({ key: '\0', rangeEnd: '\0' }),
  );
  const etcd = new StoreClient();
  for (const { key, value } of (await bootstrapRecords).kvs) etcd.store.put({ key, value });
  return etcd;
}

export interface SeenEvent {
  readonly type: string;
  readonly object: Json;
}

/** Collects the events of a watch. */
export class WatchClient {
  readonly events: SeenEvent[] = [];
  ended = false;
  readonly #iterator: AsyncIterator<Uint8Array>;
  #text = '';

  constructor(body: AsyncIterable<Uint8Array>, options: { readonly paused?: boolean } = {}) {
    this.#iterator = body[Symbol.asyncIterator]();
    if (options.paused !== true) void this.read();
  }

  async read(): Promise<void> {
    for (;;) {
      const step = await this.#iterator.next();
      if (step.done === true) break;
      this.#text += new TextDecoder().decode(step.value);
      const lines = this.#text.split('\n');
      this.#text = lines.pop()!;
      for (const line of lines) this.events.push(JSON.parse(line) as SeenEvent);
    }
    this.ended = true;
  }

  async close(): Promise<void> {
    await this.#iterator.return?.();
  }

  /** Returns `TYPE name` for each event. */
  summary(): string[] {
    return this.events.map(({ type, object }) =>
      `${type} ${String(object['metadata']?.name ?? object['code'] ?? '')}`.trim(),
    );
  }
}

export async function readText(body: HttpResponse['body']): Promise<string> {
  if (body instanceof Uint8Array) return new TextDecoder().decode(body);
  const parts: Uint8Array[] = [];
  for await (const part of body) parts.push(part);
  return new TextDecoder().decode(Buffer.concat(parts));
}

export const pods = '/api/v1/namespaces/default/pods';
export const configMaps = '/api/v1/namespaces/default/configmaps';

export function pod(name: string, extra: Json = {}): Json {
  const { spec, ...metadata } = extra;
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name, ...metadata },
    spec: { containers: [{ name: 'c', image: 'busybox' }], ...spec },
  };
}

export function configMap(name: string, data: Json = {}, metadata: Json = {}): Json {
  return { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name, ...metadata }, data };
}
