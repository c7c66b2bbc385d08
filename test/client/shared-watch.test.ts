import * as fc from 'fast-check';
import { expect, it } from 'vitest';

import { createApiClient } from '../../src/client/http-api-client.ts';
import { pods } from '../../src/client/resources.ts';
import { createInformer, shareWatch } from '../../src/client/shared-informer.ts';
import { propertyRuns } from '../thorough.ts';
import { failure, FakeApiServer } from './fake-api-server.ts';
import { createFakePlatform, settle } from './fake-platform.ts';

const isOwn = ({ spec }) => spec.nodeName === 'a';

/** Returns informers of one node's pods and of all pods. The lists of `all` wait for `release`. */
function setUp(intercept = () => undefined) {
  const [platform, server, stop] = [createFakePlatform(), new FakeApiServer(), new AbortController()];
  server.intercept = intercept;
  const [requests, held, versions] = [[], [], []];
  platform.network.http.handlers.set(1, async (request) => {
    const { path } = request;
    requests.push(path);
    const response = await server.handle(request);
    if (/\/pods/.test(path) && !/watch=|fieldSelector=/.test(path))
      await new Promise((resolve) => held.push(resolve));
    return response;
  });
  const client = createApiClient(platform, {
    servers: [{ host: 's', port: 1 }],
    tls: 'none',
    userAgent: 'test',
  });
  const all = createInformer(client, platform, pods);
  const own = createInformer(client, platform, pods, { fieldSelector: 'spec.nodeName=a' });
  shareWatch(all, own, isOwn);
  const record = ({ metadata }) => versions.push([metadata.name, Number(metadata.resourceVersion)]);
  own.addHandler({ added: record, updated: (_, after) => record(after) });
  const put = (name, nodeName) => {
    const metadata = { namespace: 'default', name, labels: { revision: `${server.revision}` } };
    server.put('/api/v1/pods', { kind: 'Pod', metadata, spec: { nodeName, containers: [] } });
  };
  const release = () => held.splice(0).forEach((resolve) => resolve());
  const finished = Promise.all([own.run(stop.signal), all.run(stop.signal)]);
  const close = () => (stop.abort(), release(), finished);
  return { clock: platform.clock, server, own, requests, versions, put, release, close };
}

it('a subset ends its own watch, and never returns to an earlier version', async () => {
  const action = fc.constantFrom('put', 'put', 'remove', 'release', 'settle', 'settle', 'compact');
  const steps = fc.array(fc.tuple(action, fc.constantFrom('a1', 'a2', 'b1')), {
    minLength: 8,
    maxLength: 30,
  });
  return await fc.assert(
    fc.property(steps, async (script) => {
      const { clock, server, own, requests, versions, put, release, close } = setUp();
      const actions = {
        put: (name) => put(name, name[0]),
        remove: (name) => server.remove(`/api/v1/namespaces/default/pods/${name}`),
        compact: () => (server.endWatches(), server.compact()),
        settle: () => clock.advance(1000),
        release,
      };
      put('a1', 'a');
      for (const [type, name] of script) await actions[type](name);
      for (let i = 0; i < 20; i++) {
        release();
        await clock.advance(3000);
      }
      requests.length = 0;
      put('a3', undefined);
      put('a3', 'a');
      await settle();
      server.endWatches();
      await clock.advance(60_000);
      expect(own.lister.list()).toEqual(server.objects('/api/v1/pods').filter(isOwn));
      expect(requests.filter((path) => path.includes('fieldSelector'))).toEqual([]);
      const last = new Map();
      for (const [name, version] of versions) {
        expect(version).toBeGreaterThan(last.get(name) ?? 0);
        last.set(name, version);
      }
      await close();
    }),
    { numRuns: propertyRuns(50) },
  );
});

it('a subset keeps its own watch while all objects cannot be listed', async () => {
  const { clock, own, put, release, close } = setUp(({ path }) =>
    path.includes('fieldSelector') ? undefined : failure(403, 'Forbidden', 'no'),
  );
  await settle();
  release();
  await clock.advance(5000);
  put('a1', 'a');
  await settle();
  expect(own.lister.get('default/a1')).toBeDefined();
  await close();
});
