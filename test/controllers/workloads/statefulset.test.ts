import { afterEach, describe, expect, it } from 'vitest';

import type { PersistentVolumeClaim } from '../../../src/api/types/storage.ts';
import type { StatefulSet } from '../../../src/api/types/apps.ts';
import { expectationExpiryMillis } from '../../../src/controllers/expectations.ts';
import { statefulSet } from '../../../src/controllers/workloads/statefulset.ts';
import { meta } from '../builders.ts';
import { ControllerHarness } from '../controller-harness.ts';

let lab: ControllerHarness;
afterEach(() => lab.stop());

const stored = () => lab.server.get<StatefulSet>('/apis/apps/v1/namespaces/default/statefulsets/db');

function apply(image: string, more: Partial<StatefulSet['spec']> = {}): void {
  const before = stored();
  const { metadata = meta('db', { generation: 0 }), status } = before ?? {};
  const claim = {
    metadata: { name: 'data' },
    spec: { accessModes: ['ReadWriteOnce'] },
  } as unknown as PersistentVolumeClaim;
  lab.server.put('/apis/apps/v1/statefulsets', {
    apiVersion: 'apps/v1',
    kind: 'StatefulSet',
    metadata: { ...metadata, generation: (metadata.generation ?? 0) + 1 },
    spec: {
      replicas: 3,
      serviceName: 'db',
      selector: { matchLabels: { app: 'db' } },
      template: { metadata: { labels: { app: 'db' } }, spec: { containers: [{ name: 'main', image }] } },
      volumeClaimTemplates: [claim],
      ...more,
    },
    ...(status === undefined ? {} : { status }),
  });
}

const revisions = () => lab.server.objects('/apis/apps/v1/controllerrevisions');
const names = (): string[] => lab.pods().map(({ metadata }) => metadata.name);
const images = (): string[] => lab.pods().map(({ spec }) => spec.containers[0]!.image);

