import * as fc from 'fast-check';

import { builtinResources } from '../../src/api/meta/resources.ts';
import { podSpecForNode } from '../../src/controllers/workloads/daemonset-decision.ts';
import { seededIntegers } from '../../src/scheduler/cycle/tie-break.ts';
import type { ApiServerProcess } from '../e2e/apiserver-process.ts';
import { unnamedNode, unnamedPod } from '../scheduler/cluster-arbitraries.ts';

/** An explanation has the scores of at most eight nodes. */
const nodeCount = 8;
const boundCount = 6;
const pendingCount = 8;
const zoneKey = 'topology.kubernetes.io/zone';
const driver = 'disks.example.com';

export function collectionOf({ kind, metadata: { namespace } }): string {
  const { group, version, resource } = builtinResources.find((one) => one.kind === kind)!;
  return `${group ? `/apis/${group}` : '/api'}/${version}${namespace ? `/namespaces/${namespace}` : ''}/${resource}`;
}

/**
 * Creates a random cluster on the server, and returns its dump. The pending pods are only in the dump, and
 * `pending` has their manifests. Names contain the seed, so that one server can hold many clusters in turn.
 */
export async function generateDump(server: ApiServerProcess, seed: number) {
  const random = seededIntegers(seed);
  const pick = <T>(...values: T[]): T => values[random(values.length)]!;
  const items = [];
  const unique = (object) =>
    JSON.parse(
      JSON.stringify(object).replaceAll(/"(default|prod|high|zonal|(?:node|disk)-\d+)"/g, `"$1-of-${seed}"`),
    );
  const create = async (kind: string, metadata, fields = {}) => {
    const object = unique({ kind, metadata, ...fields });
    items.push(await server.requestOk('POST', collectionOf(object), object));
  };
  const ownedBy = (kind: string) => [
    { apiVersion: 'apps/v1', kind, name: 'set', uid: 's', controller: true },
  ];
  const agent = { containers: [{ name: 'c', image: 'agent', resources: { requests: { cpu: '300m' } } }] };
  const workload = (labels) => ({
    spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec: agent } },
  });

  await create('PriorityClass', { name: 'high' }, { value: 10, preemptionPolicy: 'Never' });
  const inZone = () => ({ key: zoneKey, values: [pick('a', 'b', 'c')] });
  await create(
    'StorageClass',
    { name: 'zonal' },
    {
      provisioner: driver,
      volumeBindingMode: 'WaitForFirstConsumer',
      allowedTopologies: [{ matchLabelExpressions: [inZone()] }],
    },
  );
  for (const namespace of ['default', 'prod']) {
    await create('Namespace', { name: namespace, labels: { team: pick('x', 'y') } });
    const metadata = { name: 'set', namespace };
    await create('Service', metadata, { spec: { selector: { app: pick('web', 'db') }, clusterIP: 'None' } });
    await create('ReplicaSet', metadata, { spec: { ...workload({ app: 'web' }).spec, replicas: 0 } });
    await create('StatefulSet', metadata, { spec: { ...workload({ tier: '1' }).spec, replicas: 0 } });
    await create('PodDisruptionBudget', metadata, {
      spec: { selector: { matchLabels: { app: 'db' } }, minAvailable: 1 },
    });
  }
  await create('DaemonSet', { name: 'set', namespace: 'prod' }, workload({ app: 'db' }));
  for (const [i, make] of (
    await fc.sample(unnamedNode, { seed, numRuns: nodeCount, plugins: [fc.unbiased()] })
  ).entries()) {
    const {
      metadata: { name, labels },
      spec,
      status,
    } = make(`node-${i}`);
    // All images get one size, because kube-scheduler uses the first size that any node reports for an image.
    const images = status.images.map((image) => ({ ...image, sizeBytes: 700_000_000 }));
    const allocatable = {
      ...status.allocatable,
      cpu: pick('4', '8', '16'),
      memory: pick('8Gi', '32Gi'),
      'ephemeral-storage': '2Gi',
      'example.com/gpu': pick('0', '8', '8'),
    };
    await create(
      'CSINode',
      { name },
      { spec: { drivers: [{ name: driver, nodeID: name, allocatable: { count: pick(1, 2) } }] } },
    );
    await create(
      'Node',
      { name, labels },
      { spec: { ...spec, taints: spec.taints.slice(0, 1) }, status: { allocatable, images } },
    );
    if (i % 2 === 1) continue;
    const metadata = {
      name: `agent-${i}`,
      namespace: 'prod',
      labels: { app: 'db' },
      ownerReferences: ownedBy('DaemonSet'),
    };
    await create('Pod', metadata, { spec: { ...podSpecForNode(name, agent), nodeName: name } });
  }

  const createClaim = async (name: string, namespace: string, isBound: boolean) => {
    const [common, size] = [
      { accessModes: ['ReadWriteOnce'], storageClassName: 'zonal' },
      { storage: '1Gi' },
    ];
    const spec = { ...common, resources: { requests: size } };
    if (!isBound) return create('PersistentVolumeClaim', { name, namespace }, { spec });
    const nodeAffinity = pick(undefined, {
      required: { nodeSelectorTerms: [{ matchExpressions: [{ ...inZone(), operator: 'In' }] }] },
    });
    await create(
      'PersistentVolume',
      { name },
      {
        spec: {
          ...common,
          capacity: size,
          csi: { driver, volumeHandle: name },
          claimRef: { name, namespace },
          nodeAffinity,
        },
      },
    );
    const annotations = { 'pv.kubernetes.io/bind-completed': 'yes' };
    await create(
      'PersistentVolumeClaim',
      { name, namespace, annotations },
      { spec: { ...spec, volumeName: name } },
    );
  };
  const complete = (prefix: string) => (container, i: number) => ({
    ...container,
    name: `${prefix}-${i}`,
    resources: { limits: container.resources.requests },
  });
  const pending = [];
  let count = 0;
  for (const make of await fc.sample(unnamedPod, { seed, numRuns: 200, plugins: [fc.unbiased()] })) {
    const {
      metadata: { name, namespace, labels },
      spec,
    } = make(`pod-${count}`);
    const isBound = count < boundCount;
    // Only the last pod has an unbound claim, because kube-scheduler then waits for a provisioner.
    const isLast = pending.length === pendingCount - 1;
    const claimName = isLast || random(3) === 0 ? `disk-${count}` : undefined;
    const pod = unique({
      kind: 'Pod',
      metadata: {
        name,
        namespace,
        labels,
        ownerReferences: pick([], ownedBy('ReplicaSet'), ownedBy('StatefulSet')),
      },
      spec: {
        ...spec,
        nodeSelector: pick(undefined, undefined, spec.nodeSelector),
        containers: spec.containers.map(complete('main')),
        initContainers: spec.initContainers?.map(complete('init')),
        priorityClassName: pick(undefined, 'high'),
        volumes: claimName && [{ name: 'data', persistentVolumeClaim: { claimName } }],
        nodeName: isBound ? `node-${random(nodeCount)}` : undefined,
      },
    });
    const { status, body } = await server.request(
      'POST',
      `${collectionOf(pod)}${isBound ? '' : '?dryRun=All'}`,
      pod,
    );
    if (status === 422) continue;
    items.push({
      ...body,
      metadata: { ...body.metadata, creationTimestamp: new Date(++count * 1000).toISOString() },
    });
    if (claimName !== undefined) await createClaim(claimName, namespace, !isLast);
    if (!isBound) pending.push(pod);
    if (isLast) return { items, pending };
  }
  throw new Error(`only ${count} pods were valid`);
}
