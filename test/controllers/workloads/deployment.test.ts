import * as fc from 'fast-check';
import { afterEach, describe, expect, it } from 'vitest';

import type { CoreEvent } from '../../../src/api/types/core.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import type { Deployment, ReplicaSet } from '../../../src/api/types/apps.ts';
import { isPodActive, isPodReady } from '../../../src/api/pods/state.ts';
import { deployment } from '../../../src/controllers/workloads/deployment.ts';
import { replicaSet } from '../../../src/controllers/workloads/replicaset.ts';
import { meta } from '../builders.ts';
import { ControllerHarness } from '../controller-harness.ts';

let lab: ControllerHarness;

afterEach(() => lab.stop());

/** Creates or updates the Deployment `web`, like `kubectl apply`. */
function apply(image: string, more: Partial<Deployment['spec']> = {}): void {
  const before = stored();
  const { metadata = meta('web', { generation: 0 }), status } = before ?? {};
  lab.server.put('/apis/apps/v1/deployments', {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { ...metadata, generation: (metadata.generation ?? 0) + 1 },
    spec: {
      replicas: 3,
      selector: { matchLabels: { app: 'web' } },
      template: { metadata: { labels: { app: 'web' } }, spec: { containers: [{ name: 'main', image }] } },
      ...more,
    },
    ...(status === undefined ? {} : { status }),
  });
}

function stored(): Deployment | undefined {
  return lab.server.get<Deployment>('/apis/apps/v1/namespaces/default/deployments/web');
}

const sets = (): ReplicaSet[] => lab.server.objects<ReplicaSet>('/apis/apps/v1/replicasets');
const imageOf = ({ spec }: Pod): string => spec.containers[0]!.image;
const images = (): string[] => lab.pods().filter(isPodActive).map(imageOf);
const progress = () => stored()?.status?.conditions?.find(({ type }) => type === 'Progressing');
const bySize = (): Record<string, number> =>
  Object.fromEntries(sets().map(({ spec }) => [spec.template!.spec.containers[0]!.image, spec.replicas!]));

