import { attachmentName } from '../../../../../src/api/storage/attachment-name.ts';
import type { Pod } from '../../../../../src/api/types/pod.ts';
import { disksOf } from '../../../../cluster/cloud/disks.ts';
import type { Discrepancy, Snapshot } from './snapshot.ts';

/** How long a volume stays reserved after its attachment had an unknown result, including the next retry. */
export const reservationMillis = 150_000;

/** Lets a pod wait while one of its volumes is reserved for another node. */
export function afterReservations(
  pod: Pod,
  { state, nowMillis }: Snapshot,
): Pick<Discrepancy, 'excusedUntilMillis'> {
  let excusedUntilMillis = 0;
  for (const [name, { node, atMillis }] of state.unknownAttachments) {
    if (node === pod.spec.nodeName) continue;
    if (disksOf(pod, state).some(({ spec }) => attachmentName(spec.csi!, node) === name))
      excusedUntilMillis = Math.max(excusedUntilMillis, atMillis + reservationMillis);
  }
  state.exemptions.grant('exempt-reserved-volume', pod.metadata.uid, nowMillis < excusedUntilMillis);
  return { excusedUntilMillis };
}
