/** Claims and volumes, for the volume controllers and the scheduler's volume binding. */

import type { Fields, Writer } from './application.ts';

/** The writes of a claim that is provisioned for its first pod. */
export const provisioningWriters: readonly Writer[] = [
  ['persistentvolume-binder', 'persistentvolumeclaims'],
  ['persistentvolume-binder', 'persistentvolumes'],
  ['persistentvolumeclaim-protection', 'persistentvolumeclaims'],
  ['scheduler', 'persistentvolumeclaims'],
];

export const dataMount = { volumeMounts: [{ name: 'data', mountPath: '/data' }] };

export function claimSpec(): Fields {
  return { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Mi' } } };
}
