import { describe, expect, it, vi } from 'vitest';

import type { PersistentVolume, PersistentVolumeClaim, StorageClass } from '../../src/api/types/storage.ts';
import type { ObjectInput } from '../../src/scheduler/core.ts';
import { defaultPolicy } from '../../src/scheduler/policies/registry.ts';
import { CoreDriver } from './core-driver.ts';

/** Tests the placement of pods with volumes, on three nodes in separate zones. */

const metadata = (name: string) => ({
  name,
  uid: name,
  resourceVersion: '',
  creationTimestamp: '2026-11-23T00:00:00Z',
});
const zone = 'topology.kubernetes.io/zone';

function world(...plugins): CoreDriver {
  const host = new CoreDriver({}, ...plugins);
  for (const name of ['a', 'b', 'c']) host.node(name, { labels: { [zone]: `zone-${name}` } });
  return host;
}

function setObject(host: CoreDriver, input: Omit<ObjectInput, 'type'>): void {
  host.send({ type: 'object', ...input } as ObjectInput);
}

function storageClass(host: CoreDriver, name: string, more: Partial<StorageClass> = {}): void {
  const value = {
    apiVersion: 'storage.k8s.io/v1',
    kind: 'StorageClass',
    metadata: metadata(name),
    provisioner: 'x.io/disk',
  };
  setObject(host, {
    kind: 'storageClasses',
    name,
    value: { ...value, volumeBindingMode: 'WaitForFirstConsumer', ...more },
  });
}

function claim(
  host: CoreDriver,
  name: string,
  volumeName = '',
  more: Partial<PersistentVolumeClaim['spec']> = {},
  ownerUid?: string,
  selectedNode?: string,
): void {
  const annotations = {
    ...(volumeName !== '' && { 'pv.kubernetes.io/bind-completed': 'yes' }),
    ...(selectedNode && { 'volume.kubernetes.io/selected-node': selectedNode }),
  };
  const spec = {
    accessModes: ['ReadWriteOnce'],
    resources: { requests: { storage: '5Gi' } },
    volumeName,
    ...more,
  };
  const value = {
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata: {
      ...metadata(name),
      namespace: 'default',
      annotations,
      ...(ownerUid !== undefined && {
        ownerReferences: [{ apiVersion: 'v1', kind: 'Pod', name: 'p', uid: ownerUid, controller: true }],
      }),
    },
    spec,
  };
  setObject(host, { kind: 'claims', name: `default/${name}`, value });
}

/** Adds a volume that is accessible only from `node`. */
function volume(
  host: CoreDriver,
  name: string,
  node: string,
  more: Partial<PersistentVolume['spec']> = {},
  labels = {},
): void {
  const required = {
    nodeSelectorTerms: [{ matchFields: [{ key: 'metadata.name', operator: 'In' as const, values: [node] }] }],
  };
  const spec = {
    accessModes: ['ReadWriteOnce'],
    capacity: { storage: '10Gi' },
    nodeAffinity: { required },
    ...more,
  };
  const value = {
    apiVersion: 'v1',
    kind: 'PersistentVolume',
    metadata: { ...metadata(name), labels },
    spec,
    status: { phase: 'Available' as const },
  };
  setObject(host, { kind: 'volumes', name, value });
}

const using = (...names: string[]) => ({
  volumes: names.map((claimName) => ({ name: claimName, persistentVolumeClaim: { claimName } })),
});
const holding = (kind: string, disk: object) => ({ volumes: [{ name: 'disk', [kind]: disk }] });
const unschedulableMessage = (reason: string): string => `p: 0/3 nodes are available: ${reason}.`;

