/**
 * A store scenario has a focus: one part of the store, for which it combines the clients, the settings and the
 * faults. Chosen independently, these would rarely meet in one run.
 */

import type { RandomStream } from '../engine/core/random-streams.ts';
import type { RawCluster } from '../scenario/cluster-settings.ts';
import type { Workloads } from '../scenario/workloads/registry.ts';
import { consensusFaults, deposedLeaderFaults } from './faults/consensus.ts';
import { lostDiskFaults } from './faults/lost-disk.ts';
import { laggingMember } from './faults/network.ts';
import { recoveryFaults } from './faults/recovery.ts';
import * as standing from './faults/standing.ts';
import type { Weighted } from './weights.ts';
import { backupFaults, gracefulRestart } from './faults/maintenance.ts';
import { requestGroups } from '../scenario/workloads/requests/requests-workload.ts';
import type { SwarmFault } from './fault.ts';
import { formatMillis } from '../scenario/scenario-text.ts';

export interface StoreFocus extends Weighted {
  /** The store's size is usually one of these. */
  readonly sizes: readonly number[];
  /** Set if the focus needs a member that the others can do without. */
  readonly membersMin?: number;
  /** Scales the likelihood of the workloads and faults that the focus does not name. */
  readonly background: number;
  /** The `kv` clients' pause is one of these. */
  readonly pausesMillis: readonly number[];
  /** Recurring faults. A run has about half of them. */
  readonly faults: readonly SwarmFault[];
  /** Faults that last for the whole run. A run has most of them. */
  readonly standingFaults: readonly SwarmFault[];
  /** Whether most runs have a short election timeout, so that more terms fit into them. */
  readonly electsQuickly?: true;
  workloads?(random: RandomStream): Workloads;
  settings?(random: RandomStream): RawCluster;
}

/** Clients that time out early retry, so that a leader without a quorum collects uncommitted entries. */
function shortTimeouts(random: RandomStream): RawCluster {
  return { 'request-timeout': random.pick(['100ms', '100ms', '500ms', '3s']) };
}

function frequentSnapshots(random: RandomStream): RawCluster {
  return { 'snapshot-entries': random.pick([1, 2, 5, 20]), 'catch-up-entries': random.pick([0, 0, 2]) };
}

function frequentCompaction(random: RandomStream): Workloads {
  const every = formatMillis(random.pick([50, 200, 600]));
  return { compact: { every, keep: random.pick([0, 0, 3]), defragment: random.chance(0.5) } };
}

