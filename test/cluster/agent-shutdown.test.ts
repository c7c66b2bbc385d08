import { once } from 'node:events';
import { setImmediate } from 'node:timers/promises';

import { expect, it } from 'vitest';

import { runWithSupport } from '../../src/client/run-together.ts';
import { isWithdrawn } from '../../src/cluster/agent/withdrawal.ts';

it('stops supporting tasks only after the main task has returned', async () => {
  const stopped = [];
  const stop = new AbortController();
  const kubelet = async (signal) => {
    await once(signal, 'abort');
    await setImmediate();
    stopped.push('kubelet');
  };
  const dns = (signal) => once(signal, 'abort').then(() => stopped.push('dns'));
  const running = runWithSupport(kubelet, [dns], stop.signal);
  stop.abort();
  await running;
  expect(stopped).toEqual(['kubelet', 'dns']);
});

const notReady = [{ key: 'node.kubernetes.io/not-ready', effect: 'NoSchedule' }];

it.each([
  ['a serving endpoint', false, notReady, 'own', true],
  ['a node without the taint', false, [], 'own', false],
  ['an endpoint that is published although it is not ready', true, notReady, 'own', false],
  ["another pod's endpoint", true, notReady, 'other', true],
])('with %s, a pod counts as withdrawn: %s', (_, expected, taints, uid, serving) => {
  const slice = { endpoints: [{ targetRef: { uid }, conditions: { ready: true, serving } }] };
  expect(isWithdrawn([{ metadata: { uid: 'own' } }], { spec: { taints } }, [slice])).toBe(expected);
});
