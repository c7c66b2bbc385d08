import { expect, it } from 'vitest';

import { decodeUtf8, encodeUtf8 } from '../../../src/base/bytes.ts';
import { Gateway } from '../../../src/etcd/server/gateway.ts';
import { serveEtcdLink } from '../../../src/etcd/server/link-server.ts';
import { unary } from '../../../src/etcd/services/service.ts';
import { FakeClock, settle } from '../../client/fake-platform.ts';
import { recordingContainment } from '../../recording-containment.ts';
import { StoreCluster } from '../store-cluster.ts';

function bug() {
  throw new TypeError('bug');
}

it.each([
  ['synchronously', { handle: bug }],
  ['later', unary(async () => bug())],
])('responds with INTERNAL to a gateway request whose method throws %s', async (_, method) => {
  const containment = recordingContainment();
  const gateway = new Gateway(new Map([['/etcdserverpb.KV/Put', method]]), new FakeClock(), containment);
  const request = { method: 'POST', path: '/v3/kv/put', headers: {}, body: encodeUtf8('{}'), remoteHost: '' };
  const { status, body } = await gateway.handle(request);
  expect([status, JSON.parse(decodeUtf8(body)).code]).toEqual([500, 13]);
  expect(containment.contained).toEqual([
    { site: 'request', message: 'bug', method: '/etcdserverpb.KV/Put' },
  ]);
});

it("reports an unknown outcome to the API server when its call throws in the store's thread", async () => {
  const containment = recordingContainment();
  const sent = [];
  const events = serveEtcdLink({ txn: bug }, { send: (message) => sent.push(message) }, containment);
  events.message({ type: 'call', id: 1, method: 'txn', arguments: [] });
  await settle();
  expect(sent).toMatchObject([{ type: 'error', id: 1, code: 'unknown' }]);
  expect(containment.contained).toHaveLength(1);
});

it('stops a member when Raft throws within a request', async () => {
  const ignore = () => {};
  const observer = { opened: ignore, roleChanged: ignore, saved: ignore, applied: ignore, installed: ignore };
  const cluster = new StoreCluster(1, {
    observer: { ...observer, sent: (_, { type }) => type === 'MsgTimeoutNow' && bug() },
  });
  const leader = await cluster.elect();
  await cluster.world.run({ forMillis: 1000 });
  const target = cluster.member(cluster.hosts.find((host) => host !== leader)).id;
  // The request's caller swallows the exception, as the gRPC server does.
  cluster.world.schedule(0, 'test', () => void cluster.member(leader).moveLeader(target).catch(ignore));
  await cluster.until('the member stops', () => cluster.failures.size > 0);
  expect(cluster.failures.get(leader.name).message).toContain('unexpected exception in Raft: TypeError: bug');
});

it('fails only the proposal whose user name does not fit into a log entry', async () => {
  const cluster = new StoreCluster(1);
  const member = cluster.member(await cluster.elect());
  const request = { type: 'put', request: { key: 'k', value: encodeUtf8('v') } };
  const put = (username) =>
    cluster.settle('put', () => member.propose(request, { auth: { username, authRevision: 1 } }));
  await expect(put('x'.repeat(256))).rejects.toThrow('user name is too long');
  expect(await put('x'.repeat(255))).toMatchObject({ revision: 2 });
  expect(await put('')).toMatchObject({ revision: 3 });
});
