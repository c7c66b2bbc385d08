/** Which volumes a claim may get. The binder and the scheduler have their own code for that. */

import { mustParseQuantity } from '../../../../src/api/formats/quantity.ts';
import { storageClassOf } from '../../../../src/api/kinds/volumes.ts';
import type { ResourceList } from '../../../../src/api/types/node.ts';
import type { PersistentVolume, PersistentVolumeClaim } from '../../../../src/api/types/storage.ts';
import { isTerminating } from '../workloads/objects.ts';
import { selects } from './scheduling-rules.ts';

export const sizeOf = (list: ResourceList = {}): bigint => mustParseQuantity(list['storage'] ?? '0').nanos;

export function isReservedFor({ spec }: PersistentVolume, { metadata }: PersistentVolumeClaim): boolean {
  const { namespace, name, uid = metadata.uid } = spec.claimRef ?? {};
  return namespace === metadata.namespace && name === metadata.name && uid === metadata.uid;
}

/** The more explicitly the two name each other, the fewer requirements apply. */
export function mayBind(volume: PersistentVolume, claim: PersistentVolumeClaim): boolean {
  const { metadata, spec, status } = volume;
  const { volumeName, accessModes = [], selector = {}, ...wanted } = claim.spec;
  if (volumeName && volumeName !== metadata.name) return false;
  const isAdequate =
    (!isTerminating(volume) || spec.claimRef?.uid !== undefined) &&
    spec.volumeMode === wanted.volumeMode &&
    accessModes.every((mode) => spec.accessModes?.includes(mode)) &&
    sizeOf(spec.capacity) >= sizeOf(wanted.resources?.requests);
  if (spec.claimRef !== undefined) return isReservedFor(volume, claim) && (isAdequate || Boolean(volumeName));
  const isOffered =
    status?.phase === 'Available' && selects(selector, metadata.labels) && !wanted.dataSourceRef;
  return (
    isAdequate &&
    storageClassOf(volume) === storageClassOf(claim) &&
    (spec.volumeAttributesClassName ?? '') === (wanted.volumeAttributesClassName ?? '') &&
    (isOffered || Boolean(volumeName))
  );
}
