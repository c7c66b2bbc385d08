import { expect, it } from 'vitest';

import type { HttpRequest } from '../../src/platform/http.ts';
import { Harness, pod, pods } from './harness.ts';
import { testPlatform } from './test-platform.ts';

it('hands requests on to pods, and their answers back', async () => {
  const seen: unknown[] = [];
  const platform = testPlatform(1, async (address, request) => {
    seen.push([address, request.method, request.path, new TextDecoder().decode(request.body)]);
    return { status: 418, headers: { 'content-type': 'text/plain' }, body: new TextEncoder().encode('tea') };
  });
  const h = await Harness.start({ platform });
  await h.must('POST', pods, pod('web'));
  await h.patch(`${pods}/web/status`, { status: { podIP: '10.1.0.9' } });
  const answer = await h.call('POST', `${pods}/web:8080/proxy/pot/one?size=2`, { a: 1 });
  expect([answer.status, answer.text]).toEqual([418, 'tea']);
  expect(seen).toEqual([[{ host: '10.1.0.9', port: 8080 }, 'POST', '/pot/one?size=2', '{"a":1}']]);
});

it('finds the path behind a name that begins like its own, and hands on nothing of who asks', async () => {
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

it('hands on HEAD and OPTIONS, which nothing else answers', async () => {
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
