import { afterEach, describe, expect, it } from 'vitest';

import type { Pod } from '../../../src/api/types/pod.ts';
import type { PersistentVolume, PersistentVolumeClaim } from '../../../src/api/types/storage.ts';
import { ephemeralVolume } from '../../../src/controllers/storage/ephemeral-volume.ts';
import { claimProtection, volumeProtection } from '../../../src/controllers/storage/protection.ts';
import { volumeBinder } from '../../../src/controllers/storage/volume-binder.ts';
import { meta, pod } from '../builders.ts';
import { ControllerHarness } from '../controller-harness.ts';

let lab: ControllerHarness;
afterEach(() => lab.stop());

function claim(
  name: string,
  spec: PersistentVolumeClaim['spec'] = {},
  more: Partial<PersistentVolumeClaim['metadata']> = {},
): void {
  lab.server.put('/api/v1/persistentvolumeclaims', {
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata: meta(name, { finalizers: ['kubernetes.io/pvc-protection'], ...more }),
    spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '5Gi' } }, ...spec },
  });
}

function volume(name: string, storage: string, spec: PersistentVolume['spec'] = {}): void {
  const { namespace: _, ...metadata } = meta(name);
  lab.server.put('/api/v1/persistentvolumes', {
    apiVersion: 'v1',
    kind: 'PersistentVolume',
    metadata,
    spec: { accessModes: ['ReadWriteOnce'], capacity: { storage }, ...spec },
    status: { phase: 'Pending' },
  });
}

const claimNamed = (name: string) =>
  lab.server.get<PersistentVolumeClaim>(`/api/v1/namespaces/default/persistentvolumeclaims/${name}`);
const volumeNamed = (name: string) => lab.server.get<PersistentVolume>(`/api/v1/persistentvolumes/${name}`);
/** Formats each claim as `claim: phase → volume`. */
const claimStates = (...names: string[]): string[] =>
  names.map(
    (name) =>
      `${name}: ${claimNamed(name)?.status?.phase ?? '?'} → ${claimNamed(name)?.spec.volumeName ?? ''}`,
  );

