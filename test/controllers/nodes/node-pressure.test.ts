import { expect, it, onTestFinished } from 'vitest';

import type { Node } from '../../../src/api/types/node.ts';
import { nodeLifecycle } from '../../../src/controllers/nodes/node-lifecycle.ts';
import { ControllerHarness } from '../controller-harness.ts';

it('taints a node under pressure without waiting for the next pass', async () => {
  const lab = new ControllerHarness({
    ...nodeLifecycle,
    start: (context) =>
      nodeLifecycle.start({ ...context, timing: { ...context.timing, nodeMonitorPeriodMillis: 60_000 } }),
  });
  onTestFinished(() => lab.stop());
  for (const status of ['False', 'True']) {
    const conditions = [
      { type: 'Ready', status: 'True' },
      { type: 'DiskPressure', status },
    ];
    lab.server.put('/api/v1/nodes', {
      apiVersion: 'v1',
      kind: 'Node',
      metadata: { name: 'a', uid: 'a' },
      spec: {},
      status: { conditions },
    });
    await lab.advanceSeconds(2);
  }
  expect(lab.server.get<Node>('/api/v1/nodes/a')?.spec.taints).toEqual([
    { key: 'node.kubernetes.io/disk-pressure', effect: 'NoSchedule' },
  ]);
});

it('opens a node that has become ready without waiting for the next pass', async () => {
  const lab = new ControllerHarness({
    ...nodeLifecycle,
    start: (context) =>
      nodeLifecycle.start({ ...context, timing: { ...context.timing, nodeMonitorPeriodMillis: 60_000 } }),
  });
  onTestFinished(() => lab.stop());
  await lab.advanceSeconds(1);
  const taints = [{ key: 'node.kubernetes.io/not-ready', effect: 'NoSchedule' }];
  const seen = [];
  for (const status of ['False', 'True']) {
    const node = { apiVersion: 'v1', kind: 'Node', metadata: { name: 'a', uid: 'a' }, spec: { taints } };
    lab.server.put('/api/v1/nodes', { ...node, status: { conditions: [{ type: 'Ready', status }] } });
    await lab.advanceSeconds(2);
    seen.push(lab.server.get<Node>('/api/v1/nodes/a')?.spec.taints ?? []);
  }
  expect(seen).toEqual([taints, []]);
});
