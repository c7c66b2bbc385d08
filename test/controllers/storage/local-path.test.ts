import { afterEach, beforeEach, expect, it } from 'vitest';

import { formatTime } from '../../../src/api/formats/time.ts';
import { directoryCleanedBy } from '../../../src/api/storage/cleaner-pod.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import type { PersistentVolume, PersistentVolumeClaim } from '../../../src/api/types/storage.ts';
import { localPath } from '../../../src/controllers/storage/local-path.ts';
import { cleanerFor } from '../../../src/controllers/storage/local-path-decision.ts';
import { volumeBinder } from '../../../src/controllers/storage/volume-binder.ts';
import { meta, node } from '../builders.ts';
import { ControllerHarness } from '../controller-harness.ts';

let lab: ControllerHarness;
afterEach(() => lab.stop());

const selected = 'volume.kubernetes.io/selected-node';
const claimPath = '/api/v1/namespaces/default/persistentvolumeclaims/data';
const claim = () => lab.server.get<PersistentVolumeClaim>(claimPath);
const volumes = () => lab.server.objects<PersistentVolume>('/api/v1/persistentvolumes');
const eventOf = (wanted: string) =>
  lab.server.objects('/api/v1/events').find(({ reason }) => reason === wanted)?.message;
const cleaners = () => lab.pods().filter(({ metadata }) => metadata.namespace === 'kube-system');

function createClaim(nodeName: string | undefined, spec = {}, annotations = {}): void {
  lab.server.put('/api/v1/persistentvolumeclaims', {
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata: meta(
      'data',
      nodeName === undefined ? {} : { annotations: { ...annotations, [selected]: nodeName } },
    ),
    spec: {
      accessModes: ['ReadWriteOnce'],
      storageClassName: 'local-path',
      resources: { requests: { storage: '1Gi' } },
      ...spec,
    },
  });
}

function putClass(annotations = {}): void {
  const { name } = meta('local-path');
  lab.server.put('/apis/storage.k8s.io/v1/storageclasses', {
    apiVersion: 'storage.k8s.io/v1',
    kind: 'StorageClass',
    metadata: { name, annotations },
    provisioner: 'drydock.dev/local-path',
    volumeBindingMode: 'WaitForFirstConsumer',
    parameters: { path: '/srv/volumes' },
  });
}

beforeEach(() => {
  lab = new ControllerHarness(localPath, volumeBinder);
  putClass();
  lab.server.put('/api/v1/nodes', node('n1'));
});

it("provisions a directory on the first pod's node, and removes it when the claim is deleted", async () => {
  createClaim(undefined);
  await lab.advanceSeconds(2);
  expect(volumes()).toEqual([]);
  createClaim('n1');
  await lab.advanceSeconds(3);
  const path = `/srv/volumes/pvc-${claim()!.metadata.uid}`;
  expect(claim()).toMatchObject({ status: { phase: 'Bound' } });
  expect(volumes()).toMatchObject([
    {
      spec: { local: { path }, capacity: { storage: '1Gi' } },
      status: { phase: 'Bound' },
    },
  ]);
  expect(cleaners()).toEqual([]);
  lab.isHealthy = () => false;
  lab.server.remove(claimPath);
  await lab.advanceSeconds(2);
  expect(cleaners()).toMatchObject([
    { spec: { nodeName: 'n1', containers: [{ command: ['rm', '-rf', '--', path] }] } },
  ]);
  expect(volumes()).toMatchObject([{ status: { phase: 'Released' } }]);
  const [cleaner] = cleaners() as [Pod];
  lab.server.put('/api/v1/pods', { ...cleaner, status: { phase: 'Succeeded' } });
  await lab.advanceSeconds(2);
  expect(volumes()).toEqual([]);
});

it.each([
  [{}, {}, 'local'],
  [{ defaultVolumeType: 'hostPath' }, {}, 'hostPath'],
  [{ defaultVolumeType: 'local' }, {}, 'local'],
  [{}, { volumeType: 'Local' }, 'local'],
  [{ defaultVolumeType: 'local' }, { volumeType: 'hostPath' }, 'hostPath'],
])(
  'with %j on the class and %j on the claim, provisions and removes a %s volume',
  async (ofClass, ofClaim, type) => {
    putClass(ofClass);
    await lab.advanceSeconds(1);
    createClaim('n1', {}, ofClaim);
    await lab.advanceSeconds(3);
    const path = `/srv/volumes/pvc-${claim()!.metadata.uid}`;
    const { local, hostPath } = volumes()[0]!.spec;
    expect({ local: local?.path, hostPath: hostPath?.path }).toEqual({ [type]: path });
    lab.isHealthy = () => false;
    lab.server.remove(claimPath);
    await lab.advanceSeconds(2);
    expect(cleaners().map(directoryCleanedBy)).toEqual([path]);
  },
);

