import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import type { JsonMap } from '../../src/api/formats/json.ts';
import { applyOperations } from '../../src/api/patch/json-patch.ts';
import { applyMergePatch } from '../../src/api/patch/merge-patch.ts';
import { structNamed } from '../../src/api/schema/library.ts';
import { strategicMerge } from '../../src/api/patch/strategic-merge-patch.ts';

describe('merge patch', () => {
  // RFC 7386, appendix A.
  it.each([
    [{ a: 'b' }, { a: 'c' }, { a: 'c' }],
    [{ a: 'b' }, { b: 'c' }, { a: 'b', b: 'c' }],
    [{ a: 'b' }, { a: null }, {}],
    [{ a: 'b', b: 'c' }, { a: null }, { b: 'c' }],
    [{ a: ['b'] }, { a: 'c' }, { a: 'c' }],
    [{ a: 'c' }, { a: ['b'] }, { a: ['b'] }],
    [{ a: { b: 'c' } }, { a: { b: 'd', c: null } }, { a: { b: 'd' } }],
    [{ a: [{ b: 'c' }] }, { a: [1] }, { a: [1] }],
    [
      ['a', 'b'],
      ['c', 'd'],
      ['c', 'd'],
    ],
    [{ a: 'b' }, ['c'], ['c']],
    [{ a: 'foo' }, null, null],
    [{ a: 'foo' }, 'bar', 'bar'],
    [{ e: null }, { a: 1 }, { e: null, a: 1 }],
    [[1, 2], { a: 'b', c: null }, { a: 'b' }],
    [{}, { a: { bb: { ccc: null } } }, { a: { bb: {} } }],
  ])('%j with %j is %j', (original, patch, expected) => {
    expect(applyMergePatch(original, patch)).toEqual(expected);
  });

  it('is idempotent and does not mutate the original', async () => {
    await fc.assert(
      fc.property(fc.jsonValue(), fc.jsonValue(), (original, patch) => {
        const before = JSON.stringify(original);
        const once = applyMergePatch(original, patch);
        expect(applyMergePatch(once, patch)).toEqual(once);
        expect(JSON.stringify(original)).toBe(before);
      }),
    );
  });
});

const rejected = 'rejected';

function json(original: unknown, ...operations: unknown[]): unknown {
  const result = applyOperations(original, operations);
  return result === undefined ? rejected : result.value;
}

describe('JSON patch', () => {
  // RFC 6902, appendix A.
  it.each([
    [{ foo: 'bar' }, { op: 'add', path: '/baz', value: 'qux' }, { foo: 'bar', baz: 'qux' }],
    [{ foo: ['bar', 'baz'] }, { op: 'add', path: '/foo/1', value: 'qux' }, { foo: ['bar', 'qux', 'baz'] }],
    [{ baz: 'qux', foo: 'bar' }, { op: 'remove', path: '/baz' }, { foo: 'bar' }],
    [{ foo: ['bar', 'qux', 'baz'] }, { op: 'remove', path: '/foo/1' }, { foo: ['bar', 'baz'] }],
    [{ baz: 'qux' }, { op: 'replace', path: '/baz', value: 'boo' }, { baz: 'boo' }],
    [
      { a: { b: 1 }, c: {} },
      { op: 'move', from: '/a/b', path: '/c/d' },
      { a: {}, c: { d: 1 } },
    ],
    [{ foo: ['a', 'b', 'c'] }, { op: 'move', from: '/foo/0', path: '/foo/2' }, { foo: ['b', 'c', 'a'] }],
    [{ a: [1, { x: 2 }] }, { op: 'test', path: '/a/1/x', value: 2 }, { a: [1, { x: 2 }] }],
    [{ baz: 'qux' }, { op: 'test', path: '/baz', value: 'bar' }, rejected],
    [
      { foo: 'bar' },
      { op: 'add', path: '/child', value: { grand: {} } },
      { foo: 'bar', child: { grand: {} } },
    ],
    [{ foo: 'bar' }, { op: 'add', path: '/baz/bat', value: 'qux' }, rejected],
    [
      { '/': 9, '~1': 10 },
      { op: 'test', path: '/~01', value: 10 },
      { '/': 9, '~1': 10 },
    ],
    [{ '/': 9, '~1': 10 }, { op: 'test', path: '/~01', value: '10' }, rejected],
    [{ foo: ['bar'] }, { op: 'add', path: '/foo/-', value: ['x'] }, { foo: ['bar', ['x']] }],
    [{ foo: [1] }, { op: 'add', path: '/foo/3', value: 1 }, rejected],
    [{ foo: [1] }, { op: 'remove', path: '/foo/1' }, rejected],
    [{ foo: [1] }, { op: 'remove', path: '/foo/x' }, rejected],
    [{ foo: [1] }, { op: 'add', path: '', value: 1 }, rejected],
  ])('%j with %j is %j', (original, operation, expected) => {
    expect(json(original, operation)).toEqual(expected);
  });

  it('matches kube-apiserver where it is more lenient than the RFC', () => {
    expect(json({ data: {} }, { op: 'replace', path: '/data/nosuch', value: 'x' })).toEqual({
      data: { nosuch: 'x' },
    });
    expect(json({}, { op: 'add', path: 'data/a', value: 'v' })).toEqual({ a: 'v' });
    expect(json({}, { op: 'frob', path: '/a' })).toBe(rejected);
    expect(json({ a: [1, 2] }, { op: 'remove', path: '/a/-1' })).toEqual({ a: [1] });
    expect(json({ a: [1, 2] }, { op: 'add', path: '/a/-1', value: 3 })).toEqual({ a: [1, 2, 3] });
    expect(json({ a: {} }, { op: 'add', path: '/a/b' })).toEqual({ a: { b: null } });
    expect(json({ a: {} }, { op: 'copy', from: '/a/b', path: '/a/c' })).toEqual({ a: { c: null } });
  });

  it('limits the size that copy operations can add', () => {
    const twice = { op: 'copy', from: '/a', path: '/b/-' };
    const original = { a: 'x'.repeat(1024 * 1024), b: [] };
    expect(json(original, twice, twice)).not.toBe(rejected);
    expect(json(original, twice, twice, twice)).toBe(rejected);
  });
});

