import { describe, expect, it } from 'vitest';

import { configuredRules } from '../../../src/apiserver/encryption/configured-rules.ts';
import { withEncryption } from '../../../src/apiserver/encryption/encrypting-client.ts';
import type { EncryptionKey, Provider } from '../../../src/apiserver/encryption/transformer.ts';
import type { CipherName } from '../../../src/platform/credentials.ts';
import { osCiphers } from '../../../src/platform/os/crypto/ciphers.ts';
import { configMap, configMaps, Harness, pod, pods } from '../harness.ts';
import { StoreClient } from '../store-client.ts';
import { settle, testPlatform } from '../test-platform.ts';

const secrets = '/api/v1/namespaces/default/secrets';
const storeKey = '/registry/secrets/default/a';
const secret = (name: string, password = 'hunter2') => ({ metadata: { name }, stringData: { password } });
const key = (provider: CipherName, name: string, byte = name.charCodeAt(0)): EncryptionKey => ({
  provider,
  name,
  secret: new Uint8Array(32).fill(byte),
});

/** Starts an API server whose configuration the test can replace. */
async function serverWith(configuration: Record<string, Provider[]>, etcd = new StoreClient(), more = {}) {
  const platform = testPlatform();
  const rulesOf = (each: Record<string, Provider[]>) =>
    configuredRules(new Map(Object.entries(each)) as never, osCiphers, platform.random);
  const source = { rules: rulesOf(configuration), refresh: async () => {}, remedy: 'add the key' };
  const client = withEncryption(etcd, source);
  return {
    api: await Harness.start({ etcd, platform, more: { etcd: client, ...more } }),
    client,
    etcd,
    configure: (next: Record<string, Provider[]>) => void (source.rules = rulesOf(next)),
    stored: async (at = storeKey) =>
      Buffer.from((await etcd.range({ key: at })).kvs[0]!.value).toString('latin1'),
  };
}