describe('the volume binder', () => {
  it('binds each claim to the smallest matching volume, and no volume twice', async () => {
    lab = new ControllerHarness(volumeBinder);
    volume('large', '100Gi');
    volume('small', '1Gi');
    volume('medium', '10Gi');
    await lab.advanceSeconds(1);
    for (const name of ['a', 'b', 'c']) claim(name);
    await lab.advanceSeconds(3);
    expect(claimStates('a', 'b', 'c')).toEqual(['a: Bound → medium', 'b: Bound → large', 'c: Pending → ']);
    expect(['small', 'medium'].map((name) => volumeNamed(name)?.status?.phase)).toEqual([
      'Available',
      'Bound',
    ]);
    volume('late', '5Gi');
    await lab.advanceSeconds(3);
    expect(claimStates('c')).toEqual(['c: Bound → late']);
  });

  it('takes the class of a claim from the beta annotation', async () => {
    lab = new ControllerHarness(volumeBinder);
    volume('plain', '5Gi');
    volume('fast', '10Gi', { storageClassName: 'fast' });
    await lab.advanceSeconds(1);
    claim('a', {}, { annotations: { 'volume.beta.kubernetes.io/storage-class': 'fast' } });
    await lab.advanceSeconds(3);
    expect(claimStates('a')).toEqual(['a: Bound → fast']);
  });

  it('releases the volume of a claim that is deleted before it is bound', async () => {
    lab = new ControllerHarness(volumeBinder);
    claim('a', {}, { finalizers: [], deletionTimestamp: '2026-01-01T00:00:00Z' });
    volume('new', '10Gi', {
      claimRef: { namespace: 'default', name: 'a', uid: claimNamed('a')!.metadata.uid },
    });
    await lab.advanceSeconds(3);
    expect(volumeNamed('new')?.status?.phase).toBe('Pending');
    lab.server.remove('/api/v1/namespaces/default/persistentvolumeclaims/a');
    await lab.advanceSeconds(3);
    expect(volumeNamed('new')?.status?.phase).toBe('Released');
  });

  it("keeps only a user's reservation of a volume whose claim names another one", async () => {
    lab = new ControllerHarness(volumeBinder);
    claim('a', { volumeName: 'other' });
    const claimRef = { namespace: 'default', name: 'a' };
    volume('v', '10Gi', { claimRef: { ...claimRef, uid: claimNamed('a')!.metadata.uid } });
    await lab.advanceSeconds(3);
    expect([volumeNamed('v')?.spec.claimRef, volumeNamed('v')?.status?.phase]).toEqual([
      claimRef,
      'Available',
    ]);
  });

  it('respects pre-bound volumes and claims', async () => {
    lab = new ControllerHarness(volumeBinder);
    volume('kept', '10Gi', { claimRef: { namespace: 'default', name: 'b' } });
    volume('free', '10Gi');
    volume('asked', '10Gi');
    claim('a', { volumeName: 'asked' });
    claim('b');
    claim('c', { volumeName: 'kept' });
    await lab.advanceSeconds(3);
    expect(claimStates('a', 'b', 'c')).toEqual(['a: Bound → asked', 'b: Bound → kept', 'c: Pending → kept']);
  });

  const reserved = { claimRef: { namespace: 'default', name: 'a' } };
  const selector = { matchLabels: { disk: 'fast' } };
  it.each([
    ['Bound → v', '1Gi', reserved, { volumeName: 'v', storageClassName: 'other' }],
    ['Bound → v', '5Gi', reserved, { storageClassName: 'other', selector }],
    ['Pending → ', '1Gi', reserved, {}],
    ['Bound → v', '5Gi', {}, { volumeName: 'v', selector }],
    ['Pending → v', '5Gi', {}, { volumeName: 'v', storageClassName: 'other' }],
    ['Pending → v', '5Gi', {}, { volumeName: 'v', volumeAttributesClassName: 'gold' }],
  ])('reaches %s with a volume of %s %j and the claim %j', async (state, size, volumeSpec, claimSpec) => {
    lab = new ControllerHarness(volumeBinder);
    volume('v', size, volumeSpec);
    claim('a', claimSpec);
    await lab.advanceSeconds(3);
    expect(claimStates('a')).toEqual([`a: ${state}`]);
  });

  it('gives a later default class to the pending claims that specify none', async () => {
    lab = new ControllerHarness(volumeBinder);
    claim('a');
    claim('b', { storageClassName: '' });
    await lab.advanceSeconds(1);
    const annotations = { 'storageclass.kubernetes.io/is-default-class': 'true' };
    const { namespace: _, ...metadata } = meta('late', { annotations });
    lab.server.put('/apis/storage.k8s.io/v1/storageclasses', {
      apiVersion: 'storage.k8s.io/v1',
      kind: 'StorageClass',
      metadata,
      provisioner: 'example.com/disk',
    });
    await lab.advanceSeconds(17);
    expect(['a', 'b'].map((name) => claimNamed(name)?.spec.storageClassName)).toEqual(['late', '']);
  });

  it('defers to the scheduler for WaitForFirstConsumer classes', async () => {
    lab = new ControllerHarness(volumeBinder);
    const { namespace: _, ...metadata } = meta('local');
    const storageClass = {
      apiVersion: 'storage.k8s.io/v1',
      kind: 'StorageClass',
      metadata,
      provisioner: 'x.io/disk',
    };
    lab.server.put('/apis/storage.k8s.io/v1/storageclasses', {
      ...storageClass,
      volumeBindingMode: 'WaitForFirstConsumer',
    });
    volume('v', '10Gi', { storageClassName: 'local' });
    await lab.advanceSeconds(1);
    claim('a', { storageClassName: 'local' });
    claim(
      'b',
      { storageClassName: 'local' },
      { annotations: { 'volume.kubernetes.io/selected-node': 'n1' } },
    );
    claim(
      'c',
      { storageClassName: 'local' },
      { annotations: { 'volume.kubernetes.io/selected-node': 'n1' } },
    );
    await lab.advanceSeconds(3);
    expect(claimStates('a', 'b', 'c')).toEqual(['a: Pending → ', 'b: Bound → v', 'c: Pending → ']);
    expect(claimNamed('c')?.metadata.annotations).toMatchObject({
      'volume.kubernetes.io/storage-provisioner': 'x.io/disk',
    });
  });

  it('reports a claim that lost its volume, and a volume that lost its claim', async () => {
    lab = new ControllerHarness(volumeBinder);
    volume('v', '10Gi');
    volume('w', '20Gi');
    claim('a');
    claim('b');
    await lab.advanceSeconds(3);
    lab.server.remove('/api/v1/persistentvolumes/v');
    lab.server.remove('/api/v1/namespaces/default/persistentvolumeclaims/b');
    await lab.advanceSeconds(3);
    expect(claimStates('a')).toEqual(['a: Lost → v']);
    expect(volumeNamed('w')?.status?.phase).toBe('Released');
  });
});