describe('a Deployment', () => {
  it('creates a ReplicaSet for its template and reports progress', async () => {
    lab = new ControllerHarness(deployment, replicaSet);
    apply('a');
    await lab.advanceSeconds(4);
    expect(images()).toEqual(['a', 'a', 'a']);
    const [set] = sets();
    expect(set?.metadata).toMatchObject({
      annotations: {
        'deployment.kubernetes.io/revision': '1',
        'deployment.kubernetes.io/desired-replicas': '3',
        'deployment.kubernetes.io/max-replicas': '4',
      },
      name: `web-${set?.metadata.labels?.['pod-template-hash']}`,
    });
    expect(stored()).toMatchObject({
      metadata: { annotations: { 'deployment.kubernetes.io/revision': '1' } },
      status: {
        replicas: 3,
        updatedReplicas: 3,
        readyReplicas: 3,
        availableReplicas: 3,
        unavailableReplicas: 0,
      },
    });
    expect(stored()?.status?.conditions).toMatchObject([
      { type: 'Available', status: 'True', reason: 'MinimumReplicasAvailable' },
      {
        type: 'Progressing',
        status: 'True',
        reason: 'NewReplicaSetAvailable',
        message: `ReplicaSet "${set?.metadata.name}" has successfully progressed.`,
      },
    ]);
    const events = lab.server.objects<CoreEvent>('/api/v1/events').map(({ message }) => message);
    expect(events).toContain(`Scaled up replica set ${set?.metadata.name} from 0 to 3`);
  });

  it('writes only to the status subresource, so that the generation stays', async () => {
    lab = new ControllerHarness(deployment, replicaSet);
    apply('a');
    await lab.advanceSeconds(4);
    const paths = JSON.stringify(lab.server.writes).match(/deployments\/web[/\w]*/g);
    expect([...new Set(paths)]).toEqual(['deployments/web/status']);
  });

  it('writes nothing in a steady state', async () => {
    lab = new ControllerHarness(deployment, replicaSet);
    apply('a');
    await lab.advanceSeconds(5);
    lab.server.writes.length = 0;
    await lab.advanceSeconds(700);
    expect(lab.server.writes).toEqual([]);
  });

  it('never has fewer pods available, nor more pods, than its strategy allows', async () => {
    const share = fc.oneof(fc.integer({ min: 0, max: 4 }), fc.constantFrom('0%', '25%', '50%', '100%'));
    await fc.assert(
      fc.property(
        fc.integer({ min: 1, max: 9 }),
        share,
        share,
        async (replicas, maxSurge, maxUnavailable) => {
          lab = new ControllerHarness(deployment, replicaSet);
          const strategy = { type: 'RollingUpdate', rollingUpdate: { maxSurge, maxUnavailable } } as const;
          apply('a', { replicas, strategy });
          await lab.advanceSeconds(6);
          const amount = (value: number | string, round: (x: number) => number): number =>
            typeof value === 'number' ? value : round((Number.parseInt(value, 10) * replicas) / 100);
          const surge = amount(maxSurge, Math.ceil);
          const unavailable =
            surge === 0
              ? Math.max(1, amount(maxUnavailable, Math.floor))
              : amount(maxUnavailable, Math.floor);
          lab.invariant = () => {
            const active = lab.pods().filter(isPodActive);
            expect(active.length).toBeLessThanOrEqual(replicas + surge);
            expect(active.filter(isPodReady).length).toBeGreaterThanOrEqual(replicas - unavailable);
          };
          apply('b', { replicas, strategy });
          await lab.advanceSeconds(45);
          expect(new Set(images())).toEqual(new Set(['b']));
          expect(images()).toHaveLength(replicas);
          await lab.stop();
        },
      ),
      { numRuns: 6, examples: [[7, 3, '0%']] },
    );
  });

  it('stalls a rollout whose pods never become ready, and reports it after the deadline', async () => {
    lab = new ControllerHarness(deployment, replicaSet);
    apply('good', { replicas: 4, progressDeadlineSeconds: 10 });
    await lab.advanceSeconds(4);
    lab.isHealthy = (pod) => imageOf(pod) !== 'bad';
    apply('bad', { replicas: 4, progressDeadlineSeconds: 10 });
    await lab.advanceSeconds(5);
    expect(bySize()).toEqual({ good: 3, bad: 2 });
    expect(progress()).toMatchObject({ status: 'True', reason: 'ReplicaSetUpdated' });
    await lab.advanceSeconds(12);
    expect(progress()).toMatchObject({ status: 'False', reason: 'ProgressDeadlineExceeded' });
    // Restore the old template, as kubectl rollout undo does.
    apply('good', { replicas: 4, progressDeadlineSeconds: 10 });
    await lab.advanceSeconds(6);
    expect(bySize()).toEqual({ good: 4, bad: 0 });
    expect(stored()?.metadata.annotations?.['deployment.kubernetes.io/revision']).toBe('3');
    expect(progress()).toMatchObject({ status: 'True', reason: 'NewReplicaSetAvailable' });
  });

  it('scales a partial rollout proportionally', async () => {
    lab = new ControllerHarness(deployment, replicaSet);
    apply('good', { replicas: 10 });
    await lab.advanceSeconds(4);
    lab.isHealthy = () => false;
    apply('bad', { replicas: 10 });
    await lab.advanceSeconds(3);
    expect(bySize()).toEqual({ good: 8, bad: 5 });
    apply('bad', { replicas: 20 });
    await lab.advanceSeconds(1);
    const { good, bad } = bySize();
    expect([good! + bad!, good! > bad!]).toEqual([25, true]);
  });

  it('never runs two templates at once with the Recreate strategy', async () => {
    lab = new ControllerHarness(deployment, replicaSet);
    const strategy = { type: 'Recreate' } as const;
    apply('a', { strategy });
    await lab.advanceSeconds(4);
    lab.invariant = () => expect(new Set(lab.pods().map(imageOf)).size).toBeLessThanOrEqual(1);
    apply('b', { strategy });
    await lab.advanceSeconds(8);
    expect(images()).toEqual(['b', 'b', 'b']);
  });

  it('continues a Recreate rollout that is resized while two ReplicaSets have pods', async () => {
    lab = new ControllerHarness(deployment, replicaSet);
    lab.isHealthy = (pod) => imageOf(pod) === 'a';
    apply('a');
    await lab.advanceSeconds(4);
    apply('b');
    await lab.advanceSeconds(4);
    expect(bySize()).toEqual({ a: 3, b: 1 });
    apply('b', { replicas: 2, strategy: { type: 'Recreate' } });
    await lab.advanceSeconds(6);
    expect(bySize()).toEqual({ a: 0, b: 2 });
  });

  it('waits for an orphan with its template that the cache does not show', async () => {
    lab = new ControllerHarness(deployment);
    lab.server.holdEvents('replicasets');
    apply('a');
    await lab.advanceSeconds(2);
    const [set] = sets();
    lab.server.put('/apis/apps/v1/replicasets', {
      ...set,
      metadata: { ...set.metadata, ownerReferences: [] },
    });
    apply('a');
    await lab.advanceSeconds(2);
    expect(sets()).toHaveLength(1);
  });

  it('creates no second ReplicaSet for a template after a name collision', async () => {
    lab = new ControllerHarness(deployment);
    lab.server.holdEvents('replicasets');
    apply('a');
    await lab.advanceSeconds(2);
    lab.server.put('/apis/apps/v1/deployments', { ...stored(), status: { collisionCount: 1 } });
    await lab.advanceSeconds(2);
    expect(sets()).toHaveLength(1);
  });

  it('does not roll while it is paused', async () => {
    lab = new ControllerHarness(deployment, replicaSet);
    apply('a');
    await lab.advanceSeconds(4);
    apply('b', { paused: true, replicas: 2 });
    await lab.advanceSeconds(4);
    expect(images()).toEqual(['a', 'a']);
    expect(progress()).toMatchObject({ status: 'Unknown', reason: 'DeploymentPaused' });
    apply('b');
    await lab.advanceSeconds(8);
    expect(images()).toEqual(['b', 'b', 'b']);
  });

  it('retains old ReplicaSets up to revisionHistoryLimit', async () => {
    lab = new ControllerHarness(deployment, replicaSet);
    for (const image of ['a', 'b', 'c', 'd']) {
      apply(image, { revisionHistoryLimit: 1 });
      await lab.advanceSeconds(8);
    }
    expect(bySize()).toEqual({ c: 0, d: 3 });
  });

  it.each([
    ['3546343826724305832', '3546343826724305833'],
    ['9223372036854775807', '9223372036854775807'],
    ['1e3', '2'],
  ])('follows revision %s with %s', async (before, after) => {
    const key = 'deployment.kubernetes.io/revision';
    lab = new ControllerHarness(deployment, replicaSet);
    apply('a');
    await lab.advanceSeconds(4);
    const [set] = sets();
    const annotations = { ...set.metadata.annotations, [key]: before };
    lab.server.put('/apis/apps/v1/replicasets', { ...set, metadata: { ...set.metadata, annotations } });
    await lab.advanceSeconds(1);
    apply('b');
    await lab.advanceSeconds(8);
    expect(stored().metadata.annotations[key]).toBe(after);
    expect(images()).toEqual(['b', 'b', 'b']);
  });
});