describe('a StatefulSet', () => {
  it('does not write a status only to add zero counts, which the API omits', async () => {
    lab = new ControllerHarness(statefulSet);
    apply('a', { replicas: 0 });
    await lab.advanceSeconds(2);
    const { readyReplicas, ...status } = stored().status;
    expect(readyReplicas).toBe(0);
    lab.server.put('/apis/apps/v1/statefulsets', { ...stored(), status });
    lab.server.writes.length = 0;
    await lab.advanceSeconds(2);
    expect(lab.server.writes).toEqual([]);
  });

  it('creates pods in order, with stable names and their own claims', async () => {
    lab = new ControllerHarness(statefulSet);
    apply('a');
    const counts: number[] = [];
    lab.invariant = () => void counts.push(lab.pods().length);
    await lab.advanceSeconds(8);
    expect(
      counts.every((count, i) => count - (counts[i - 1] ?? 0) <= 1),
      `${counts}`,
    ).toBe(true);
    expect(names()).toEqual(['db-0', 'db-1', 'db-2']);
    expect(lab.pods()[1]).toMatchObject({
      metadata: {
        labels: { 'apps.kubernetes.io/pod-index': '1', 'statefulset.kubernetes.io/pod-name': 'db-1' },
      },
      spec: {
        hostname: 'db-1',
        subdomain: 'db',
        volumes: [{ persistentVolumeClaim: { claimName: 'data-db-1' } }],
      },
    });
    expect(lab.server.objects('/api/v1/persistentvolumeclaims').map(({ metadata }) => metadata.name)).toEqual(
      ['data-db-0', 'data-db-1', 'data-db-2'],
    );
    expect(stored()?.status).toMatchObject({ replicas: 3, readyReplicas: 3, updatedReplicas: 3 });
  });

  it('recreates a pod when the quota allows no more claims', async () => {
    lab = new ControllerHarness(statefulSet);
    apply('a');
    await lab.advanceSeconds(8);
    const forbidden = { status: 403, headers: {}, body: new Uint8Array(0) };
    lab.server.intercept = ({ method, path }) =>
      method === 'POST' && path.includes('persistentvolumeclaims') ? forbidden : undefined;
    lab.server.remove('/api/v1/namespaces/default/pods/db-1');
    await lab.advanceSeconds(3);
    expect(names()).toEqual(['db-0', 'db-1', 'db-2']);
  });

  it('recreates the deleted claim of a pending pod', async () => {
    lab = new ControllerHarness(statefulSet);
    apply('a', { replicas: 1 });
    await lab.advanceSeconds(3);
    lab.server.put('/api/v1/pods', { ...lab.pods()[0], status: { phase: 'Pending' } });
    await lab.advanceSeconds(3);
    lab.server.remove('/api/v1/namespaces/default/persistentvolumeclaims/data-db-0');
    await lab.advanceSeconds(2);
    expect(lab.server.objects('/api/v1/persistentvolumeclaims')).toMatchObject([
      { metadata: { name: 'data-db-0' } },
    ]);
  });

  it('does not wait for the pods of a predecessor that it replaced during a reconcile', async () => {
    lab = new ControllerHarness(statefulSet);
    const replaced = Promise.withResolvers();
    lab.platform.network.http.handlers.set(1, async (request) => {
      if (request.method === 'POST' && request.path.includes('claims')) await replaced.promise;
      return await lab.server.handle(request);
    });
    apply('a', { replicas: 1 });
    await lab.advanceSeconds(2);
    const { spec, apiVersion, kind } = stored();
    lab.server.remove('/apis/apps/v1/namespaces/default/statefulsets/db');
    lab.server.put('/apis/apps/v1/statefulsets', {
      apiVersion,
      kind,
      metadata: meta('db', { uid: 'successor' }),
      spec: { ...spec, ordinals: { start: 1 } },
    });
    await lab.advanceSeconds(1);
    replaced.resolve();
    await lab.advanceSeconds(5);
    expect(names()).toEqual(['db-0', 'db-1']);
  });

  it('writes its status although it cannot create a pod', async () => {
    lab = new ControllerHarness(statefulSet);
    lab.refusePods();
    apply('a');
    await lab.advanceSeconds(2);
    expect(stored().status).toMatchObject({ observedGeneration: 1, replicas: 0 });
  });

  it('does not restore the current revision of a stale copy', async () => {
    lab = new ControllerHarness(statefulSet);
    apply('a', { replicas: 1 });
    await lab.advanceSeconds(3);
    apply('b', { replicas: 1 });
    await lab.advanceSeconds(1);
    lab.server.holdEvents('statefulsets');
    await lab.advanceSeconds(4);
    const { updateRevision } = stored().status;
    lab.server.put('/api/v1/pods', { ...lab.pods()[0], status: { phase: 'Running' } });
    await lab.advanceSeconds(2);
    expect(stored().status).toMatchObject({ readyReplicas: 0, currentRevision: updateRevision });
  });

  it('reuses an orphaned revision that the cache does not show', async () => {
    lab = new ControllerHarness(statefulSet);
    lab.server.holdEvents('controllerrevisions');
    apply('a');
    await lab.advanceSeconds(2);
    const [revision] = revisions();
    const metadata = { ...revision.metadata, ownerReferences: [] };
    lab.server.put('/apis/apps/v1/controllerrevisions', { ...revision, metadata });
    apply('a');
    await lab.advanceSeconds(2);
    expect(revisions()).toHaveLength(1);
  });

  it('creates no second revision for a template after a name collision', async () => {
    lab = new ControllerHarness(statefulSet);
    lab.server.holdEvents('controllerrevisions');
    apply('a');
    await lab.advanceSeconds(2);
    lab.server.put('/apis/apps/v1/statefulsets', { ...stored(), status: { collisionCount: 1 } });
    await lab.advanceSeconds(2);
    expect(revisions()).toHaveLength(1);
  });

  it('replaces a pod that it never observed as soon as the expectation expires', async () => {
    lab = new ControllerHarness(statefulSet);
    lab.server.holdEvents('pods');
    apply('a');
    await lab.advanceSeconds(2);
    lab.server.remove('/api/v1/namespaces/default/pods/db-0');
    // The recheck of the new revision comes in between, and must not restart the wait.
    await lab.advanceSeconds(expectationExpiryMillis / 1000);
    expect(names()).toEqual(['db-0']);
  });

  it('waits for each pod before creating the next', async () => {
    lab = new ControllerHarness(statefulSet);
    lab.isHealthy = ({ metadata }) => metadata.name !== 'db-1';
    apply('a');
    await lab.advanceSeconds(8);
    expect(names()).toEqual(['db-0', 'db-1']);
    apply('a', { podManagementPolicy: 'Parallel' });
    await lab.advanceSeconds(4);
    expect(names()).toEqual(['db-0', 'db-1', 'db-2']);
  });

  it('is updated from the highest ordinal down to its partition', async () => {
    lab = new ControllerHarness(statefulSet);
    apply('a');
    await lab.advanceSeconds(8);
    lab.invariant = () => expect(lab.pods().length).toBeGreaterThanOrEqual(2);
    apply('b', { updateStrategy: { rollingUpdate: { partition: 1 } } });
    await lab.advanceSeconds(12);
    expect(images()).toEqual(['a', 'b', 'b']);
    // A recreated pod below the partition keeps the old template.
    lab.invariant = () => {};
    lab.server.remove('/api/v1/namespaces/default/pods/db-0');
    await lab.advanceSeconds(3);
    expect(images()).toEqual(['a', 'b', 'b']);
    apply('b');
    await lab.advanceSeconds(8);
    expect(images()).toEqual(['b', 'b', 'b']);
    const { currentRevision, updateRevision } = stored()!.status!;
    expect(currentRevision).toBe(updateRevision);
  });

  it('scales down from the highest ordinal, and retains the claims', async () => {
    lab = new ControllerHarness(statefulSet);
    apply('a');
    await lab.advanceSeconds(8);
    apply('a', { replicas: 1 });
    await lab.advanceSeconds(6);
    expect(names()).toEqual(['db-0']);
    expect(lab.server.objects('/api/v1/persistentvolumeclaims')).toHaveLength(3);
  });

  it.each([
    { unready: [0, 1, 2], policy: 'OrderedReady', left: ['db-0', 'db-1', 'db-2'] },
    { unready: [1, 2], policy: 'OrderedReady', left: ['db-0', 'db-1', 'db-2'] },
    { unready: [0, 1], policy: 'OrderedReady', left: ['db-0', 'db-1'] },
    { unready: [2], policy: 'OrderedReady', left: [] },
    { unready: [0, 1, 2], policy: 'Parallel', left: [] },
  ])('scaled to 0 with $unready unready under $policy leaves $left', async ({ unready, policy, left }) => {
    lab = new ControllerHarness(statefulSet);
    apply('a');
    await lab.advanceSeconds(8);
    for (const ordinal of unready) {
      const status = { phase: 'Running', conditions: [{ type: 'Ready', status: 'False' }] };
      lab.server.put('/api/v1/pods', { ...lab.pods()[ordinal], status });
    }
    await lab.advanceSeconds(1);
    apply('a', { replicas: 0, podManagementPolicy: policy });
    await lab.advanceSeconds(8);
    expect(names()).toEqual(left);
  });
});
