import { storeCheckers } from '../checks/checkers/registry.ts';
import type { Workloads } from '../scenario/workloads/registry.ts';
import { RandomStreams, type RandomStream } from '../engine/core/random-streams.ts';
import type { MembershipWorkload } from '../scenario/workloads/membership-workload.ts';
import type { RawCluster } from '../scenario/cluster-settings.ts';
import type { RawScenario } from '../scenario/raw-scenario.ts';
import type { RawStep } from '../scenario/read-timeline.ts';
import { generateEnvironment } from './environment.ts';
import { consensusFaults } from './faults/consensus.ts';
import { manyRareBranches, standingFaults } from './faults/standing.ts';
import { swarmFaults } from './registry.ts';
import { storeFocuses, type StoreFocus } from './store-focus.ts';
import { pickWeighted } from './weights.ts';
import { timingOf } from '../../src/cluster/timing.ts';
import { step, type SwarmContext, type SwarmFault } from './fault.ts';
import { formatMillis } from '../scenario/scenario-text.ts';

/** Duration of the fault phase of a generated scenario. */
const swarmMillis = 10_000;

/** The share of scenarios that use the Raft timing that `drydock server` ships with. */
const shippedTimingShare = 0.25;
/** The share of scenarios with several members whose size is one of these, instead of one of their focus. */
const otherSizes = { share: 0.3, members: [2, 4, 4, 5, 5] };
/** PreVote and CheckQuorum are each off in this share of scenarios. Real members always have both. */
const plainRaftShare = 0.15;
/** The share of suitable scenarios that end with a hung disk. */
const hungDiskShare = 0.15;
/** The share of suitable scenarios with a phase in which a minority stays faulty. */
const faultyMinorityShare = 0.2;
/** The shortest mean time between two faults of one kind. */
const kindPauseMillisMin = 1200;

/**
 * Generates a seed's scenario: the enabled fault kinds and their frequency, the cluster's size and settings,
 * and its workloads. This is swarm testing (Groce et al., ISSTA 2012): enabling only a few kinds of faults
 * exposes bugs that other kinds would mask. The result is plain data, so it can be saved as a file and
 * shrunk.
 */
export function generateSwarmScenario(seed: number): RawScenario {
  const streams = new RandomStreams(seed);
  const shape = streams.stream('swarm/shape');
  const focus = pickWeighted(streams.stream('swarm/focus'), Object.values(storeFocuses));
  const members = generateSize(shape.pick(focus.sizes), focus, streams.stream('swarm/size'));
  const raft = streams.stream('swarm/raft');
  const workload = generateWorkloads(streams.stream('swarm/workloads'), focus, members);
  const servers = Array.from({ length: members }, (_, i) => `server-${i + 1}`);
  const timing = streams.stream('swarm/timing').chance(shippedTimingShare)
    ? timingOf.default.store
    : focus.electsQuickly && shape.chance(0.75)
      ? { tickMillis: shape.pick([20, 50]), electionTicks: 5 }
      : { tickMillis: shape.pick([20, 50, 100]), electionTicks: shape.pick([5, 10]) };
  const target = { servers, electionMillis: timing.tickMillis * timing.electionTicks };
  const timeline = generateTimeline(streams, target, workload.membership !== undefined, focus);
  // Without PreVote, a wiped member votes for itself in terms that it has forgotten, although it can never win them.
  const preVote =
    timeline.some((each) => 'wipe' in each) || !streams.stream('swarm/pre-vote').chance(plainRaftShare);
  const checkQuorum = !streams.stream('swarm/check-quorum').chance(plainRaftShare);
  // A faulty minority can depose every leader without PreVote, and keep the leadership without CheckQuorum.
  const toleratesMinority = preVote && checkQuorum;
  // The clients of these rules have no credentials, need space, and know only the first members.
  const isSuitable =
    toleratesMinority &&
    members >= 3 &&
    (workload.auth ?? workload.requests ?? workload.membership) === undefined;
  const hangsDisk = isSuitable && streams.stream('swarm/hung disk').chance(hungDiskShare);
  const staysFaulty = isSuitable && streams.stream('swarm/faulty minority').chance(faultyMinorityShare);
  return {
    name: `swarm-${seed}`,
    cluster: {
      store: members,
      ...(workload.membership === undefined ? {} : generateMembershipSettings(workload.membership, shape)),
      ...(timeline.some((each) => 'upgrade' in each) ? { release: 'older' } : {}),
      raft: {
        heartbeat: formatMillis(timing.tickMillis),
        'election-timeout': `${formatMillis(target.electionMillis)}..${formatMillis(2 * target.electionMillis)}`,
        'whole-ticks': true,
        ...(!preVote && { 'pre-vote': false }),
        ...(!checkQuorum && { 'check-quorum': false }),
      },
      'request-timeout': raft.chance(0.1) ? raft.pick(['100ms', '500ms']) : '3s',
      // Usually choose small thresholds, so that snapshots, log compaction and snapshot transfers happen
      // often.
      'snapshot-entries': shape.pick([1 + shape.integer(3), 2 + shape.integer(20), 50, 1000]),
      'catch-up-entries': shape.pick([0, shape.integer(6), 20, 500]),
      'segment-bytes': shape.pick([500 + shape.integer(4000), 20_000, 1_000_000]),
      // The commit intervals of `drydock etcd` and `drydock server`.
      'backend-commit': shape.pick(['100ms', '5s']),
      // With small appends, a follower that catches up passes through states that one large append skips.
      ...(raft.chance(0.5) && { 'append-bytes': raft.pick([1, 150, 1000]) }),
      ...(raft.chance(0.4) && { 'inflight-appends': raft.pick([1, 2, 8]) }),
      // A watch that must catch up has a deadline.
      ...(workload.watch?.drain !== true && raft.chance(0.4) && { 'yield-delay': raft.pick(['1ms', '4ms']) }),
      ...focus.settings?.(raft),
      ...generateEnvironment(streams, { isStoreOnly: true }),
    },
    workload: withManyKeys(workload, streams.stream('swarm/many keys')),
    timeline: toleratesMinority ? timeline : [...timeline, ...recoverySteps],
    expect: {
      always: [...storeCheckers, 'store-deadlines'],
      liveness: '20s',
      ...(staysFaulty && { 'faulty-minority': '25s' }),
      ...(hangsDisk && { 'hung-disk': '10s' }),
      finally: [{ converged: true }, { 'leases-expired': true }],
      within: '20s',
    },
    duration: formatMillis(swarmMillis),
  };
}

