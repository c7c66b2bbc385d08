import { describe, expect, it } from 'vitest';

import type { Host } from '../../sim/engine/host.ts';
import { decodeUtf8, encodeUtf8 } from '../../src/base/bytes.ts';
import { enablePath, encryptionPath, rotatePath } from '../../src/cluster/encryption/encryption-status.ts';
import { keyringKey } from '../../src/cluster/encryption/keyring.ts';
import {
  openSecretsEncryption,
  type SecretsEncryption,
} from '../../src/cluster/encryption/secrets-encryption.ts';
import { membershipOf } from '../../src/cluster/server/store.ts';
import { withOverrides } from '../../src/etcd/client/client.ts';
import { EtcdError } from '../../src/etcd/errors.ts';
import { osCiphers } from '../../src/platform/os/crypto/ciphers.ts';
import { StoreCluster } from '../etcd/store-cluster.ts';
import { seedsUpTo, shareOf } from '../thorough.ts';

const prefix = '/registry/secrets/default/';
const allSecrets = { key: prefix, rangeEnd: '/registry/secrets/default0' };
const keyOf = (byte: number) => ({ id: String(byte), secret: new Uint8Array(32).fill(byte) });

/** Three simulated store members, each with the encryption parts of a server. */
class Servers {
  readonly store: StoreCluster;
  readonly #running = new Map<Host, SecretsEncryption>();

  constructor(seed: number) {
    this.store = new StoreCluster(seed);
  }

  /** `isPaused` leaves out the background work, so that the server learns of new keys only through requests. */
  async start(host: Host, { key = keyOf(1) as object | null, isPaused = false } = {}) {
    await this.store.until('the member', () => this.store.member(host) !== undefined);
    const member = this.store.member(host)!;
    const encryption = await this.store.settle('open', () =>
      openSecretsEncryption(
        member.platform,
        { client: withOverrides(this.store.client(host), {}), administration: membershipOf(member) },
        {
          ciphers: osCiphers,
          keyEncryptionKeys: () => (key === null ? [] : [key as never]),
          keyFile: 'ca.key',
          recordKeyId() {},
          purgeStore: () => member.purge(),
        },
      ),
    );
    if (!isPaused)
      this.store.world.schedule(0, 'test', () => void encryption.run(new AbortController().signal));
    this.#running.set(host, encryption);
    return encryption;
  }

  client(host: Host) {
    return this.#running.get(host)!.client;
  }

  put(host: Host, name: string, value = name) {
    const request = { key: prefix + name, value: encodeUtf8(value) };
    const txn = { compare: [], success: [{ type: 'put' as const, request }], failure: [] };
    return this.store.settle('put', () => this.client(host).txn(txn));
  }

  /** Returns the Secrets by name, as the API server reads them or as they are stored. */
  async read(host: Host, how: 'decrypted' | 'stored' = 'decrypted') {
    const client = how === 'stored' ? this.store.client(host) : this.client(host);
    const { kvs } = await this.store.settle('range', () => client.range(allSecrets));
    return Object.fromEntries(
      kvs.map(({ key, value }) => [key.slice(prefix.length), Buffer.from(value).toString()]),
    );
  }

