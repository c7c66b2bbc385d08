/** Tests revocations on whole simulated clusters. */

import { describe, expect, it } from 'vitest';

import { agentDirectory } from '../../sim/cluster/cluster-model.ts';
import { Cluster } from '../../sim/cluster/cluster.ts';
import { joinTokenFor } from '../../sim/cluster/credentials/join-command.ts';
import { createSimulatedProof, createSimulatedRequest } from '../../sim/cluster/credentials/simulated-pki.ts';
import { World } from '../../sim/engine/world.ts';
import { encodeUtf8 } from '../../src/base/bytes.ts';
import { readAll } from '../../src/client/server-pool.ts';
import { probePeer } from '../../src/cluster/backup/peer-probe.ts';
import { writeSyncedFile } from '../../src/cluster/backup/synced-file.ts';
import { rotationPath } from '../../src/cluster/ca-rotation/rotation-api.ts';
import { bearerOf } from '../../src/cluster/join/join-token.ts';
import { joinTokenSecret } from '../../src/cluster/join/token-secret.ts';
import { revocationsPath } from '../../src/cluster/revocation/revocation-api.ts';
import { emptyList, parseObject, withRevocation } from '../../src/cluster/revocation/revocation-list.ts';
import { revocationsKey } from '../../src/cluster/revocation/stored-revocations.ts';
import { rejoinAnnotations } from '../../src/controllers/certificates/rejoin-proof.ts';
import { agentIdAnnotation } from '../../src/controllers/nodes/node-ownership.ts';
import { readFileIfExists } from '../../src/kubelet/runtime/files.ts';
import { engine } from '../sim/engine/engine.ts';

const masters = ['system:masters'];
const admin = { user: 'operator', groups: masters, serial: 'ad' };
const kim = { user: 'kim', groups: masters, serial: 'c0ffee', issuedAtMillis: 0 };
const node = { user: 'system:node:agent-1', groups: ['system:nodes'], issuedAtMillis: 0 };
const requests = '/apis/certificates.k8s.io/v1/certificatesigningrequests';

/** Runs `test` on a client's host, beside three servers and, by default, two agents. */
async function inCluster(test, { rotatesCa = false, agents = 2 } = {}) {
  let etcd;
  const world = new World({ seed: 1, engine });
  const cluster = new Cluster(world, {
    servers: 3,
    agents,
    observeStore: (client) => (etcd = client),
    release: 'newer',
    settings: {},
    revokes: true,
    rotatesCa,
  });
  const hosts = [...cluster.servers, ...cluster.agents];
  const operator = world.addHost('operator', { identity: kim });
  const sleep = (millis) => operator.platform.clock.sleep(millis);
  /** `as` is an identity or a bearer token. */
  function open(as, line, body, { to = hosts[0], headers = {}, accept } = {}) {
    const [method, path] = line.split(' ');
    const isToken = typeof as === 'string';
    const index = cluster.agents.indexOf(to);
    return operator.platformAs(isToken ? admin : as).network.http.request(
      index < 0 ? { host: to.name, port: 6443 } : { host: `172.16.0.${index}`, port: 10_250 },
      {
        method,
        path,
        headers: {
          'content-type': 'application/json',
          ...headers,
          ...(isToken && { authorization: `Bearer ${as}` }),
        },
        body: encodeUtf8(JSON.stringify(body) ?? ''),
      },
      { tls: isToken ? 'unnamed' : 'mutual' },
      accept,
    );
  }
  async function send(...args) {
    const response = await open(...args);
    return { ...parseObject(await readAll(response)), code: response.status };
  }
  /** Returns the status of the first response of each host. */
  const statuses = (as, among = hosts) =>
    Promise.all(
      among.map(async (to) => {
        const line = cluster.agents.includes(to) ? 'GET /pods' : 'GET /api';
        for (;;) {
          const { code } = await send(as, line, undefined, { to }).catch(() => ({}));
          if (code !== undefined) return code;
          await sleep(5);
        }
      }),
    );
  const revoke = (kind, name, more) =>
    send(admin, `POST ${revocationsPath}`, { action: 'revoke', kind, name, ...more });
  let isDone = false;
  cluster.boot();
  operator.boot(async (platform) => {
    await sleep(8000);
    await test({ world, etcd, hosts, platform, sleep, open, send, statuses, revoke });
    isDone = true;
  });
  const { failure } = await world.run({ until: () => isDone, forMillis: 120_000 });
  if (failure !== undefined) throw failure.error;
  expect(isDone).toBe(true);
}

