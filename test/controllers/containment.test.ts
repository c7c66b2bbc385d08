import { expect, it } from 'vitest';

import { createApiClient } from '../../src/client/http-api-client.ts';
import { ControllerManager } from '../../src/controllers/controller-manager.ts';
import { controllers } from '../../src/controllers/registry.ts';
import { reconcilingController } from '../../src/controllers/reconcile-loop.ts';
import { fastControllerTiming } from '../../src/controllers/timing.ts';
import { FakeApiServer } from '../client/fake-api-server.ts';
import { createFakePlatform } from '../client/fake-platform.ts';
import { recordingContainment } from '../recording-containment.ts';
import { node, replicationController } from './builders.ts';

async function run(enabled, prepare = (_server) => {}) {
  const platform = createFakePlatform();
  platform.containment = recordingContainment();
  const server = new FakeApiServer();
  prepare(server);
  platform.network.http.handlers.set(1, server.handle);
  const client = createApiClient(platform, {
    servers: [{ host: 's', port: 1 }],
    tls: 'none',
    userAgent: 'test',
  });
  const manager = new ControllerManager(platform, {
    client,
    identity: 'a',
    timing: fastControllerTiming,
    controllers: enabled,
  });
  const stop = new AbortController();
  const running = manager.run(stop.signal);
  await platform.clock.advance(40_000);
  expect(manager.isLeader).toBe(true);
  stop.abort();
  await running;
  return { server, contained: platform.containment.contained };
}

it('retries a reconcile that throws with backoff, while its only worker serves other keys', async () => {
  const done = [];
  const controller = reconcilingController('test', 1, (_, queue) => {
    queue.add('bad');
    queue.add('good');
    return async (key) => {
      if (key === 'bad') throw new TypeError('bug');
      done.push(key);
    };
  });
  const { contained } = await run([controller]);
  expect(done).toEqual(['good']);
  // Delays of 5 ms, doubling: the 13th attempt is at 20.5 s and the next at 41 s.
  expect(contained).toEqual(
    Array.from({ length: 13 }, () => ({ site: 'reconcile', message: 'bug', controller: 'test', key: 'bad' })),
  );
});

it('restarts a periodic controller that throws, and no other', async () => {
  const starts = { failing: 0, healthy: 0 };
  const controller = (name) => ({
    name,
    start:
      ({ platform }) =>
      async (signal) => {
        if (++starts[name] < 3 && name === 'failing') throw new TypeError('bug');
        await platform.clock.sleep(600_000, signal);
      },
  });
  await run([controller('failing'), controller('healthy')]);
  expect(starts).toEqual({ failing: 3, healthy: 1 });
});

it('keeps all built-in controllers working when some objects are malformed', async () => {
  const { server, contained } = await run(controllers, (stored) => {
    const metadata = { namespace: 'default', name: 'bad' };
    for (const resource of ['deployments', 'replicasets', 'statefulsets', 'daemonsets'])
      stored.put(`/apis/apps/v1/${resource}`, { metadata });
    for (const resource of ['jobs', 'cronjobs']) stored.put(`/apis/batch/v1/${resource}`, { metadata });
    stored.put('/api/v1/replicationcontrollers', { metadata });
    stored.put('/api/v1/nodes', { metadata: { name: 'bad' }, spec: {}, status: { conditions: 7 } });
    stored.put('/api/v1/nodes', node('silent'));
    stored.put('/api/v1/replicationcontrollers', replicationController(2));
  });
  expect(contained).toContainEqual(expect.objectContaining({ site: 'reconcile', key: 'default/bad' }));
  expect(contained).toContainEqual(expect.objectContaining({ site: 'reconcile', node: 'bad' }));
  expect(server.objects('/api/v1/pods')).toHaveLength(2);
  expect(server.get('/api/v1/nodes/silent').status.conditions).toContainEqual(
    expect.objectContaining({ type: 'Ready', status: 'Unknown' }),
  );
});
