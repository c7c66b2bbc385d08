/**
 * Chooses between test hosts of root and test hosts in a user namespace, and rejects the steps that the
 * latter lack.
 *
 * Invariant: a step that the hosts cannot perform is rejected before any host exists, and is never skipped.
 */

import { UserError } from '../../src/base/user-error.ts';
import { optionalParts, probeNamespaces } from '../../src/host/namespaces/support.ts';
import type { IdMapping } from '../../src/host/namespaces/user-namespace.ts';
import type { Scenario } from '../scenario/scenario.ts';
import { FaultSupport, requireFaults } from './faults/fault-support.ts';
import { hasSharedClaims } from './local-plan.ts';
import { missingForHosts } from '../test-hosts/test-hosts.ts';

/**
 * Returns the IDs of the user namespace, or none if the hosts need none. `notes` lists what the run loses by it.
 *
 * @throws UserError with exit code 2 and a remedy if the scenario cannot run on this machine
 */
export async function choosePrivileges(scenario: Scenario): Promise<{
  readonly ids?: IdMapping;
  readonly notes: readonly string[];
}> {
  const withoutDisks = missingForHosts();
  const volumes = hasSharedClaims(scenario)
    ? 'cannot fill a claim while another has the access mode ReadWriteMany or ReadOnlyMany; use ReadWriteOnce'
    : undefined;
  if (withoutDisks === undefined) {
    return { notes: await requireFaults(scenario, FaultSupport.of(undefined), { volumes }) };
  }
  const { ids, missing } = await probeNamespaces();
  if (ids === undefined) {
    const { what, cause, remedy } = missing[0]!;
    throw new UserError(`cannot run ${scenario.file} without ${what}: ${cause}; ${remedy}`, { exitCode: 2 });
  }
  const support = FaultSupport.of(ids);
  const withoutFilter = await support.checkFilter();
  const notes = await requireFaults(scenario, support, {
    disk: `cannot fill a directory; use a \`volume\` step for the claims of a pod, or for disks of their own, ${withoutDisks}`,
    nftables: withoutFilter,
    volumes,
  });
  return {
    ids,
    notes: [
      `disks are directories, so a crash keeps unsynced writes; for disks of their own, ${withoutDisks}`,
      ...(withoutFilter === undefined
        ? []
        : [`without nftables, the proxy retries other endpoints, ${optionalParts.nftables.cost}`]),
      ...missing.map(({ what, cost }) => `without ${what}, ${cost}`),
      ...notes,
    ],
  };
}
