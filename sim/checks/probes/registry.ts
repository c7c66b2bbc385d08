import { isOlder } from '../../../src/etcd/membership/cluster-version.ts';
import type { MemberId } from '../../../src/raft/types.ts';
import type { FactType, Observation } from '../../cluster/observations.ts';
import { clusterProbes } from './cluster-probes.ts';
import type { Probe } from './probe.ts';
import { raftProbes, rarestRaftProbes } from './raft-probes.ts';

/** Returns a stateless probe that matches facts of one type, optionally filtered by a predicate. */
function fact<T extends FactType>(
  type: T,
  name: string,
  about: string,
  matches: (observation: Observation & { readonly type: T }) => boolean = () => true,
): Probe {
  return {
    name,
    about,
    factTypes: [type],
    begin: () => (observation) =>
      observation.type === type && matches(observation as Observation & { readonly type: T }),
  };
}

const leaderChangedDuringInstall: Probe = {
  name: 'leader-changed-around-snapshot',
  about: 'a member installed a snapshot within a second of another member becoming leader',
  factTypes: ['role-changed', 'snapshot-installed'],
  begin: () => {
    let electedAt = -Infinity;
    return (observation) => {
      if (observation.type === 'role-changed' && observation.role === 'leader')
        electedAt = observation.atMillis;
      return observation.type === 'snapshot-installed' && observation.atMillis - electedAt < 1000;
    };
  },
};

const tailReplaced: Probe = {
  name: 'log-tail-replaced',
  about: 'a follower overwrote entries in its durable log',
  factTypes: ['log-opened', 'snapshot-saved', 'entries-saved'],
  begin: () => {
    const last = new Map<MemberId, number>();
    return (observation) => {
      if (observation.type === 'log-opened')
        last.set(observation.member, observation.entries.at(-1)?.index ?? observation.snapshot.index);
      if (observation.type === 'snapshot-saved') last.set(observation.member, observation.metadata.index);
      if (observation.type !== 'entries-saved') return false;
      const replaced = observation.entries[0]!.index <= (last.get(observation.member) ?? 0);
      last.set(observation.member, observation.entries.at(-1)!.index);
      return replaced;
    };
  },
};

const watchResumed: Probe = {
  name: 'watch-resumed',
  about: 'a watch resumed from the revision at which an earlier one ended',
  factTypes: ['watch-ended', 'watch-started'],
  begin: () => {
    let ended = false;
    return (observation) => {
      if (observation.type === 'watch-ended') ended = true;
      return ended && observation.type === 'watch-started' && observation.afterRevision > 1;
    };
  },
};

const steppedDown: Probe = {
  name: 'leader-stepped-down',
  about: 'a leader stepped down without restarting',
  factTypes: ['log-opened', 'role-changed'],
  begin: () => {
    const leading = new Set<MemberId>();
    return (observation) => {
      if (observation.type === 'log-opened') leading.delete(observation.member);
      if (observation.type !== 'role-changed') return false;
      if (observation.role === 'leader') leading.add(observation.member);
      return observation.role !== 'leader' && leading.delete(observation.member);
    };
  },
};

const resumedBehindCompaction: Probe = {
  name: 'watch-resumed-behind-compaction',
  about: 'a watch requested a compacted revision and resumed after it',
  factTypes: ['watch-ended', 'watch-started'],
  begin: () => {
    let compacted = Infinity;
    return (observation) => {
      if (observation.type === 'watch-ended') compacted = observation.compactRevision ?? compacted;
      if (observation.type !== 'watch-started' || observation.afterRevision < compacted - 1) return false;
      compacted = Infinity;
      return true;
    };
  },
};

const versionRaised: Probe = {
  name: 'version-raised',
  about: 'the cluster version was raised after the last member was upgraded',
  factTypes: ['request-applied'],
  begin: () => {
    let version: string | undefined;
    return (observation) => {
      if (observation.type !== 'request-applied' || observation.request.type !== 'cluster-version')
        return false;
      const before = version;
      version = observation.request.version;
      return before !== undefined && isOlder(before, version);
    };
  },
};

/** The probes that every sweep of the store must hit. */
const storeProbes: readonly Probe[] = [
  fact('role-changed', 'leader-elected', 'a leader was elected', ({ role }) => role === 'leader'),
  steppedDown,
  fact('snapshot-installed', 'snapshot-installed', 'a member installed a snapshot'),
  fact(
    'log-opened',
    'restarted-from-log',
    'a member restarted with entries in its log',
    ({ entries }) => entries.length > 0,
  ),
  fact(
    'client-return',
    'write-outcome-unknown',
    "a client's call had an unknown outcome",
    ({ outcome }) => outcome.type === 'unknown',
  ),
  fact(
    'client-return',
    'cas-lost',
    "a client's compare-and-swap found a different value",
    ({ outcome }) => outcome.type === 'cas' && !outcome.succeeded,
  ),
  leaderChangedDuringInstall,
  tailReplaced,
  fact(
    'log-opened',
    'torn-tail-repaired',
    'a member truncated a torn write at the end of its log on restart',
    ({ cutBytes = 0 }) => cutBytes > 0,
  ),
  watchResumed,
  resumedBehindCompaction,
  versionRaised,
  ...raftProbes,
];

export const probesByScope = { store: storeProbes, cluster: clusterProbes };

export const probes: readonly Probe[] = [...storeProbes, ...rarestRaftProbes, ...clusterProbes];
