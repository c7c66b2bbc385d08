/** What `drydock status` reports about the store's quorum, and which consequences of a loss it omits. */

import { isNodeLost } from '../../api/nodes/node-state.ts';
import type { StoreMember } from '../../api/meta/store-members.ts';
import type { Node } from '../../api/types/node.ts';
import { listOf } from '../../base/text.ts';
import { memberProblemOf } from '../../diagnosis/quorum.ts';
import { retriedRemedy } from '../../platform/lasting-errors.ts';
import type { Finding } from './finding.ts';

/** Reports that a cluster which was built to tolerate a loss no longer does. */
export function lastSpareProblems(servers: readonly StoreMember[]): readonly Finding[] {
  const down = servers.filter((server) => memberProblemOf(server) !== undefined);
  const working = servers.length - down.length;
  if (down.length === 0 || working !== Math.floor(servers.length / 2) + 1) return [];
  return [
    {
      what: 'quorum',
      verdict: 'lacking',
      found: `only ${working} of ${servers.length} servers work, so the loss of one more would stop the API`,
      remedy: `repair or replace ${listOf(down.map(({ name }) => name))} before you stop another server`,
    },
  ];
}

/**
 * Returns the problems that can be the cause of an unavailable API. Every loop that uses the API then fails too. Such a
 * loop has no remedy of its own, unlike one that watches a disk, a certificate or an address.
 */
export function withoutConsequences(problems: readonly Finding[]): readonly Finding[] {
  const kept = problems.filter(({ what, remedy }) => remedy !== retriedRemedy && what !== 'tunnel');
  const omitted = problems.length - kept.length;
  const note = omitted === 0 ? '' : `; ${omitted} errors of components that keep retrying are omitted`;
  const cause = kept.find(
    ({ what, verdict }) => verdict === 'failed' && ['clock', 'certificate'].includes(what),
  );
  return kept.map((problem) =>
    problem.what === 'API'
      ? {
          ...problem,
          found: problem.found + note,
          ...(cause && { remedy: `correct the ${cause.what} first` }),
        }
      : problem,
  );
}

/** Omits that other hosts cannot connect to a server whose whole host is lost, which its node's problem reports. */
export function withoutLostServers(
  problems: readonly Finding[],
  servers: readonly StoreMember[],
  nodes: readonly Node[],
): readonly Finding[] {
  const lost = servers.filter(
    ({ name, role }) =>
      role === 'silent' && nodes.some((node) => node.metadata.name === name && isNodeLost(node)),
  );
  const isAbout = ({ what, host, found }: Finding, { name, address }: StoreMember): boolean =>
    what === 'server'
      ? host === name
      : ['store', 'tunnel'].includes(what) && found.includes(address.replace(/\d+$/, ''));
  return problems.filter((problem) => !lost.some((server) => isAbout(problem, server)));
}
