import type { ServerCall } from '../../grpc/service.ts';
import { noMember } from '../../raft/types.ts';
import { noLeaderError } from '../errors.ts';
import type { EtcdServer } from '../member/etcd-server.ts';

/** A client sets this metadata to fail immediately when there is no leader (etcd's WithRequireLeader). */
const hasLeaderKey = 'hasleader';

export function requiresLeader(call: ServerCall): boolean {
  return call.metadata.get(hasLeaderKey) === 'true';
}

/** @throws EtcdError if the client requires a leader and there is none */
export function requireLeader(member: EtcdServer, call: ServerCall): void {
  if (member.leader === noMember && requiresLeader(call)) throw noLeaderError();
}
