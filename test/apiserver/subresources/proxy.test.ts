import { describe, expect, it } from 'vitest';

import { relinkedPage } from '../../../src/apiserver/subresources/html-links.ts';
import { encodeUtf8 } from '../../../src/base/bytes.ts';
import type { HttpRequest, HttpResponse } from '../../../src/platform/http.ts';
import { Harness, pod, pods } from '../harness.ts';
import { testPlatform } from '../test-platform.ts';

it('forwards requests to pods and returns their responses', async () => {
  const seen: unknown[] = [];
  const platform = testPlatform(1, async (address, request) => {
    seen.push([address, request.method, request.path, new TextDecoder().decode(request.body)]);
    return { status: 418, headers: { 'content-type': 'text/plain' }, body: new TextEncoder().encode('tea') };
  });
  const h = await Harness.start({ platform });
  await h.must('POST', pods, pod('web'));
  await h.patch(`${pods}/web/status`, { status: { podIP: '10.1.0.9' } });
  const backend = await h.call('POST', `${pods}/web:8080/proxy/pot/one?size=2`, { a: 1 });
  expect([backend.status, backend.text]).toEqual([418, 'tea']);
  expect(seen).toEqual([[{ host: '10.1.0.9', port: 8080 }, 'POST', '/pot/one?size=2', '{"a":1}']]);
});

it('handles a pod name that starts with "proxy", and forwards no credentials', async () => {
  const seen: HttpRequest[] = [];
  const platform = testPlatform(1, async (_, request) => {
    seen.push(request);
    return { status: 200, headers: {}, body: new Uint8Array(0) };
  });
  const h = await Harness.start({ platform });
  await h.must('POST', pods, pod('proxy-public'));
  await h.patch(`${pods}/proxy-public/status`, { status: { podIP: '10.1.0.9' } });
  await h.get(`${pods}/proxy-public/proxy/hub/proxy`, {
    'impersonate-user': 'somebody',
    'impersonate-group': 'system:masters',
    'sec-websocket-protocol': 'base64url.bearer.authorization.k8s.io.c2VjcmV0, chat',
  });
  expect(seen.map(({ path }) => path)).toEqual(['/hub/proxy']);
  expect(seen[0]!.headers).toEqual({
    'sec-websocket-protocol': 'chat',
    'x-forwarded-for': '127.0.0.1',
    'x-forwarded-uri': `${pods}/proxy-public/proxy/hub/proxy`,
  });
  expect(await h.get(`${pods}/proxy-public/proxy?a=1`)).toMatchObject({
    status: 301,
    headers: { location: `${pods}/proxy-public/proxy/?a=1` },
  });
});

it('forwards HEAD and OPTIONS, which other routes reject', async () => {
  const seen: string[] = [];
  const platform = testPlatform(1, async (_address, { method }) => {
    seen.push(method);
    return { status: 200, headers: {}, body: new Uint8Array(0) };
  });
  const h = await Harness.start({ platform });
  await h.must('POST', pods, pod('web'));
  await h.patch(`${pods}/web/status`, { status: { podIP: '10.1.0.9' } });
  for (const method of ['HEAD', 'OPTIONS']) {
    expect((await h.call(method, `${pods}/web/proxy/pot`)).status).toBe(200);
    expect((await h.call(method, `${pods}/web`)).status).toBe(405);
  }
  expect(seen).toEqual(['HEAD', 'OPTIONS']);
});

describe('links are rewritten to go through the proxy', () => {
  const prefix = `${pods}/web:8080/proxy`;
  const html = { 'content-type': 'text/html; charset=utf-8' };

  async function startWithBackend(
    backend: (request: HttpRequest) => Partial<HttpResponse>,
  ): Promise<Harness> {
    const empty = { status: 200, headers: {}, body: new Uint8Array(0) };
    const platform = testPlatform(1, async (_, request) => ({ ...empty, ...backend(request) }));
    const h = await Harness.start({ platform });
    await h.must('POST', pods, pod('web'));
    await h.patch(`${pods}/web/status`, { status: { podIP: '10.1.0.9' } });
    return h;
  }

  async function* inPieces(page: string, size: number): AsyncGenerator<Uint8Array> {
    const bytes = encodeUtf8(page);
    for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size);
  }

  it('in Location', async () => {
    const h = await startWithBackend(({ headers }) => ({
      status: 302,
      headers: { location: headers['to']! },
    }));
    for (const [to, location = to] of [
      ['/login/?next=a#b', `${prefix}/login/?next=a#b`],
      ['http://10.1.0.9:8080/a', `${prefix}/a`],
      ['https://api.test/a', `https://api.test${prefix}/a`],
      [`${prefix}/a`],
      ['../a'],
      ['//elsewhere/a'],
      ['http://10.1.0.9/a'],
    ] as const) {
      expect((await h.get(`${prefix}/`, { to, host: 'api.test' })).headers).toMatchObject({ location });
    }
    const { headers } = await h.get(`${pods}/web/proxy/`, { to: 'http://10.1.0.9/a' });
    expect(headers).toMatchObject({ location: `${pods}/web/proxy/a` });
  });

  it('in pages, but not in their comments, scripts and other attributes', async () => {
    const page = (to: string): string =>
      `<A title='> href="/no"' HREF = '${to}/é'>é</A><img src=${to}/i><!-- <a href="/no"> -->` +
      `<script src="${to}/s">'<a href="/no">'</script><p href="/no"><form action="${to}/"><a href="b">`;
    const h = await startWithBackend(({ path, headers }) => {
      expect(headers).not.toHaveProperty('accept-encoding');
      return { headers: path === '/' ? html : {}, body: inPieces(page(''), 7) };
    });
    const browser = { accept: 'text/html,*/*', 'accept-encoding': 'gzip' };
    expect((await h.get(`${prefix}/`, browser)).text).toBe(page(prefix));
    expect((await h.get(`${prefix}/text`, browser)).text).toBe(page(''));
    expect((await h.get(`${pods}/web:'>/proxy/`, browser)).text).toBe(page(`${pods}/web:%27%3e/proxy`));
  });

  it('but not in a page that is too long, or would become so', async () => {
    const pages = [`<a href="/">${'a'.repeat(1_300_000)}`, '<a href=/>'.repeat(30_000)];
    const h = await startWithBackend(({ path }) => ({
      headers: html,
      body: inPieces(pages[Number(path[1])]!, 65_536),
    }));
    for (const [index, page] of pages.entries())
      expect((await h.get(`${prefix}/${index}`)).text === page).toBe(true);
  });

  it('and a stalled page is cancelled when the client disconnects', async () => {
    let hasLeft = false;
    const stalled: AsyncIterator<Uint8Array> = {
      next: () => new Promise(() => {}),
      return: async () => ({ done: (hasLeft = true), value: undefined }),
    };
    const body = relinkedPage({ [Symbol.asyncIterator]: () => stalled }, (link) => link);
    const pieces = (body as AsyncIterable<Uint8Array>)[Symbol.asyncIterator]();
    void pieces.next();
    await pieces.return?.();
    expect(hasLeft).toBe(true);
  });
});
