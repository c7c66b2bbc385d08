import { describe, expect, it, vi } from 'vitest';

import { decodeUtf8, encodeUtf8 } from '../../../src/base/bytes.ts';
import { Gateway } from '../../../src/etcd/server/gateway.ts';
import { fromJson } from '../../../src/etcd/proto/json.ts';
import { JsonReader } from '../../../src/etcd/proto/json-reader.ts';
import { services } from '../../../src/etcd/proto/services.ts';
import {
  PutRequest,
  PutResponse,
  RangeRequest,
  RangeResponse,
  WatchRequest,
  WatchResponse,
} from '../../../src/etcd/proto/rpc.ts';
import type { CallEvents, GrpcMethod, ServerCall } from '../../../src/grpc/service.ts';
import { UnreadResponses } from '../../../src/grpc/unread-responses.ts';
import type { HttpResponse } from '../../../src/platform/http.ts';
import { OsClock } from '../../../src/platform/os/os-clock.ts';

function gateway(methods: Readonly<Record<string, GrpcMethod>>): Gateway {
  return new Gateway(new Map(Object.entries(methods)), new OsClock());
}

function post(
  to: Gateway,
  path: string,
  body: string,
  headers: Record<string, string> = {},
): Promise<HttpResponse> {
  return to.handle({ method: 'POST', path, headers, body: encodeUtf8(body), remoteHost: '127.0.0.1' });
}

async function bodyOf({ body }: HttpResponse): Promise<string> {
  if (body instanceof Uint8Array) return decodeUtf8(body);
  let text = '';
  for await (const chunk of body) text += decodeUtf8(chunk);
  return text;
}

const put = (handle: (call: ServerCall, key: Uint8Array) => void): Gateway =>
  gateway({
    '/etcdserverpb.KV/Put': { handle: (bytes, call) => handle(call, PutRequest.decode(bytes).key) },
  });

/** Returns a gateway whose Watch method is implemented by `open`. */
function watch(open: (call: ServerCall) => Partial<CallEvents>): Gateway {
  const ignore = { message() {}, halfClosed() {}, cancelled() {}, drained() {} };
  return gateway({ '/etcdserverpb.Watch/Watch': { open: (call) => ({ ...ignore, ...open(call) }) } });
}

const notice = (watchId: number): Uint8Array => WatchResponse.encode({ watchId, created: true });

