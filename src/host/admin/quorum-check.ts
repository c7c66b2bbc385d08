/** Checks whether the store keeps its quorum while one server is stopped. */

import { setTimeout as sleep } from 'node:timers/promises';

import type { StoreMember } from '../../api/meta/store-members.ts';
import type { ListedMember } from '../../cluster/join/join-service.ts';
import { fetchMemberStatus } from '../../cluster/server/member-status.ts';
import type { MemberStatus } from '../../etcd/client/client.ts';
import { addressOfUrl } from '../kubeconfig/cluster-transport.ts';
import { connectToThisHost, requestJson } from './administrator.ts';
import { queryMembership } from './backup-status.ts';

/** A working member applies the entries of the others, and learns of a new leader, within these attempts. */
const attemptsMax = 4;
const retryMillis = 1000;

/** A server that stops permanently is removed first, so it no longer counts for the quorum. */
type StopKind = 'restart' | 'permanent';

/** Returns why the quorum needs the server `name`, or undefined if it can stop. @throws UserError, NetworkError */
export async function findQuorumRisk(
  name: string,
  kubeconfig: string,
  kind: StopKind = 'restart',
): Promise<string | undefined> {
  const admin = connectToThisHost({ kubeconfig });
  const { members } = await queryMembership(admin);
  const servers = (await requestJson(admin, 'GET', '/debug/store/members')) as readonly StoreMember[];
  const addresses = servers.map(({ address }) => addressOfUrl(new URL(`https://${address}`)));
  const appliedIndex = Math.max(...servers.map(({ applied = 0 }) => applied));
  for (let attempt = 1; ; attempt++) {
    const statuses = await Promise.all(
      addresses.map((each) => fetchMemberStatus(admin.serverPlatform, each)),
    );
    const risk = describeQuorumRisk(name, members, statuses, appliedIndex, kind);
    if (risk === undefined || attempt === attemptsMax) return risk;
    await sleep(retryMillis);
  }
}

/** A voter counts only if it has a leader and has reached `appliedIndex`, because one that is cut off still responds. */
export function describeQuorumRisk(
  stopping: string,
  members: readonly ListedMember[],
  statuses: readonly (MemberStatus | undefined)[],
  appliedIndex: number,
  kind: StopKind = 'restart',
): string | undefined {
  const voters = members.filter(({ votes }) => votes);
  const others = voters.filter(({ name }) => name !== stopping);
  // One or two servers never tolerate a restart, so there is no better time to wait for.
  if (voters.length < (kind === 'restart' ? 3 : 2) || others.length === voters.length) return undefined;
  const faults = others.flatMap(({ id, name }) => {
    const status = statuses.find((each) => each?.memberId === id);
    if (status === undefined) return `${name} does not respond`;
    if (!voters.some((voter) => voter.id === status.leader)) return `${name} has no leader`;
    return status.raftAppliedIndex < appliedIndex ? `${name} is behind` : [];
  });
  const working = others.length - faults.length;
  const count = kind === 'restart' ? voters.length : others.length;
  const quorum = Math.floor(count / 2) + 1;
  if (working >= quorum) return undefined;
  return `${kind === 'restart' ? 'stopping' : 'removing'} ${stopping} leaves ${working} of ${count} servers working, and the API needs a quorum of ${quorum}: ${faults.join(', ')}`;
}