describe('deleted claims and volumes', () => {
  it.each([
    ['its own', 'uid-of-p', {}, 1],
    ["its predecessor's", 'earlier', {}, 0],
    ['its own after its shutdown', 'uid-of-p', { deletionGracePeriodSeconds: 0 }, 0],
  ])(
    'remain for an ephemeral volume only while its pod needs them: %s',
    async (_, uid, metadata, finalizers) => {
      lab = new ControllerHarness(claimProtection);
      lab.server.put(
        '/api/v1/pods',
        pod('p', { node: 'n1', metadata, spec: { volumes: [{ name: 'data', ephemeral: {} }] } }),
      );
      const ownerReferences = [{ apiVersion: 'v1', kind: 'Pod', name: 'p', uid, controller: true }];
      claim('p-data', {}, { ownerReferences, deletionTimestamp: '2026-11-23T00:00:00Z' });
      await lab.advanceSeconds(2);
      expect(claimNamed('p-data')?.metadata.finalizers ?? []).toHaveLength(finalizers);
    },
  );

  function deleteHalfBoundVolume(): void {
    claim('a');
    volume('v', '5Gi', { claimRef: { namespace: 'default', name: 'a', uid: 'uid-of-a' } });
    const stored = volumeNamed('v');
    const deleted = {
      deletionTimestamp: '2026-11-23T00:00:00Z',
      finalizers: ['kubernetes.io/pv-protection'],
    };
    lab.server.put('/api/v1/persistentvolumes', { ...stored, metadata: { ...stored.metadata, ...deleted } });
  }

  it('remain once their binding has begun', async () => {
    lab = new ControllerHarness(volumeProtection);
    deleteHalfBoundVolume();
    await lab.advanceSeconds(2);
    expect(volumeNamed('v')?.metadata.finalizers).toEqual(['kubernetes.io/pv-protection']);
  });

  it('finish a binding that has begun', async () => {
    lab = new ControllerHarness(volumeBinder);
    deleteHalfBoundVolume();
    await lab.advanceSeconds(3);
    expect(claimStates('a')).toEqual(['a: Bound → v']);
  });

  it('remain while a pod or a claim uses them', async () => {
    lab = new ControllerHarness(claimProtection, volumeProtection);
    const using: Pod = pod('p', {
      node: 'n1',
      spec: { volumes: [{ name: 'data', persistentVolumeClaim: { claimName: 'a' } }] },
    });
    lab.server.put('/api/v1/pods', using);
    claim('a', {}, { deletionTimestamp: '2026-11-23T00:00:00Z' });
    await lab.advanceSeconds(2);
    expect(claimNamed('a')?.metadata.finalizers).toHaveLength(1);
    lab.server.remove('/api/v1/namespaces/default/pods/p');
    await lab.advanceSeconds(2);
    expect(claimNamed('a')?.metadata.finalizers ?? []).toHaveLength(0);
  });
});

describe('an ephemeral volume', () => {
  it('has a claim, which the pod owns', async () => {
    lab = new ControllerHarness(ephemeralVolume);
    const volumeClaimTemplate = {
      metadata: { labels: { app: 'web' } },
      spec: { accessModes: ['ReadWriteOnce'] },
    };
    lab.server.put(
      '/api/v1/pods',
      pod('p', { spec: { volumes: [{ name: 'scratch', ephemeral: { volumeClaimTemplate } }] } }),
    );
    await lab.advanceSeconds(2);
    expect(claimNamed('p-scratch')?.metadata).toMatchObject({
      labels: { app: 'web' },
      ownerReferences: [{ uid: 'uid-of-p' }],
    });
  });

  it('gets its claim once that of an earlier pod of the same name is gone', async () => {
    lab = new ControllerHarness(ephemeralVolume);
    claim('p-scratch');
    const volumes = [{ name: 'scratch', ephemeral: { volumeClaimTemplate: { spec: {} } } }];
    lab.server.put('/api/v1/pods', pod('p', { spec: { volumes } }));
    await lab.advanceSeconds(2);
    expect(claimNamed('p-scratch')?.metadata.ownerReferences).toBeUndefined();
    lab.server.remove('/api/v1/namespaces/default/persistentvolumeclaims/p-scratch');
    await lab.advanceSeconds(2);
    expect(claimNamed('p-scratch')?.metadata.ownerReferences).toMatchObject([{ uid: 'uid-of-p' }]);
  });
});
