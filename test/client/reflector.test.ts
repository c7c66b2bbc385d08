import { describe, expect, it } from 'vitest';

import { encodeUtf8 } from '../../src/base/bytes.ts';
import { createApiClient } from '../../src/client/http-api-client.ts';
import { configMaps } from '../../src/client/resources.ts';
import { createInformer } from '../../src/client/shared-informer.ts';
import { recordingContainment } from '../recording-containment.ts';
import { failure, FakeApiServer } from './fake-api-server.ts';
import { createFakePlatform } from './fake-platform.ts';

function setup() {
  const platform = createFakePlatform();
  platform.containment = recordingContainment();
  const { http } = platform.network;
  const server = new FakeApiServer();
  http.handlers.set(1, server.handle);
  const client = createApiClient(platform, {
    servers: [{ host: 's', port: 1 }],
    tls: 'none',
    userAgent: 'test',
  });
  const informer = createInformer(client, platform, configMaps);
  const put = (name) => server.put('/api/v1/configmaps', { metadata: { namespace: 'default', name } });
  const run = async (millis) => {
    void informer.run(new AbortController().signal);
    await platform.clock.advance(millis);
  };
  return { platform, http, client, server, informer, put, run };
}

/** Serves 1200 objects in pages. Continue tokens are offsets. */
function pagedServer(server, { expires = false } = {}) {
  const all = Array.from({ length: 1200 }, (_, i) => ({
    metadata: { namespace: 'default', name: `c${i}`, uid: `u${i}`, resourceVersion: '0' },
  }));
  return async (request) => {
    const query = new URL(request.path, 'http://s').searchParams;
    if (query.has('watch')) return server.handle(request);
    if (expires && query.has('continue')) return failure(410, 'Expired', 'the token is too old');
    const start = Number(query.get('continue') ?? 0);
    const end = start + Number(query.get('limit') ?? all.length);
    const metadata = { resourceVersion: '0', continue: end < all.length ? String(end) : '' };
    return {
      status: 200,
      headers: {},
      body: encodeUtf8(JSON.stringify({ metadata, items: all.slice(start, end) })),
    };
  };
}

const queriesOf = (http) =>
  http.requests.filter((request) => !request.includes('watch')).map((request) => request.split('?')[1]);

describe('a reflector', () => {
  it('continues its watch on another server at once when its own is reported lost', async () => {
    const { platform, http, client, server, run } = setup();
    http.handlers.set(2, server.handle);
    await run(0);
    client.leaveServers(({ port }) => port === 1, { host: 's', port: 2 });
    await platform.clock.advance(0);
    expect(http.requests.at(-1)).toMatch(/^2 GET .*watch=true/);
  });

  it('lists in pages', async () => {
    const { http, server, informer, run } = setup();
    http.handlers.set(1, pagedServer(server));
    await run(0);
    expect(informer.lister.list()).toHaveLength(1200);
    expect(queriesOf(http)).toEqual(['limit=500', 'limit=500&continue=500', 'limit=500&continue=1000']);
  });

  it('lists without pages when a continue token has expired', async () => {
    const { http, server, informer, run } = setup();
    http.handlers.set(1, pagedServer(server, { expires: true }));
    await run(0);
    expect(informer.lister.list()).toHaveLength(1200);
    expect(queriesOf(http)).toEqual(['limit=500', 'limit=500&continue=500', undefined]);
  });

  it("warns with the server's message, at most every 30 seconds", async () => {
    const { platform, http, run } = setup();
    const warnings = [];
    platform.logger.warn = (message, { error }) => warnings.push(`${message}: ${error}`);
    http.handlers.set(1, async () => failure(403, 'Forbidden', 'configmaps is forbidden'));
    await run(29_000);
    expect(http.requests.length).toBeGreaterThan(4);
    expect(warnings).toEqual(['list or watch failed: configmaps is forbidden']);
    await platform.clock.advance(30_999);
    expect(warnings).toHaveLength(2);
  });

  it('lists again after a response that makes it throw', async () => {
    const { platform, http, server, informer, put, run } = setup();
    put('a');
    http.handlers.set(1, async () => {
      http.handlers.set(1, server.handle);
      return { status: 200, headers: {}, body: encodeUtf8('{"items":[]}') };
    });
    await run(1000);
    expect(platform.containment.contained).toMatchObject([{ site: 'watch', resource: 'configmaps' }]);
    expect(informer.lister.list()).toHaveLength(1);
  });
});

describe('an event handler that throws', () => {
  it('affects neither other handlers nor other objects', async () => {
    const { platform, informer, put, run } = setup();
    const seen = [];
    for (const name of ['first', 'second']) {
      informer.addHandler({
        added({ metadata }) {
          if (name === 'first' && metadata.name === 'bad') throw new TypeError('bug');
          seen.push(`${name} ${metadata.name}`);
        },
      });
    }
    put('bad');
    put('good');
    await run(0);
    expect(informer.synced).toBe(true);
    expect(seen).toEqual(['second bad', 'first good', 'second good']);
    expect(platform.containment.contained).toMatchObject([{ site: 'watch', key: 'default/bad' }]);
  });
});