const pod = {
  metadata: { name: 'p', finalizers: ['ex.io/a'] },
  spec: {
    nodeSelector: { q: 'r', s: 't' },
    tolerations: [{ key: 'k', operator: 'Exists' }],
    containers: [
      {
        name: 'a',
        image: 'i:1',
        ports: [{ containerPort: 80 }],
        env: [
          { name: 'X', value: '1' },
          { name: 'Y', value: '2' },
        ],
      },
      { name: 'b', image: 'i:1' },
    ],
    volumes: [{ name: 'v', emptyDir: {} }],
  },
};

function strategic(patch: unknown, original: unknown = pod): unknown {
  const result = strategicMerge(original as JsonMap, patch as JsonMap, structNamed('v1.Pod'));
  return result.ok ? result.value : result.error.message;
}

describe('strategic merge patch', () => {
  const containers = (patch: unknown): unknown =>
    (strategic({ spec: { containers: patch } }) as typeof pod).spec.containers;
  const spec = (patch: unknown): Record<string, unknown> =>
    (strategic({ spec: patch }) as { spec: Record<string, unknown> }).spec;

  it('merges list items by their key', () => {
    expect(containers([{ name: 'b', image: 'i:2' }])).toEqual([
      pod.spec.containers[0],
      { name: 'b', image: 'i:2' },
    ]);
  });

  it('puts new items first, as kube-apiserver does', () => {
    expect(containers([{ name: 'z', image: 'i:3' }])).toEqual([
      { name: 'z', image: 'i:3' },
      ...pod.spec.containers,
    ]);
  });

  it('deletes and replaces items', () => {
    expect(containers([{ name: 'b', $patch: 'delete' }])).toEqual([pod.spec.containers[0]]);
    expect(containers([{ $patch: 'replace' }, { name: 'only' }])).toEqual([{ name: 'only' }]);
    expect(containers([{ name: 'a', env: [{ name: 'X', $patch: 'delete' }] }])).toEqual([
      { ...pod.spec.containers[0], env: [{ name: 'Y', value: '2' }] },
      pod.spec.containers[1],
    ]);
  });

  it('replaces atomic lists and honours $patch directives on maps', () => {
    expect(spec({ tolerations: [{ key: 'n' }] })['tolerations']).toEqual([{ key: 'n' }]);
    expect(spec({ nodeSelector: { $patch: 'replace', n: 'm' } })['nodeSelector']).toEqual({ n: 'm' });
    expect(spec({ nodeSelector: { $patch: 'delete' } })['nodeSelector']).toEqual({});
    expect(spec({ nodeSelector: { q: null } })['nodeSelector']).toEqual({ s: 't' });
    expect(spec({ nodeSelector: null })).not.toHaveProperty('nodeSelector');
  });

  it('orders by $setElementOrder', () => {
    const ordered = spec({
      '$setElementOrder/containers': [{ name: 'z' }, { name: 'b' }, { name: 'a' }],
      containers: [{ name: 'z' }],
    });
    expect((ordered['containers'] as { name: string }[]).map((one) => one.name)).toEqual(['z', 'b', 'a']);
    const sorted = spec({ '$setElementOrder/containers': [{ name: 'b' }, { name: 'a' }] });
    expect((sorted['containers'] as { name: string }[]).map((one) => one.name)).toEqual(['b', 'a']);
    expect(
      strategic({
        spec: { '$setElementOrder/containers': [{ name: 'z' }], containers: [{ name: 'a', image: 'i:9' }] },
      }),
    ).toBe(
      "The order in patch list:\n[map[image:i:9 name:a]]\n doesn't match $setElementOrder list:\n[map[name:z]]\n",
    );
  });

  it('keeps only $retainKeys', () => {
    const { volumes } = spec({
      volumes: [{ name: 'v', $retainKeys: ['name', 'configMap'], configMap: { name: 'c' } }],
    });
    expect(volumes).toEqual([{ name: 'v', configMap: { name: 'c' } }]);
  });

  it('merges and deletes scalars', () => {
    const finalizers = (patch: unknown): unknown =>
      (strategic({ metadata: patch }) as typeof pod).metadata.finalizers;
    expect(finalizers({ finalizers: ['ex.io/b'] })).toEqual(['ex.io/b', 'ex.io/a']);
    expect(finalizers({ '$deleteFromPrimitiveList/finalizers': ['ex.io/a'] })).toEqual([]);
  });

  it('requires the merge key', () => {
    expect(strategic({ spec: { containers: [{ image: 'x' }] } })).toBe(
      'map: map[image:x] does not contain declared merge key: name',
    );
  });

  it("merges the kubelet's conditions by type", () => {
    const original = {
      status: {
        conditions: [
          { type: 'Ready', status: 'False' },
          { type: 'Initialized', status: 'True' },
        ],
      },
    };
    const patch = {
      status: {
        '$setElementOrder/conditions': [{ type: 'Initialized' }, { type: 'Ready' }],
        conditions: [{ type: 'Ready', status: 'True' }],
      },
    };
    expect(strategic(patch, original)).toEqual({
      status: {
        conditions: [
          { type: 'Initialized', status: 'True' },
          { type: 'Ready', status: 'True' },
        ],
      },
    });
  });

  it('leaves the object unchanged if the patch is empty', () => {
    expect(strategic({})).toEqual(pod);
  });
});