describe('a pod with volumes', () => {
  it('stays with the node for which its volume is being provisioned', () => {
    const host = world();
    storageClass(host, 'late');
    volume(host, 'v', 'a', { storageClassName: 'late' });
    claim(host, 'data', '', { storageClassName: 'late' }, undefined, 'c');
    host.pod('p', using('data'));
    expect(host.decide()).toEqual(['p → c']);
  });

  it('stops waiting for its claim after ten minutes', async () => {
    let reserved;
    const host = world({ name: 'Spy', reserve: (pod) => void (reserved = pod) });
    storageClass(host, 'late');
    claim(host, 'data', '', { storageClassName: 'late' }, undefined, 'c');
    host.pod('p', using('data'));
    host.decide();
    const annotations = { 'volume.kubernetes.io/selected-node': 'c' };
    const waiting = { metadata: { ...metadata('data'), annotations }, spec: { volumeName: 'missing' } };
    const claims = { patch() {}, get: () => waiting, watch: vi.fn(() => []) };
    const { plugin } = defaultPolicy.plugins.find((each) => each.plugin.name === 'VolumeBinding');
    await expect(plugin.preBind(reserved, 'c')({ resource: () => claims })).rejects.toThrow(
      'timed out waiting for claim default/data',
    );
    expect(claims.watch.mock.calls).toMatchObject([[{ timeoutSeconds: 600 }]]);
  });

  const report = {
    storageClassName: 'late',
    nodeTopology: { matchLabels: { [zone]: 'zone-b' } },
    capacity: '5Gi',
  };
  it.each([
    { capacity: '5G' },
    { capacity: undefined },
    { maximumVolumeSize: '1Gi' },
    { storageClassName: 'other' },
    { nodeTopology: undefined },
  ])('waits for storage capacity while the report has %o', (change) => {
    const host = world();
    storageClass(host, 'late');
    setObject(host, { kind: 'reportsCapacity', name: 'x.io/disk', value: true });
    setObject(host, { kind: 'storageCapacities', name: 'n/r', value: { ...report, ...change } });
    claim(host, 'data', '', { storageClassName: 'late' });
    host.pod('p', using('data'));
    expect(host.decide()).toEqual([unschedulableMessage('3 node(s) did not have enough free storage')]);
    setObject(host, { kind: 'storageCapacities', name: 'n/r', value: report });
    expect(host.decide()).toEqual(['p → b']);
  });

  it('needs no storage capacity for an existing volume', () => {
    const host = world();
    storageClass(host, 'late');
    setObject(host, { kind: 'reportsCapacity', name: 'x.io/disk', value: true });
    volume(host, 'v', 'c', { storageClassName: 'late' });
    claim(host, 'data', '', { storageClassName: 'late' });
    host.pod('p', using('data'));
    expect(host.decide()).toEqual(['p → c']);
  });

  it('is placed where they are', () => {
    const host = world();
    volume(host, 'v', 'b');
    claim(host, 'data', 'v');
    host.pod('p', using('data'));
    expect(host.decide()).toEqual(['p → b']);
  });

  it.each([
    ['with a missing claim', () => {}, 'persistentvolumeclaim "data" not found'],
    [
      'with an unbound immediate claim',
      (host: CoreDriver) => claim(host, 'data'),
      'pod has unbound immediate PersistentVolumeClaims',
    ],
    [
      'with an unbound claim that names its volume',
      (host: CoreDriver) => {
        storageClass(host, 'late');
        claim(host, 'data', '', { volumeName: 'v', storageClassName: 'late' });
      },
      'pod has unbound immediate PersistentVolumeClaims',
    ],
    [
      'that are gone',
      (host: CoreDriver) => claim(host, 'data', 'v'),
      '3 node(s) unavailable due to one or more pvc(s) bound to non-existent pv(s)',
    ],
  ])('%s waits', (_, make, reason) => {
    const host = world();
    make(host);
    host.pod('p', using('data'));
    expect(host.decide()).toEqual([unschedulableMessage(reason)]);
  });

  it('preempts on a full node as soon as its volume can be used there', () => {
    const host = new CoreDriver();
    host.node('a', { allocatable: { cpu: '1' } });
    host.pod('victim', { requests: { cpu: '1' }, nodeName: 'a', priority: 1 });
    volume(host, 'elsewhere', 'b');
    volume(host, 'here', 'a');
    claim(host, 'data', 'elsewhere');
    host.pod('p', { ...using('data'), requests: { cpu: '1' }, priority: 100 });
    expect(host.decide()).toEqual(['p: 0/1 nodes are available: 1 Insufficient cpu.']);
    host.now = 20_000;
    claim(host, 'data', 'here');
    expect(host.decide()).toContain('p evicts victim');
  });

  it('waits for an ephemeral claim of its own', () => {
    const host = world();
    volume(host, 'v', 'b');
    claim(host, 'p-disk', 'v', {}, 'earlier');
    host.pod('p', holding('ephemeral', {}), { uid: 'later' });
    expect(host.decide()).toEqual([
      unschedulableMessage('PVC default/p-disk was not created for pod default/p (pod is not owner)'),
    ]);
    claim(host, 'p-disk', 'v', {}, 'later');
    expect(host.decide()).toEqual(['p → b']);
  });

  it('is bound to an available volume, and no volume is bound twice', () => {
    const host = world();
    storageClass(host, 'local', { provisioner: 'kubernetes.io/no-provisioner' });
    volume(host, 'v', 'b', { storageClassName: 'local' });
    volume(host, 'w', 'c', { storageClassName: 'local' });
    for (const name of ['one', 'two', 'three']) {
      claim(host, name, '', { storageClassName: 'local' });
      host.pod(name, using(name));
    }
    const actions = host.decide().toSorted();
    expect(
      actions
        .slice(0, 2)
        .map((line) => line.slice(-1))
        .toSorted()
        .join(),
    ).toMatch(/b|c/);
    expect(actions.filter((line) => line.includes('→'))).toHaveLength(2);
    expect(actions.find((line) => line.includes(':'))).toContain(
      "node(s) didn't find available persistent volumes to bind",
    );
  });

  it('is placed where one can be provisioned', () => {
    const host = world();
    const matchLabelExpressions = [{ key: zone, values: ['zone-c'] }];
    storageClass(host, 'disk', { allowedTopologies: [{ matchLabelExpressions }] });
    claim(host, 'data', '', { storageClassName: 'disk' });
    host.pod('p', using('data'));
    expect(host.decide()).toEqual(['p → c']);
  });

  it('stays in the zone of its volume', () => {
    const host = world();
    volume(host, 'v', 'a', { nodeAffinity: {} }, { [zone]: 'zone-x__zone-c' });
    claim(host, 'data', 'v');
    host.pod('p', using('data'));
    expect(host.decide()).toEqual(['p → c']);
  });

  it('does not share a ReadWriteOncePod claim', () => {
    const host = world();
    volume(host, 'v', 'a', { nodeAffinity: {} });
    claim(host, 'data', 'v', { accessModes: ['ReadWriteOncePod'] });
    host.pod('first', using('data'));
    expect(host.decide()).toHaveLength(1);
    host.pod('p', using('data'));
    expect(host.decide()[0]).toContain('ReadWriteOncePod access mode');
    host.gone('first', using('data'));
    host.now += 60_000;
    expect(host.decide()[0]).toContain('p →');
  });

  it.each<[string, object, object, boolean]>([
    ['gcePersistentDisk', { pdName: 'd' }, { pdName: 'd', readOnly: true }, false],
    ['gcePersistentDisk', { pdName: 'd', readOnly: true }, { pdName: 'd', readOnly: true }, true],
    ['gcePersistentDisk', { pdName: 'd' }, { pdName: 'e' }, true],
    ['awsElasticBlockStore', { volumeID: 'd', readOnly: true }, { volumeID: 'd', readOnly: true }, false],
    ['iscsi', { iqn: 'd', targetPortal: 'x' }, { iqn: 'd', targetPortal: 'y' }, false],
    ['iscsi', { iqn: 'd', readOnly: true }, { iqn: 'd', readOnly: true }, true],
    ['rbd', { monitors: ['m', 'n'], image: 'd' }, { monitors: ['n', 'o'], image: 'd', pool: 'rbd' }, false],
    ['rbd', { monitors: ['m'], image: 'd' }, { monitors: ['o'], image: 'd' }, true],
    ['rbd', { monitors: ['m'], image: 'd', pool: 'p' }, { monitors: ['m'], image: 'd', pool: 'q' }, true],
  ])('shares a node with another one that has a disk: %s %j and %j', (kind, has, wants, isSchedulable) => {
    const host = new CoreDriver();
    host.node('a');
    host.pod('q', { ...holding(kind, has), nodeName: 'a' });
    host.pod('p', holding(kind, wants));
    expect(host.decide()).toEqual([
      isSchedulable ? 'p → a' : 'p: 0/1 nodes are available: 1 node(s) had no available disk.',
    ]);
  });

  it('is scheduled when the disk is freed, or on a node without it', () => {
    const host = new CoreDriver();
    host.node('a');
    const disk = holding('gcePersistentDisk', { pdName: 'd' });
    host.pod('first', { ...disk, nodeName: 'a' });
    host.pod('other', { nodeName: 'a' });
    host.pod('p', disk);
    host.pod('q', disk);
    expect(host.decide()).toHaveLength(2);
    host.now += 20_000;
    host.gone('other', { nodeName: 'a' });
    expect(host.decide()).toEqual([]);
    host.gone('first', { ...disk, nodeName: 'a' });
    expect(host.decide()).toEqual(['p → a', expect.stringContaining('q: 0/1 nodes')]);
    host.now += 20_000;
    host.node('b');
    expect(host.decide()).toEqual(['q → b']);
  });

  it("is rejected by nodes that have reached their driver's volume limit", () => {
    const host = world();
    for (const name of ['a', 'b', 'c'])
      setObject(host, { kind: 'volumeLimits', name, value: { 'x.io/disk': name === 'b' ? 1 : 0 } });
    for (const name of ['v', 'w']) {
      volume(host, name, 'a', { nodeAffinity: {}, csi: { driver: 'x.io/disk', volumeHandle: name } });
      claim(host, `of-${name}`, name);
    }
    host.pod('first', using('of-v'));
    expect(host.decide()).toEqual(['first → b']);
    host.pod('p', using('of-w'));
    expect(host.decide()).toEqual([unschedulableMessage('3 node(s) exceed max volume count')]);
    setObject(host, { kind: 'volumeLimits', name: 'b', value: { 'x.io/disk': 0 } });
    host.pod('sharing', using('of-v'));
    expect(host.decide()).toContain('sharing → b');
  });

  it("matches a volume's deprecated zone label with the current label of nodes", () => {
    const host = world();
    volume(host, 'v', 'a', { nodeAffinity: {} }, { 'failure-domain.beta.kubernetes.io/zone': 'zone-c' });
    claim(host, 'data', 'v');
    host.pod('p', using('data'));
    expect(host.decide()).toEqual(['p → c']);
  });
});
