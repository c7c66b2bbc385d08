/** Pulls from mock registries that misbehave. real-registry.test.ts pulls from a real one. */
import { mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import { stringify } from 'yaml';

import { readRegistriesFile } from '../../../src/host/files/registries-file.ts';
import { keyringOf } from '../../../src/kubelet/container/pull-secrets.ts';
import { ImageStore } from '../../../src/kubelet/runtime/images/image-store.ts';
import { parallelPullsMax } from '../../../src/kubelet/runtime/pull-locks.ts';
import { createAuthority, issueCertificate } from '../../../src/platform/os/crypto/pki.ts';
import { createOsPlatform } from '../../../src/platform/os/os-platform.ts';
import { serve, startProxy, type Handler } from '../../platform/outbound-servers.ts';
import { silent } from '../worlds.ts';
import { imageLayout, tar } from './image-archive.ts';

const root = mkdtempSync(join(tmpdir(), 'drydock-registries-'));
const layer = tar([{ path: 'data', bytes: Buffer.alloc(50_000, 'abc') }]);
const [config, layerFile, manifest] = imageLayout('app', [layer]).slice(2);
const digestOf = ({ path }) => `sha256:${path.split('/').at(-1)}`;
const imageId = digestOf(config);
const isLayer = ({ url }) => url.includes(digestOf(layerFile));
let directory: string;
let tls;

beforeAll(async () => {
  const subject = { commonName: 'registry', organizations: [], hosts: ['127.0.0.1'] };
  tls = await issueCertificate(await createAuthority(join(root, 'ca')), subject);
});
beforeEach(() => void (directory = mkdtempSync(join(root, 'case-'))));
afterEach(() => void vi.unstubAllEnvs());
afterAll(() => rmSync(root, { recursive: true }));

const content: Handler = (request, response) => {
  const { bytes } = request.url!.includes('/manifests/') ? manifest : isLayer(request) ? layerFile : config;
  const [, start] = /^bytes=(\d+)-$/.exec(request.headers.range ?? '') ?? [];
  if (start === undefined) return void response.end(bytes);
  response.writeHead(206, { 'content-range': `bytes ${start}-${bytes.length - 1}/${bytes.length}` });
  response.end(bytes.subarray(Number(start)));
};

const failing =
  (status: number, body = '', headers = {}): Handler =>
  (_, response) =>
    response.writeHead(status, headers).end(body);

/** Starts a server. `requests` has the URL and the headers of each request. */
async function start(handle: Handler = content, secure?: object) {
  const requests: Record<string, string>[] = [];
  const port = await serve((request, response) => {
    requests.push({ url: request.url!, ...request.headers });
    handle(request, response);
  }, secure);
  const host = `127.0.0.1:${port}`;
  const logins = () => [...new Set(requests.flatMap(({ authorization }) => authorization ?? []))];
  return { host, port, url: `${secure ? 'https' : 'http'}://${host}`, requests, logins };
}

/** Issues the token `token()` for `login`, or to every client without one, and requires it. */
function withTokens(handle: Handler, login?: string, token = () => 'token'): Handler {
  return (request, response) => {
    const { authorization, host } = request.headers;
    if (request.url!.startsWith('/token')) {
      if (login === undefined || authorization === `Basic ${btoa(login)}`)
        return void response.end(JSON.stringify({ token: token() }));
      return void response.writeHead(401).end('{"details":"incorrect username or password"}');
    }
    if (authorization === `Bearer ${token()}`) return handle(request, response);
    const challenge = `Basic realm="other", Bearer realm="http://${host}/token",service=test`;
    response.writeHead(401, { 'www-authenticate': challenge }).end();
  };
}

const secretOf = (auths: object) => ({
  metadata: {},
  data: { '.dockerconfigjson': btoa(JSON.stringify({ auths })) },
});
const account = (username: string) => ({ username, password: 'p' });
const basic = (username: string) => `Basic ${btoa(`${username}:p`)}`;

async function pull(
  image: string,
  file: object = {},
  { secrets = [] as object[], skipsDefaultEndpoint = false } = {},
) {
  const path = join(directory, 'registries.yaml');
  writeFileSync(path, stringify(file));
  const store = await ImageStore.open(createOsPlatform({ hostname: 'node', logger: silent }), {
    directory: join(directory, 'images'),
    architecture: 'amd64',
    toolPath: process.env['PATH']!,
    isRoot: process.getuid!() === 0,
    registries: { ...(await readRegistriesFile(path)), skipsDefaultEndpoint },
  });
  return await store.pull(image, { always: true, keyring: keyringOf(secrets.map(secretOf)) });
}

const mirrorsOf = (registry: string, ...servers: { url: string }[]) => ({
  mirrors: { [registry]: { endpoint: servers.map(({ url }) => url) } },
});

describe('mirrors', () => {
  it('are tried in order, and one that failed is not tried first again', async () => {
    const bad = [
      await start(failing(503)),
      await start(failing(200, '<html>')),
      await start((request) => request.socket.destroy()),
    ];
    const [good, own] = [await start(), await start()];
    expect(await pull(`${own.host}/a/b:1`, mirrorsOf('*', ...bad, good))).toBe(imageId);
    expect(good.requests[0].url).toBe(`/v2/a/b/manifests/1?ns=${encodeURIComponent(own.host)}`);
    // Status 503 and a reset are retried twice, because a mirror may be the only source of the image.
    expect([...bad, good, own].map(({ requests }) => requests.length)).toEqual([3, 1, 3, 3, 0]);
  });

  it('fall back to the registry, without the rewrite, unless that is disabled', async () => {
    const [mirror, own] = [await start(failing(404)), await start()];
    const file = {
      mirrors: { [own.host]: { endpoint: [`${mirror.url}/v2/cache`], rewrite: { '^a/(.*)': 'x/$1' } } },
    };
    await expect(pull(`${own.host}/a/b`, file, { skipsDefaultEndpoint: true })).rejects.toThrow(
      `${mirror.url}/v2/cache/x/b: not found`,
    );
    expect(own.requests).toEqual([]);
    expect(await pull(`${own.host}/a/b`, file)).toBe(imageId);
    expect(own.requests[0].url).toBe('/v2/a/b/manifests/latest');
  });

  it.each([
    ['lacks', failing(404)],
    ['damages', failing(200, 'junk')],
  ])('give way if one %s a layer', async (_, handle) => {
    const mirror = await start((request, response) =>
      (isLayer(request) ? handle : content)(request, response),
    );
    expect(await pull(`${(await start()).host}/a`, mirrorsOf('*', mirror))).toBe(imageId);
  });

  it('all appear in the error, with their reasons', async () => {
    const limit =
      '{"errors":[{"code":"TOOMANYREQUESTS","message":"You have reached your\\npull rate limit."}]}';
    const [mirror, own] = [
      await start(failing(502, '<html><title>Bad Gateway</title>')),
      await start(failing(429, limit)),
    ];
    await expect(pull(`${own.host}/a`, mirrorsOf('*', mirror))).rejects.toHaveProperty(
      'message',
      `cannot pull ${own.host}/a:latest: ${mirror.url}/v2/a: status 502: Bad Gateway | ${own.url}/v2/a: status 429: You have reached your pull rate limit.`,
    );
  });
});

describe('rate limits', () => {
  /** Starts a registry whose response to HEAD is `head`. `methods` has those of the authorized manifest requests. */
  async function startWithHead(head: Handler, login?: string) {
    const methods: string[] = [];
    const handle: Handler = (request, response) => {
      if (request.url!.includes('/manifests/')) methods.push(request.method!);
      (request.method === 'HEAD' ? head : content)(request, response);
    };
    return { ...(await start(withTokens(handle, login))), methods };
  }
  const resolvingTo = (file) =>
    failing(200, '', { 'docker-content-digest': digestOf(file), 'content-length': 500 });

  it('are not used up by a stored image, which still needs its credentials', async () => {
    const { host, methods } = await startWithHead(resolvingTo(manifest), 'node:p');
    const file = { configs: { [host]: { auth: account('node') } } };
    for (const name of ['a', 'a', 'a:other', `a@${digestOf(manifest)}`, 'b'])
      expect(await pull(`${host}/${name}`, file)).toBe(imageId);
    expect(methods).toEqual(['GET', 'HEAD', 'HEAD', 'HEAD', 'GET']);
    await expect(pull(`${host}/a`)).rejects.toThrow('status 401');
  });

  it.each([
    ['names another digest', resolvingTo(config)],
    ['names no digest', failing(200)],
    ['is rejected', failing(405)],
  ])('count a pull if HEAD %s', async (_, head) => {
    const { host, methods } = await startWithHead(head);
    expect([await pull(`${host}/a`), await pull(`${host}/a`)]).toEqual([imageId, imageId]);
    expect(methods).toEqual(['GET', 'HEAD', 'GET']);
  });

  it('are retried briefly, unless the registry requests a long wait', async () => {
    const responses = [failing(429, '', { 'retry-after': '3600' }), failing(429), failing(408)];
    const { host } = await start((request, response) => (responses.shift() ?? content)(request, response));
    await expect(pull(`${host}/a`)).rejects.toThrow('status 429');
    expect(responses).toHaveLength(2);
    expect(await pull(`${host}/a`)).toBe(imageId);
  });
});

describe('a transient server error', () => {
  it.each([
    [500, '/token'],
    [502, '/manifests/'],
    [503, digestOf(config)],
    [504, digestOf(layerFile)],
  ])('is retried: status %i for %s', async (status, path) => {
    const failures = [failing(status)];
    const { host } = await start((request, response) => {
      const failure = request.url!.includes(path) ? failures.shift() : undefined;
      (failure ?? withTokens(content))(request, response);
    });
    expect(await pull(`${host}/a`)).toBe(imageId);
    expect(failures).toEqual([]);
  });
});

describe.each([
  ['before the headers', (request) => request.socket.resetAndDestroy()],
  ['in the body', (request) => request.socket.end('HTTP/1.1 200 OK\r\ncontent-length: 9\r\n\r\n')],
])('a connection that breaks %s', (_, breakOff) => {
  it.each(['/token', '/manifests/', digestOf(layerFile)])('is retried for %s', async (path) => {
    const failures = [breakOff];
    const { host } = await start((request, response) => {
      const isAllowed = path === '/token' || 'authorization' in request.headers;
      const failure = isAllowed && request.url!.includes(path) ? failures.shift() : undefined;
      (failure ?? withTokens(content))(request, response);
    });
    expect(await pull(`${host}/a`)).toBe(imageId);
    expect(failures).toEqual([]);
  });
});

describe('the layers of an image', () => {
  const layers = [...'abcada'].map((path) => tar([{ path, bytes: Buffer.from(path) }]));
  const files = imageLayout('app', layers).slice(2);

  /** Starts a registry that withholds all layers until three are requested, and then passes those to `release`. */
  function startWithholding(release) {
    const held = [];
    const handle: Handler = ({ url }, response) => {
      const file = files.find((each) => url!.includes(digestOf(each))) ?? files.at(-1);
      if (file === files[0] || file === files.at(-1) || held.length === 3)
        return void response.end(file.bytes);
      if (held.push({ file, response }) === 3) held.toReversed().forEach(release);
    };
    return start(withTokens(handle));
  }
  const countOf = ({ requests }, part) => requests.filter(({ url }) => url.includes(part)).length;

  it('download in parallel with one token, and a repeated one only once', async () => {
    const registry = await startWithholding(({ file, response }) => response.end(file.bytes));
    expect(await pull(`${registry.host}/a`)).toBe(digestOf(files[0]));
    expect([countOf(registry, '/token'), countOf(registry, '/blobs/')]).toEqual([1, 5]);
    expect(readdirSync(join(directory, 'images', 'blobs'))).toHaveLength(1);
  });

  it('download three at most, which stop when one fails', async () => {
    const registry = await startWithholding(({ file, response }) => {
      if (file === files[1]) response.writeHead(404).end();
    });
    await expect(pull(`${registry.host}/a`)).rejects.toThrow('not found');
    expect(countOf(registry, '/blobs/')).toBe(4);
    expect(await pull(`${registry.host}/a`)).toBe(digestOf(files[0]));
  });
});

describe('parallel pulls', () => {
  /** Serves the image `ab` with the layers `a` and `b`. The layers from `n` on have files in upper case, and stall until `release`. */
  async function startStalling() {
    const layerOf = (path) => tar([{ path, bytes: Buffer.alloc(2000, path) }]);
    const stalled = new Map();
    const state = { isReleased: false, beforeHead: async () => {} };
    const registry = await start(async ({ url, method, headers }, response) => {
      const [, , name, kind, digest] = url!.split('/');
      const paths = [...name].map((path) => (path > 'm' ? path.toUpperCase() : path));
      const files = imageLayout(name, paths.map(layerOf)).slice(2);
      if (method === 'HEAD') await state.beforeHead();
      const file = kind === 'manifests' ? files.at(-1) : files.find((each) => digestOf(each) === digest);
      response.setHeader('docker-content-digest', digestOf(file));
      if (state.isReleased || headers.range || !/^[N-Z]\0/.test(file.bytes.toString()))
        return void response.end(file.bytes);
      response.write(file.bytes.subarray(0, 1000));
      stalled.set(response, () => response.end(file.bytes.subarray(1000)));
      response.on('close', () => stalled.delete(response));
    });
    const store = await ImageStore.open(createOsPlatform({ hostname: 'node', logger: silent }), {
      directory: join(directory, 'images'),
      architecture: 'amd64',
      toolPath: process.env['PATH']!,
      isRoot: process.getuid!() === 0,
    });
    const begin = (name) => {
      const controller = new AbortController();
      const done = store.pull(`${registry.host}/${name}`, { always: true, signal: controller.signal });
      const cancel = () => {
        controller.abort();
        return expect(done).rejects.toMatchObject({
          code: 'ImagePull',
          message: expect.stringContaining('was canceled'),
        });
      };
      return { done, cancel };
    };
    const release = () => {
      state.isReleased = true;
      for (const finish of stalled.values()) finish();
    };
    const untilStalled = (count) =>
      vi.waitUntil(() => stalled.size === count, { interval: 5, timeout: 20_000 });
    const filesOf = async (id) =>
      (await store.find(id))!.layers.flatMap((path) => readdirSync(path)).join('');
    return { ...registry, store, state, stalled, begin, release, untilStalled, filesOf };
  }
  const stored = (name) => readdirSync(join(directory, 'images', name));

  it('do not wait for a slow image, however many pods want it, and end with the last of them', async () => {
    const { begin, untilStalled, filesOf, requests } = await startStalling();
    const first = begin('x');
    await untilStalled(1);
    const others = Array.from({ length: parallelPullsMax }, () => begin('x'));
    expect(await filesOf(await begin('a').done)).toBe('a');
    for (const other of others) await other.cancel();
    await first.cancel();
    await untilStalled(0);
    expect(requests.filter(({ url }) => url.includes('/x/'))).toHaveLength(3);
  });

  it('continue the download of a canceled pull', async () => {
    const { begin, untilStalled, filesOf, requests } = await startStalling();
    const first = begin('x');
    await untilStalled(1);
    const second = begin('x');
    const sizes = () => stored('blobs').map((name) => statSync(join(directory, 'images/blobs', name)).size);
    await vi.waitUntil(() => sizes().includes(1000), 20_000);
    await first.cancel();
    expect(await filesOf(await second.done)).toBe('X');
    expect(requests.at(-1).range).toBe('bytes=1000-');
  });

  it('are bounded, except for the check of a stored image', async () => {
    const { begin, untilStalled, stalled, release } = await startStalling();
    const id = await begin('a').done;
    const pulls = [...'nopqrstuvwxyz'].slice(0, parallelPullsMax + 1).map(begin);
    await untilStalled(parallelPullsMax);
    expect(await begin('a').done).toBe(id);
    expect(stalled.size).toBe(parallelPullsMax);
    release();
    await Promise.all(pulls.map(({ done }) => done));
  });

  it('download shared layers once, in whichever order the images have them', async () => {
    const { begin, untilStalled, release, filesOf, requests } = await startStalling();
    const pulls = ['xy', 'yx', 'xya'].map(begin);
    await untilStalled(2);
    await vi.waitUntil(() => stored('blobs').length === 6, 20_000);
    release();
    const files = await Promise.all(pulls.map(async ({ done }) => filesOf(await done)));
    expect(files).toEqual(['YX', 'XY', 'aYX']);
    expect(requests.filter(({ url }) => url.includes('/blobs/'))).toHaveLength(6);
    expect(stored('blobs')).toHaveLength(3);
  });

  it('keep their layers and drafts during a removal, which frees those of a canceled pull', async () => {
    const { store, begin, untilStalled, release, filesOf } = await startStalling();
    const id = await begin('a').done;
    const [running, canceled] = [begin('ax'), begin('by')];
    await untilStalled(2);
    await vi.waitUntil(() => stored('layers').filter((name) => !name.includes('.')).length === 2, 20_000);
    await canceled.cancel();
    await store.remove(id);
    release();
    expect(await filesOf(await running.done)).toBe('Xa');
    expect([stored('layers').length, stored('blobs').filter((name) => name.endsWith('.draft'))]).toEqual([
      4,
      [],
    ]);
  });

  it('download a stored image again if it is removed during its check', async () => {
    const { store, state, begin, filesOf } = await startStalling();
    const id = await begin('a').done;
    state.beforeHead = () => store.remove(id);
    expect(await filesOf(await begin('a').done)).toBe('a');
  });
});

describe('credentials', () => {
  it("are tried in turn: every matching Secret, and then the node's", async () => {
    const { host, logins } = await start(withTokens(content, 'node:p'));
    const secrets = [
      { [host]: account('first') },
      { [host]: account('second'), 'other.test': account('other') },
    ];
    await expect(pull(`${host}/a`, {}, { secrets })).rejects.toThrow(
      'status 401: incorrect username or password',
    );
    await expect(pull(`${host}/a`)).rejects.toThrow(`no credentials are set for ${host}`);
    expect(await pull(`${host}/a`, { configs: { [host]: { auth: account('node') } } }, { secrets })).toBe(
      imageId,
    );
    expect(logins()).toEqual([basic('first'), basic('second'), basic('node'), 'Bearer token']);
  });

  it('of a registry do not reach its mirror', async () => {
    const [mirror, own] = [await start(withTokens(failing(404))), await start(withTokens(content, 'pod:p'))];
    const file = { ...mirrorsOf(own.host, mirror), configs: { [own.host]: { auth: account('node') } } };
    expect(await pull(`${own.host}/a`, file, { secrets: [{ [own.host]: account('pod') }] })).toBe(imageId);
    expect(mirror.logins()).toEqual(['Bearer token']);
  });

  it.each([undefined, 'back:p'])(
    'stay with their host across a redirect (login of the target: %s)',
    async (login) => {
      const back = await start(withTokens(content, login, () => 'back'));
      const redirect: Handler = (request, response) =>
        response.writeHead(307, { location: `${back.url}${request.url}?sig=a%2Bb` }).end();
      const front = await start(withTokens(redirect, 'front:p', () => 'front'));
      const configs = {
        '*': { auth: account('front') },
        ...(login && { [back.host]: { auth: { auth: btoa(login) } } }),
      };
      expect(await pull(`${front.host}/a`, { configs })).toBe(imageId);
      expect(front.logins()).toEqual([basic('front'), 'Bearer front']);
      expect(back.logins()).toEqual([...(login ? [basic('back')] : []), 'Bearer back']);
      expect(back.requests.at(-1).url).toMatch(/\?sig=a%2Bb$/);
    },
  );

  it('are not sent from a registry with TLS to a token service without', async () => {
    const { address } = await startProxy();
    vi.stubEnv('HTTP_PROXY', address).stubEnv('NO_PROXY', '').stubEnv('no_proxy', '');
    const service = await start(failing(200, '{"token":"t"}'));
    const challenge = { 'www-authenticate': `Bearer realm="http://other.test:${service.port}/token"` };
    const { host } = await start(failing(401, '', challenge), tls);
    const configs = { [host]: { auth: account('node'), tls: { insecure_skip_verify: true } } };
    await expect(pull(`${host}/a`, { configs })).rejects.toThrow(
      'has no TLS, so the credentials were not sent',
    );
    expect(service.requests).toEqual([]);
  });

  it('are used again when a token expires during the pull', async () => {
    let served = 0;
    const counting: Handler = (request, response) => (served++, content(request, response));
    const { host, logins, requests } = await start(withTokens(counting, undefined, () => `t${served}`));
    expect(await pull(`${host}/a`)).toBe(imageId);
    expect(logins()).toEqual(['Bearer t0', 'Bearer t1', 'Bearer t2']);
    expect(requests[1].url).toBe('/token?service=test&scope=repository%3Aa%3Apull');
  });

  it('may be an identity token', async () => {
    const { host } = await start(async (request, response) => {
      if (request.method !== 'POST') return withTokens(content, 'other:p')(request, response);
      const form = new URLSearchParams(await text(request));
      response.end(form.get('refresh_token') === 'a+b' ? '{"access_token":"token"}' : '{}');
    });
    expect(await pull(`${host}/a`, { configs: { [host]: { auth: { identity_token: 'a+b' } } } })).toBe(
      imageId,
    );
  });
});

describe('a download that breaks off', () => {
  /** Sends at most `limit()` bytes of the layer in each response. */
  const breaking =
    (limit: () => number, obeysRange = true): Handler =>
    (request, response) => {
      const from = Number(/\d+/.exec((obeysRange && request.headers.range) || '0'));
      if (!isLayer(request)) return content(request, response);
      const rest = layer.subarray(from);
      const range = from > 0 && { 'content-range': `bytes ${from}-${layer.length - 1}/${layer.length}` };
      response.writeHead(range ? 206 : 200, { 'content-length': rest.length, ...range });
      const part = rest.subarray(0, limit());
      response.write(part);
      // Node discards what a reader has not consumed when a connection breaks, so wait until the bytes are on disk.
      void vi
        .waitUntil(() => part.length === rest.length || draftBytes() >= from + part.length, {
          interval: 5,
          timeout: 20_000,
        })
        .then(() => response.socket?.end());
    };
  const blobs = () => join(directory, 'images', 'blobs');
  const draft = () => join(blobs(), `${digestOf(layerFile).replace(':', '-')}.draft`);
  const draftBytes = () => statSync(draft(), { throwIfNoEntry: false })?.size ?? Infinity;
  const ranges = ({ requests }) => requests.filter(isLayer).map(({ range }) => range);

  it('continues at the same byte', async () => {
    const registry = await start(breaking(() => 20_000));
    expect(await pull(`${registry.host}/a`)).toBe(imageId);
    expect(ranges(registry)).toEqual([undefined, 'bytes=20000-', 'bytes=40000-']);
  });

  it('completes if the registry ignores ranges', async () => {
    const limits = [20_000, Infinity];
    expect(await pull(`${(await start(breaking(() => limits.shift(), false))).host}/a`)).toBe(imageId);
  });

  it('completes if the registry rejects ranges', async () => {
    const limits = [20_000, Infinity];
    const whole = breaking(() => limits.shift());
    const { host } = await start((request, response) =>
      (request.headers.range ? failing(416) : whole)(request, response),
    );
    expect(await pull(`${host}/a`)).toBe(imageId);
  });

  it.each([
    ['continues', false, ['bytes=20000-']],
    ['starts again if the saved part is damaged', true, ['bytes=20000-', undefined]],
  ])('%s after the agent has restarted', async (_, isDamaged, expected) => {
    const limits = [20_000];
    const broken = await start(breaking(() => limits.shift() ?? 0));
    await expect(pull(`${broken.host}/a`)).rejects.toThrow('connection reset');
    if (isDamaged) writeFileSync(draft(), Buffer.alloc(20_000));
    const registry = await start();
    expect(await pull(`${registry.host}/a`)).toBe(imageId);
    expect(ranges(registry)).toEqual(expected);
    expect(readdirSync(blobs())).toEqual([imageId.replace(':', '-')]);
  });
});

describe('pull secrets', () => {
  it.each([
    ['https://index.docker.io/v1/', 'docker.io', 'library/nginx', true],
    ['docker.io/library', 'docker.io', 'library/nginx', true],
    ['https://index.docker.io/v1/', 'r.io', 'x', false],
    ['*.azurecr.io', 'a.azurecr.io', 'x', true],
    ['*.azurecr.io', 'a.b.azurecr.io', 'x', false],
    ['*.azurecr.io', 'azurecr.io', 'x', false],
    ['app*.*.io', 'app1.r.io', 'x', true],
    ['a*a.io', 'a.io', 'x', false],
    ['r.io', 'r.io:5000', 'x', false],
    ['r.io:*', 'r.io:5000', 'x', false],
    ['http://r.io:5000/v2/team', 'r.io:5000', 'team/x', true],
    ['r.io/team', 'r.io', 'other/x', false],
  ])('with the key %s match %s/%s: %s', (key, registry, repository, matches) => {
    expect(keyringOf([secretOf({ [key]: account('u') })])(registry, repository)).toEqual(
      matches ? [account('u')] : [],
    );
  });

  it('list the most specific entry first, and prefer auth to the other fields', () => {
    const auths = {
      '*.io': account('any'),
      'r.io': { ...account('x'), auth: btoa('all:p:1') },
      'r.io/team': account('team'),
    };
    expect(keyringOf([secretOf(auths), { data: {} }])('r.io', 'team/x')).toEqual([
      account('team'),
      { username: 'all', password: 'p:1' },
      account('any'),
    ]);
  });

  it.each(['null', '{', '{"auths":{"r.io":null}}', '{"auths":{"r.io":{"auth":1,"password":[]}}}'])(
    'have no password in %s',
    (json) => {
      const [found] = keyringOf([{ metadata: {}, data: { '.dockerconfigjson': btoa(json) } }])('r.io', 'x');
      expect(found?.password ?? '').toBe('');
    },
  );
});
