import { pods } from '../../../../src/client/resources.ts';
import type { RandomStream } from '../../../engine/core/random-streams.ts';
import type { ApiModel } from '../api/api-model.ts';
import type { Population } from '../objects/population.ts';

const claimSpec = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };

/** The choices for a pod's volumes. */
export const podVolumes = [
  ...['a', 'b'].map((name) => ({ name, persistentVolumeClaim: { claimName: name } })),
  {
    name: 'data',
    ephemeral: { volumeClaimTemplate: { metadata: { labels: { app: 'db' } }, spec: claimSpec } },
  },
];

export function podsWithClaims(random: RandomStream, volumes = podVolumes): Population {
  const base = (name: string) => ({
    spec: {
      nodeName: random.pick(['node-1', 'node-1', 'node-2', 'node-2', null]),
      volumes: volumes.filter(({ name }) => random.chance(name === 'a' ? 0.7 : 0.35)),
    },
    // An edit has no name. It ends the pod, because no kubelet revives one.
    status: { phase: name === '' ? 'Failed' : random.pick(['Pending', 'Running']) },
  });
  return { ref: pods, names: ['p', 'q', 'r'], base, edits: ['status'], isSparse: true };
}

const protections: Record<string, string> = {
  PersistentVolumeClaim: 'kubernetes.io/pvc-protection',
  PersistentVolume: 'kubernetes.io/pv-protection',
  VolumeAttributesClass: 'kubernetes.io/vac-protection',
};

/** Adds a finalizer to each new object of these kinds, as the StorageObjectInUseProtection plugin does. */
export function protectOnCreation(api: ApiModel, ...kinds: string[]): void {
  api.admit = (object, old) => {
    if (old || !kinds.includes(object.kind!)) return object;
    const finalizers = [...new Set(object.metadata.finalizers).add(protections[object.kind!]!)];
    return { ...object, metadata: { ...object.metadata, finalizers } };
  };
}