it('provisions on the node of a pod that was bound without its claim', async () => {
  createClaim(undefined);
  await lab.advanceSeconds(2);
  const volume = { name: 'data', persistentVolumeClaim: { claimName: 'data' } };
  const spec = { nodeName: 'n1', containers: [], volumes: [volume] };
  lab.server.put('/api/v1/pods', { apiVersion: 'v1', kind: 'Pod', metadata: meta('db'), spec });
  // Only the clock advances, because the harness would start the pod without its volume.
  await lab.platform.clock.advance(3000);
  expect(claim()).toMatchObject({
    metadata: { annotations: { [selected]: 'n1' } },
    status: { phase: 'Bound' },
  });
});

it('reports an unknown volume type, and provisions once the class is corrected', async () => {
  putClass({ defaultVolumeType: 'nfs' });
  await lab.advanceSeconds(1);
  createClaim('n1');
  await lab.advanceSeconds(3);
  expect(volumes()).toEqual([]);
  expect(eventOf('ProvisioningFailed')).toContain('invalid volume type "nfs"');
  putClass({ defaultVolumeType: 'local' });
  await lab.advanceSeconds(3);
  expect(claim()?.status?.phase).toBe('Bound');
});

it('lets the pod be rescheduled when its node is deleted', async () => {
  createClaim('n0');
  await lab.advanceSeconds(2);
  expect(claim()?.metadata.annotations?.[selected]).toBeUndefined();
  expect(volumes()).toEqual([]);
});

const snapshot = { apiGroup: 'snapshot.storage.k8s.io', kind: 'VolumeSnapshot', name: 'monday' };

it.each([
  [{ accessModes: ['ReadWriteMany'] }, /^local volumes exist on one node/],
  [{ volumeMode: 'Block' }, /not block devices/],
  [{ selector: { matchLabels: { a: 'b' } } }, /selector/],
  [{ dataSource: snapshot }, /VolumeSnapshot "monday" is not supported/],
  [{ dataSource: { kind: 'PersistentVolumeClaim', name: 'old' } }, /PersistentVolumeClaim "old"/],
  [{ dataSourceRef: { apiGroup: 'example.com', kind: 'Seed', name: 's' } }, /Seed "s"/],
  [{ volumeAttributesClassName: 'fast' }, /volumeAttributesClassName/],
])('leaves a claim with %j Pending, even if an empty volume is available', async (spec, message) => {
  lab.server.put('/api/v1/persistentvolumes', {
    apiVersion: 'v1',
    kind: 'PersistentVolume',
    metadata: { name: 'spare' },
    spec: { accessModes: ['ReadWriteOnce'], storageClassName: 'local-path', capacity: { storage: '1Gi' } },
  });
  createClaim('n1', spec);
  await lab.advanceSeconds(3);
  expect(volumes()).toMatchObject([{ metadata: { name: 'spare' }, status: { phase: 'Available' } }]);
  expect(claim()?.status?.phase).toBe('Pending');
  expect(eventOf('ProvisioningFailed')).toMatch(message);
});

it('reports that a volume cannot be expanded', async () => {
  createClaim('n1');
  await lab.advanceSeconds(3);
  expect(eventOf('VolumeResizeFailed')).toBeUndefined();
  const spec = { ...claim()!.spec, resources: { requests: { storage: '2Gi' } } };
  lab.server.put('/api/v1/persistentvolumeclaims', { ...claim(), spec });
  await lab.advanceSeconds(3);
  expect(eventOf('VolumeResizeFailed')).toMatch(/^cannot expand volume/);
});

it('replaces a failed cleaner pod after a minute', async () => {
  createClaim('n1');
  await lab.advanceSeconds(3);
  lab.isHealthy = () => false;
  lab.server.remove(claimPath);
  await lab.advanceSeconds(2);
  const [first] = cleaners() as [Pod];
  const metadata = { ...first.metadata, creationTimestamp: formatTime(lab.platform.clock.wallMillis()) };
  lab.server.put('/api/v1/pods', { ...first, metadata, status: { phase: 'Failed', message: 'device busy' } });
  await lab.advanceSeconds(30);
  expect(eventOf('VolumeFailedDelete')).toMatch(/device busy$/);
  expect(cleaners()[0]!.metadata.uid).toBe(first.metadata.uid);
  await lab.advanceSeconds(70);
  expect(cleaners()[0]!.metadata.uid).not.toBe(first.metadata.uid);
});

