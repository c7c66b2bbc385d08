/** Claims and volumes, for the volume controllers and the scheduler's volume binding. */

import {
  deleteAndRecreate,
  operation,
  type Application,
  type ApplicationContext,
  type Fields,
  type Writer,
} from './application.ts';
import { count } from './features.ts';
import { generateObject } from './objects.ts';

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

export function claimSpec(): Fields {
  return { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Mi' } } };
}

/** Claims without pods that compete for fewer volumes, which an administrator creates. */
export function staticVolumes(context: ApplicationContext): Application {
  const { random, name } = context;
  const spec = { storageClassName: 'a' };
  const generate = (kind: string, length: number) =>
    Array.from({ length }, (_, i) =>
      generateObject(`v1 ${kind}`, { ...context, name: `${name}-${i}` }, { spec }),
    );
  const volumes = generate('PersistentVolume', count(random, 2, 3));
  const claims = generate('PersistentVolumeClaim', volumes.length + 1);
  return {
    objects: volumes,
    writers: claimWriters,
    settleMillis: 1500,
    firstOperation: operation(1, () => claims.map((apply) => [0, { apply }])),
    operations: { 'replace a claim': operation(5, () => deleteAndRecreate(random, random.pick(claims))) },
  };
}
