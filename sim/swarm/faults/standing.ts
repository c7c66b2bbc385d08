/** Faults that last until the end of a run, or until another fault's recovery clears them. */

import { crashPoints, rareBranches, type CrashPoint } from '../../../src/platform/fault-points.ts';
import { step, type SwarmContext, type SwarmFault } from '../fault.ts';
import { formatMillis } from '../../scenario/scenario-text.ts';

/** The steps that a healthy store does not take. A fault after each of them cannot starve the run. */
const rarePoints = crashPoints.filter((point) =>
  /suffix-replaced|conf-change|install|snapshot\.|defragmented/.test(point),
);
const storagePoints = crashPoints.filter((point) => /^(wal\.(cut|release|open)|log\.|backend\.)/.test(point));
const storageBranches = Object.keys(rareBranches).filter((name) => /^(wal|log)\./.test(name));

/** Crashes members briefly after about half of `points`, so that they must recover the state that the step has left. */
function crashesAfter(name: string, points: readonly CrashPoint[]): SwarmFault {
  return {
    name,
    generate: ({ random, atMillis }) =>
      points
        .filter(() => random.chance(0.5))
        .map((point) => {
          const after = random.pick(['0ms..1ms', '1ms..5ms', '1ms..5ms', '0ms..30ms']);
          const times = 2 + random.integer(12);
          // Different starts keep the points from using up their crashes at once.
          return step(atMillis + random.between(0, 3000), {
            'at-point': { host: 'servers', point, fault: 'crash', after, for: '1ms..50ms', times },
          });
        }),
  };
}

function branch(
  { random, atMillis }: SwarmContext,
  name: string,
  leastPercent: number,
  mostPercent: number,
): ReturnType<typeof step> {
  const fires = `${Math.round(random.between(leastPercent, mostPercent))}%`;
  return step(atMillis, { 'rare-paths': { host: 'servers', branch: name, fires } });
}

export const crashesAfterRareSteps = crashesAfter('crashes after rare steps', rarePoints);
export const crashesInStorage = crashesAfter('crashes in storage', storagePoints);

export const rareStorageBranches: SwarmFault = {
  name: 'rare storage branches',
  generate: (context) => [branch(context, context.random.pick(storageBranches), 30, 90)],
};

export const repeatedMessages: SwarmFault = {
  name: 'repeated messages',
  generate: (context) => [branch(context, 'peers.twice', 20, 60)],
};

export const tinySlices: SwarmFault = {
  name: 'tiny slices',
  generate: (context) => [branch(context, 'store.tiny-slices', 20, 90)],
};

export const leaseCheckpoints: SwarmFault = {
  name: 'lease checkpoints',
  generate: (context) => [branch(context, 'lease.checkpoint', 30, 90)],
};

export const leaderTransfers: SwarmFault = {
  name: 'constant leader transfers',
  generate: (context) => [branch(context, 'leader.transfer', 10, 40)],
};

export const slowSyncs: SwarmFault = {
  name: 'constant slow syncs',
  generate: ({ random, atMillis }) => [
    step(atMillis, {
      disk: { host: 'servers', 'slow-sync': `5ms..${formatMillis(random.between(20, 80))}` },
    }),
  ],
};

/** Stalls a member's disk whenever it sends a certain message, so that the others move on without it. */
export const frequentStalls: SwarmFault = {
  name: 'frequent stalls',
  generate({ random, atMillis }) {
    const point = random.pick(crashPoints.filter((each) => /^raft\.(elected|.*-sent)$/.test(each)));
    return [
      step(atMillis, {
        'at-point': {
          host: 'servers',
          point,
          fault: 'stall',
          after: '0ms..50ms',
          for: '20ms..200ms',
          times: 100,
        },
      }),
    ];
  },
};

/** Slows one direction between each two neighbours, so that messages on different paths overtake each other. */
export const unevenLatency: SwarmFault = {
  name: 'uneven latency',
  generate({ random, servers, atMillis }) {
    const latency = `1ms..${formatMillis(random.between(15, 60))}`;
    return servers
      .slice(servers.length > 1 ? 0 : 1)
      .map((from, i) =>
        step(atMillis, { network: { from, to: servers[(i + 1) % servers.length], latency } }),
      );
  },
};

/** Enables about half of all rare branches, on top of those that other faults enable. */
export const manyRareBranches: SwarmFault = {
  name: 'many rare branches',
  generate: ({ atMillis }) => [step(atMillis, { 'rare-paths': { host: 'servers', active: '50%' } })],
};

export const standingFaults = [
  crashesAfterRareSteps,
  crashesInStorage,
  rareStorageBranches,
  repeatedMessages,
  slowSyncs,
  tinySlices,
  unevenLatency,
];
