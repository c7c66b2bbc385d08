import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';

import type { Pod } from '../../../src/api/types/pod.ts';
import type { PodDisruptionBudget } from '../../../src/api/types/policy.ts';
import { WorkQueue } from '../../../src/client/work-queue.ts';
import { controllerReference } from '../../../src/controllers/ownership.ts';
import { disruption } from '../../../src/controllers/workloads/disruption.ts';
import { replicationController as controller } from '../../../src/controllers/workloads/replicaset.ts';
import { meta, replicationController } from '../builders.ts';
import { ControllerHarness } from '../controller-harness.ts';

let lab: ControllerHarness;
afterEach(() => lab.stop());

const path = '/apis/policy/v1/namespaces/default/poddisruptionbudgets/web';
const stored = () => lab.server.get<PodDisruptionBudget>(path)!;

function budget(spec: PodDisruptionBudget['spec'], status?: PodDisruptionBudget['status']): void {
  lab.server.put('/apis/policy/v1/poddisruptionbudgets', {
    apiVersion: 'policy/v1',
    kind: 'PodDisruptionBudget',
    metadata: meta('web', { generation: 1 }),
    spec: { selector: { matchLabels: { app: 'web' } }, ...spec },
    ...(status && { status }),
  });
}

async function withWeb(replicas: number): Promise<readonly Pod[]> {
  lab = new ControllerHarness(controller, disruption);
  lab.server.put('/api/v1/replicationcontrollers', replicationController(replicas));
  await lab.advanceSeconds(3);
  return lab.pods();
}

describe('a disruption budget', () => {
  it.each([
    [{ minAvailable: 3 }, 3, 1],
    [{ minAvailable: '50%' }, 2, 2],
    [{ maxUnavailable: 1 }, 3, 1],
    // Percentages are rounded up, as in disruption.go.
    [{ maxUnavailable: '30%' }, 2, 2],
    [{ minAvailable: 5 }, 5, 0],
  ])(
    '%j of 4 pods requires %i healthy pods and allows %i disruptions',
    async (spec, desiredHealthy, disruptionsAllowed) => {
      await withWeb(4);
      budget(spec);
      await lab.advanceSeconds(2);
      expect(stored().status).toMatchObject({
        currentHealthy: 4,
        expectedPods: 4,
        observedGeneration: 1,
        desiredHealthy,
        disruptionsAllowed,
        conditions: [{ reason: disruptionsAllowed > 0 ? 'SufficientPods' : 'InsufficientPods' }],
      });
    },
  );

  it('allows no disruption without a limit', async () => {
    await withWeb(4);
    budget({});
    await lab.advanceSeconds(2);
    expect(stored().status).toMatchObject({ currentHealthy: 4, expectedPods: 0, disruptionsAllowed: 0 });
  });

  it('does not apply the pods of its previous selector after a conflict', async () => {
    const [first] = await withWeb(4);
    budget({ minAvailable: 1 });
    await lab.advanceSeconds(2);
    lab.server.holdEvents('poddisruptionbudgets');
    lab.server.put('/apis/policy/v1/poddisruptionbudgets', {
      ...stored(),
      metadata: { ...stored().metadata, generation: 2 },
      spec: { minAvailable: 1, selector: { matchLabels: { app: 'db' } } },
    });
    lab.server.remove(`/api/v1/namespaces/default/pods/${first.metadata.name}`);
    await lab.advanceSeconds(2);
    expect(stored().status.observedGeneration).toBe(1);
  });

  it("takes the scale of a controller's owner only from a Deployment", async () => {
    await withWeb(2);
    const parent = {
      apiVersion: 'apps/v1',
      kind: 'StatefulSet',
      metadata: meta('db'),
      spec: { replicas: 9 },
    };
    lab.server.put('/apis/apps/v1/statefulsets', parent);
    const [child] = lab.server.objects('/api/v1/replicationcontrollers');
    const ownerReferences = lab.server.objects('/apis/apps/v1/statefulsets').map(controllerReference);
    lab.server.put('/api/v1/replicationcontrollers', {
      ...child,
      metadata: { ...child.metadata, ownerReferences },
    });
    budget({ maxUnavailable: 1 });
    await lab.advanceSeconds(2);
    expect(stored().status.expectedPods).toBe(2);
  });

  it('follows the scale of a workload that cannot create its pods', async () => {
    await withWeb(2);
    budget({ maxUnavailable: 1 });
    await lab.advanceSeconds(2);
    lab.refusePods();
    lab.server.put('/api/v1/replicationcontrollers', replicationController(4));
    await lab.advanceSeconds(2);
    expect(stored().status).toMatchObject({ currentHealthy: 2, desiredHealthy: 3, disruptionsAllowed: 0 });
  });

  it('does not count an evicted pod until the eviction expires', async () => {
    const [first] = await withWeb(4);
    const { platform } = lab;
    const evictedAt = new Date(platform.clock.wallMillis()).toISOString();
    budget(
      { minAvailable: 2 },
      { disruptionsAllowed: 1, observedGeneration: 1, disruptedPods: { [first!.metadata.name]: evictedAt } },
    );
    await lab.advanceSeconds(2);
    expect(stored().status).toMatchObject({ currentHealthy: 3, disruptionsAllowed: 1 });
    await lab.advanceSeconds(120);
    expect(stored().status).toMatchObject({ currentHealthy: 4, disruptionsAllowed: 2 });
    expect(stored().status).not.toHaveProperty('disruptedPods');
  });

  it('allows no disruptions while the expected pod count is unknown', async () => {
    const [first] = await withWeb(2);
    const owner = { apiVersion: 'x.io/v1', kind: 'Robot', name: 'r', uid: 'r', controller: true };
    const metadata = { ...first!.metadata, name: 'odd', uid: 'odd', ownerReferences: [owner] };
    lab.server.put('/api/v1/pods', { ...first!, metadata });
    budget({ maxUnavailable: 1 });
    await lab.advanceSeconds(2);
    expect(stored().status).toMatchObject({
      disruptionsAllowed: 0,
      conditions: [{ reason: 'SyncFailed', message: 'found no controllers for pod "odd"' }],
    });
  });

  it('rests with an expired eviction while the expected pod count is unknown', async () => {
    const [first] = await withWeb(2);
    const owner = { apiVersion: 'x.io/v1', kind: 'Robot', name: 'r', uid: 'r', controller: true };
    const metadata = { ...first!.metadata, name: 'odd', uid: 'odd', ownerReferences: [owner] };
    lab.server.put('/api/v1/pods', { ...first!, metadata });
    budget({ maxUnavailable: 1 }, { disruptedPods: { gone: '2000-01-01T00:00:00Z' } });
    await lab.advanceSeconds(2);
    expect(stored().status).toMatchObject({ conditions: [{ reason: 'SyncFailed' }] });
    const addAfter = vi.spyOn(WorkQueue.prototype, 'addAfter');
    onTestFinished(() => addAfter.mockRestore());
    await lab.advanceSeconds(1);
    expect(addAfter).not.toHaveBeenCalled();
  });
});
