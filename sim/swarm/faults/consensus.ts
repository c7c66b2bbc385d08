import { timingOf } from '../../../src/cluster/timing.ts';
import { crashPoints } from '../../../src/platform/fault-points.ts';
import { pointFaults } from '../../scenario/actions/at-point.ts';
import type { RandomStream } from '../../engine/core/random-streams.ts';
import { pickHost, step, type SwarmContext, type SwarmFault } from '../fault.ts';
import { formatMillis } from '../../scenario/scenario-text.ts';

const { tickMillis, electionTicks } = timingOf.default.store;
const raftPoints = crashPoints.filter((point) => point.startsWith('raft.'));
/** Points that only servers with controllers reach are left out. */
const storePoints = crashPoints.filter((point) => !/^(client|leader-elector)\./.test(point));

/** Returns a step that hits the members that reach `point` next. */
function aimAt({ random, atMillis }: SwarmContext, point: string, fault: string): ReturnType<typeof step> {
  return step(atMillis, {
    'at-point': {
      host: 'servers',
      point,
      fault,
      after: random.pick(['0ms', '0ms..3ms', '0ms..30ms']),
      for: random.pick(['1ms..50ms', '100ms..1s', '500ms..2500ms']),
      times: 1 + random.integer(3),
    },
  });
}

/** Heals the network. The messages that a cut has held back arrive late, unless a reset drops them first. */
function healSteps(random: RandomStream, atMillis: number): readonly ReturnType<typeof step>[] {
  const reset = random.chance(0.6) ? [step(atMillis, { reset: { between: ['servers', 'followers'] } })] : [];
  return [...reset, step(atMillis, { heal: 'all' })];
}

/** Cuts a host from the other servers but not from its clients, and heals it later. */
function cutFromPeers(context: SwarmContext, host: string): readonly ReturnType<typeof step>[] {
  const { random, atMillis } = context;
  const peers = host === 'leader' ? ['followers'] : context.servers.filter((other) => other !== host);
  return [
    ...peers.map((peer) => step(atMillis, { cut: [host, peer] })),
    ...healSteps(random, atMillis + random.between(300, 3000)),
  ];
}

/** Faults after which a leader still serves clients although it has a successor. */
export const deposedLeaderFaults: readonly SwarmFault[] = [
  {
    // The leader collects a long uncommitted suffix, and returns before its successor has appended as much.
    name: 'leader cut for one election',
    generate: ({ random, atMillis, electionMillis = tickMillis * electionTicks }) => [
      step(atMillis, { cut: ['leader', 'followers'] }),
      ...healSteps(random, atMillis + electionMillis * random.between(1.1, 2.2)),
    ],
  },
  {
    // The leader resumes with its clients' requests queued, and without any message from its successor.
    name: 'leader cut and paused',
    generate({ random, atMillis }) {
      const pauseMillis = random.between(600, 2500);
      return [
        step(atMillis, { cut: ['leader', 'followers'] }),
        step(atMillis, { pause: { host: 'leader', for: formatMillis(pauseMillis) } }),
        ...healSteps(random, atMillis + pauseMillis + random.between(10, 500)),
      ];
    },
  },
];

/**
 * Faults that change the leader often, and that hit a member just after a step of the protocol. They leave
 * uncommitted suffixes of several terms in the logs, as in figure 8 of the Raft paper.
 */
export const consensusFaults: readonly SwarmFault[] = [
  {
    name: 'fault after a raft step',
    generate: (context) => [
      aimAt(context, context.random.pick(raftPoints), context.random.pick(pointFaults)),
    ],
  },
  {
    name: 'fault at any point',
    generate: (context) => [
      aimAt(context, context.random.pick(storePoints), context.random.pick(pointFaults)),
    ],
  },
  {
    name: 'short terms',
    generate: (context) => [
      aimAt(context, 'raft.elected', context.random.pick(pointFaults)),
      ...cutFromPeers(context, 'leader'),
    ],
  },
  ...deposedLeaderFaults,
  { name: 'cut from peers', generate: (context) => cutFromPeers(context, pickHost(context)) },
  {
    name: 'leader without acknowledgements',
    generate: ({ random, atMillis }) => [
      step(atMillis, { cut: { from: 'followers', to: 'leader' } }),
      step(atMillis + random.between(100, 2000), { heal: 'all' }),
    ],
  },
  {
    name: 'leader transfers',
    generate: ({ random, atMillis }) => [
      step(atMillis, {
        'rare-paths': { host: 'servers', branch: 'leader.transfer', fires: `${5 + random.integer(40)}%` },
      }),
      step(atMillis + random.between(500, 4000), { 'clear-faults': 'servers' }),
    ],
  },
  {
    name: 'lost or repeated messages',
    generate: ({ random, atMillis }) => [
      step(atMillis, {
        'rare-paths': {
          host: 'servers',
          branch: random.pick(['peers.drop', 'peers.twice']),
          fires: `${1 + random.integer(20)}%`,
        },
      }),
      step(atMillis + random.between(500, 4000), { 'clear-faults': 'servers' }),
    ],
  },
  {
    name: 'slow syncs everywhere',
    generate: ({ random, atMillis }) => [
      step(atMillis, {
        disk: { host: 'servers', 'slow-sync': `1ms..${formatMillis(random.between(10, 300))}` },
      }),
      step(atMillis + random.between(500, 4000), { disk: { host: 'servers', 'slow-sync': '0ms' } }),
    ],
  },
];