  async request(host: Host, path: string) {
    const request = { method: path === encryptionPath ? 'GET' : 'POST', path } as never;
    const response = await this.store.settle(path, () => this.#running.get(host)!.handle(request));
    return JSON.parse(decodeUtf8(response!.body as Uint8Array));
  }

  async statusAfter(host: Host, millis: number) {
    expect((await this.store.world.run({ forMillis: millis })).failure).toBeUndefined();
    return this.request(host, encryptionPath);
  }
}

/** Returns a cluster whose store already has objects, as after an upgrade. */
async function upgradedCluster() {
  const servers = new Servers(1);
  const leader = await servers.store.elect();
  await servers.store.put(leader, '/registry/namespaces/kube-system', '{}');
  await servers.store.put(leader, `${prefix}old`, 'old');
  await servers.store.world.run({ forMillis: 500 });
  return { servers, hosts: [leader, ...servers.store.hosts.filter((host) => host !== leader)] };
}

async function newCluster(seed = 1, isLastPaused = false) {
  const servers = new Servers(seed);
  const leader = await servers.store.elect();
  const hosts = [leader, ...servers.store.hosts.filter((host) => host !== leader)];
  for (const host of hosts) await servers.start(host, { isPaused: isLastPaused && host === hosts[2] });
  for (const host of hosts) await servers.put(host, host.name);
  return { servers, hosts };
}

describe('the encryption of Secrets in a cluster', () => {
  it('starts with the first write of a new cluster, with one key for all servers', async () => {
    const { servers, hosts } = await newCluster();
    for (const host of hosts) expect(await servers.read(host)).toEqual({ a: 'a', b: 'b', c: 'c' });
    const status = await servers.statusAfter(hosts[1], 0);
    expect(status).toMatchObject({ stage: 'complete', keys: [{ name: 'secretbox:key-1' }] });
    expect(status.secrets).toEqual({ 'secretbox:key-1': 3 });
  });

  it('is enabled in an existing cluster only when every server responds with the same key', async () => {
    const { servers, hosts } = await upgradedCluster();
    const [a, b, c] = hosts;
    for (const host of [a, b]) await servers.start(host);
    await servers.put(b, 'new');
    expect((await servers.request(b, rotatePath)).message).toContain('run `drydock secrets-encrypt enable`');
    expect((await servers.request(b, enablePath)).message).toContain(`no response from ${c.name}.`);
    await servers.start(c, { key: keyOf(2) });
    expect((await servers.request(b, enablePath)).message).toContain(`missing or different on ${c.name}:`);
    expect(await servers.read(a, 'stored')).toEqual({ old: 'old', new: 'new' });

    c.kill();
    c.restart();
    await servers.start(c);
    await servers.request(b, enablePath);
    const status = await servers.statusAfter(c, 3000);
    expect([status.stage, status.secrets]).toEqual(['complete', { 'secretbox:key-1': 2 }]);
    expect(await servers.read(c)).toEqual({ old: 'old', new: 'new' });
    // The history with the plaintext is gone.
    const history = () => servers.store.client(a).range({ ...allSecrets, revision: 3 });
    await expect(servers.store.settle('range', history)).rejects.toThrow('compacted');
  });

  it.each(['write', 'read', 'watch'])(
    'lets a server that missed a rotation %s with the new key',
    async (first) => {
      const { servers, hosts } = await newCluster(1, true);
      const [leader, , paused] = hosts;
      const ends: unknown[] = [];
      const listener = {
        created() {},
        progress() {},
        events: () => ends.push('event'),
        closed: (end) => ends.push(end),
      };
      if (first === 'watch')
        await servers.store.settle('watch', async () => servers.client(paused).watch(allSecrets, listener));
      await servers.request(leader, rotatePath);
      expect(await servers.statusAfter(leader, 3000)).toMatchObject({ stage: 'purging' });
      if (first === 'read') expect(await servers.read(paused)).toEqual({ a: 'a', b: 'b', c: 'c' });
      // The watch ends without `compactRevision`, so the watch cache resumes it.
      if (first === 'watch') expect(ends).toEqual([{ reason: expect.stringContaining('key-2') }]);
      await servers.put(paused, 'late');
      expect((await servers.read(leader, 'stored'))['late']).toMatch(/^k8s:enc:secretbox:v1:key-2:/);
    },
  );

  it('keeps the old key while a Secret cannot be rewritten, and reports that Secret', async () => {
    const { servers, hosts } = await newCluster();
    await servers.store.put(hosts[0], `${prefix}bad`, 'k8s:enc:secretbox:v1:key-1:damaged');
    await servers.request(hosts[1], rotatePath);
    await servers.request(hosts[2], rotatePath);
    const stuck = await servers.statusAfter(hosts[1], 3000);
    expect(stuck).toMatchObject({
      stage: 'rewriting',
      keys: [{ name: 'secretbox:key-2' }, { name: 'secretbox:key-1' }],
    });
    expect(JSON.stringify(stuck.servers)).toContain(`failed to decrypt ${prefix}bad`);
    await servers.store.settle('delete', () =>
      servers.store.client(hosts[0]).deleteRange({ key: `${prefix}bad` }),
    );
    const done = await servers.statusAfter(hosts[1], 8000);
    expect(done).toMatchObject({ stage: 'complete', keys: [{ name: 'secretbox:key-2' }] });
    expect(JSON.stringify(done.servers)).not.toContain('problem');
  });

  it.each([
    [null, 'ca.key, which protects their encryption keys, is missing'],
    [keyOf(2), 'is not the key of this cluster'],
  ])('does not start without the right key encryption key (%#)', async (key, message) => {
    const { servers, hosts } = await newCluster();
    const keyring = () =>
      servers.store.settle('range', () => servers.store.client(hosts[0]).range({ key: keyringKey }));
    const before = await keyring();
    await expect(servers.start(hosts[0], { key })).rejects.toThrow(message);
    expect(await keyring()).toEqual(before);
  });

  it.each(shareOf(seedsUpTo(60), 16))(
    'loses no write when a server loses power during a rotation (seed %i)',
    async (seed) => {
      const { servers, hosts } = await newCluster(seed);
      const { store } = servers;
      // The leader is the victim for two seeds in three.
      const [victim, writer] = seed % 3 === 0 ? [hosts[2], hosts[1]] : [hosts[0], hosts[1]];
      for (let i = 0; i < 40; i++) await servers.put(writer, `s${i}`);
      const expected = await servers.read(writer);
      store.world.schedule(seed * seed, 'test', () => victim.crash());
      const rewrite = async (name: string) => {
        await servers.put(writer, name, 'changed');
        expected[name] = 'changed';
      };
      const retried = async (call: () => Promise<unknown>): Promise<unknown> =>
        call().catch((error) =>
          error instanceof EtcdError && error.outcomeUnknown ? retried(call) : Promise.reject(error),
        );
      while ((await servers.request(writer, rotatePath)).stage === undefined) continue;
      for (let i = 0; i < 40; i += 3) await retried(() => rewrite(`s${i}`));
      const during = await servers.statusAfter(writer, 20_000);
      expect(Object.keys(during.secrets)).toEqual([during.keys[0].name]);
      expect(during.keys).toEqual([expect.objectContaining({ name: expect.not.stringContaining('key-1') })]);

      victim.restart();
      await servers.start(victim);
      expect(await servers.statusAfter(victim, 10_000)).toMatchObject({ stage: 'complete' });
      for (const host of hosts) expect(await servers.read(host)).toEqual(expected);
    },
  );
});
