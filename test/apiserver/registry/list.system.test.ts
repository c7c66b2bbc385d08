import { readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';

import * as fc from 'fast-check';
import { beforeEach, describe, expect, it, vi } from 'vitest';

import { decodeContinueToken, encodeContinueToken } from '../../../src/apiserver/storage/continue-token.ts';
import { requires } from '../../requirements.ts';
import { referenceData } from '../../tools.ts';
import { Harness, configMap, configMaps, pod, pods } from '../harness.ts';
import { settle } from '../test-platform.ts';

const names = (list: { items: { metadata: { name: string } }[] }): string[] =>
  list.items.map(({ metadata }) => metadata.name);

describe('a list', () => {
  let h: Harness;
  beforeEach(async () => {
    h = await Harness.start();
    for (const name of ['c', 'a', 'e', 'b', 'd']) {
      await h.must(
        'POST',
        configMaps,
        configMap(name, {}, { labels: { odd: String(['a', 'c', 'e'].includes(name)) } }),
      );
    }
  });

  it('is in key order, at the revision of the store, without kind in its items', async () => {
    const list = await h.must('GET', configMaps);
    expect(names(list as never)).toEqual(['a', 'b', 'c', 'd', 'e']);
    expect(list).toMatchObject({ kind: 'ConfigMapList', apiVersion: 'v1' });
    expect(list['metadata']).toEqual({ resourceVersion: String(h.etcd.store.revision) });
    expect(list['items'][0]).not.toHaveProperty('kind');
  });

  it('spans namespaces when none is named', async () => {
    await h.must('POST', '/api/v1/namespaces/kube-system/configmaps', configMap('z'));
    expect(names((await h.must('GET', '/api/v1/configmaps')) as never)).toHaveLength(6);
    expect(names((await h.must('GET', configMaps)) as never)).toHaveLength(5);
  });

  it('paginates at one revision despite concurrent writes', async () => {
    const first = await h.must('GET', `${configMaps}?limit=2`);
    expect(first['metadata'].remainingItemCount).toBe(3);
    const token = first['metadata'].continue as string;
    expect(decodeContinueToken(token)).toEqual({
      ok: true,
      value: { revision: Number(first['metadata'].resourceVersion), start: '/b\0' },
    });
    await h.must('DELETE', `${configMaps}/d`);
    await h.must('POST', configMaps, configMap('bb'));
    const second = await h.must('GET', `${configMaps}?limit=2&continue=${token}`);
    const third = await h.must('GET', `${configMaps}?limit=2&continue=${second['metadata'].continue}`);
    expect([first, second, third].flatMap((page) => names(page as never))).toEqual(['a', 'b', 'c', 'd', 'e']);
    expect(third['metadata'].continue).toBeUndefined();
  });

  it('fills its pages under a selector, and omits the remaining count', async () => {
    const first = await h.must('GET', `${configMaps}?limit=2&labelSelector=odd%3Dtrue`);
    expect(names(first as never)).toEqual(['a', 'c']);
    expect(first['metadata'].remainingItemCount).toBeUndefined();
    const rest = await h.must(
      'GET',
      `${configMaps}?limit=2&labelSelector=odd%3Dtrue&continue=${first['metadata'].continue}`,
    );
    expect(names(rest as never)).toEqual(['e']);
  });

  it('whose revision was compacted returns 410 with a token for an inconsistent continuation', async () => {
    const first = await h.must('GET', `${configMaps}?limit=2`);
    await h.must('POST', configMaps, configMap('cc'));
    await h.etcd.compact(h.etcd.store.revision);
    const { status, json } = await h.get(`${configMaps}?limit=9&continue=${first['metadata'].continue}`);
    expect([status, json['reason']]).toEqual([410, 'Expired']);
    const rest = await h.must('GET', `${configMaps}?limit=9&continue=${json['metadata'].continue}`);
    expect(names(rest as never)).toEqual(['c', 'cc', 'd', 'e']);
    const old = await h.get(`${configMaps}?resourceVersion=2&resourceVersionMatch=Exact`);
    expect([old.status, old.json['reason']]).toEqual([410, 'Expired']);
  });

  it('reads the requested revision', async () => {
    const { metadata } = await h.must('GET', configMaps);
    await h.must('DELETE', `${configMaps}/a`);
    const exact = await h.must(
      'GET',
      `${configMaps}?resourceVersion=${metadata.resourceVersion}&resourceVersionMatch=Exact`,
    );
    expect(names(exact as never)).toContain('a');
    const notOlder = await h.must('GET', `${configMaps}?resourceVersion=${metadata.resourceVersion}`);
    expect(names(notOlder as never)).not.toContain('a');
  });

  it('without a resourceVersion includes the last acknowledged write, even if the cache is disconnected', async () => {
    h.etcd.breakWatches();
    await h.must('POST', configMaps, configMap('new'));
    const pending = h.must('GET', configMaps);
    await h.platform.clock.advance(4_000);
    expect(names((await pending) as never)).toContain('new');
  });

  it('is a Table or metadata only on request', async () => {
    const table = await h.get(configMaps, {
      accept: 'application/json;as=Table;v=v1;g=meta.k8s.io,application/json',
    });
    expect(table.json['kind']).toBe('Table');
    expect(table.json['rows'].map((row: { cells: unknown[] }) => row.cells[0])).toEqual([
      'a',
      'b',
      'c',
      'd',
      'e',
    ]);
    const partial = await h.get(configMaps, {
      accept: 'application/json;as=PartialObjectMetadataList;v=v1;g=meta.k8s.io',
    });
    expect(partial.json['kind']).toBe('PartialObjectMetadataList');
    expect(Object.keys(partial.json['items'][0])).toEqual(['kind', 'apiVersion', 'metadata']);
  });

  it('that is long is sent in chunks', async () => {
    for (let i = 0; i < 40; i++)
      await h.must('POST', configMaps, configMap(`big-${i}`, { x: 'y'.repeat(30_000) }));
    const response = await h.respond('GET', configMaps);
    expect(response.body).not.toBeInstanceOf(Uint8Array);
    let chunks = 0;
    for await (const _chunk of response.body as AsyncIterable<Uint8Array>) chunks++;
    expect(chunks).toBeGreaterThan(3);
    expect((await h.must('GET', configMaps))['items']).toHaveLength(45);
  });

  it.each([
    ['limit=%2B2', 200],
    ['limit=', 400],
    ['limit=99999999999999999999', 400],
    ['resourceVersion=18446744073709551615', 504],
    ['resourceVersion=x&sendInitialEvents=true', 422],
  ])('with %s returns %d', async (query, status) => {
    expect((await h.get(`${configMaps}?${query}`)).status).toBe(status);
  });

  it('of one name has one page', async () => {
    const { metadata } = await h.must('GET', `${configMaps}?limit=1&fieldSelector=metadata.name%3Db`);
    expect(metadata.continue).toBeUndefined();
  });

  it('is deleted according to its selector', async () => {
    const deleted = await h.must('DELETE', `${configMaps}?labelSelector=odd%3Dtrue`);
    expect(names(deleted as never)).toEqual(['a', 'c', 'e']);
    expect(names((await h.must('GET', configMaps)) as never)).toEqual(['b', 'd']);
  });
});

describe('later pages', () => {
  const name = fc.constantFrom(...'abcdefg');
  const writes = fc.array(fc.tuple(name, fc.boolean()), { maxLength: 12 });

  it('come from the cache and show the state at the start of the list', async () => {
    await fc.assert(
      fc.property(writes, fc.array(writes), fc.integer({ min: 1, max: 3 }), async (first, later, limit) => {
        const h = await Harness.start();
        let count = 0;
        const write = async (steps: readonly (readonly [string, boolean])[] = []): Promise<void> => {
          for (const [one, stays] of steps) {
            await h.call('DELETE', `${configMaps}/${one}`);
            if (stays) await h.must('POST', configMaps, configMap(one, { count: String(count++) }));
          }
          await h.must('POST', '/api/v1/namespaces/kube-public/configmaps', configMap(`a${count++}`));
          await settle();
        };
        await write(first);
        const { items } = await h.must('GET', configMaps);
        const range = vi.spyOn(h.etcd, 'range');
        let token = '';
        for (let at = 0; at === 0 || token !== ''; at += limit) {
          const page = await h.must('GET', `${configMaps}?limit=${limit}&continue=${token}`);
          expect(page['items']).toEqual(items.slice(at, at + limit));
          expect(page['metadata'].remainingItemCount ?? 0).toBe(Math.max(0, items.length - at - limit));
          token = page['metadata'].continue ?? '';
          await write(later[at]);
        }
        expect(range.mock.calls.filter(([{ rangeEnd }]) => rangeEnd !== undefined)).toEqual([]);
        await h.server.stop();
      }),
      { numRuns: 40 },
    );
  });

  it('come from the store on a server that started later', async () => {
    const h = await Harness.start();
    for (const one of 'abc') await h.must('POST', configMaps, configMap(one));
    const { metadata } = await h.must('GET', `${configMaps}?limit=1`);
    await h.must('DELETE', `${configMaps}/b`);
    const other = await Harness.start({ etcd: h.etcd });
    expect(names((await other.must('GET', `${configMaps}?continue=${metadata.continue}`)) as never)).toEqual([
      'b',
      'c',
    ]);
  });

  it('continue after a name that is not ASCII', async () => {
    const h = await Harness.start();
    const roles = '/apis/rbac.authorization.k8s.io/v1/namespaces/default/roles';
    for (const one of ['é', '読む']) await h.must('POST', roles, { metadata: { name: one } });
    const { metadata } = await h.must('GET', `${roles}?limit=1`);
    expect(Buffer.from(metadata.continue, 'base64url').toString()).toContain('"/é\\u0000"');
    expect(names((await h.must('GET', `${roles}?continue=${metadata.continue}`)) as never)).toEqual(['読む']);
  });
});

describe('continue tokens', () => {
  it('round-trip, and invalid ones are rejected', async () => {
    await fc.assert(
      fc.property(
        fc.integer({ min: 1, max: 2 ** 50 }),
        fc.string({ unit: 'binary-ascii' }),
        (revision, start) => {
          const token = { revision, start: `/${start.replaceAll('/../', '')}` };
          expect(decodeContinueToken(encodeContinueToken(token))).toEqual({ ok: true, value: token });
        },
      ),
    );
    // Recorded from kube-apiserver.
    const real =
      'eyJ2IjoibWV0YS5rOHMuaW8vdjEiLCJydiI6NjY5LCJzdGFydCI6Ii9rdWJlLXN5c3RlbS9rdWJlLWFwaXNlcnZlci1sZWdhY3ktc2VydmljZS1hY2NvdW50LXRva2VuLXRyYWNraW5nXHUwMDAwIn0';
    const decoded = decodeContinueToken(real);
    expect(decoded.ok && encodeContinueToken(decoded.value)).toBe(real);
    const unshowable = Buffer.from('{"v":{"toString":1}}').toString('base64url');
    for (const bad of [
      '',
      '???',
      'aGVsbG8',
      unshowable,
      encodeContinueToken({ revision: 1, start: '/../secrets' }),
    ]) {
      expect(decodeContinueToken(bad).ok, bad).toBe(false);
    }
  });
});

const golden = resolve(referenceData, 'kubernetes/recorded/golden');

describe('refusals', requires('reference-data'), () => {
  const cases: readonly (readonly [string, string])[] = [
    ['err-404.json', '/api/v1/namespaces/default/nope'],
    ['err-notfound.json', `${pods}/nope`],
    ['err-fieldselector.json', `${pods}?fieldSelector=spec.bogus%3D1`],
    ['err-labelselector.json', `${pods}?labelSelector=a%20b`],
    ['err-rv-too-large.json', `${pods}?resourceVersion=99999999`],
  ];
  for (const [file, path] of cases) {
    it(`are identical to those of kube-apiserver: ${file}`, async () => {
      const h = await Harness.start();
      await h.must('POST', pods, pod('p'));
      const { json, status } = await h.get(path);
      const current = `current: ${h.etcd.store.revision}`;
      const text = readFileSync(join(golden, file), 'utf8').replace(/current: \d+/, current);
      expect(json).toEqual(JSON.parse(text));
      expect(status).toBe(json['code']);
    });
  }
});

describe('limit with resourceVersion=0', () => {
  it('is ignored, also on a later page', async () => {
    const h = await Harness.start();
    for (const name of ['a', 'b', 'c']) await h.must('POST', configMaps, configMap(name));
    await settle();
    const query = `${configMaps}?limit=1&resourceVersion=0`;
    expect(names(await h.must('GET', query))).toEqual(['a', 'b', 'c']);
    const { metadata } = await h.must('GET', `${configMaps}?limit=1`);
    expect(names(await h.must('GET', `${query}&continue=${metadata.continue}`))).toEqual(['b', 'c']);
  });

  it('applies to Events, for which kube-apiserver has no watch cache', async () => {
    const h = await Harness.start();
    const events = '/api/v1/namespaces/default/events';
    for (const name of ['a', 'b', 'c'])
      await h.must('POST', events, { metadata: { name }, involvedObject: { namespace: 'default' } });
    await settle();
    const query = `${events}?limit=1&resourceVersion=0`;
    const first = await h.must('GET', query);
    expect([names(first), first['metadata'].remainingItemCount]).toEqual([['a'], 2]);
    expect(names(await h.must('GET', `${query}&continue=${first['metadata'].continue}`))).toEqual(['b']);
  });
});
