import { consumesQuota } from '../member/applier.ts';
import { EtcdError, noSpaceError } from '../errors.ts';
import type { EtcdServer } from '../member/etcd-server.ts';
import type { Request } from '../member/request.ts';

/** What a key and a value cost besides themselves, and what a lease costs (etcd's storage/quota.go). */
const putOverheadBytes = 256;
const leaseBytes = 64;

/**
 * etcd's quota check at the door: what would take more than there is is refused, and the alarm raised for all. `undefined` when there is
 * room. Resolves with the refusal once the alarm is in the log: whoever is refused for it finds it, whatever happens next.
 */
export function refusalForSpace(member: EtcdServer, request: Request): Promise<EtcdError> | undefined {
  if (member.quotaBytes === 0) return undefined;
  const cost = costOf(request);
  if (cost === 0 || member.dbSizeInUseBytes + cost < member.quotaBytes) return undefined;
  return raiseNoSpace(member);
}

async function raiseNoSpace(member: EtcdServer): Promise<EtcdError> {
  try {
    await member.propose({ type: 'alarm', action: 'activate', alarm: 'nospace', memberId: member.id });
  } catch (error) {
    // There is no space all the same, and the next who is refused raises it again.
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
