import type { GrpcMethods, ServerCall } from '../../grpc/service.ts';
import { noMember } from '../../raft/types.ts';
import type { Alarm, AlarmType } from '../storage/alarms.ts';
import {
  badDowngradeVersionError,
  badDowngradeVersionFormatError,
  badTransfereeError,
  clusterVersionUnavailableError,
  downgradeInProgressError,
  noDowngradeError,
  noLeaderError,
  notLeaderError,
  notSupportedForLearnerError,
  throwIfDenied,
} from '../errors.ts';
import {
  AlarmRequest,
  AlarmResponse,
  DefragmentRequest,
  DefragmentResponse,
  DowngradeRequest,
  DowngradeResponse,
  HashKVRequest,
  HashKVResponse,
  HashRequest,
  HashResponse,
  MoveLeaderRequest,
  MoveLeaderResponse,
  StatusRequest,
  StatusResponse,
} from '../proto/rpc.ts';
import { bigOfId, memberIdOfBig } from '../wire/ids.ts';
import { snapshotMethod } from './snapshot.ts';
import { unary, type ServiceContext } from './service.ts';

const alarmTypes = ['nospace', 'corrupt'] as const;
const alarmNumbers: Readonly<Record<AlarmType, number>> = { nospace: 1, corrupt: 2 };
const alarmNames = ['NONE', 'NOSPACE', 'CORRUPT'];
const actions = { get: 0, activate: 1, deactivate: 2 } as const;
const downgradeActions = { validate: 0, enable: 1, cancel: 2 } as const;

