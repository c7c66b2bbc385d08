import { beforeEach, expect, it } from 'vitest';

import { Harness, configMap, configMaps } from '../harness.ts';
import type { TestResponse } from '../harness.ts';

/**
 * One thread serves all clients. A linear algorithm takes a fraction of this limit, and a quadratic one a
 * multiple.
 */
const cpuMillisMax = 3_000;

let h: Harness;
beforeEach(async () => {
  h = await Harness.start();
  await h.must('POST', configMaps, configMap('a'));
});

function many<T>(length: number, make: (name: string) => T): T[] {
  return Array.from({ length }, (_, index) => make(`n${index}`));
}

async function expectFastResponse(status: number, send: () => Promise<TestResponse>): Promise<void> {
  const before = process.cpuUsage();
  expect((await send()).status).toBe(status);
  expect(process.cpuUsage(before).user / 1000).toBeLessThan(cpuMillisMax);
}

it('many owner references do not block the server', async () => {
  const ownerReferences = many(4_900, (uid) => ({ apiVersion: 'v1', kind: 'Node', name: 'n', uid }));
  await expectFastResponse(201, () => h.call('POST', configMaps, configMap('b', {}, { ownerReferences })));
});

it.each([
  { op: 'add', path: '/x/y', value: 1 },
  { op: 'move', path: '/x', from: '/x' },
])('a JSON patch with many $op operations on a large map does not block the server', async (operation) => {
  const value = Object.fromEntries(many(6_000, (name) => [name, {}]));
  const patch = [
    { op: 'add', path: '/x', value },
    ...many(3_000, () => operation),
    { op: 'remove', path: '/x' },
  ];
  await expectFastResponse(200, () => h.patch(`${configMaps}/a`, patch, 'json-patch'));
});

it('a long list in a strategic merge patch does not block the server', async () => {
  const finalizers = many(15_000, (name) => `a/${name}`);
  const metadata = { finalizers, '$setElementOrder/finalizers': finalizers };
  await expectFastResponse(200, () => h.patch(`${configMaps}/a`, { metadata }, 'strategic-merge-patch'));
});

it('a wide merge patch that is rejected does not block the server', async () => {
  const data = Object.fromEntries(many(20_000, (name) => [name, {}]));
  await expectFastResponse(422, () => h.patch(`${configMaps}/a`, { data }));
});
