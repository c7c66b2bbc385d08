import { expect, it } from 'vitest';

import { createApiClient } from '../../src/client/http-api-client.ts';
import { defaultPlugins } from '../../src/scheduler/plugins/registry.ts';
import { policy } from '../../src/scheduler/policies/policy.ts';
import { defaultPolicy } from '../../src/scheduler/policies/registry.ts';
import { Scheduler } from '../../src/scheduler/scheduler.ts';
import { dryRunSchedule } from '../../src/scheduler/driver/dry-run.ts';
import { failure, FakeApiServer } from '../client/fake-api-server.ts';
import { createFakePlatform } from '../client/fake-platform.ts';
import { recordingContainment } from '../recording-containment.ts';
import { node, pod } from './objects.ts';

function setup(plugin = {}, options = {}) {
  const platform = createFakePlatform();
  platform.containment = recordingContainment();
  const server = new FakeApiServer();
  const bound = [];
  platform.network.http.handlers.set(1, async (request) => {
    const [, name] = /pods\/([^/]+)\/binding$/.exec(request.path) ?? [];
    if (name === undefined) return server.handle(request);
    bound.push(name);
    return { status: 201, headers: {}, body: new Uint8Array() };
  });
  const client = createApiClient(platform, {
    servers: [{ host: 's', port: 1 }],
    tls: 'none',
    userAgent: 'test',
  });
  const profile = policy('test', [...defaultPlugins, { plugin: { name: 'Buggy', ...plugin }, weight: 1 }]);
  const profiles = new Map([['default-scheduler', profile]]);
  const start = () =>
    void new Scheduler(platform, { client, identity: 'a', profiles, ...options }).run(
      new AbortController().signal,
    );
  const put = (name) => {
    const object = pod(name, { requests: { cpu: '1' } });
    server.put('/api/v1/pods', { ...object, metadata: { ...object.metadata, labels: { name } } });
  };
  server.put('/api/v1/nodes', node('a', { allocatable: { cpu: '2', memory: '8Gi', pods: '10' } }));
  return { platform, client, server, bound, start, put, contained: platform.containment.contained };
}

it.each(['filter', 'score', 'reserve', 'permit', 'preBind'])(
  'retries a pod whose %s throws, and schedules the others in the meantime',
  async (point) => {
    let isFixed = false;
    const { platform, bound, start, put, contained } = setup({
      [point](subject) {
        if (!isFixed && (subject.shape ?? subject).labels.name === 'bad') throw new TypeError('bug');
        return point === 'score' ? 0 : undefined;
      },
    });
    put('bad');
    put('good');
    start();
    await platform.clock.advance(10_000);
    expect(bound).toEqual(['good']);
    // The attempts are at 0, 1, 3 and 7 s.
    expect(contained).toEqual(
      Array(4).fill(expect.objectContaining({ site: 'scheduling-cycle', pod: 'default/bad' })),
    );
    isFixed = true;
    await platform.clock.advance(10_000);
    // The node has room for two, so no failed attempt has kept its reservation.
    expect(bound).toEqual(['good', 'bad']);
  },
);

it('gives each PreBind effect its own signal, because Node warns about one with many listeners', async () => {
  const signals = new Set();
  const { platform, start, put } = setup({ preBind: () => async (_client, signal) => signals.add(signal) });
  put('first');
  put('second');
  start();
  await platform.clock.advance(1000);
  expect(signals.size).toBe(2);
});

it('keeps scheduling while more pods wait in PreBind than it may have requests', async () => {
  const { platform, server, bound, start, put } = setup({
    preBind: ({ name }) => (name === 'last' ? undefined : () => new Promise(() => {})),
  });
  server.put('/api/v1/nodes', node('b', { allocatable: { cpu: '100', memory: '8Gi', pods: '100' } }));
  for (let i = 0; i < 70; i++) put(`waiting-${i}`);
  start();
  await platform.clock.advance(500);
  put('last');
  await platform.clock.advance(2000);
  expect(bound).toEqual(['last']);
});

it.each(['filter', 'score'])('schedules on the other nodes when %s throws for one node', async (point) => {
  const { platform, server, bound, start, put, contained } = setup({
    [point](_, { name }) {
      if (name === 'broken') throw new TypeError('bug');
      return point === 'score' ? 0 : undefined;
    },
  });
  server.put('/api/v1/nodes', node('broken', { allocatable: { cpu: '9', memory: '8Gi', pods: '10' } }));
  for (const name of ['p1', 'p2', 'p3']) put(name);
  start();
  await platform.clock.advance(500);
  // The working node has room for two.
  expect(bound).toEqual(['p1', 'p2']);
  expect(contained.map((each) => each.pod)).toEqual(['default/p1', 'default/p2', 'default/p3']);
});

it('wakes waiting pods although a queueing hint throws', async () => {
  let isOpen = false;
  const { platform, server, bound, start, put, contained } = setup({
    filter: (_, { name }) => (name === 'b' && isOpen ? undefined : { reasons: ['closed'] }),
    helps() {
      throw new TypeError('bug');
    },
  });
  put('waiting');
  start();
  await platform.clock.advance(10_000);
  isOpen = true;
  server.put('/api/v1/nodes', node('b'));
  await platform.clock.advance(10_000);
  expect(bound).toEqual(['waiting']);
  expect(contained).toContainEqual(expect.objectContaining({ site: 'scheduling-cycle' }));
});

it('keeps scheduling when a pod is malformed or the decision log cannot be written', async () => {
  const onDecision = () => {
    throw new Error('no space left on device');
  };
  const { platform, server, bound, start, put, contained } = setup({}, { onDecision });
  server.put('/api/v1/pods', { metadata: { namespace: 'default', name: 'bad' }, spec: {} });
  put('good');
  start();
  await platform.clock.advance(1000);
  expect(bound).toEqual(['good']);
  expect(contained).toMatchObject([{ site: 'watch', key: 'default/bad' }, { pod: 'default/good' }]);
});

it("fails a dry run with the server's message when a list is forbidden", async () => {
  const { platform, client, server } = setup();
  platform.network.http.handlers.set(1, async (request) =>
    request.path.includes('storageclasses')
      ? failure(403, 'Forbidden', 'storageclasses is forbidden')
      : server.handle(request),
  );
  await expect(dryRunSchedule(platform, client, pod('p'), defaultPolicy)).rejects.toThrow(
    'storageclasses is forbidden',
  );
});
