import { inTurn, manifest, operation, podWriters, referenceTo } from './application.ts';
import type { Actions, Application, ApplicationContext } from './application.ts';
import { podOf } from './contenders.ts';
import { duration } from './perturbations.ts';
import { generateBehaviour, podsOf } from './pod-template.ts';
import { claimSpec, dataMount } from './volumes.ts';
import type { Features } from './features.ts';

export function hasDisks(features: Features): boolean {
  return features.has('CSI disks', 0.2);
}

/** Pods that hand a ReadWriteOnce disk from node to node, while its CSI driver hangs, fails and loses responses. */
export function diskUsers(context: ApplicationContext): Application {
  const { random, name, shape } = context;
  const storageClass = manifest('storage.k8s.io/v1 StorageClass', context, {
    provisioner: 'disk.example.com',
    parameters: { replication: 'regional' },
  });
  const claim = manifest('v1 PersistentVolumeClaim', context, {
    spec: { ...claimSpec(), storageClassName: name },
  });
  let pods = 0;
  const newPod = (node: string | undefined) =>
    podOf(
      context,
      pods++,
      {
        nodeSelector: { 'kubernetes.io/hostname': node },
        volumes: [{ name: 'data', persistentVolumeClaim: { claimName: name } }],
      },
      dataMount,
    );
  // The last agent is the one that some seeds lose permanently.
  let current = newPod(shape.agents.at(-1));
  const driverFault = (): Actions => {
    const fault = {
      host: random.pick(['agents', random.pick(shape.agents)]),
      backend: 'csi',
      by: random.pick(['0ms..50ms', '0ms..1s', '0s..10s']),
      for: duration(random, 500, 6000),
      errors: random.pick(['0%', '30%', '60%']),
    };
    return random.chance(0.6) ? [[0, { 'slow-backend': fault }]] : [];
  };
  const move = (fields: object) => (): Actions => {
    const deletion = { delete: { ...referenceTo(current), ...fields } };
    current = newPod(random.pick(shape.agents));
    const creation = { apply: current };
    return [
      ...driverFault(),
      ...(random.chance(0.5) ? inTurn(random, deletion, creation) : inTurn(random, creation, deletion)),
    ];
  };
  return {
    objects: [storageClass, claim, current],
    behaviours: [generateBehaviour(context)],
    pods: podsOf(context),
    settleMillis: 2000,
    writers: [
      ['persistentvolume-attach-detach', 'volumeattachments'],
      ['persistentvolume-attach-detach', 'nodes'],
      ['kubelet', 'nodes'],
      ...podWriters,
    ],
    operations: {
      'move the disk': operation(1, move({})),
      'move the disk after a forced deletion': operation(1, move({ 'grace-period': '0s' })),
    },
  };
}
