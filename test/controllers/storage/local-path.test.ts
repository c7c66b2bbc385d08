import { afterEach, beforeEach, expect, it } from 'vitest';

import type { Pod } from '../../../src/api/types/pod.ts';
import type { PersistentVolume, PersistentVolumeClaim } from '../../../src/api/types/storage.ts';
import { localPath } from '../../../src/controllers/storage/local-path.ts';
import { volumeBinder } from '../../../src/controllers/storage/volume-binder.ts';
import { meta, node } from '../builders.ts';
import { ControllerHarness } from '../controller-harness.ts';

let lab: ControllerHarness;
afterEach(() => lab.stop());

const selected = 'volume.kubernetes.io/selected-node';
const claimPath = '/api/v1/namespaces/default/persistentvolumeclaims/data';
const claim = () => lab.server.get<PersistentVolumeClaim>(claimPath);
const volumes = () => lab.server.objects<PersistentVolume>('/api/v1/persistentvolumes');
const cleaners = () => lab.pods().filter(({ metadata }) => metadata.namespace === 'kube-system');

function createClaim(nodeName: string | undefined, accessMode = 'ReadWriteOnce'): void {
  lab.server.put('/api/v1/persistentvolumeclaims', {
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata: meta('data', nodeName === undefined ? {} : { annotations: { [selected]: nodeName } }),
    spec: {
      accessModes: [accessMode],
      storageClassName: 'local-path',
      resources: { requests: { storage: '1Gi' } },
    },
  });
}

beforeEach(() => {
  lab = new ControllerHarness(localPath, volumeBinder);
  const { name } = meta('local-path');
  lab.server.put('/apis/storage.k8s.io/v1/storageclasses', {
    apiVersion: 'storage.k8s.io/v1',
    kind: 'StorageClass',
    metadata: { name },
    provisioner: 'drydock.dev/local-path',
    volumeBindingMode: 'WaitForFirstConsumer',
    parameters: { path: '/srv/volumes' },
  });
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
      spec: { hostPath: { path, type: 'DirectoryOrCreate' }, capacity: { storage: '1Gi' } },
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

it('lets the pod be rescheduled when its node is deleted', async () => {
  createClaim('n0');
  await lab.advanceSeconds(2);
  expect(claim()?.metadata.annotations?.[selected]).toBeUndefined();
  expect(volumes()).toEqual([]);
});

it('rejects claims that a local directory cannot satisfy', async () => {
  createClaim('n1', 'ReadWriteMany');
  await lab.advanceSeconds(3);
  expect(volumes()).toEqual([]);
  const events = lab.server.objects('/api/v1/events') as unknown as { reason: string; message: string }[];
  expect(events.find(({ reason }) => reason === 'ProvisioningFailed')?.message).toMatch(
    /^local volumes exist on one node/,
  );
});
