/**
 * Chooses between test hosts of root and test hosts in a user namespace, and rejects the steps that the
 * latter lack.
 *
 * Invariant: a step that the hosts cannot perform is rejected before any host exists, and is never skipped.
 */

import { UserError } from '../../src/base/user-error.ts';
import { failureOf, outputOf } from '../../src/host/namespaces/commands.ts';
import { optionalParts, probeNamespaces } from '../../src/host/namespaces/support.ts';
import { spawnInUserNamespace, type IdMapping } from '../../src/host/namespaces/user-namespace.ts';
import { hasOciRuntime } from '../../src/host/runtime/node-runtime.ts';
import type { Scenario } from '../scenario/scenario.ts';
import { missingForHosts } from './test-hosts/test-hosts.ts';

/**
 * Returns the IDs of the user namespace, or none if the hosts need none. `notes` lists what the run loses by it.
 * `agentFlags` name the modes that this machine allows, because an agent does not choose a weaker one by itself.
 *
 * @throws UserError with exit code 2 and a remedy if the scenario cannot run on this machine
 */
export async function choosePrivileges({ file, timeline }: Scenario): Promise<{
  readonly ids?: IdMapping;
  readonly notes: readonly string[];
  readonly agentFlags: readonly string[];
}> {
  const runtime = ['--runtime', hasOciRuntime() ? 'oci' : 'namespaces'];
  const withoutDisks = missingForHosts();
  if (withoutDisks === undefined) return { notes: [], agentFlags: runtime };
  const { ids, missing } = await probeNamespaces();
  if (ids === undefined) {
    const { what, cause, remedy } = missing[0]!;
    throw new UserError(`cannot run ${file} without ${what}: ${cause}; ${remedy}`, { exitCode: 2 });
  }
  const filter = await spawnInUserNamespace(ids, [
    'unshare',
    '--net',
    'nft',
    'add',
    'table',
    'bridge',
    'probe',
  ]);
  const withoutFilter = failureOf(await outputOf(filter));
  const problems = {
    disk: `cannot fill a directory; for disks of their own, ${withoutDisks}`,
    nftables: withoutFilter && `needs nftables (${withoutFilter}): ${optionalParts.nftables.remedy}`,
  };
  const errors = timeline.flatMap(({ line, action }) => {
    const problem = action.real?.needs && problems[action.real.needs];
    return problem === undefined ? [] : `${file}:${line}: ${action.name} ${problem}`;
  });
  if (errors.length > 0) throw new UserError(errors.join('\n'), { exitCode: 2 });
  return {
    ids,
    agentFlags: [...runtime, ...(withoutFilter === undefined ? [] : ['--proxy', 'userspace-bridge'])],
    notes: [
      `disks are directories, so a crash keeps unsynced writes; for disks of their own, ${withoutDisks}`,
      ...(withoutFilter === undefined
        ? []
        : [`without nftables, the proxy retries other endpoints, ${optionalParts.nftables.cost}`]),
      ...missing.map(({ what, cost }) => `without ${what}, ${cost}`),
    ],
  };
}
