import { afterEach, expect, it } from 'vitest';

import type { Node } from '../../../src/api/types/node.ts';
import type { VolumeAttachment } from '../../../src/api/types/storage.ts';
import { attachDetach } from '../../../src/controllers/storage/attach-detach.ts';
import { meta, pod } from '../builders.ts';
import { ControllerHarness } from '../controller-harness.ts';

let lab: ControllerHarness;
afterEach(() => lab.stop());

const attachments = '/apis/storage.k8s.io/v1/volumeattachments';
const volumeName = 'kubernetes.io/csi/disks.example.com^disk-7';

it('a CSI volume is attached for its pod, and detached when its kubelet has unmounted it', async () => {
  lab = new ControllerHarness(attachDetach);
  const { server } = lab;
  const storedAttachments = () => server.objects<VolumeAttachment>(attachments);
  const node = () => server.get<Node>('/api/v1/nodes/n1')!;
  server.put('/api/v1/nodes', { metadata: { name: 'n1' }, spec: {} });
  for (const [name, driver] of [
    ['data', 'disks.example.com'],
    ['shared', 'files.example.com'],
  ] as const) {
    const csi = { driver, volumeHandle: 'disk-7' };
    server.put('/api/v1/persistentvolumes', {
      metadata: { name: `pv-${name}` },
      spec: { csi, claimRef: { namespace: 'default', name } },
    });
    server.put('/api/v1/persistentvolumeclaims', {
      metadata: meta(name),
      spec: { volumeName: `pv-${name}` },
    });
  }
  const metadata = { name: 'files.example.com' };
  server.put('/apis/storage.k8s.io/v1/csidrivers', { metadata, spec: { attachRequired: false } });
  const volumes = ['data', 'shared'].map((name) => ({ name, persistentVolumeClaim: { claimName: name } }));
  server.put('/api/v1/pods', pod('db', { node: 'n1', spec: { volumes } }));
  await lab.advanceSeconds(2);
  expect(storedAttachments().map(({ spec }) => spec)).toEqual([
    { attacher: 'disks.example.com', nodeName: 'n1', source: { persistentVolumeName: 'pv-data' } },
  ]);
  expect(node().status?.volumesAttached ?? []).toEqual([]);
  server.put(attachments, { ...storedAttachments()[0]!, status: { attached: true } });
  await lab.advanceSeconds(2);
  expect(node().status?.volumesAttached).toEqual([{ name: volumeName, devicePath: '' }]);

  server.put('/api/v1/nodes', { ...node(), status: { ...node().status, volumesInUse: [volumeName] } });
  server.remove('/api/v1/namespaces/default/pods/db');
  await lab.advanceSeconds(5);
  expect(storedAttachments()).toHaveLength(1);
  server.put('/api/v1/nodes', { ...node(), status: { ...node().status, volumesInUse: [] } });
  await lab.advanceSeconds(2);
  expect(storedAttachments()).toEqual([]);
  expect(node().status?.volumesAttached).toEqual([]);
});

it('leaves the attachments of other clients, and detaches its own after the volume is deleted', async () => {
  lab = new ControllerHarness(attachDetach);
  const { server } = lab;
  server.put('/api/v1/nodes', { metadata: { name: 'n1' }, spec: {} });
  const csi = { driver: 'disks.example.com', volumeHandle: 'disk-7' };
  server.put('/api/v1/persistentvolumes', { metadata: { name: 'pv' }, spec: { csi } });
  for (const [name, source] of [
    ['existing-volume', { persistentVolumeName: 'pv' }],
    ['inline', { inlineVolumeSpec: { csi } }],
    ['missing-volume', { persistentVolumeName: 'none' }],
    [`csi-${'a'.repeat(64)}`, { persistentVolumeName: 'deleted' }],
  ]) {
    server.put(attachments, { metadata: { name }, spec: { attacher: csi.driver, nodeName: 'n1', source } });
  }
  await lab.advanceSeconds(3);
  expect(server.objects(attachments).map(({ metadata }) => metadata.name)).toEqual([
    'existing-volume',
    'inline',
    'missing-volume',
  ]);
});

/** Starts the controller with a pod on each of two nodes, which use the same volume. */
async function contend(
  accessMode: string,
  namespace = 'default',
): Promise<() => readonly VolumeAttachment[]> {
  lab = new ControllerHarness(attachDetach);
  const { server } = lab;
  const csi = { driver: 'disks.example.com', volumeHandle: 'disk-7' };
  const spec = { csi, accessModes: [accessMode], claimRef: { namespace, name: 'data' } };
  server.put('/api/v1/persistentvolumes', { metadata: { name: 'pv' }, spec });
  server.put('/api/v1/persistentvolumeclaims', { metadata: meta('data'), spec: { volumeName: 'pv' } });
  const volumes = [{ name: 'data', persistentVolumeClaim: { claimName: 'data' } }];
  for (const node of ['n1', 'n2']) {
    server.put('/api/v1/nodes', { metadata: { name: node }, spec: {} });
    server.put('/api/v1/pods', pod(node, { node, spec: { volumes } }));
  }
  await lab.advanceSeconds(2);
  return () => server.objects<VolumeAttachment>(attachments);
}

