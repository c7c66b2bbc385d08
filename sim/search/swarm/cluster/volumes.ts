/** Claims and volumes, for the volume controllers and the scheduler's volume binding. */

import {
  inTurn,
  manifest,
  operation,
  referenceTo,
  type Application,
  type ApplicationContext,
  type Fields,
  type Writer,
} from './application.ts';
import { count } from './features.ts';

export const claimWriters: readonly Writer[] = [
  ['persistentvolume-binder', 'persistentvolumeclaims'],
  ['persistentvolume-binder', 'persistentvolumes'],
  ['persistentvolumeclaim-protection', 'persistentvolumeclaims'],
];

/** The writes of a claim that is provisioned for its first pod. */
export const provisioningWriters: readonly Writer[] = [
  ...claimWriters,
  ['scheduler', 'persistentvolumeclaims'],
];

export const dataMount = { volumeMounts: [{ name: 'data', mountPath: '/data' }] };

export function claimSpec(mebibytes = 1): Fields {
  return { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: `${mebibytes}Mi` } } };
}

/** Claims without pods that compete for fewer volumes, which an administrator creates. */
export function staticVolumes({ random, name }: ApplicationContext): Application {
  const storageClassName = 'manual';
  const volumes = Array.from({ length: count(random, 2, 3) }, (_, i) =>
    manifest(
      'v1 PersistentVolume',
      { name: `${name}-${i}` },
      {
        spec: {
          storageClassName,
          accessModes: ['ReadWriteOnce'],
          capacity: { storage: `${count(random, 1, 3)}Mi` },
          hostPath: { path: `/${name}-${i}` },
        },
      },
    ),
  );
  const claims = Array.from({ length: volumes.length + 1 }, (_, i) =>
    manifest(
      'v1 PersistentVolumeClaim',
      { name: `${name}-${i}` },
      { spec: { storageClassName, ...claimSpec(count(random, 1, 2)) } },
    ),
  );
  const replace = (objects: typeof claims) => () => {
    const object = random.pick(objects);
    return inTurn(random, { delete: referenceTo(object) }, { apply: object });
  };
  return {
    objects: volumes,
    writers: claimWriters,
    settleMillis: 1500,
    firstOperation: operation(1, () => claims.map((apply) => [0, { apply }])),
    operations: {
      'replace a claim': operation(1, replace(claims)),
      'replace a volume': operation(1, replace(volumes)),
    },
  };
}
