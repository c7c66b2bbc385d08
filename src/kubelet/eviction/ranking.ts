import type { Pod } from '../../api/types/core.ts';
import { mustParseQuantity, quantityValue } from '../../api/formats/quantity.ts';
import { allContainers } from '../../api/pods/all-containers.ts';

/** What a pod uses of what is short. */
export interface Consumer {
  readonly pod: Pod;
  readonly used: number;
}

/** `memory` or `ephemeral-storage` that the pod's containers request together; processes nobody can request. */
export function requestedBytes({ spec }: Pod, resource: string): number {
  return allContainers(spec).reduce((sum, { resources }) => {
    const amount = resources?.requests?.[resource];
    return sum + (amount === undefined ? 0 : quantityValue(mustParseQuantity(amount)));
  }, 0);
}

/**
 * Who goes first: who uses more than was asked for; then the lower priority; then who is furthest above what was asked for.
 */
export function rankForEviction(
  consumers: readonly Consumer[],
  resource: 'memory' | 'ephemeral-storage' | 'pids',
): readonly Consumer[] {
  const excess = ({ pod, used }: Consumer): number => used - requestedBytes(pod, resource);
  return consumers.toSorted((a, b) => {
    const exceeds = Number(excess(b) > 0) - Number(excess(a) > 0);
    return exceeds || (a.pod.spec.priority ?? 0) - (b.pod.spec.priority ?? 0) || excess(b) - excess(a);
  });
}