/** Returns the methods of etcdserverpb.Maintenance. */
export function maintenanceService(context: ServiceContext): GrpcMethods {
  const { member } = context;
  const header = () => ({
    clusterId: bigOfId(member.clusterId),
    memberId: bigOfId(member.id),
    revision: member.store.revision as number,
    raftTerm: member.term as number,
  });

  const checkAdmin = (call: ServerCall): void => {
    if (member.learner) throw notSupportedForLearnerError();
    throwIfDenied(member.auth.checkAdmin(context.authenticate(call)));
  };

  const alarm = unary(async (bytes, call) => {
    const { action, memberID, alarm: number } = AlarmRequest.decode(bytes);
    if (member.learner) throw notSupportedForLearnerError();
    // Any authenticated user may list alarms (etcd 3.5.29). `etcdctl endpoint health` does so, and would
    // otherwise report the member as unhealthy.
    if (action === actions.get) throwIfDenied(member.auth.checkNamed(context.authenticate(call)));
    else checkAdmin(call);
    const respond = (alarms: readonly Alarm[]): Uint8Array =>
      AlarmResponse.encode({ header: header(), alarms: alarms.map(encodeAlarm) });
    if (action === actions.get) {
      return respond(member.alarms().filter((one) => number === 0 || alarmNumbers[one.alarm] === number));
    }
    const type = alarmTypes.find((one) => alarmNumbers[one] === number);
    // NONE changes nothing. Neither does an unknown type or action, which crashes etcd.
    if (type === undefined || (action !== actions.activate && action !== actions.deactivate))
      return respond([]);
    // A request without a member ID activates or deactivates only the alarm of `noMember`.
    const target: Alarm = { memberId: memberIdOfBig(memberID) ?? noMember, alarm: type };
    if (action === actions.activate) {
      await member.propose({ type: 'alarm', action: 'activate', ...target });
      return respond([target]);
    }
    await member.linearizableRead();
    if (!member.alarms().some((one) => one.alarm === type && one.memberId === target.memberId))
      return respond([]);
    await member.propose({ type: 'alarm', action: 'deactivate', ...target });
    return respond([target]);
  });

  const status = unary((bytes, call) => {
    StatusRequest.decode(bytes);
    // As with alarms, any authenticated user may request the status (etcd#21666).
    throwIfDenied(member.auth.checkNamed(context.authenticate(call)));
    const errors: string[] = [];
    if (member.leader === noMember) errors.push('etcdserver: no leader');
    if (member.isStalled) errors.push('the member is stalled: its disk does not keep up with the others');
    for (const { memberId, alarm: type } of member.alarms()) {
      // etcd prints the protobuf message as text, which omits a member ID of 0.
      const memberField = memberId === noMember ? '' : `memberID:${bigOfId(memberId)} `;
      errors.push(`${memberField}alarm:${alarmNames[alarmNumbers[type]]} `);
    }
    const { enabled, targetVersion } = member.downgrade;
    return StatusResponse.encode({
      header: header(),
      version: member.release,
      dbSize: member.dbSizeBytes,
      leader: bigOfId(member.leader),
      raftIndex: member.committed,
      raftTerm: member.term,
      raftAppliedIndex: member.applied,
      errors,
      dbSizeInUse: member.dbSizeInUseBytes,
      isLearner: member.learner,
      storageVersion: member.release,
      dbSizeQuota: member.quotaBytes,
      downgradeInfo: { enabled, targetVersion },
    });
  });

  const defragment = unary(async (bytes, call) => {
    DefragmentRequest.decode(bytes);
    checkAdmin(call);
    await member.defragment();
    return DefragmentResponse.encode({});
  });

  const hash = unary(async (bytes, call) => {
    HashRequest.decode(bytes);
    checkAdmin(call);
    const { hash: value } = await member.hashKv(0, call);
    return HashResponse.encode({ header: header(), hash: value });
  });

  const hashKv = unary(async (bytes, call) => {
    const { revision } = HashKVRequest.decode(bytes);
    checkAdmin(call);
    // As in etcd, a hash computed by a compaction takes precedence. After a compaction at revision 0, a
    // request for the latest revision therefore returns the hash of nothing.
    const known = member.store.compactionHash(revision);
    const {
      hash: value,
      compactRevision,
      hashRevision,
    } = known === undefined
      ? await member.hashKv(revision, call)
      : { ...known, hashRevision: known.revision };
    return HashKVResponse.encode({ header: header(), hash: value, compactRevision, hashRevision });
  });

  const moveLeader = unary(async (bytes, call) => {
    const { targetID } = MoveLeaderRequest.decode(bytes);
    checkAdmin(call);
    if (!member.leading) throw notLeaderError();
    const target = memberIdOfBig(targetID);
    if (target === undefined) throw badTransfereeError();
    await member.moveLeader(target);
    return MoveLeaderResponse.encode({});
  });

  const downgrade = unary(async (bytes, call) => {
    const { action, version } = DowngradeRequest.decode(bytes);
    checkAdmin(call);
    await member.linearizableRead();
    if (member.leader === noMember) throw noLeaderError();
    const current = member.clusterVersion;
    if (current === undefined) throw clusterVersionUnavailableError();
    switch (action) {
      case downgradeActions.validate:
        checkDowngrade(version, current, member.downgrade.enabled);
        break;
      case downgradeActions.enable:
        await member.propose({
          type: 'downgrade',
          downgrade: {
            enabled: true,
            targetVersion: checkDowngrade(version, current, member.downgrade.enabled),
          },
        });
        break;
      default:
        if (!member.downgrade.enabled) throw noDowngradeError();
        await member.propose({ type: 'downgrade', downgrade: { enabled: false, targetVersion: '' } });
    }
    return DowngradeResponse.encode({ header: header(), version: current });
  });

  return new Map([
    ['/etcdserverpb.Maintenance/Alarm', alarm],
    ['/etcdserverpb.Maintenance/Status', status],
    ['/etcdserverpb.Maintenance/Defragment', defragment],
    ['/etcdserverpb.Maintenance/Hash', hash],
    ['/etcdserverpb.Maintenance/HashKV', hashKv],
    ['/etcdserverpb.Maintenance/Snapshot', snapshotMethod(context)],
    ['/etcdserverpb.Maintenance/MoveLeader', moveLeader],
    ['/etcdserverpb.Maintenance/Downgrade', downgrade],
  ]);
}

function encodeAlarm({ memberId, alarm }: Alarm): { memberID: bigint; alarm: number } {
  return { memberID: bigOfId(memberId), alarm: alarmNumbers[alarm] };
}

/**
 * Validates a downgrade target and returns it as a cluster version. etcd allows only the previous minor
 * version.
 *
 * @throws EtcdError
 */
function checkDowngrade(version: string, current: string, inProgress: boolean): string {
  const found = /^(\d+)\.(\d+)(?:\.\d+)?$/.exec(version);
  if (found === null) throw badDowngradeVersionFormatError();
  const [major, minor] = current.split('.').map(Number);
  if (Number(found[1]) !== major || Number(found[2]) !== minor! - 1) throw badDowngradeVersionError();
  if (inProgress) throw downgradeInProgressError();
  return `${found[1]}.${found[2]}.0`;
}
