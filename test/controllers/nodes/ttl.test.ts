import { expect, it } from 'vitest';

import { nextSize, ttl } from '../../../src/controllers/nodes/ttl.ts';
import { node } from '../builders.ts';
import { ControllerHarness } from '../controller-harness.ts';

it('the cluster size class has hysteresis', () => {
  let size = 0;
  const after = [50, 101, 95, 89, 3000, 1900, 1799].map((count) => (size = nextSize(size, count)));
  expect(after).toEqual([0, 1, 1, 0, 4, 4, 3]);
});

it('nodes are annotated with the cache TTL', async () => {
  const lab = new ControllerHarness(ttl);
  lab.server.put('/api/v1/nodes', node('n0'));
  const annotations = () => lab.server.get('/api/v1/nodes/n0')?.metadata.annotations;
  await lab.advanceSeconds(2);
  expect(annotations()).toEqual({ 'node.alpha.kubernetes.io/ttl': '0' });
  lab.server.put('/api/v1/nodes', node('n0'));
  await lab.advanceSeconds(2);
  expect(annotations()).toEqual({ 'node.alpha.kubernetes.io/ttl': '0' });
  for (let i = 1; i <= 100; i++) lab.server.put('/api/v1/nodes', node(`n${i}`));
  await lab.advanceSeconds(2);
  expect(annotations()).toEqual({ 'node.alpha.kubernetes.io/ttl': '15' });
  await lab.stop();
});
