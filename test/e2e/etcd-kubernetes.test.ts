import { setTimeout as sleep } from 'node:timers/promises';

import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import { must } from '../../src/base/assert.ts';
import { Pair } from '../etcd/differential/pair.ts';
import type { Step } from '../etcd/differential/step.ts';
import type { Fields } from '../etcd/differential/wire.ts';
import { requires } from '../requirements.ts';
import { type Flavour } from './etcd-process.ts';
import { eventually } from './etcd-tools.ts';

/**
 * Replays every kind of call that kube-apiserver's storage layer (apiserver/pkg/storage/etcd3,
 * client/v3/kubernetes) makes. Each response of drydock is compared with a real etcd's, field by field, and
 * then checked for the properties that the layer relies on.
 */

const flavours: [Flavour, Flavour] = ['etcd', 'drydock'];

const prefix = '/registry/pods/';
const end = '/registry/pods0';
const compactKey = 'compact_rev_key';
const key = (name: string): string => `${prefix}default/${name}`;
const get = (at: string): Step => ({ call: 'KV.Range', request: { key: at } });
type Ref = { readonly ref: string; readonly plus?: number };
const modIs = (at: string, revision: Ref | number): Fields => ({
  key: at,
  target: 2,
  result: 0,
  mod_revision: revision as number,
});
const versionIs = (at: string, version: number): Fields => ({ key: at, target: 0, result: 0, version });
const range = (at: string): Fields => ({ request_range: { key: at } });

/** Builds an OptimisticPut: a create, or an update that is conditional on the revision last read. */
const put = (name: string, value: string, expected: Ref | number, lease?: Ref): Step => ({
  call: 'KV.Txn',
  request: {
    compare: [modIs(key(name), expected)],
    success: [
      {
        request_put: {
          key: key(name),
          value,
          ...(lease !== undefined && { lease: lease as unknown as number }),
        },
      },
    ],
    failure: [range(key(name))],
  },
});

/** Builds an OptimisticDelete. */
const remove = (name: string, expected: Ref | number): Step => ({
  call: 'KV.Txn',
  request: {
    compare: [modIs(key(name), expected)],
    success: [{ request_delete_range: { key: key(name) } }],
    failure: [range(key(name))],
  },
});

/** Binds fields of the step's response to names that later steps can refer to. */
const named = (step: Step, bind: Readonly<Record<string, string>>): Step => ({ ...step, bind }) as Step;

