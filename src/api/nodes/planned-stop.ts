import type { Lease } from '../types/coordination.ts';

/**
 * A kubelet that is stopped while its pods keep running, as for an upgrade, renews its Lease once more and repeats the
 * `renewTime` in this annotation. The next renewal thus ends the planned stop.
 */
export const plannedStopAnnotation = 'drydock.dev/planned-stop';

export function isPlannedStop(lease: Lease | undefined): boolean {
  const time = lease?.metadata.annotations?.[plannedStopAnnotation];
  return time !== undefined && time === lease?.spec.renewTime;
}
