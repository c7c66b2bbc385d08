import { resolveClaim } from './persistent-volume-claim.ts';
import { VolumeError } from './volume.ts';
import type { VolumeKind } from './volume.ts';

/** A generic ephemeral volume: a claim that the pod owns, named `POD-VOLUME`. */
export const ephemeral: VolumeKind = {
  source: 'ephemeral',
  async prepare({ name }, context) {
    const { metadata } = context.pod;
    const claimName = `${metadata.name}-${name}`;
    const claim = await context.objects.claim(claimName);
    const isOwn = claim?.metadata.ownerReferences?.some(({ uid }) => uid === metadata.uid) ?? true;
    if (!isOwn) throw new VolumeError(`PVC ${claimName} was not created for pod ${metadata.name}`);
    return resolveClaim(claimName, false, context);
  },
};