describe('encryption at rest', () => {
  it.each(['aescbc', 'aesgcm', 'secretbox'] as const)(
    'serves get, list and watch with %s',
    async (provider) => {
      const { api, stored } = await serverWith({ 'secrets.': [key(provider, 'one')] });
      const watch = await api.watch(`${secrets}?watch=true`);
      const created = await api.must('POST', secrets, secret('a'));
      expect(await stored()).toMatch(new RegExp(`^k8s:enc:${provider}:v1:one:`));
      expect(await stored()).not.toContain(btoa('hunter2'));
      expect(await api.must('GET', `${secrets}/a`)).toEqual(created);
      const { resourceVersion } = created['metadata'];
      for (const query of [
        '',
        '?resourceVersion=0',
        `?resourceVersion=${resourceVersion}&resourceVersionMatch=Exact`,
      ])
        expect((await api.must('GET', secrets + query))['items'][0].data).toEqual(created['data']);
      expect((await api.call('POST', secrets, secret('a'))).status).toBe(409);
      await api.patch(`${secrets}/a`, secret('a', 'other'));
      await api.must('DELETE', `${secrets}/a`);
      await api.platform.clock.advance(100);
      expect(watch.events.map(({ type, object }) => `${type} ${atob(object['data'].password)}`)).toEqual([
        'ADDED hunter2',
        'MODIFIED other',
        'DELETED other',
      ]);
    },
  );

  it('chooses a resource before its group, and the group before *.*, and leaves other keys alone', async () => {
    const { api, etcd, stored } = await serverWith({
      'configmaps.': ['identity'],
      '*.': [key('aesgcm', 'core')],
      '*.*': [key('aescbc', 'all')],
    });
    await api.must('POST', configMaps, configMap('a'));
    await api.must('POST', pods, pod('a'));
    const spec = { type: 'NodePort', clusterIP: '10.96.0.9', ports: [{ port: 80, nodePort: 30_080 }] };
    await api.must('POST', '/api/v1/namespaces/default/services', { metadata: { name: 'a' }, spec });
    expect(await stored('/registry/configmaps/default/a')).toMatch(/^\{/);
    expect(await stored('/registry/pods/default/a')).toMatch(/^k8s:enc:aesgcm:v1:core:/);
    expect(await stored('/registry/services/specs/default/a')).toMatch(/^k8s:enc:aesgcm:v1:core:/);
    expect(await stored('/registry/ipaddresses/10.96.0.9')).toMatch(/^k8s:enc:aescbc:v1:all:/);
    await api.must('GET', '/apis/networking.k8s.io/v1/ipaddresses/10.96.0.9');
    const { kvs } = await etcd.range({ key: '/registry/', rangeEnd: '/registry0' });
    const plain = kvs.filter(({ value }) => value[0] === 0x7b).map((kv) => kv.key.split('/')[2]);
    expect(new Set(plain)).toEqual(new Set(['configmaps', 'ranges']));
  });

  it.each(['application/json', 'application/vnd.kubernetes.protobuf'])(
    'rewrites a stale value on a no-op update, once (%s)',
    async (storageMediaType) => {
      const { api, configure, stored } = await serverWith({}, undefined, { storageMediaType });
      await api.must('POST', secrets, secret('a'));
      const replace = async () =>
        (await api.must('PUT', `${secrets}/a`, await api.must('GET', `${secrets}/a`)))['metadata']
          .resourceVersion;
      const [one, two] = [key('aescbc', 'one'), key('secretbox', 'two')];
      for (const [providers, prefix] of [
        [[one, 'identity'], /^k8s:enc:aescbc:v1:one:/],
        [[two, one], /^k8s:enc:secretbox:v1:two:/],
        [['identity', two], /^(\{|k8s[^:])/],
      ] as const) {
        await settle();
        configure({ 'secrets.': [...providers] });
        const version = await replace();
        expect(await stored()).toMatch(prefix);
        await settle();
        expect(await replace()).toBe(version);
      }
    },
  );

  it('decrypts previous values', async () => {
    const { client } = await serverWith({ 'secrets.': [key('aesgcm', 'one')] });
    const previous: unknown[] = [];
    const events = (all) => previous.push(...all.map(({ prevKv }) => prevKv?.value[0]));
    client.watch({ key: storeKey, prevKv: true }, { events, created() {}, progress() {}, closed() {} });
    const put = (byte: number) => client.put({ key: storeKey, value: Uint8Array.of(byte), prevKv: true });
    await put(1);
    expect((await put(2)).prevKv?.value).toEqual(Uint8Array.of(1));
    expect((await client.deleteRange({ key: storeKey, prevKv: true })).prevKvs[0]?.value).toEqual(
      Uint8Array.of(2),
    );
    await settle();
    expect(previous).toEqual([undefined, 1, 2]);
  });

  it.each<[string, Provider[] | undefined, string]>([
    ['no configuration', undefined, 'it is encrypted with the key aesgcm:one, which is not configured'],
    ['a missing key', [key('aesgcm', 'two'), 'identity'], 'aesgcm:one, which is not configured'],
    ['a wrong key', [key('aesgcm', 'one', 7)], 'the key aesgcm:one has the wrong secret'],
  ])(
    'names the key and changes nothing with %s, and recovers with the key',
    async (_, providers, message) => {
      const right = { 'secrets.': [key('aesgcm', 'one')] };
      const writer = await serverWith(right);
      const { api, configure } = await serverWith(providers ? { 'secrets.': providers } : {}, writer.etcd);
      const watch = await api.watch(`${secrets}?watch=true`);
      await writer.api.must('POST', secrets, secret('a'));
      const before = await writer.stored();
      const calls = [
        api.get(`${secrets}/a`),
        api.get(secrets),
        api.patch(`${secrets}/a`, {}),
        api.call('DELETE', `${secrets}/a`),
      ];
      await api.platform.clock.advance(3000);
      for (const { status, text } of await Promise.all(calls)) {
        expect(text).toContain(message);
        expect(status).toBe(500);
      }
      expect(await writer.stored()).toBe(before);

      configure(right);
      await api.platform.clock.advance(1000);
      // The watch has missed an event, so it must not continue.
      expect(watch.summary()).toEqual(['ERROR 410']);
      expect((await api.must('GET', `${secrets}?resourceVersion=0`))['items']).toHaveLength(1);
    },
  );

  describe('with a key that is added and retired while a response is delayed', () => {
    const value = Uint8Array.of(1);

    /** Returns a client that knows the key `one`, and whose first response has a value with the key `two`. */
    async function delayedClient(method: 'range' | 'txn') {
      const writer = await serverWith({ 'secrets.': [key('aesgcm', 'two')] });
      const { client, configure, etcd } = await serverWith(
        { 'secrets.': [key('aesgcm', 'one')] },
        writer.etcd,
      );
      await writer.client.put({ key: storeKey, value });
      const send = etcd[method].bind(etcd);
      etcd[method] = async (request) => {
        etcd[method] = send;
        const response = await send(request);
        for (const each of [writer.configure, configure]) each({ 'secrets.': [key('aesgcm', 'third', 3)] });
        await writer.client.put({ key: storeKey, value });
        return response;
      };
      return client;
    }

    it('repeats a read', async () => {
      const client = await delayedClient('range');
      expect((await client.range({ key: storeKey })).kvs[0]?.value).toEqual(value);
    });

    it('reports an unknown outcome of a write, and no loss of data', async () => {
      const client = await delayedClient('txn');
      await expect(client.deleteRange({ key: storeKey, prevKv: true })).rejects.toMatchObject({
        code: 'unavailable',
      });
    });
  });

  it('rejects an AES-GCM value that was copied to another key', async () => {
    const { api, etcd } = await serverWith({ 'secrets.': [key('aesgcm', 'one')] });
    await api.must('POST', secrets, secret('a'));
    await etcd.put({ key: `${storeKey}b`, value: (await etcd.range({ key: storeKey })).kvs[0]!.value });
    expect((await api.get(`${secrets}/ab`)).text).toContain('or the value is damaged');
  });
});
