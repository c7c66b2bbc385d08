import { must } from '../../src/base/assert.ts';
import {
  MemberAddRequest,
  MemberAddResponse,
  MemberListRequest,
  MemberListResponse,
  MemberPromoteRequest,
  MemberRemoveRequest,
} from '../../src/etcd/proto/rpc.ts';
import type { Platform } from '../../src/platform/platform.ts';
import { durationMillis, durationSchema, objectSchema } from '../actions/action.ts';
import { callMember, isTransient } from './grpc-call.ts';
import type { MembershipControl, Workload, WorkloadContext } from './workload.ts';

/**
 * Replaces members one at a time: it adds a learner, boots it, promotes it once it has caught up, and removes
 * an old member. Members must serve gRPC, and the cluster must have spare hosts.
 */
export interface MembershipWorkload {
  readonly every: string;
}

const promoteMillis = 500;
const promoteAttemptsMax = 40;

export const membershipWorkload: Workload = {
  name: 'membership',
  schema: objectSchema({ every: durationSchema }, ['every']),
  actors: (value) => [
    {
      name: 'personnel',
      run: (platform, context) => replaceMembers(platform, context, value as MembershipWorkload),
    },
  ],
};

async function replaceMembers(
  platform: Platform,
  context: WorkloadContext,
  { every }: MembershipWorkload,
): Promise<void> {
  const { clock, random } = platform;
  const membership = must(context.membership, 'this cluster has no spare hosts for new members');
  const everyMillis = durationMillis(every);
  while (!context.stopped()) {
    await clock.sleep(everyMillis * (0.5 + random.float()));
    await replaceOne(platform, context, membership);
  }
}

async function replaceOne(
  platform: Platform,
  { grpcAddresses }: WorkloadContext,
  membership: MembershipControl,
): Promise<void> {
  const { clock, random } = platform;
  const callCluster = async (method: string, message: Uint8Array): Promise<Uint8Array | undefined> => {
    for (const address of grpcAddresses) {
      const result = await callMember(platform, address, `Cluster/${method}`, message);
      if (result.ok) return result.value;
      if (!isTransient(result.error)) return undefined;
    }
    return undefined;
  };
  const [host] = membership.hostsForMembers();
  const listed = await callCluster('MemberList', MemberListRequest.encode({ linearizable: true }));
  if (host === undefined || listed === undefined) return;
  const before = MemberListResponse.decode(listed).members;
  const peerURLs = [...membership.peerUrls(host)];
  const added = await callCluster('MemberAdd', MemberAddRequest.encode({ peerURLs, isLearner: true }));
  if (added === undefined) return;
  const { member } = MemberAddResponse.decode(added);
  const id = must(member, 'the MemberAdd response has no member').ID;
  membership.join(host);
  let promoted = false;
  for (let i = 0; i < promoteAttemptsMax && !promoted; i++) {
    await clock.sleep(promoteMillis);
    promoted = (await callCluster('MemberPromote', MemberPromoteRequest.encode({ ID: id }))) !== undefined;
  }
  // Remove an old member, or the new one if it was never promoted.
  const old = before[random.integer(before.length)]!;
  const leaving = promoted ? old.ID : id;
  const removed = await callCluster('MemberRemove', MemberRemoveRequest.encode({ ID: leaving }));
  if (removed !== undefined) membership.retire(promoted ? old.name : host);
}