describe('the JSON gateway', () => {
  it('serves the 51 paths of etcd and the range stream', () => {
    const paths = services.flatMap(({ methods }) => methods.flatMap(({ paths: own }) => own));
    expect(new Set(paths).size).toBe(paths.length);
    expect(paths.length).toBe(52);
  });

  it('ignores an unknown enum name, even one inherited from Object', () => {
    const node = new JsonReader(encodeUtf8('{"sort_order":"constructor"}')).next()!;
    expect(fromJson(RangeRequest, node)).toEqual({});
  });

  it('calls a method and responds with its message', async () => {
    const to = put((call, key) => {
      expect(decodeUtf8(key)).toBe('foo');
      expect(call.metadata.get('authorization')).toBe('token');
      expect(call.metadata.get('hasleader')).toBe('true');
      expect(call.metadata.get('cookie')).toBeUndefined();
      call.reply(PutResponse.encode({ header: { clusterId: 1n, memberId: 2n, revision: 3, raftTerm: 0 } }));
    });
    const headers = { authorization: 'token', 'grpc-metadata-hasleader': 'true', cookie: 'x' };
    const response = await post(to, '/v3/kv/put', '{"key":"Zm9v"}', headers);
    expect(response.status).toBe(200);
    expect(response.headers).toEqual({
      'content-type': 'application/json',
      'grpc-metadata-content-type': 'application/grpc',
    });
    expect(await bodyOf(response)).toBe('{"header":{"cluster_id":"1","member_id":"2","revision":"3"}}');
  });

  it.each([
    [3, 400],
    [5, 404],
    [7, 403],
    [8, 429],
    [9, 400],
    [11, 400],
    [12, 501],
    [14, 503],
    [16, 401],
    [2, 500],
  ])('maps code %i to status %i', async (code, status) => {
    const to = put((call) => call.fail({ code, message: 'no' }));
    const response = await post(to, '/v3/kv/put', '');
    expect(response.status).toBe(status);
    expect(await bodyOf(response)).toBe(`{"code":${code},"message":"no"}`);
  });

  it('rejects other methods, unknown paths and invalid JSON with etcd’s messages', async () => {
    const to = put(() => expect.unreachable());
    const get = await to.handle({
      method: 'GET',
      path: '/v3/kv/put',
      headers: {},
      body: new Uint8Array(0),
      remoteHost: '',
    });
    expect([get.status, await bodyOf(get)]).toEqual([501, '{"code":12,"message":"Method Not Allowed"}']);
    const unknown = await post(to, '/v3/kv/nope', '{}');
    expect([unknown.status, await bodyOf(unknown)]).toEqual([404, '{"code":5,"message":"Not Found"}']);
    const broken = await post(to, '/v3/kv/put', '{"key":');
    expect([broken.status, await bodyOf(broken)]).toEqual([400, '{"code":3,"message":"unexpected EOF"}']);
  });

  it('accepts several requests for a stream, and returns its messages as lines', async () => {
    const to = watch((call) => ({
      message: (bytes) => void call.send(notice(Number(WatchRequest.decode(bytes).cancelRequest?.watchId))),
      halfClosed: () => call.end(),
    }));
    const response = await post(
      to,
      '/v3/watch',
      '{"cancel_request":{"watch_id":1}}{"cancelRequest":{"watchId":"2"}}',
    );
    expect(response.status).toBe(200);
    expect(await bodyOf(response)).toBe(
      '{"result":{"watch_id":"1","created":true}}\n{"result":{"watch_id":"2","created":true}}\n',
    );
  });

  it('reports a stream error as the HTTP status before the first message, and as a line after it', async () => {
    const error = { code: 14, message: 'etcdserver: no leader' };
    const early = await post(
      watch((call) => {
        call.end(error);
        return {};
      }),
      '/v3/watch',
      '{}',
    );
    expect([early.status, await bodyOf(early)]).toEqual([
      503,
      '{"error":{"code":14,"message":"etcdserver: no leader"}}\n',
    ]);
    const late = await post(
      watch((call) => {
        call.send(notice(1));
        call.end(error);
        return {};
      }),
      '/v3/watch',
      '{}',
    );
    expect(late.status).toBe(200);
    expect(await bodyOf(late)).toMatch(/^\{"result".*\n\{"error":\{"code":14.*\n$/);
  });

  it('starts the response of a stream that has no message yet', async () => {
    let call: ServerCall | undefined;
    const response = await post(
      watch((opened) => {
        call = opened;
        return {};
      }),
      '/v3/watch',
      '{}',
    );
    expect(response.status).toBe(200);
    const text = bodyOf(response);
    call!.send(notice(7));
    call!.end();
    expect(await text).toBe('{"result":{"watch_id":"7","created":true}}\n');
  });

  it('cancels a stream whose client disconnects while waiting', async () => {
    let cancelled = '';
    const response = await post(
      watch((call) => {
        call.send(notice(1));
        return { cancelled: (reason) => (cancelled = reason) };
      }),
      '/v3/watch',
      '{}',
    );
    const lines = (response.body as AsyncIterable<Uint8Array>)[Symbol.asyncIterator]();
    await lines.next();
    const waiting = lines.next();
    await lines.return?.();
    expect(cancelled).toBe('client disconnected');
    expect(await waiting).toEqual({ done: true, value: undefined });
  });

  it('cancels a unary call whose client disconnects before the response', async () => {
    let call: ServerCall | undefined;
    const to = put((opened) => (call = opened));
    const leaving = new AbortController();
    const responding = to.handle({
      method: 'POST',
      path: '/v3/kv/put',
      headers: {},
      body: encodeUtf8('{}'),
      remoteHost: '127.0.0.1',
      disconnectSignal: () => leaving.signal,
    });
    const reasons: string[] = [];
    call!.onCancelled = (reason) => reasons.push(reason);
    expect(call!.cancelled).toBe(false);
    leaving.abort();
    expect([call!.cancelled, reasons]).toEqual([true, ['client disconnected']]);
    // The response is never read, but it must resolve to release the connection.
    await responding;
    call!.reply(PutResponse.encode({}));
  });

  it('applies the deadline in Grpc-Timeout', async () => {
    let call: ServerCall | undefined;
    const to = put((opened) => (call = opened));
    const response = await post(to, '/v3/kv/put', '{}', { 'grpc-timeout': '20m' });
    expect(response.status).toBe(504);
    expect(await bodyOf(response)).toBe('{"code":4,"message":"context deadline exceeded"}');
    expect(call!.cancelled).toBe(true);
    expect(call!.deadlineMillis).toBeGreaterThan(0);
    const quick = put((opened) => opened.reply(PutResponse.encode({})));
    expect((await post(quick, '/v3/kv/put', '{}', { 'grpc-timeout': '1S' })).status).toBe(200);
    for (const text of ['', '0S', '+1H', '2562047H'])
      expect((await post(quick, '/v3/kv/put', '{}', { 'grpc-timeout': text })).status).toBe(200);
    // These deadlines have already passed, or overflow in Go.
    for (const text of ['-1S', '1n', '2562048H'])
      expect((await post(quick, '/v3/kv/put', '{}', { 'grpc-timeout': text })).status).toBe(504);
    for (const text of ['1', 'S', '1s', '1 S', '9223372036854775808n']) {
      const rejected = await post(quick, '/v3/kv/put', '{}', { 'grpc-timeout': text });
      expect(rejected.status).toBe(400);
      expect(await bodyOf(rejected)).toBe(`{"code":3,"message":"invalid grpc-timeout: ${text}"}`);
    }
  });

  it('sets WWW-Authenticate for an unauthenticated caller', async () => {
    const to = put((call) => call.fail({ code: 16, message: 'etcdserver: invalid auth token' }));
    const { status, headers } = await post(to, '/v3/kv/put', '{}');
    expect([status, headers['www-authenticate']]).toEqual([401, 'etcdserver: invalid auth token']);
    const odd = put((call) => call.fail({ code: 16, message: 'no\r\nset-cookie: x' }));
    expect((await post(odd, '/v3/kv/put', '{}')).headers).toEqual({ 'content-type': 'application/json' });
  });

  it('ends a stream that exceeds its deadline with an error line', async () => {
    const reasons: string[] = [];
    const to = watch((call) => {
      call.send(notice(1));
      return { cancelled: (reason) => void reasons.push(reason) };
    });
    const response = await post(to, '/v3/watch', '{"create_request":{}}', { 'grpc-timeout': '30m' });
    expect((await bodyOf(response)).split('\n')).toEqual([
      expect.stringContaining('"result"'),
      '{"error":{"code":4,"message":"context deadline exceeded"}}',
      '',
    ]);
    expect(reasons).toEqual(['context deadline exceeded']);
  });

  it('applies backpressure to a method until its messages are read', async () => {
    let sent = 0;
    let drained = 0;
    const big = WatchResponse.encode({ cancelReason: 'x'.repeat(300_000) });
    const response = await post(
      watch((call) => {
        const fill = (): void => {
          do sent++;
          while (sent < 12 && call.send(big));
          if (sent >= 12) call.end();
        };
        return {
          halfClosed: fill,
          drained: () => {
            drained++;
            fill();
          },
        };
      }),
      '/v3/watch',
      '{}',
    );
    expect(sent).toBeLessThan(6);
    expect((await bodyOf(response)).split('\n')).toHaveLength(12);
    expect(drained).toBeGreaterThan(1);
  });

  it('passes a unary method an empty request for an empty body, and only the first of several', async () => {
    const seen: number[] = [];
    const to = gateway({
      '/etcdserverpb.KV/Range': {
        handle: (bytes, call) => {
          seen.push(RangeRequest.decode(bytes).limit);
          call.fail({ code: 5, message: '' });
        },
      },
    });
    await post(to, '/v3/kv/range', '');
    await post(to, '/v3/kv/range', '{"limit":1} {"limit":2} nonsense');
    expect(seen).toEqual([0, 1]);
  });
});

describe('gateway responses', () => {
  const value = new Uint8Array(300_000);

  function bounded(): { to: Gateway; unread: UnreadResponses } {
    const clock = new OsClock();
    const hurried = { setTimer: (_: number, fire: () => void) => clock.setTimer(0, fire) };
    const unread = new UnreadResponses({ clock: hurried, logger: { warn: () => {} } }, 700_000);
    const range = (): Uint8Array => RangeResponse.encode({ kvs: [{ value }] });
    const methods = new Map<string, GrpcMethod>([
      ['/etcdserverpb.KV/Range', { handle: (_, call) => call.reply(range()) }],
      ['/etcdserverpb.KV/Put', { handle: (_, call) => call.reply(PutResponse.encode({})) }],
    ]);
    return { to: new Gateway(methods, clock, undefined, unread), unread };
  }

  it('are accounted for until they are read', async () => {
    const { to, unread } = bounded();
    await post(to, '/v3/kv/put', '{}');
    expect(unread.bytes).toBe(0);
    const response = await post(to, '/v3/kv/range', '{}');
    expect(unread.bytes).toBeGreaterThan(value.length);
    expect(JSON.parse(await bodyOf(response)).kvs[0].value).toHaveLength(400_000);
    expect(unread.bytes).toBe(0);
  });

  it('make later calls congested while they exceed the limit', async () => {
    const clock = new OsClock();
    const stopped = { setTimer: () => ({ cancel() {} }) };
    const congested: unknown[] = [];
    const range: GrpcMethod = {
      handle: (_, call) => {
        congested.push(call.isCongested);
        call.reply(RangeResponse.encode({ kvs: [{ value }] }));
      },
    };
    const unread = new UnreadResponses({ clock: stopped, logger: {} }, 1.5 * value.length);
    const to = new Gateway(new Map([['/etcdserverpb.KV/Range', range]]), clock, undefined, unread);
    const responses = [];
    for (let i = 0; i < 3; i++) responses.push(await post(to, '/v3/kv/range', '{}'));
    await Promise.all(responses.map(bodyOf));
    await post(to, '/v3/kv/range', '{}');
    expect(congested).toEqual([false, false, true, false]);
  });

  it('are broken if they are not read and exceed the limit', async () => {
    const { to, unread } = bounded();
    const responses = await Promise.all(Array.from({ length: 5 }, () => post(to, '/v3/kv/range', '{}')));
    await vi.waitFor(() => expect(unread.bytes).toBeLessThan(700_000), { timeout: 20_000 });
    const outcomes = await Promise.allSettled(responses.map(bodyOf));
    expect(new Set(outcomes.map(({ status }) => status))).toEqual(new Set(['rejected', 'fulfilled']));
    expect(unread.bytes).toBe(0);
  });
});
