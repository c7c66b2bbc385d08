/** A bounded load of the most expensive requests that an ordinary tenant may send to a server on a test host. */

import { connect, type ClientHttp2Session, type OutgoingHttpHeaders } from 'node:http2';

import { longestLivezWait } from './livez-probe.ts';

export interface TenantOptions {
  /** The loopback port that `TestHost.forwardPort` returned for the API server. */
  readonly port: number;
  /** The cluster's CA in PEM format. */
  readonly ca: string;
  readonly namespace: string;
  /** The token of a service account that has the role `edit` in the namespace. */
  readonly token: string;
}

/** The number of responses with each HTTP status. 0 stands for a request that got no response. */
export type StatusCounts = Record<number, number>;

const largeObjects = 14;
const largeData = { blob: 'x'.repeat(1_000_000) };
const streamsPerConnection = 100;
const requestMillisMax = 60_000;

export class TenantLoad {
  readonly #options: TenantOptions;
  readonly #configMaps: string;
  readonly #session: ClientHttp2Session;
  #unread: ClientHttp2Session[] = [];
  #rewrites = 0;
  /** The bodies are built in advance, so that building them does not delay the probe of /livez. */
  readonly #largeRequests: readonly (readonly [method: string, path: string, body: string, type?: string])[];

  constructor(options: TenantOptions) {
    this.#options = options;
    this.#configMaps = `/api/v1/namespaces/${options.namespace}/configmaps`;
    this.#session = this.#connect();
    const keys = Array.from({ length: 250_000 }, (_, i) => `k${i.toString(36)}`);
    const mapOf = (count: number): string =>
      JSON.stringify(Object.fromEntries(keys.slice(0, count).map((key) => [key, ''])));
    const map = mapOf(keys.length);
    const lines = keys.slice(0, 45_000).map((key) => `  ${key}: v\n`);
    const yaml = `apiVersion: v1\nkind: ConfigMap\nmetadata: {name: wide}\ndata:\n${lines.join('')}`;
    const patchType = 'application/strategic-merge-patch+json';
    this.#largeRequests = [
      ['POST', '/apis/authentication.k8s.io/v1/selfsubjectreviews', `{"metadata":{"labels":${map}}}`],
      ['PATCH', `${this.#configMaps}/empty?dryRun=All`, `{"data":${map}}`, patchType],
      ['POST', `${this.#configMaps}?dryRun=All`, yaml, 'application/yaml'],
      ['POST', `${this.#configMaps}?dryRun=All`, `{"metadata":{"name":"wide"},"data":${mapOf(19_000)}}`],
    ];
  }

  /** Creates the ConfigMaps that the other methods use: 14 of 1 MB and an empty one. */
  async fill(): Promise<StatusCounts> {
    const create = (name: string, data: object): Promise<number> =>
      this.#call('POST', this.#configMaps, JSON.stringify({ metadata: { name }, data }));
    const statuses = [await create('empty', {})];
    for (let i = 0; i < largeObjects; i++) statuses.push(await create(`large-${i}`, largeData));
    return countsOf(statuses);
  }

  /** Starts `count` watches or lists of the ConfigMaps, and reads none. They stay open until `closeUnread`. */
  async openUnread(verb: 'watch' | 'list', count: number): Promise<StatusCounts> {
    const path = verb === 'watch' ? `${this.#configMaps}?watch=1` : this.#configMaps;
    const statuses: number[] = [];
    for (let i = 0; i < count; i++) {
      if (i % streamsPerConnection === 0) this.#unread.push(this.#connect());
      statuses.push(await this.#send(this.#unread.at(-1)!, { ':path': path }, { isRead: false }));
    }
    return countsOf(statuses);
  }

  closeUnread(): void {
    for (const session of this.#unread) session.destroy();
    this.#unread = [];
  }

  /** Changes a label of one 1 MB ConfigMap `count` times, or until `millisMax` have passed. */
  async rewrite(count: number, millisMax = Infinity): Promise<StatusCounts> {
    const until = performance.now() + millisMax;
    const headers = {
      ':method': 'PATCH',
      ':path': `${this.#configMaps}/large-0`,
      'content-type': 'application/merge-patch+json',
      accept: 'application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1',
    };
    const statuses: number[] = [];
    while (statuses.length < count && performance.now() < until) {
      const body = JSON.stringify({ metadata: { labels: { rewrite: String(++this.#rewrites) } } });
      statuses.push(await this.#send(this.#session, headers, { body }));
    }
    return countsOf(statuses);
  }

  /**
   * Sends a review and a patch with 250,000 keys, YAML with 45,000, and a valid ConfigMap with 19,000. Each is
   * sent twice at once, and none is stored.
   */
  async sendLargeRequests(): Promise<StatusCounts> {
    const statuses: number[] = [];
    for (const request of this.#largeRequests)
      statuses.push(...(await Promise.all([this.#call(...request), this.#call(...request)])));
    return countsOf(statuses);
  }

  /** Returns the tenant's longest wait for /livez in milliseconds while `work` runs. */
  longestLivezWait(work: () => Promise<unknown>): Promise<number> {
    return longestLivezWait(this.#options, work);
  }

  close(): void {
    this.closeUnread();
    this.#session.destroy();
  }

  #connect(): ClientHttp2Session {
    const { port, ca } = this.#options;
    // A failed connection shows as status 0 of its requests. The client must not end unread streams by itself.
    return connect(`https://127.0.0.1:${port}`, { ca, maxSessionMemory: 100 }).on('error', () => {});
  }

  #call(method: string, path: string, body: string, type = 'application/json'): Promise<number> {
    return this.#send(this.#session, { ':method': method, ':path': path, 'content-type': type }, { body });
  }

  /** Resolves with the status once the response's head has arrived. */
  #send(
    session: ClientHttp2Session,
    headers: OutgoingHttpHeaders,
    { body, isRead = true }: { readonly body?: string; readonly isRead?: boolean },
  ): Promise<number> {
    if (session.closed || session.destroyed) return Promise.resolve(0);
    const stream = session.request({ ...headers, authorization: `Bearer ${this.#options.token}` });
    const deadline = setTimeout(() => stream.destroy(), requestMillisMax);
    if (body !== undefined) stream.end(body);
    if (isRead) stream.resume();
    return new Promise<number>((resolve) => {
      stream.on('response', (head) => resolve(Number(head[':status'])));
      stream.on('error', () => resolve(0)).on('close', () => resolve(0));
    }).finally(() => clearTimeout(deadline));
  }
}

function countsOf(statuses: readonly number[]): StatusCounts {
  const counts: StatusCounts = {};
  for (const status of statuses) counts[status] = (counts[status] ?? 0) + 1;
  return counts;
}
