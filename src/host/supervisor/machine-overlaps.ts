/** Compares the address ranges of a new cluster in namespaces with the networks of the machine, which they hide. */

import type { HostNetwork } from '../range-overlap.ts';
import { overlap, rangesOf } from './check-definition.ts';
import type { FixedDefinition } from './cluster-definition.ts';

/** VPN clients replace the default route by a few routes with shorter prefixes than this, such as 0.0.0.0/1. */
const prefixBitsMin = 8;

/** Returns one warning for each range that overlaps any of `networks`. */
export function describeOverlaps(
  definition: FixedDefinition | undefined,
  networks: readonly HostNetwork[],
): readonly string[] {
  const specific = networks.filter(({ prefix }) => Number(prefix.split('/')[1]) >= prefixBitsMin);
  return rangesOf(definition).flatMap(([key, cidr]) => {
    const found = specific.find(({ prefix }) => overlap(cidr, prefix));
    if (found === undefined) return [];
    return `Warning: the cluster's range ${cidr} overlaps this machine's ${found.kind} ${found.prefix} on ${found.device}, so pods and nodes cannot reach the addresses that both have. A cluster's range cannot change, so create a second cluster with another ${key} in the file of --config.`;
  });
}
