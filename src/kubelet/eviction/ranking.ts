import type { Pod } from '../../api/types/pod.ts';
import { mustParseQuantity, quantityValue } from '../../api/formats/quantity.ts';
import { allContainers } from '../../api/pods/all-containers.ts';

/** A pod and its usage of the resource that is under pressure. */
export interface Consumer {
  readonly pod: Pod;
  readonly used: number;
}

/**
 * Returns the sum of the containers' `memory` or `ephemeral-storage` requests. PIDs cannot be requested, so
 * their sum is 0.
 */
export function requestedBytes({ spec }: Pod, resource: string): number {
  return allContainers(spec).reduce((sum, { resources }) => {
    const amount = resources?.requests?.[resource];
    return sum + (amount === undefined ? 0 : quantityValue(mustParseQuantity(amount)));
  }, 0);
}

/**
 * Sorts pods in eviction order: first those whose usage exceeds their requests, then by ascending priority,
 * then by descending usage above requests.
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