/** These steps end the faults of all members before the liveness check, which clears only those of a majority. */
const recoverySteps = [step(swarmMillis, { heal: 'all' }), step(swarmMillis, { 'clear-faults': 'servers' })];

function generateSize(usual: number, { membersMin = 2 }: StoreFocus, random: RandomStream): number {
  if (usual === 1 || !random.chance(otherSizes.share)) return usual;
  return random.pick(otherSizes.members.filter((members) => members >= membersMin));
}

function generateMembershipSettings(
  { concurrent = 1 }: MembershipWorkload,
  random: RandomStream,
): RawCluster {
  return {
    spares: concurrent + random.integer(2),
    ...(concurrent > 1 && { 'max-learners': concurrent }),
    // The strict check rejects most changes until all members have been connected for five seconds.
    ...(random.chance(0.8) && { 'strict-reconfig-check': false }),
  };
}

/** Generates the workloads: always `kv`, those of the focus, and a random subset of the others. */
function generateWorkloads(random: RandomStream, focus: StoreFocus, members: number): Workloads {
  const mix = (): number => random.integer(6);
  const client = (): { readonly client?: 'grpc' } => (random.chance(0.25) ? { client: 'grpc' } : {});
  const kv = {
    clients: 1 + random.integer(6),
    keys: 1 + random.integer(5),
    pause: formatMillis(random.pick(focus.pausesMillis)),
    mix: {
      get: mix(),
      put: 1 + mix(),
      cas: mix(),
      delete: random.integer(3),
      txn: mix(),
      range: random.integer(3),
      stale: random.integer(3),
      past: random.integer(2),
      lease: random.integer(2),
    },
    ...client(),
  };
  const some = <T>(chance: number, generate: () => T): T | undefined =>
    random.chance(chance) ? generate() : undefined;
  const scale = focus.background;
  const others = {
    watch: some(0.6 * scale, () => ({ watchers: 1 + random.integer(4), ...client() })),
    lease: some(0.5 * scale, () => ({ holders: 1 + random.integer(3), ...client() })),
    lock: some(0.3 * scale, () => ({ holders: 2 + random.integer(3), ...client() })),
    compact: some(0.5 * scale, () => ({
      every: formatMillis(random.between(100, 2000)),
      keep: random.pick([0, random.integer(5), random.integer(50)]),
      defragment: random.chance(0.5),
    })),
    auth: some(0.25 * scale, () => ({ users: 1 + random.integer(3) })),
    snapshot: some(0.2 * scale, () => ({ every: formatMillis(random.between(500, 3000)) })),
    // Replacing one of fewer than three members passes through two voters. If the one that stays crashes before it has persisted the
    // commit of the removal, it needs the vote of the removed one.
    membership: some(members > 2 ? 0.2 * scale : 0, () => ({
      every: formatMillis(random.pick([30, 200, random.between(500, 3000)])),
      concurrent: random.pick([1, 2, 2, 3]),
    })),
  };
  const focused = focus.workloads?.(random);
  // The clients of `requests` have no credentials.
  if (focused?.requests !== undefined) others.auth = undefined;
  return {
    kv,
    ...(Object.fromEntries(Object.entries(others).filter(([, value]) => value !== undefined)) as Workloads),
    ...focused,
  };
}

