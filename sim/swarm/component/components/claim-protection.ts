import * as resources from '../../../../src/client/resources.ts';
import { ephemeralVolume } from '../../../../src/controllers/storage/ephemeral-volume.ts';
import {
  attributesClassProtection,
  claimProtection,
} from '../../../../src/controllers/storage/protection.ts';
import { populate } from '../objects/population.ts';
import { defineReconciler } from '../reconcilers/reconciler.ts';
import { podsWithClaims, protectOnCreation } from '../stand-ins/claims.ts';

const { persistentVolumeClaims: claims, persistentVolumes, pods, volumeAttributesClasses } = resources;
const focus = ['spec.volumeAttributesClassName'];

/** The protection of claims and of VolumeAttributesClasses, and the claims of ephemeral volumes. */
export const claimProtectionComponent = defineReconciler({
  name: 'claim-protection',
  weight: 0.4,
  writes: [claims, volumeAttributesClasses],
  reads: [pods, persistentVolumes],
  users: (random, plan) => [
    ...populate(plan, podsWithClaims(random)),
    ...populate(plan, { ref: claims, names: ['a', 'p-data'], focus: [...focus, 'status'], owners: [pods] }),
    ...populate(plan, { ref: persistentVolumes, names: ['a'], focus }),
    ...populate(plan, { ref: volumeAttributesClasses, names: ['a'] }),
    ...[claims, claims, volumeAttributesClasses].map(
      (ref) => (at: number) => plan.delete(at, ref, random.integer(4)),
    ),
  ],
  setUp({ api }) {
    protectOnCreation(api, claims.kind, volumeAttributesClasses.kind);
    return { controllers: [claimProtection, attributesClassProtection, ephemeralVolume] };
  },
});
