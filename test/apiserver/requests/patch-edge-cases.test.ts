import { beforeAll, expect, it } from 'vitest';

import { applyOperations } from '../../../src/api/patch/json-patch.ts';
import { applyMergePatch } from '../../../src/api/patch/merge-patch.ts';
import { configMap, configMaps, Harness } from '../harness.ts';

let h: Harness;
beforeAll(async () => {
  h = await Harness.start();
  await h.must('POST', configMaps, configMap('a'));
});

it('a JSON patch treats a missing value as null only if its parent is a map', () => {
  const passes = (path: string): boolean =>
    applyOperations({ map: { a: 'b' }, list: [null] }, [{ op: 'test', path, value: null }]) !== undefined;
  const paths = ['/x', '/map/x', '/list/0', '/x/y', '/map/a/x', '/list/9', '/list/0/x'];
  expect(paths.filter(passes)).toEqual(['/x', '/map/x', '/list/0']);
});

it('a merge patch drops null fields from the items of its lists', () => {
  const list = [null, { a: null, b: { c: null } }, [{ d: null }]];
  expect(applyMergePatch({ list: [1] }, { list })).toEqual({ list: [null, { b: {} }, [{}]] });
});

it('a strategic merge patch treats an unknown directive as a field', async () => {
  const { headers } = await h.patch(`${configMaps}/a`, { $foo: 1 }, 'strategic-merge-patch');
  expect(headers['warning']).toBe('299 - "unknown field \\"$foo\\""');
});
