import { describe, expect, it } from 'vitest';

import { decodeUtf8, encodeUtf8 } from '../../src/base/bytes.ts';
import { joinPath, joinService } from '../../src/cluster/join/join-service.ts';
import { oldestPeerHeader } from '../../src/cluster/join/oldest-peer.ts';
import { fromMembershipError } from '../../src/etcd/errors.ts';

const headers = { [oldestPeerHeader]: '0.6.0' };

/** A server with the learner h2. `connect` stands for the peer port of h2. */
async function withLearner(connect = () => Promise.reject(new Error('connection refused'))) {
  const members = [{ id: '1', name: 'h1', peerUrls: ['https://h1:2380'], clientUrls: [], learner: false }];
  let [nowMillis, lastId] = [0, 1];
  const handle = joinService({
    platform: {
      clock: { monotonicMillis: () => nowMillis, setTimer: () => ({ cancel() {} }) },
      logger: { warn() {} },
      network: { links: { connect: (_, handlers) => connect(members, handlers) } },
    },
    settings: {},
    adapters: { readClusterKeys: () => ({}) },
    administration: {
      members: async () => structuredClone(members),
      async add(url, user) {
        if (members.some(({ learner }) => learner)) throw fromMembershipError('too-many-learners');
        members.push({
          id: String(++lastId),
          name: '',
          peerUrls: [url],
          clientUrls: [],
          learner: true,
          user,
        });
      },
      remove: async (id) =>
        members.splice(
          members.findIndex((each) => each.id === id),
          1,
        ),
    },
  });
  async function joinAt(seconds, name) {
    nowMillis = seconds * 1000;
    const request = encodeUtf8(JSON.stringify({ name, peerAddress: { host: name, port: 2380 } }));
    const { status, body } = await handle({ method: 'POST', path: joinPath, headers, body: request });
    const { cluster, message } = JSON.parse(decodeUtf8(body));
    return `${status} ${message ?? cluster.members.map((each) => each.name).join(' ')}`;
  }
  expect(await joinAt(0, 'h2')).toBe('200 h1 h2');
  expect(await joinAt(0, 'h3')).toMatch(/^503 the server h2 has not finished joining/);
  return { members, joinAt };
}

describe('a learner that blocks a join', () => {
  it.each([
    ['never started', ''],
    ['was lost after its start', 'h2'],
  ])('is removed after 30 s if it %s', async (_, publishedName) => {
    const { members, joinAt } = await withLearner();
    members[1].name = publishedName;
    expect(await joinAt(29, 'h3')).toMatch(/^503/);
    expect(await joinAt(30, 'h3')).toBe('200 h1 h3');
  });

  it('stays while it catches up', async () => {
    const { joinAt } = await withLearner(async (members, { message }) => ({
      send: () => message({ type: 'members', clusterId: '1', members }),
      close() {},
    }));
    expect(await joinAt(3600, 'h3')).toMatch(/^503/);
  });

  it('gets the full time again when it repeats its request', async () => {
    const { joinAt } = await withLearner();
    await joinAt(29, 'h2');
    expect(await joinAt(31, 'h3')).toMatch(/^503/);
  });

  it('stays if it is promoted while it is queried', async () => {
    const { joinAt } = await withLearner(async (members) => {
      members[1].learner = false;
      throw new Error('timeout');
    });
    expect(await joinAt(30, 'h3')).toBe('200 h1 h2 h3');
  });
});

it('rejects a server of 0.6.0 or earlier', async () => {
  const platform = { clock: { monotonicMillis: () => 0 } };
  const handle = joinService({ platform, settings: {}, adapters: { readClusterKeys: () => ({}) } });
  const request = encodeUtf8(JSON.stringify({ name: 'h2', peerAddress: { host: 'h2', port: 2380 } }));
  const { status, body } = await handle({ method: 'POST', path: joinPath, headers: {}, body: request });
  expect(`${status} ${decodeUtf8(body)}`).toMatch(/^409 .*before 0.7.0.*Upgrade all hosts/);
});