describe('the calls of Kubernetes’ storage layer', { ...requires('etcd'), timeout: 120_000 }, () => {
  let pair: Pair;
  const runSteps = (...steps: readonly Step[]): Promise<void> => pair.run(steps);
  const runStep = (step: Step): Promise<Fields> => pair.step(step) as Promise<Fields>;

  beforeAll(async () => {
    pair = await Pair.start('kubernetes', {
      flavours,
      options: { flags: ['--experimental-watch-progress-notify-interval=1s'] },
    });
  });

  afterAll(async () => {
    await pair.close();
    expect(pair.comparisons).toBeGreaterThan(60);
  });

  it('create, update and delete conditionally, and return the current value on a conflict', async () => {
    await runSteps(named(put('a', 'v1', 0), { a1: 'header.revision' }));
    expect(await runStep(put('a', 'again', 0))).toMatchObject({
      responses: [{ response_range: { count: 1, kvs: [{ key: key('a'), value: 'v1', version: 1 }] } }],
    });
    expect(await runStep(named(put('a', 'v2', { ref: 'a1' }), { a2: 'header.revision' }))).toMatchObject({
      succeeded: true,
    });
    await runSteps(
      put('a', 'late', { ref: 'a1' }),
      remove('a', { ref: 'a1' }),
      remove('a', { ref: 'a2' }),
      remove('a', { ref: 'a2' }),
    );
    // A key that is created again after a delete starts at version 1.
    await runSteps(put('a', 'v3', 0), get(key('a')), remove('nobody', 0), put('nobody', 'x', 5));
    // Create an object with a lease.
    await runSteps({ call: 'Lease.LeaseGrant', request: { TTL: 3600, ID: 7001 }, bind: { lease: 'ID' } });
    await runSteps(
      named(put('event', 'e1', 0, { ref: 'lease' }), { e1: 'header.revision' }),
      get(key('event')),
    );
    // Lease IDs are explicit because they enter the final hash. Objects share a lease, and an update may move
    // an object to another lease.
    await runSteps({ call: 'Lease.LeaseGrant', request: { TTL: 3600, ID: 7002 }, bind: { other: 'ID' } });
    await runSteps(
      put('event', 'e2', { ref: 'e1' }, { ref: 'other' }),
      put('event2', 'e', 0, { ref: 'lease' }),
    );
    await runSteps({ call: 'Lease.LeaseTimeToLive', request: { ID: { ref: 'lease' }, keys: true } });
    await runSteps({ call: 'Lease.LeaseTimeToLive', request: { ID: { ref: 'other' }, keys: true } });
    await runSteps(
      { call: 'Lease.LeaseRevoke', request: { ID: { ref: 'other' } } },
      get(key('event')),
      get(key('event2')),
    );
    await runSteps(put('late', 'x', 0, { ref: 'other' }));
  });

  it('list in pages at one revision during concurrent writes', async () => {
    for (let i = 0; i < 25; i++) await runSteps(put(`p${String(i).padStart(2, '0')}`, `v${i}`, 0));
    const page = (from: string, revision?: Ref): Step => ({
      call: 'KV.Range',
      request: {
        key: from,
        range_end: end,
        limit: 10,
        ...(revision !== undefined && { revision: revision as unknown as number }),
      },
      bind: { page: 'header.revision' },
    });
    const keysOf = (response: Fields): string[] =>
      (response['kvs'] as readonly Fields[]).map((kv) => String(kv['key']));
    const first = await runStep({ ...page(prefix), bind: { list: 'header.revision' } } as Step);
    expect(first).toMatchObject({ more: true, count: 27 });
    const seen = keysOf(first);
    await runSteps(
      remove('p20', 0),
      { call: 'KV.DeleteRange', request: { key: key('p20') } },
      put('p99', 'new', 0),
    );
    for (let more = true; more;) {
      // The continue key is the last key followed by a zero byte.
      const next = await runStep(page(`${seen.at(-1)}\0`, { ref: 'list' }));
      seen.push(...keysOf(next));
      more = next['more'] === true;
    }
    expect(seen).toHaveLength(27);
    expect(new Set(seen).size).toBe(27);
    expect(seen).toContain(key('p20'));
    await runSteps(
      { call: 'KV.Range', request: { key: prefix, range_end: end, count_only: true } },
      { call: 'KV.Range', request: { key: prefix, range_end: end, limit: 1, revision: { ref: 'list' } } },
      { call: 'KV.Range', request: { key: prefix, range_end: end, serializable: true, limit: 3 } },
      { call: 'KV.Range', request: { key: '/registry/services/', range_end: '/registry/services0' } },
      {
        call: 'KV.Range',
        request: { key: `${prefix}\0`, range_end: end, limit: 500, revision: { ref: 'revision', plus: 1 } },
      },
      { call: 'KV.Range', request: { key: prefix, range_end: end, keys_only: true, limit: 2 } },
    );
  });

  it('watch from the revision of a list, with prev_kv, a required leader and progress requests', async () => {
    const watch: Step = {
      send: 'w',
      request: {
        create_request: {
          key: prefix,
          range_end: end,
          start_revision: { ref: 'list', plus: 1 } as unknown as number,
          prev_kv: true,
        },
      },
    };
    await runSteps({ open: 'w', method: 'Watch.Watch', metadata: { hasleader: 'true' } }, watch, {
      settle: true,
    });
    await runSteps(
      named(put('watched', 'v1', 0), { w1: 'header.revision' }),
      put('watched', 'v2', { ref: 'w1' }),
      { call: 'KV.DeleteRange', request: { key: key('watched') } },
      { call: 'KV.Put', request: { key: '/registry/other/x', value: 'not seen' } },
      { settle: true },
    );
    // Consistent lists from the watch cache request progress and wait for the latest revision.
    for (let i = 0; i < 3; i++) {
      await runSteps({ call: 'KV.Put', request: { key: '/registry/other/x', value: `${i}` } });
      await runSteps({ send: 'w', request: { progress_request: {} } }, { settle: true });
    }
    // Watch a single object, starting at a future revision.
    await runSteps(
      { open: 'v', method: 'Watch.Watch', metadata: { hasleader: 'true' } },
      {
        send: 'v',
        request: {
          create_request: {
            key: key('p01'),
            start_revision: { ref: 'revision', plus: 2 } as unknown as number,
            prev_kv: true,
          },
        },
      },
      { settle: true },
      { call: 'KV.Put', request: { key: key('p01'), value: 'too early' } },
      { call: 'KV.Put', request: { key: key('p01'), value: 'just in time' } },
      { settle: true },
      { cancel: 'v' },
      { cancel: 'w' },
      { settle: true },
    );
    // The timing of periodic progress notifications varies, so they are checked on a separate stream and not
    // compared.
    await runSteps(
      { open: 'n', method: 'Watch.Watch', metadata: { hasleader: 'true' } },
      {
        send: 'n',
        request: { create_request: { key: prefix, range_end: end, prev_kv: true, progress_notify: true } },
      },
    );
    const logs = pair.sides.map((side) => must(side.streams.get('n')));
    await eventually('progress', async () => {
      for (const { messages } of logs) expect(messages.length).toBeGreaterThanOrEqual(3);
    });
    for (const { messages } of logs) {
      const { revision } = must(messages[0])['header'] as Fields;
      for (const one of messages.slice(1)) {
        expect(one).toMatchObject({ header: { revision } });
        expect(one).not.toHaveProperty('events');
      }
    }
    await runSteps({ cancel: 'n' });
    await eventually('the end of the stream', async () => {
      for (const { ended } of logs) expect(ended).toBeDefined();
    });
    for (const side of pair.sides) side.clearMessages();
  });

  it('compact, coordinating several API servers through the version of a key', async () => {
    const compactAt = (version: number): Step => ({
      call: 'KV.Txn',
      request: {
        compare: [versionIs(compactKey, version)],
        success: [{ request_put: { key: compactKey, value: 'revision' } }],
        failure: [range(compactKey)],
      },
      bind: { compacted: 'header.revision' },
    });
    await runSteps(compactAt(0), compactAt(0), compactAt(1), compactAt(1));
    expect(await runStep(compactAt(1))).toMatchObject({
      responses: [{ response_range: { kvs: [{ key: compactKey, version: 2 }] } }],
    });
    await runSteps(
      { call: 'KV.Compact', request: { revision: { ref: 'compacted' } } },
      { call: 'KV.Compact', request: { revision: { ref: 'list' } } },
    );
    // A list page and a watch whose revision has been compacted.
    await runSteps(
      { call: 'KV.Range', request: { key: prefix, range_end: end, limit: 10, revision: { ref: 'list' } } },
      { open: 'late', method: 'Watch.Watch', metadata: { hasleader: 'true' } },
      {
        send: 'late',
        request: {
          create_request: {
            key: prefix,
            range_end: end,
            start_revision: { ref: 'list' } as unknown as number,
            prev_kv: true,
          },
        },
      },
      { settle: true },
      { cancel: 'late' },
      { settle: true },
    );
  });

  it('read the member’s status, which reports a version that supports progress requests', async () => {
    await runSteps({ call: 'Maintenance.Status' }, get('health'), {
      call: 'KV.Range',
      request: { key: 'health', serializable: true },
    });
    for (const side of pair.sides) {
      const response = await side.unary({ call: 'Maintenance.Status' });
      const [major, minor, patch] = String('ok' in response && response.ok['version'])
        .split('.')
        .map(Number);
      expect(major! * 1e6 + minor! * 1e3 + patch!).toBeGreaterThanOrEqual(3_005_013);
    }
    // Kubernetes 1.37 tries RangeStream first and falls back to Range. drydock implements it.
    const drydock = pair.sides[1];
    drydock.open('list', 'KV.RangeStream');
    drydock.send('list', { key: prefix, range_end: end });
    drydock.halfClose('list');
    await sleep(300);
    const stream = drydock.streams.get('list')!;
    expect(stream.ended).toMatchObject({ code: 0 });
    const kvs = stream.messages.flatMap((one) => (one['range_response'] as Fields)['kvs'] ?? []);
    expect(kvs.length).toBeGreaterThan(20);
    await runSteps({ call: 'Maintenance.HashKV' });
  });
});
