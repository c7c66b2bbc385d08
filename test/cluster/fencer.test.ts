import { afterEach, expect, it } from 'vitest';

import { createApiClient } from '../../src/client/http-api-client.ts';
import { Fencer } from '../../src/cluster/fencing/fencer.ts';
import { NetworkError } from '../../src/platform/errors.ts';
import { FakeApiServer, failure } from '../client/fake-api-server.ts';
import { createFakePlatform, FakeHttp } from '../client/fake-platform.ts';

const mark = { key: 'node.kubernetes.io/out-of-service', value: 'nodeshutdown', effect: 'NoExecute' };
let stop;
afterEach(() => stop.abort());

/** Runs the fencer of h1. The hosts h1 to h3 have a server each, and all five have a node. */
function start({ hasCommand = true } = {}) {
  const [http, server] = [new FakeHttp(), new FakeApiServer()];
  http.handlers.set(1, server.handle);
  const connect = ({ host }) =>
    Promise.reject(new NetworkError(world.silent.has(host) ? 'EHOSTUNREACH' : 'ECONNREFUSED', host));
  const platform = Object.assign(createFakePlatform(), { network: { http, streams: { connect } } });
  const node = (name) => server.get(`/api/v1/nodes/${name}`);
  const world = {
    server,
    isLeader: true,
    silent: new Set(),
    commands: [],
    result: () => undefined,
    wait: (seconds) => platform.clock.advance(seconds * 1000),
    taintsOf: (name) => node(name).spec.taints ?? [],
    taint: (name, taints) => server.put('/api/v1/nodes', { ...node(name), spec: { taints } }),
    report(name, status, bootID = 'first') {
      const base = node(name) ?? { apiVersion: 'v1', kind: 'Node', metadata: { name }, spec: {} };
      const conditions = [{ type: 'Ready', status }];
      const addresses = [{ type: 'InternalIP', address: name }];
      const daemonEndpoints = { kubeletEndpoint: { Port: 10_250 } };
      server.put('/api/v1/nodes', {
        ...base,
        status: { conditions, addresses, daemonEndpoints, nodeInfo: { bootID } },
      });
    },
    announceStop(name) {
      const renewTime = '2026-01-01T00:00:00.000000Z';
      const annotations = { 'drydock.dev/planned-stop': renewTime };
      server.put('/apis/coordination.k8s.io/v1/leases', {
        apiVersion: 'coordination.k8s.io/v1',
        kind: 'Lease',
        metadata: { namespace: 'kube-node-lease', name, annotations },
        spec: { renewTime },
      });
    },
    lose(...names) {
      for (const name of names) world.report(name, 'Unknown');
      for (const name of names) world.silent.add(name);
    },
  };
  for (const name of ['h1', 'h2', 'h3', 'h4', 'h5']) world.report(name, 'True');
  const peerOf = (name) => ({ name, host: name, silentMillis: world.silent.has(name) ? 60_000 : 0 });
  const fence = async (name) => {
    world.commands.push(name);
    return world.result();
  };
  stop = new AbortController();
  void new Fencer(platform, {
    settings: { name: 'h1', apiListen: { host: 'h1', port: 1 } },
    membership: { contacts: async () => ({ isLeader: world.isLeader, peers: ['h2', 'h3'].map(peerOf) }) },
    client: createApiClient(platform, { servers: [{ host: 'h1', port: 1 }], tls: 'none', userAgent: 'h1' }),
    objects: { list: async () => server.objects('/api/v1/nodes') },
    fence: hasCommand ? fence : undefined,
  }).run(stop.signal);
  return world;
}

it('marks a minority of lost hosts, after one successful command each', async () => {
  const world = start();
  world.lose('h3', 'h4');
  await world.wait(60);
  expect(world.commands).toEqual(['h3', 'h4']);
  expect(['h2', 'h3', 'h4'].map(world.taintsOf)).toEqual([[], [mark], [mark]]);
});

it('changes nothing while the command fails, and repeats it after a pause', async () => {
  const world = start();
  world.result = () => 'no response';
  world.lose('h4');
  const before = world.server.get('/api/v1/nodes/h4');
  await world.wait(45);
  expect(world.commands).toEqual(['h4', 'h4']);
  expect(world.server.get('/api/v1/nodes/h4')).toEqual(before);
  world.result = () => undefined;
  await world.wait(30);
  expect(world.taintsOf('h4')).toEqual([mark]);
});

it.each([
  ['a majority is lost', (world) => world.lose('h3', 'h5')],
  [
    'the others of a majority are marked',
    (world) => ['h3', 'h5'].forEach((name) => world.taint(name, [mark])),
  ],
  ['the server does not lead', (world) => (world.isLeader = false)],
  ['the store has no quorum', (world) => (world.server.intercept = () => failure(500, 'InternalError'))],
  ['the kubelet still reports', (world) => world.report('h4', 'False')],
  ['the agent was stopped on purpose', (world) => world.announceStop('h4')],
])('fences no host if %s', async (_name, prepare) => {
  const world = start();
  world.lose('h4');
  prepare(world);
  await world.wait(10);
  expect(world.commands).toEqual([]);
});

it.each([0, 900])(
  'fences a host that dies %i s after a planned stop, five minutes later',
  async (seconds) => {
    const world = start();
    world.announceStop('h4');
    world.report('h4', 'Unknown');
    await world.wait(seconds);
    world.silent.add('h4');
    await world.wait(295);
    expect(world.commands).toEqual([]);
    await world.wait(10);
    expect([world.commands, world.taintsOf('h4')]).toEqual([['h4'], [mark]]);
  },
);

it.each(['h1', 'h2'])('does not fence %s, whose server responds', async (name) => {
  const world = start();
  world.report(name, 'Unknown');
  await world.wait(10);
  expect(world.commands).toEqual([]);
});

it.each([
  ['True', 'first'],
  ['Unknown', 'second'],
])(
  'does not mark a node that has reported Ready=%s in its %s boot during the command',
  async (status, boot) => {
    const world = start();
    world.result = () => world.report('h4', status, boot);
    world.lose('h4');
    await world.wait(1.5);
    expect([world.commands, world.taintsOf('h4')]).toEqual([['h4'], []]);
  },
);

it("removes an operator's mark only after a reboot, and once the old pods are gone", async () => {
  const world = start({ hasCommand: false });
  const other = { key: 'dedicated', effect: 'NoSchedule' };
  const putPod = (name, tolerations) =>
    world.server.put('/api/v1/pods', {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { namespace: 'default', name },
      spec: { nodeName: 'h4', containers: [], tolerations },
    });
  putPod('daemon', [{ operator: 'Exists' }]);
  world.lose('h4');
  world.taint('h4', [other, mark]);
  await world.wait(5);
  world.report('h4', 'True');
  await world.wait(5);
  expect(world.taintsOf('h4')).toEqual([other, mark]);
  putPod('db', []);
  world.report('h4', 'True', 'second');
  await world.wait(5);
  expect(world.taintsOf('h4')).toEqual([other, mark]);
  world.server.remove('/api/v1/namespaces/default/pods/db');
  await world.wait(5);
  expect(world.taintsOf('h4')).toEqual([other]);
  expect(world.server.get('/api/v1/nodes/h4').metadata.annotations ?? {}).toEqual({});
});