it('does not attach a volume that belongs to another claim', async () => {
  expect((await contend('ReadWriteOnce', 'other'))()).toEqual([]);
});

it('follows a CSIDriver that is created or deleted after the pods', async () => {
  const stored = await contend('ReadWriteMany');
  await lab.advanceSeconds(15);
  const drivers = '/apis/storage.k8s.io/v1/csidrivers';
  lab.server.put(drivers, { metadata: { name: 'disks.example.com' }, spec: { attachRequired: false } });
  await lab.advanceSeconds(2);
  expect(stored()).toEqual([]);
  lab.server.remove(`${drivers}/disks.example.com`);
  await lab.advanceSeconds(2);
  expect(stored()).toHaveLength(2);
});

it('attaches a ReadWriteMany volume to several nodes', async () => {
  expect((await contend('ReadWriteMany'))()).toHaveLength(2);
});

it.each([
  ['True', false],
  ['Unknown', true],
])(
  'six minutes after its pod left a node with Ready=%s, a mounted disk has moved: %s',
  async (ready, hasMoved) => {
    const stored = await contend('ReadWriteOnce');
    const { nodeName } = stored()[0]!.spec;
    const status = { volumesInUse: [volumeName], conditions: [{ type: 'Ready', status: ready }] };
    lab.server.put('/api/v1/nodes', { ...lab.server.get<Node>(`/api/v1/nodes/${nodeName}`)!, status });
    await lab.advanceSeconds(1);
    lab.server.remove(`/api/v1/namespaces/default/pods/${nodeName}`);
    await lab.advanceSeconds(355);
    expect(stored()).toMatchObject([{ spec: { nodeName } }]);
    await lab.advanceSeconds(10);
    expect(stored().map(({ spec }) => spec.nodeName !== nodeName)).toEqual([hasMoved]);
  },
);

it('keeps a mounted disk whose volume is deleted, until its node is out of service', async () => {
  const stored = await contend('ReadWriteOnce');
  const { nodeName } = stored()[0]!.spec;
  const change = (fields: object) =>
    lab.server.put('/api/v1/nodes', { ...lab.server.get<Node>(`/api/v1/nodes/${nodeName}`)!, ...fields });
  change({ status: { volumesInUse: [volumeName] } });
  lab.server.remove('/api/v1/persistentvolumes/pv');
  lab.server.remove(`/api/v1/namespaces/default/pods/${nodeName}`);
  await lab.advanceSeconds(5);
  expect(stored()).toHaveLength(1);
  change({ spec: { taints: [{ key: 'node.kubernetes.io/out-of-service', effect: 'NoExecute' }] } });
  await lab.advanceSeconds(2);
  expect(stored()).toEqual([]);
});

it('attaches a disk as soon as it is detached under the name of another volume', async () => {
  const stored = await contend('ReadWriteOnce');
  const { server } = lab;
  const { spec } = server.get('/api/v1/persistentvolumes/pv');
  const claimRef = { namespace: 'default', name: 'alias' };
  server.put('/api/v1/persistentvolumes', { metadata: { name: 'alias' }, spec: { ...spec, claimRef } });
  server.put('/api/v1/persistentvolumeclaims', { metadata: meta('alias'), spec: { volumeName: 'alias' } });
  server.put('/api/v1/nodes', { metadata: { name: 'n3' }, spec: {} });
  const volumes = [{ name: 'data', persistentVolumeClaim: { claimName: 'alias' } }];
  server.put('/api/v1/pods', pod('n3', { node: 'n3', spec: { volumes } }));
  await lab.advanceSeconds(2);
  for (const name of ['n2', 'n1']) server.remove(`/api/v1/namespaces/default/pods/${name}`);
  await lab.advanceSeconds(2);
  expect(stored()).toMatchObject([{ spec: { nodeName: 'n3' } }]);
});

it('keeps the disk of a pod that remains on an out-of-service node', async () => {
  const stored = await contend('ReadWriteOnce');
  const before = stored();
  const spec = { taints: [{ key: 'node.kubernetes.io/out-of-service', effect: 'NoSchedule' }] };
  const node = lab.server.get<Node>(`/api/v1/nodes/${before[0]!.spec.nodeName}`)!;
  lab.server.put('/api/v1/nodes', { ...node, spec, status: { volumesInUse: [volumeName] } });
  await lab.advanceSeconds(5);
  expect(stored()).toEqual(before);
});

it.each([
  [{ attached: true }, 2, 'Attach succeeded'],
  [{ attachError: { message: 'no free slot' } }, 2, 'no free slot'],
  [{}, 125, 'timed out waiting for external-attacher'],
])('reports the attachment status %j on the pod', async (status, seconds, message) => {
  const [attachment] = (await contend('ReadWriteOnce'))();
  lab.server.put(attachments, { ...attachment, status });
  await lab.advanceSeconds(seconds);
  expect(
    lab.server
      .objects('/api/v1/events')
      .map((event) => event.message)
      .join(),
  ).toContain(message);
});