export const storeFocuses: Readonly<Record<string, StoreFocus>> = {
  none: {
    weight: 3.5,
    sizes: [1, 3, 3, 3, 5],
    background: 1,
    pausesMillis: [5, 20, 50, 200],
    faults: [],
    standingFaults: [],
  },
  elections: {
    electsQuickly: true,
    weight: 5,
    sizes: [3, 3, 3, 5],
    background: 0.25,
    pausesMillis: [20, 50, 100, 200],
    faults: consensusFaults,
    standingFaults: [standing.crashesAfterRareSteps],
    settings: (random) => ({
      ...shortTimeouts(random),
      ...(random.chance(0.4) && { 'append-bytes': 1, 'inflight-appends': 1 }),
    }),
  },
  membership: {
    electsQuickly: true,
    weight: 3,
    sizes: [3, 3, 3, 5],
    membersMin: 3,
    background: 0.2,
    pausesMillis: [50, 200, 500],
    faults: consensusFaults,
    standingFaults: [standing.slowSyncs, standing.leaderTransfers, standing.frequentStalls],
    workloads: (random) => ({
      membership: {
        every: formatMillis(random.pick([30, 100, 200])),
        concurrent: random.pick([1, 2, 2, 3]),
        updates: random.chance(0.4),
      },
    }),
  },
  recovery: {
    weight: 4,
    sizes: [1, 3, 3],
    background: 0.3,
    pausesMillis: [50, 100, 200, 500],
    faults: recoveryFaults,
    standingFaults: [standing.rareStorageBranches, standing.crashesInStorage],
    workloads: (random) => (random.chance(0.6) ? frequentCompaction(random) : {}),
    settings: (random) => ({
      ...(random.chance(0.7) && frequentSnapshots(random)),
      'segment-bytes': random.pick([500, 500, 2000]),
      'backend-commit': random.pick(['1ms', '100ms', '5s']),
    }),
  },
  'lost data': {
    weight: 0.7,
    sizes: [3],
    membersMin: 3,
    background: 0.1,
    pausesMillis: [50, 200],
    faults: lostDiskFaults,
    standingFaults: [],
  },
  reads: {
    electsQuickly: true,
    weight: 1.2,
    sizes: [3],
    background: 0.1,
    pausesMillis: [10],
    faults: deposedLeaderFaults,
    standingFaults: [standing.unevenLatency, standing.repeatedMessages],
    workloads: (random) => ({
      kv: {
        clients: 9,
        keys: 1,
        pause: formatMillis(random.pick([5, 15])),
        mix: { get: 4, put: 2, cas: 0, delete: 0, range: random.integer(2) },
      },
    }),
  },
  watches: {
    weight: 2,
    sizes: [1, 3, 3, 3],
    background: 0.2,
    pausesMillis: [20, 50, 100],
    faults: [laggingMember, gracefulRestart, ...recoveryFaults],
    standingFaults: [],
    workloads: (random) => ({
      watch: random.chance(0.4)
        ? { watchers: 2, client: 'grpc', multiplex: 2 + random.integer(5) }
        : { watchers: 6 + random.integer(10), drain: random.chance(0.6), future: true },
      ...(random.chance(0.6) && frequentCompaction(random)),
    }),
    settings: (random) => (random.chance(0.6) ? frequentSnapshots(random) : {}),
  },
  // A member serves watchers and lease holders while it falls behind and installs snapshots.
  'catching up': {
    weight: 1.5,
    sizes: [3],
    membersMin: 3,
    background: 0.1,
    pausesMillis: [50, 200],
    faults: [laggingMember],
    standingFaults: [standing.leaseCheckpoints],
    workloads: (random) => ({
      watch: { watchers: 9, drain: random.chance(0.5), future: true },
      lease: { holders: 3 },
      ...(random.chance(0.7) && frequentCompaction(random)),
    }),
    settings: (random) => ({
      ...frequentSnapshots(random),
      'inflight-appends': 1,
      'request-timeout': '500ms',
    }),
  },
  leases: {
    electsQuickly: true,
    weight: 2.7,
    sizes: [3],
    background: 0.2,
    pausesMillis: [200, 500],
    faults: [...deposedLeaderFaults, ...recoveryFaults],
    standingFaults: [standing.leaseCheckpoints],
    workloads: (random) => ({
      lease: { holders: 10 + random.integer(20), keys: 1 + random.integer(2), irregular: random.chance(0.6) },
      ...(random.chance(0.4) && { lock: { holders: 2 + random.integer(3) } }),
    }),
  },
  permissions: {
    weight: 1,
    sizes: [1, 3],
    background: 0.2,
    pausesMillis: [200, 500],
    faults: [laggingMember, ...recoveryFaults],
    standingFaults: [],
    workloads: (random) => ({
      auth: { users: 2 + random.integer(3), churn: random.chance(0.6), queries: random.chance(0.5) },
    }),
  },
  services: {
    electsQuickly: true,
    weight: 4,
    sizes: [3],
    background: 0.3,
    pausesMillis: [200, 500],
    faults: [laggingMember, gracefulRestart, ...recoveryFaults, ...deposedLeaderFaults],
    standingFaults: [standing.tinySlices],
    workloads: (random) => ({
      requests: {
        clients: 3 + random.integer(4),
        keys: random.pick([3, 12, 60]),
        pause: random.pick(['60ms', '150ms']),
        with: requestGroups.filter(() => random.chance(0.5)),
      },
    }),
    settings: (random) => ({
      ...(random.chance(0.4) && frequentSnapshots(random)),
      ...(random.chance(0.4) && { 'corrupt-check': random.pick(['100ms', '1s']) }),
      ...(random.chance(0.2) && { 'auto-compaction': '1s' }),
      ...(random.chance(0.25) && { 'start-conflicts': true }),
    }),
  },
  quota: {
    weight: 0.6,
    sizes: [1, 3],
    background: 0,
    pausesMillis: [20, 50],
    faults: [laggingMember, ...recoveryFaults],
    standingFaults: [],
    workloads: () => ({ requests: { clients: 2, with: ['alarms', 'leases'] } }),
    settings: (random) => ({ 'quota-bytes': random.pick([20_000, 40_000]), 'reclaim-space': true }),
  },
  backups: {
    weight: 1.5,
    sizes: [1, 3, 3, 3],
    background: 0.4,
    pausesMillis: [50, 200],
    faults: [...backupFaults, ...backupFaults, laggingMember],
    standingFaults: [],
  },
};
