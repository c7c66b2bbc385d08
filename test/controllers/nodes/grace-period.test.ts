import { expect, it, onTestFinished } from 'vitest';

import { isNodeReady } from '../../../src/api/nodes/node-state.ts';
import { nodeLifecycle } from '../../../src/controllers/nodes/node-lifecycle.ts';
import { meta, node } from '../builders.ts';
import { ControllerHarness, withContext } from '../controller-harness.ts';

it.each([
  ['applies at once', '10s', async () => new Set(), 10],
  ['covers two renewals', '0s', async () => new Set(), 2],
  ['is ignored in a simulation of Kubernetes', '10s', undefined, 4],
])('a changed grace period %s', async (_name, setting, findMovablePods, seconds) => {
  const harness = new ControllerHarness(withContext(nodeLifecycle, { findMovablePods }));
  onTestFinished(() => harness.stop());
  const { server } = harness;
  server.put('/api/v1/nodes', node('n1'));
  await harness.step();
  server.put('/api/v1/configmaps', {
    kind: 'ConfigMap',
    metadata: meta('drydock-failover', { namespace: 'kube-system' }),
    data: { 'grace-period': setting },
  });
  await harness.advanceSeconds(seconds - 1);
  expect(server.get('/api/v1/nodes/n1')).toSatisfy(isNodeReady);
  await harness.advanceSeconds(2);
  expect(server.get('/api/v1/nodes/n1')).not.toSatisfy(isNodeReady);
});
