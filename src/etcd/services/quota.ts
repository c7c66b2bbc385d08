import { consumesQuota } from '../member/applier.ts';
import { EtcdError, noSpaceError } from '../errors.ts';
import type { EtcdServer } from '../member/etcd-server.ts';
import type { Request } from '../member/request.ts';

/** The quota cost of a put beyond its key and value, and of a lease (etcd's storage/quota.go). */
const putOverheadBytes = 256;
const leaseBytes = 64;

/**
 * Checks the memory and space quotas before a request is proposed. Returns undefined if the request fits.
 * Otherwise raises the cluster's NOSPACE alarm, and resolves with the error once the alarm is in the log, so
 * that the rejected client is sure to find it.
 */
export function checkQuota(member: EtcdServer, request: Request): Promise<EtcdError> | undefined {
  const shortage = member.checkMemory(request);
  if (shortage !== undefined || member.quotaBytes === 0) return shortage;
  const cost = costOf(request);
  if (cost === 0 || member.dbSizeInUseBytes + cost < member.quotaBytes) return undefined;
  return raiseNoSpace(member);
}

async function raiseNoSpace(member: EtcdServer): Promise<EtcdError> {
  try {
    await member.propose({ type: 'alarm', action: 'activate', alarm: 'nospace', memberId: member.id });
  } catch (error) {
    // The request is rejected anyway. The next rejected request raises the alarm again.
    if (!(error instanceof EtcdError)) throw error;
  }
  return noSpaceError();
}

function costOf(request: Request): number {
  switch (request.type) {
    case 'put':
      return putOverheadBytes + request.request.key.length + request.request.value.length;
    case 'lease-grant':
      return leaseBytes;
    case 'txn': {
      if (!consumesQuota(request)) return 0;
      const branch = (ops: typeof request.request.success): number =>
        ops.reduce(
          (sum, op) => sum + (op.type === 'put' || op.type === 'txn' ? costOf(op as Request) : 0),
          0,
        );
      return Math.max(branch(request.request.success), branch(request.request.failure));
    }
    default:
      return 0;
  }
}
