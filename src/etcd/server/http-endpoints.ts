import { emptyBytes, encodeUtf8 } from '../../base/bytes.ts';
import type { GrpcMethods } from '../../grpc/service.ts';
import type { HttpHandler, HttpResponse, HttpServerRequest } from '../../platform/http.ts';
import type { UnreadResponses } from '../../grpc/unread-responses.ts';
import { Gateway } from './gateway.ts';
import { HealthChecks } from './health-checks.ts';
import type { EtcdServer } from '../member/etcd-server.ts';
import type { Metrics } from '../../base/metrics.ts';

const textType = 'text/plain; charset=utf-8';
const noSniff = { 'x-content-type-options': 'nosniff' };
/** The gateway authenticates only by token, so it rejects a client that seems to rely on its certificate. */
const commonNameRejection = text(
  400,
  'CommonName of client sending a request against gateway will be ignored and not used as expected\n',
  noSniff,
);
/** The gateway's path prefix in older etcd releases. */
const betaPrefix = '/v3beta/';
const notFound = text(404, '404 page not found\n', noSniff);

/**
 * Serves a member's HTTP endpoints with the same bodies as etcd: `/health`, `/livez`, `/readyz`, `/version`,
 * `/metrics`, and the JSON gateway under `/v3/`.
 */
export class HttpEndpoints {
  readonly #member: EtcdServer;
  readonly #metrics: Metrics;
  readonly #checks: HealthChecks;
  readonly #gateway: Gateway | undefined;
  readonly #byCertificate: boolean;

  /**
   * @param byCertificate whether certificates identify clients (`--client-cert-auth`)
   * @param withGateway whether to serve the JSON gateway
   */
  constructor(
    member: EtcdServer,
    methods: GrpcMethods,
    metrics: Metrics,
    byCertificate: boolean,
    withGateway = true,
    unread?: UnreadResponses,
  ) {
    this.#member = member;
    this.#metrics = metrics;
    this.#checks = new HealthChecks(member, metrics);
    const { clock, containment } = member.platform;
    this.#gateway = withGateway ? new Gateway(methods, clock, containment, unread) : undefined;
    this.#byCertificate = byCertificate;
  }

  /** Handles all endpoints. */
  readonly handle: HttpHandler = async (original) => {
    const request = original.path.startsWith(betaPrefix)
      ? { ...original, path: `/v3/${original.path.slice(betaPrefix.length)}` }
      : original;
    if (this.#gateway !== undefined && /^\/v3(?:\?|$)/.test(request.path)) return redirect(request);
    if (this.#gateway !== undefined && request.path.startsWith('/v3/')) {
      const hasCommonName = (request.identity?.user ?? '') !== '';
      if (hasCommonName && this.#byCertificate && this.#member.auth.enabled) return commonNameRejection;
      return this.#gateway.handle(request);
    }
    if (splitPath(request).path === '/version') return rejectUnlessGet(request) ?? this.#version();
    return this.handleMetrics(request);
  };

  /** Handles only metrics and health checks, for the addresses of `--listen-metrics-urls`. */
  readonly handleMetrics: HttpHandler = async (request) => {
    const { path, query } = splitPath(request);
    if (path === '/metrics') {
      return {
        status: 200,
        headers: { 'content-type': 'text/plain; version=0.0.4; charset=utf-8' },
        body: encodeUtf8(this.#metrics.text()),
      };
    }
    if (path === '/health') return rejectUnlessGet(request) ?? (await this.#health(query));
    const [, kind, ...rest] = path.split('/');
    if ((kind === 'livez' || kind === 'readyz') && rest.length <= 1) {
      const names = this.#checks.names(kind, rest[0]);
      if (names === undefined) return notFound;
      return rejectUnlessGet(request) ?? (await this.#check(names, query));
    }
    return notFound;
  };

  #version(): HttpResponse {
    const cluster = this.#member.clusterVersion ?? 'not_decided';
    const storage = cluster === 'not_decided' ? 'unknown' : cluster;
    return {
      status: 200,
      headers: { 'content-type': 'application/json' },
      body: encodeUtf8(JSON.stringify({ etcdserver: this.#member.release, etcdcluster: cluster, storage })),
    };
  }

  async #health(query: Query): Promise<HttpResponse> {
    const serializable = query.get('serializable')?.[0] === 'true';
    const reason = await this.#checks.health(query.get('exclude') ?? [], serializable);
    if (reason === undefined) return text(200, JSON.stringify({ health: 'true', reason: '' }));
    return text(503, `${JSON.stringify({ health: 'false', reason })}\n`, noSniff);
  }

  async #check(names: readonly string[], query: Query): Promise<HttpResponse> {
    const excluded = query.get('exclude') ?? [];
    const results = await this.#checks.run(names.filter((name) => !excluded.includes(name)));
    const lines = results
      .map(({ name, failure }) =>
        failure === undefined ? `[+]${name} ok\n` : `[-]${name} failed: ${failure}\n`,
      )
      .join('');
    if (results.some(({ failure }) => failure !== undefined)) return text(503, `${lines}\n`, noSniff);
    return text(200, query.has('verbose') ? `${lines}ok\n` : 'ok\n', noSniff);
  }
}

type Query = ReadonlyMap<string, readonly string[]>;

function splitPath(request: HttpServerRequest): { readonly path: string; readonly query: Query } {
  const mark = request.path.indexOf('?');
  if (mark < 0) return { path: request.path, query: new Map() };
  const query = new Map<string, string[]>();
  for (const [name, value] of new URLSearchParams(request.path.slice(mark + 1))) {
    query.getOrInsert(name, []).push(value);
  }
  return { path: request.path.slice(0, mark), query };
}

function text(status: number, body: string, headers: Readonly<Record<string, string>> = {}): HttpResponse {
  return { status, headers: { 'content-type': textType, ...headers }, body: encodeUtf8(body) };
}

const htmlEscapes: Readonly<Record<string, string>> = {
  '&': '&amp;',
  '<': '&lt;',
  '>': '&gt;',
  '"': '&#34;',
  "'": '&#39;',
};

/** Redirects `/v3` to `/v3/`, as Go's ServeMux does. */
function redirect({ method, path }: HttpServerRequest): HttpResponse {
  const location = path.replace('/v3', '/v3/');
  if (method !== 'GET' && method !== 'HEAD') return { status: 301, headers: { location }, body: emptyBytes };
  const escaped = location.replace(/[&<>"']/g, (character) => htmlEscapes[character]!);
  return {
    status: 301,
    headers: { location, 'content-type': 'text/html; charset=utf-8' },
    body: encodeUtf8(`<a href="${escaped}">Moved Permanently</a>.\n\n`),
  };
}

function rejectUnlessGet({ method }: HttpServerRequest): HttpResponse | undefined {
  if (method === 'GET') return undefined;
  return text(405, 'Method Not Allowed\n', { allow: 'GET', ...noSniff });
}