const unconfirmed = ({ hosts }) =>
  hosts.filter(({ state }) => state !== 'confirmed').map(({ name, state }) => `${name} ${state}`);
const all = (status, count = 5) => Array(count).fill(status);

describe('a revocation', () => {
  it('shuts out a certificate everywhere within 5 s, and holds after a power cut without a quorum', () =>
    inCluster(async ({ world, hosts, platform, open, statuses, revoke }) => {
      const peer = { host: 'server-2', port: 2380 };
      const renewed = { ...kim, serial: 'beef' };
      const ended = [];
      for (const as of [kim, renewed]) {
        const watch = await open(as, 'GET /api/v1/secrets?watch=1', undefined, { to: hosts[2] });
        void readAll(watch)
          .catch(() => {})
          .then(() => ended.push(as.serial));
      }
      await platform.network.links.connect(peer, { message() {}, closed: () => ended.push('link') });
      expect(await statuses(kim)).toEqual(all(200));
      expect((await probePeer(platform, peer)).state).toBe('up');

      const before = world.now;
      const report = await revoke('certificate', kim.serial);
      expect(world.now - before).toBeLessThan(5000);
      expect(report.hosts.map(({ state }) => state)).toEqual(all('confirmed'));
      expect(ended.toSorted()).toEqual([kim.serial, 'link']);
      expect([await statuses(kim), await statuses(renewed)]).toEqual([all(401), all(200)]);

      for (const host of hosts) host.crash();
      hosts[1].restart();
      expect(await statuses(kim, [hosts[1]])).toEqual([401]);
      expect((await probePeer(platform, peer)).state).toBe('unverified');
      hosts[1].crash();
      hosts[3].restart();
      expect(await statuses(kim, [hosts[3]])).toEqual([401]);
    }));

  it('names the hosts that have not confirmed it, which enforce it from their first response', () =>
    inCluster(async ({ hosts, sleep, send, statuses, revoke }) => {
      const down = [hosts[2], hosts[3]];
      await writeSyncedFile(hosts[3].platform.disk, `${agentDirectory}/revocations.json`, [
        encodeUtf8('corrupt'),
      ]);
      for (const host of down) host.kill();
      hosts[4].setDiskFull(true);
      await sleep(4000);
      expect(unconfirmed(await revoke('user', 'kim'))).toEqual([
        'server-3 unreachable',
        'agent-1 unreachable',
        'agent-2 behind',
      ]);
      for (const host of down) host.restart();
      expect(await statuses(kim)).toEqual(all(401));
      hosts[4].setDiskFull(false);
      expect(unconfirmed(await send(admin, `GET ${revocationsPath}`))).toEqual([]);
    }));

  it('covers every credential of a node, until a new token lets it join', () =>
    inCluster(async ({ hosts, platform, sleep, open, send, statuses, revoke }) => {
      async function createToken(seed) {
        await send(
          admin,
          'POST /api/v1/namespaces/kube-system/secrets',
          joinTokenSecret(joinTokenFor(seed), 'agent'),
        );
        return bearerOf(joinTokenFor(seed));
      }
      async function podToken(name) {
        const spec = { nodeName: name, containers: [{ name, image: 'host', command: ['node'] }] };
        await send(admin, 'POST /api/v1/namespaces/default/pods', { metadata: { name }, spec });
        const request = { spec: { boundObjectRef: { apiVersion: 'v1', kind: 'Pod', name } } };
        return (await send(admin, 'POST /api/v1/namespaces/default/serviceaccounts/default/token', request))
          .status.token;
      }
      async function requestCertificate(as, name, signer) {
        const { request } = await createSimulatedRequest({
          commonName: node.user,
          organizations: node.groups,
          hosts: [],
        });
        const spec = {
          request: btoa(request),
          signerName: `kubernetes.io/${signer}`,
          usages: ['digital signature', 'client auth'],
        };
        const annotations = {
          ...rejoinAnnotations(createSimulatedProof(node.user, request)),
          [agentIdAnnotation]: 'agent-1',
        };
        return await send(as, `POST ${requests}`, { metadata: { name, annotations }, spec });
      }
      const [joinToken, own, foreign] = [
        await createToken('old'),
        await podToken('agent-1'),
        await podToken('agent-2'),
      ];
      const pending = await requestCertificate(node, 'pending', 'kube-apiserver-client');
      const servers = hosts.slice(0, 3);
      for (const as of [node, joinToken, own]) expect(await statuses(as, servers)).toEqual(all(200, 3));
      let isTunnelOpen = true;
      const accept = () => ({ data() {}, drained() {}, ended() {}, closed: () => (isTunnelOpen = false) });
      await open(node, 'GET /drydock/tunnel', undefined, {
        to: hosts[1],
        headers: { upgrade: 'yamux' },
        accept,
      });

      expect(unconfirmed(await revoke('node', 'agent-1'))).toEqual([]);
      expect(isTunnelOpen).toBe(false);
      for (const as of [node, joinToken, own])
        expect(await statuses(as, [...servers, hosts[4]])).toEqual(all(401, 4));
      expect(await statuses(foreign, servers)).toEqual(all(200, 3));
      await send(admin, `PUT ${requests}/pending/approval`, {
        ...pending,
        status: { conditions: [{ type: 'Approved', status: 'True' }] },
      });
      await sleep(1000);
      expect((await send(admin, `GET ${requests}/pending`)).status.conditions[1].message).toContain(
        'requester system:node:agent-1 has been revoked',
      );

      // Even with a valid token, the old key no longer proves that the Node is its own.
      await requestCertificate(await createToken('other'), 'rejoin', 'kube-apiserver-client-kubelet');
      await sleep(1000);
      expect((await send(admin, `GET ${requests}/rejoin`)).status.conditions[0].reason).toBe('NodeNameTaken');

      await send(admin, 'DELETE /api/v1/nodes/agent-1');
      await sleep(3000);
      expect((await send(admin, 'GET /api/v1/nodes/agent-1')).code).toBe(404);
      hosts[3].crash();
      await requestCertificate(await createToken('new'), 'again', 'kube-apiserver-client-kubelet');
      await sleep(1000);
      expect((await send(admin, `GET ${requests}/again`)).status.certificate).toBeDefined();
      expect(await statuses({ ...node, issuedAtMillis: platform.clock.wallMillis() }, servers)).toEqual(
        all(200, 3),
      );
      for (const as of [node, joinToken, own]) expect(await statuses(as, servers)).toEqual(all(401, 3));
    }));

  it('returns from an agent to servers that have lost it, but only with a signature', () =>
    inCluster(async ({ hosts, sleep, send, statuses, revoke }) => {
      const servers = hosts.slice(0, 3);
      async function restartServers(change) {
        for (const host of servers) host.crash();
        for (const host of servers) change(host.disk);
        for (const host of servers) host.restart();
        await sleep(5000);
      }
      await restartServers((disk) => disk.copy());
      expect(unconfirmed(await revoke('user', 'kim'))).toEqual([]);
      for (const host of hosts.slice(3)) host.crash();
      await restartServers((disk) => disk.restore());
      const list = withRevocation(emptyList, 1, { kind: 'user', name: 'kim', isBarred: true });
      const signed = `dock.${btoa(JSON.stringify({ iss: 'drydock/revocations', list }))}.`;
      expect((await send(node, `POST ${revocationsPath}/sync`, { list, signed })).code).toBe(200);
      expect((await send(node, `POST ${revocationsPath}`, { action: 'import', list })).code).toBe(403);
      expect(await statuses(kim, servers)).toEqual(all(200, 3));
      hosts[3].restart();
      await sleep(1000);
      expect(await statuses(kim, servers)).toEqual(all(401, 3));
    }));

  it.each([
    ['another server', 0],
    ['the server itself', 2],
  ])('follows the removal of a server through %s', (_, via) =>
    inCluster(async ({ hosts, sleep, send, statuses }) => {
      const kubeconfigOf = (name) => ({ ...admin, holder: `system:server:${name}` });
      const others = hosts.filter((host) => host !== hosts[2]);
      if (via === 0) hosts[2].crash();
      await sleep(4000);
      // A server that removes itself may exit before it responds.
      await send(admin, 'DELETE /drydock/members/server-3', undefined, { to: hosts[via] }).catch(() => {});
      if (via === 0) hosts[2].restart();
      await sleep(5000);
      expect(hosts[2].isUp).toBe(false);
      expect(await statuses(kubeconfigOf('server-3'), others)).toEqual(all(401, 4));
      expect(await statuses(kubeconfigOf('server-2'), others)).toEqual(all(200, 4));
      expect((await send(admin, 'POST /drydock/join', {})).message).toContain('drydock before 0.7.0');
    }),
  );

  it('leaves one of two administrators that revoke each other', () =>
    inCluster(async ({ hosts, send, statuses, revoke }) => {
      const change = { action: 'revoke', kind: 'user', name: admin.user };
      await Promise.all([
        revoke('user', 'kim'),
        send(kim, `POST ${revocationsPath}`, change, { to: hosts[1] }),
      ]);
      expect([await statuses(kim), await statuses(admin)].toSorted((a, b) => a[0] - b[0])).toEqual([
        all(200),
        all(401),
      ]);
    }));

  it('works in each stage of a CA rotation, does not delay it, and holds afterwards', () =>
    inCluster(
      async ({ hosts, sleep, send, statuses, revoke }) => {
        const others = hosts.filter(({ name }) => name !== 'agent-1');
        async function reach(stage) {
          for (;;) {
            const status = await send(admin, `GET ${rotationPath}`);
            if (status.stage === stage) return status;
            await sleep(100);
          }
        }
        const revoked = [];
        async function expectRevoked() {
          for (const as of revoked) expect(await statuses(as, others)).toEqual(all(401, 4));
          expect(await statuses(admin, others)).toEqual(all(200, 4));
        }
        expect((await send(admin, `POST ${rotationPath}?grace=2`)).code).toBe(200);
        // An idle agent would notice the rotation only after 30 s.
        hosts[4].kill();
        hosts[4].restart();
        for (const [stage, kind, name, as] of [
          ['trust', 'node', 'agent-1', node],
          ['switch', 'certificate', kim.serial, kim],
          ['reissue', 'user', 'ada', { user: 'ada', groups: masters }],
          ['retire', 'user', 'bob', { user: 'bob', groups: masters }],
        ]) {
          expect(await statuses(as, [hosts[0]])).toEqual([200]);
          await reach(stage);
          expect(unconfirmed(await revoke(kind, name))).toEqual([]);
          revoked.push(as);
          await expectRevoked();
        }
        expect((await reach('complete')).leftBehind).toEqual([
          { kind: 'node', name: 'agent-1', problem: 'revoked' },
        ]);
        await expectRevoked();

        // The agent's copy of the list must have a signature that the new keys verify.
        await sleep(5000);
        const { signed } = parseObject(
          await readFileIfExists(hosts[4].platform.disk, `${agentDirectory}/revocations.json`),
        );
        expect(signed.split('~')[0]).toBe((await reach('complete')).pin);
        for (const host of hosts) host.crash();
        for (const host of hosts) host.restart();
        await sleep(5000);
        await expectRevoked();
      },
      { rotatesCa: true },
    ));
});