/** Gives some seeds overlapping range operations, on enough keys to split and merge the nodes of the index. */
function withManyKeys(workloads: Workloads, random: RandomStream): Workloads {
  if (!random.chance(0.2)) return workloads;
  const kv = workloads.kv!;
  const mix = { ...kv.mix, scan: 4, batch: 2 + random.integer(4), 'delete-range': 1 + random.integer(3) };
  const keys = random.pick([8, 30, 200]);
  // The pause keeps the number of written keys, and so the cost of a run, about the same.
  const pause = formatMillis(20 + keys / 2);
  return { ...workloads, kv: { ...kv, clients: 2 + random.integer(3), keys, pause, mix } };
}

/**
 * Generates the timeline. Each fault kind has its own random stream, so that removing one does not change the
 * others.
 */
function generateTimeline(
  streams: RandomStreams,
  target: Omit<SwarmContext, 'random' | 'atMillis'>,
  membersChange: boolean,
  focus: StoreFocus,
): readonly RawStep[] {
  const chooser = streams.stream('swarm/kinds');
  const meanPauseMillis = chooser.pick([200, 500, 1500]);
  const share = chooser.pick([0.1, 0.3, 0.6]);
  const some = (faults: readonly SwarmFault[], chance: number): readonly SwarmFault[] =>
    faults.filter(() => chooser.chance(chance));
  const enabled = [
    ...new Set([
      ...some(swarmFaults, share * focus.background),
      ...some(consensusFaults, target.servers.length > 1 ? (share * focus.background) / 4 : 0),
      ...some(focus.faults, 0.4),
      ...(focus.faults.length > 0 ? [chooser.pick(focus.faults)] : []),
    ]),
  ];
  const standing = [...new Set([...some(standingFaults, 0.08), ...some(focus.standingFaults, 0.8)])];
  if (streams.stream('swarm/rare branches').chance(0.15)) standing.push(manyRareBranches);
  // A member with a destroyed disk may never recover, so together with member removals the cluster could
  // legitimately lose quorum.
  const chosen = enabled.filter(({ destroysData }) => !(membersChange && destroysData === true));
  // Few kinds of faults must not follow each other so quickly that the store makes no progress between them.
  const kindPauseMillis = Math.max(kindPauseMillisMin, meanPauseMillis * chosen.length);
  const steps = [
    ...standing.flatMap((fault) =>
      fault.generate({ ...target, random: streams.stream(`swarm/${fault.name}`), atMillis: 0 }),
    ),
    ...(chooser.chance(0.35)
      ? generateSequence(chosen, streams.stream('swarm/sequence'), target)
      : chosen.flatMap((fault) => generateSteps(fault, streams, target, kindPauseMillis))),
  ];
  return steps.toSorted((a, b) => millisOf(a) - millisOf(b));
}

/** Generates faults one after another, so that none cuts short the effect or the recovery of another. */
function generateSequence(
  faults: readonly SwarmFault[],
  random: RandomStream,
  target: Omit<SwarmContext, 'random' | 'atMillis'>,
): readonly RawStep[] {
  const steps: RawStep[] = [];
  for (let atMillis = random.between(500, 2000); faults.length > 0 && atMillis < swarmMillis;) {
    const generated = random.pick(faults).generate({ ...target, random, atMillis });
    steps.push(...generated.filter((step) => millisOf(step) < swarmMillis));
    atMillis = Math.max(atMillis, ...generated.map(millisOf)) + random.between(200, 1200);
  }
  return steps;
}

function generateSteps(
  fault: SwarmFault,
  streams: RandomStreams,
  target: Omit<SwarmContext, 'random' | 'atMillis'>,
  meanPauseMillis: number,
): readonly RawStep[] {
  const random = streams.stream(`swarm/${fault.name}`);
  const steps: RawStep[] = [];
  for (
    let at = random.exponential(meanPauseMillis);
    at < swarmMillis;
    at += 1 + random.exponential(meanPauseMillis)
  ) {
    steps.push(
      ...fault.generate({ ...target, random, atMillis: at }).filter((step) => millisOf(step) < swarmMillis),
    );
  }
  return steps;
}

function millisOf({ at }: RawStep): number {
  return Number.parseFloat(at!);
}