it('a JSON patch mutates neither its inputs nor the source of a copy', () => {
  const original = { a: { list: [1] } };
  const operations = [
    { op: 'add', path: '/a/list/-', value: { n: 2 } },
    { op: 'copy', from: '/a', path: '/b' },
    { op: 'replace', path: '/a/list/1/n', value: 3 },
    { op: 'remove', path: '/b/list/0' },
  ];
  const before = structuredClone([original, operations]);
  expect(applyOperations(original, operations)?.value).toEqual({
    a: { list: [1, { n: 3 }] },
    b: { list: [{ n: 2 }] },
  });
  expect([original, operations]).toEqual(before);
});

it('a strategic merge patch deletes items before it adds any', () => {
  const env = [
    { name: 'x', value: 'new' },
    { name: 'x', $patch: 'delete' },
  ];
  const merged = strategicMerge(
    { env: [{ name: 'x', valueFrom: {} }] },
    { env },
    structNamed('v1.Container'),
  );
  expect(merged).toEqual({ ok: true, value: { env: [{ name: 'x', value: 'new' }] } });
});

it('a strategic merge patch does not create a field in order to delete it', () => {
  const merged = strategicMerge({}, { livenessProbe: { $patch: 'delete' } }, structNamed('v1.Container'));
  expect(merged).toEqual({ ok: true, value: {} });
});