it('creates a cleaner that the kubelet can distinguish from other pods', () => {
  const cleanerOf = (name: string) =>
    cleanerFor(
      { kind: 'PersistentVolume', metadata: { name }, spec: { hostPath: { path: `/srv/${name}` } } },
      'remove',
      node('n1'),
    );
  const { metadata, spec } = cleanerOf('pvc-1');
  expect(directoryCleanedBy({ metadata, spec })).toBe('/srv/pvc-1');
  for (const other of [
    cleanerOf('..'),
    { metadata: { ...metadata, namespace: 'team' }, spec },
    { metadata, spec: { ...spec, volumes: [] } },
    { metadata, spec: { ...spec, containers: [{ ...spec.containers[0], image: 'box:1' }] } },
    { metadata, spec: { ...spec, containers: [{ ...spec.containers[0], command: ['true'] }] } },
  ])
    expect(directoryCleanedBy(other)).toBeUndefined();
});

it('provisions a claim once the class in its beta annotation is created', async () => {
  lab.server.remove('/apis/storage.k8s.io/v1/storageclasses/local-path');
  await lab.advanceSeconds(1);
  createClaim(
    'n1',
    { storageClassName: undefined },
    {
      'volume.beta.kubernetes.io/storage-class': 'local-path',
      'volume.kubernetes.io/storage-provisioner': 'drydock.dev/local-path',
      'volume.beta.kubernetes.io/storage-provisioner': 'drydock.dev/local-path',
    },
  );
  await lab.advanceSeconds(2);
  expect(volumes()).toEqual([]);
  putClass();
  await lab.advanceSeconds(3);
  expect(claim()).toMatchObject({ status: { phase: 'Bound' } });
});

it('creates a cleaner again that was deleted before the cache showed it', async () => {
  createClaim('n1');
  await lab.advanceSeconds(3);
  lab.server.holdEvents('pods');
  lab.server.remove(claimPath);
  await lab.advanceSeconds(2);
  lab.server.remove(`/api/v1/namespaces/kube-system/pods/${cleaners()[0].metadata.name}`);
  await lab.advanceSeconds(12);
  expect(cleaners()).toHaveLength(1);
});

const used = 'drydock.dev/used';

it.each([
  ['Running', 'id', ['v'], 'true'],
  ['Pending', undefined, ['v'], 'false'],
  ['Running', 'id', [], 'false'],
  ['Succeeded', 'id', ['v'], 'false'],
])(
  'for a %s pod with the container %s and the mounts %j, records the use as %s',
  async (phase, containerID, mounts, expected) => {
    createClaim('n1');
    await lab.advanceSeconds(3);
    lab.server.put('/api/v1/pods', {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: meta('db'),
      spec: {
        nodeName: 'n1',
        volumes: [{ name: 'v', persistentVolumeClaim: { claimName: 'data' } }],
        containers: [{ name: 'c', volumeMounts: mounts.map((name) => ({ name, mountPath: '/v' })) }],
      },
      status: { phase, containerStatuses: [{ name: 'c', containerID }] },
    });
    await lab.advanceSeconds(2);
    expect(volumes()[0].metadata.annotations[used]).toBe(expected);
  },
);

it('records an idle volume of an earlier release as used', async () => {
  createClaim('n1');
  await lab.advanceSeconds(3);
  const volume = structuredClone(volumes()[0]);
  delete volume.metadata.annotations[used];
  lab.server.put('/api/v1/persistentvolumes', volume);
  await lab.advanceSeconds(2);
  expect(volumes()[0].metadata.annotations[used]).toBe('true');
});

it.each([{ claimRef: undefined }, { persistentVolumeReclaimPolicy: 'Retain' }])(
  'removes no data of a volume that was saved with %o while the cache lags',
  async (change) => {
    createClaim('n1');
    await lab.advanceSeconds(3);
    lab.isHealthy = () => false;
    lab.server.remove(claimPath);
    await lab.advanceSeconds(2);
    lab.server.holdEvents('persistentvolumes');
    const [volume] = volumes();
    lab.server.put('/api/v1/persistentvolumes', { ...volume, spec: { ...volume.spec, ...change } });
    lab.server.remove(`/api/v1/namespaces/kube-system/pods/${cleaners()[0].metadata.name}`);
    await lab.advanceSeconds(12);
    expect(cleaners()).toEqual([]);
    expect(volumes()).toHaveLength(1);
  },
);
