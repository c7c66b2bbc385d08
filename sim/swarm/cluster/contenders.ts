/** Applications whose pods arrive during the run, and compete for room on the nodes or for volumes. */

import {
  manifest,
  operation,
  podWriters,
  referenceTo,
  type Application,
  type ApplicationContext,
  type Fields,
  type Manifest,
} from './application.ts';
import { count, sometimes } from './features.ts';
import {
  generateBehaviour,
  podOperations,
  podsOf,
  quantityOf,
  sharedTaint,
  zoneLabel,
} from './pod-template.ts';
import { claimSpec, dataMount, provisioningWriters } from './volumes.ts';

/** Pods of high priority that preempt others on full nodes, and each other's nominations. */
export function preemptors(context: ApplicationContext): Application {
  const {
    random,
    shape: { scarceResource },
  } = context;
  const pods = ['high', 'high', 'urgent'].map((priorityClassName, i) => {
    const requests =
      scarceResource === 'pods' ? {} : { [scarceResource]: quantityOf(scarceResource, count(random, 2, 5)) };
    return podOf(context, i, { priorityClassName }, { resources: { requests } });
  });
  return arriving(context, pods, {
    objects: [],
    writers: [['scheduler', 'pods'], ['scheduler', 'pods'], ...podWriters],
    operations: {},
  });
}

/** Pods whose claims wait for them, and then compete for fewer volumes, each of which is in one zone. */
export function volumeUsers(context: ApplicationContext): Application {
  const { random, name, shape } = context;
  const common = {
    storageClassName: name,
    accessModes: [random.pick(['ReadWriteOnce', 'ReadWriteOncePod'])],
  };
  const storageClass = manifest('storage.k8s.io/v1 StorageClass', context, {
    provisioner: 'kubernetes.io/no-provisioner',
    volumeBindingMode: 'WaitForFirstConsumer',
  });
  const volumes = [0, 1].map((i) => {
    const zone = random.pick(shape.zones);
    const matchExpressions = [{ key: zoneLabel, operator: 'In', values: [zone] }];
    const spec = {
      ...common,
      capacity: { storage: `${count(random, 1, 2)}Mi` },
      nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions }] } },
      ...random.pick([
        { local: { path: `/disk-${i}` } },
        { csi: { driver: 'example.com', volumeHandle: `disk-${i}` } },
      ]),
    };
    return manifest(
      'v1 PersistentVolume',
      { name: `${name}-${i}` },
      { spec },
      sometimes(random, 0.3, { labels: { [zoneLabel]: zone } }),
    );
  });
  const claims = [0, 1, 2].map((i) =>
    manifest('v1 PersistentVolumeClaim', { name: `${name}-${i}` }, { spec: { ...claimSpec(), ...common } }),
  );
  const pods = claims.map((_, i) => {
    const claimName = `${name}-${random.pick([i, i, 0])}`;
    return podOf(
      context,
      i,
      { volumes: [{ name: 'data', persistentVolumeClaim: { claimName } }] },
      dataMount,
    );
  });
  return arriving(context, pods, {
    objects: [storageClass, ...volumes, ...claims],
    writers: [
      ...provisioningWriters,
      ['scheduler', 'persistentvolumes'],
      ['persistentvolume-attach-detach'],
      ...podWriters,
    ],
    operations: {
      'delete a claim as its pod arrives': operation(2, () => [
        [0, { delete: { ...podsOf(context), 'grace-period': '0s' } }],
        [500, { apply: pods[0] }],
        [random.between(500, 520), { delete: referenceTo(claims[0]!) }],
      ]),
      'replace a pod with its storage': operation(3, () => {
        const i = random.integer(pods.length);
        return [random.pick(volumes), claims[i]!, pods[i]!].flatMap((apply) => [
          [random.between(0, 200), { delete: referenceTo(apply) }] as const,
          [random.between(2000, 3500), { apply }] as const,
        ]);
      }),
    },
  });
}

export function podOf(
  { name }: ApplicationContext,
  index: number,
  fields: Fields,
  container: Fields,
): Manifest {
  const spec = {
    terminationGracePeriodSeconds: 1,
    tolerations: [{ key: sharedTaint, operator: 'Exists' }],
    containers: [{ name: 'main', image: `${name}:1`, ...container }],
    ...fields,
  };
  return manifest('v1 Pod', { name: `${name}-${index}` }, { spec }, { labels: { app: name } });
}

function arriving(context: ApplicationContext, pods: readonly Manifest[], own: Application): Application {
  const { random } = context;
  const arrival = operation(2, () => {
    const gapMillis = random.pick([0, 30, 500]);
    return pods.map((apply, i) => [i * gapMillis, { apply }]);
  });
  return {
    ...own,
    // A fault can select the application's nodes only after one of its pods has been defined.
    objects: [...own.objects, pods[1]!],
    behaviours: [generateBehaviour(context)],
    pods: podsOf(context),
    firstOperation: arrival,
    settleMillis: 2500,
    operations: {
      ...podOperations(context, 0.4),
      arrival,
      ...own.operations,
    },
  };
}