describe('the hold after a restore', () => {
  const nodeOf = (name) => ({ ...node, user: `system:node:${name}` });
  const sync = `${revocationsPath}/sync`;
  /** The simulated hosts' own certificates have no time of issue, so the tests return lists in the agents' place. */
  async function beginHold({ etcd, platform, sleep }, more) {
    await sleep(2000);
    const restoredAtMillis = Math.floor(platform.clock.wallMillis() / 1000) * 1000;
    const value = encodeUtf8(JSON.stringify({ list: emptyList, removals: [], restoredAtMillis, ...more }));
    await etcd.put({ key: revocationsKey, value });
    await sleep(5000);
  }

  it('covers earlier certificates and tokens on all hosts, until all agents have returned their lists', () =>
    inCluster(
      async (cluster) => {
        const { hosts, sleep, send, statuses } = cluster;
        const servers = hosts.slice(0, 3);
        const createToken = async () =>
          (await send(admin, 'POST /api/v1/namespaces/default/serviceaccounts/default/token', { spec: {} }))
            .status.token;
        const token = await createToken();
        const review = () =>
          send(admin, 'POST /apis/authentication.k8s.io/v1/tokenreviews', { spec: { token } });
        const proxy = { user: 'system:kube-proxy', groups: [], holder: node.user, issuedAtMillis: 0 };
        await beginHold(cluster);
        expect(await statuses(await createToken(), servers)).toEqual(all(200, 3));
        for (const as of [node, node, nodeOf('agent-3'), nodeOf('later'), kim]) {
          expect((await send(as, `POST ${sync}`, {})).code).toBe(as === kim ? 503 : 200);
          await sleep(2000);
          expect(await statuses(kim)).toEqual(all(503, 6));
        }
        for (const as of [token, node, proxy]) expect(await statuses(as, servers)).toEqual(all(503, 3));
        expect((await review()).code).toBe(503);
        expect((await send(node, `GET ${sync}`)).tag).toBe('restored');

        await send(nodeOf('agent-2'), `POST ${sync}`, {});
        await sleep(5000);
        expect(await statuses(kim)).toEqual(all(200, 6));
        for (const as of [token, node, proxy]) expect(await statuses(as, servers)).toEqual(all(200, 3));
        expect((await review()).status.authenticated).toBe(true);
      },
      { agents: 3 },
    ));

  it.each([
    ['deleted', ({ send }) => send(admin, 'DELETE /api/v1/nodes/agent-2')],
    ['revoked', ({ revoke }) => revoke('node', 'agent-2')],
  ])('does not wait for an agent whose node is %s', (_name, remove) =>
    inCluster(async (cluster) => {
      const { hosts, sleep, send, statuses } = cluster;
      hosts[4].crash();
      await beginHold(cluster);
      await send(node, `POST ${sync}`, {});
      await sleep(12_000);
      expect(await statuses(kim, [hosts[0]])).toEqual([503]);
      await remove(cluster);
      await sleep(2000);
      expect(await statuses(kim, [hosts[0]])).toEqual([200]);
    }),
  );

  it.each([
    ['the only agent', 1, () => ({ hasSoleAgent: true })],
    [
      'an agent that presents the revocation of the other',
      2,
      () => ({ list: withRevocation(emptyList, 1, { kind: 'node', name: 'agent-2', isBarred: true }) }),
    ],
  ])('is not ended by %s, but by the operator', (_name, agents, more) =>
    inCluster(
      async (cluster) => {
        const { hosts, sleep, send, statuses } = cluster;
        await beginHold(cluster, more());
        await send(node, `POST ${sync}`, {});
        await sleep(15_000);
        expect((await send(node, `POST ${revocationsPath}`, { action: 'end-hold' })).code).toBe(503);
        expect(await statuses(kim, [hosts[0]])).toEqual([503]);
        await send(admin, `POST ${revocationsPath}`, { action: 'end-hold' });
        expect(await statuses(kim, hosts.slice(0, 3))).toEqual(all(200, 3));
      },
      { agents },
    ),
  );

  it('gives the agents that joined after the snapshot time to return their lists', () =>
    inCluster(async (cluster) => {
      const { hosts, sleep, send, statuses } = cluster;
      await beginHold(cluster);
      for (const name of ['agent-1', 'agent-2']) await send(nodeOf(name), `POST ${sync}`, {});
      await sleep(2000);
      expect(await statuses(kim, [hosts[0]])).toEqual([503]);
      await sleep(5000);
      expect(await statuses(kim, [hosts[0]])).toEqual([200]);
    }));
});
