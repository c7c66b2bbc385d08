import type { SimulationReport } from '../../scenario/report.ts';
import { firstComponentSeed, scopeIn, selectComponents } from '../component-seeds.ts';
import { swarmScopes } from '../scopes.ts';
import { Steering } from '../steering.ts';
import { seedCount, seedsIn, type Seeds } from '../../runner/seeds.ts';
import { loadRawScenario } from '../../runner/source.ts';
import { inOrder, type SeedRun } from '../../runner/sweep.ts';
import { componentKinds, otherComponents, scenarioKinds, type SeedKind } from './search-shares.ts';
import { generatedSourceOf, type SwarmSource } from './source.ts';

type Result = Pick<SimulationReport, 'events' | 'probes' | 'points' | 'branches'>;

/** The seeds of one component, or of one scope. */
interface Share extends SeedKind {
  /** The part of the kind's share that it gets. Defaults to all. */
  readonly part?: number;
  /** This many runs can start before the first has finished. */
  readonly lagMin: number;
  next(): number;
  learn?(seed: number, result: Result): void;
}

/** Generating a scenario and starting its run cost about as much as this many events. */
const setupEvents = 50;
const unfinished: Result = { events: 150_000, probes: {}, points: {}, branches: {} };
/**
 * A choice ignores this fraction of a share's runs, the latest, because they may still be running. A fixed number
 * would either keep a short search from learning, or leave the threads of a large machine idle.
 */
const lagFraction = 0.25;
const lagMax = 500;

/**
 * A range runs exactly its seeds. A swarm without a last seed divides its time between the kinds of seeds in
 * search-shares.ts, and steers its stores and clusters by coverage. The sequence depends only on the arguments and the
 * results, not on when they are recorded. Several threads can share the generator.
 */
export async function* orderSeeds(
  source: SwarmSource,
  seeds: Seeds | readonly number[],
  goal: 'bugs' | 'coverage' = 'bugs',
): AsyncGenerator<SeedRun, void> {
  if (Number.isFinite(seedCount(seeds))) return yield* inOrder(seeds);
  const shares = [...scenarioShares(source, seeds), ...componentShares(source, seeds)].map((share) => ({
    ...share,
    share: (share.part ?? 1) * (goal === 'bugs' ? share.share : (share.coverageShare ?? share.share)),
    runs: 0,
    finished: 0,
    /** The events of the finished runs. */
    events: 0,
    pending: [] as { seed: number; result: Promise<Result> }[],
  }));
  // A share takes its turn by when its next run would end, so a costly run waits until its share has accrued.
  const dueOf = ({
    share,
    eventMicros,
    usualEvents,
    runs,
    finished,
    events,
  }: (typeof shares)[number]): number =>
    ((runs + 1) * ((events + usualEvents) / (finished + 1) + setupEvents) * eventMicros) / share;
  for (;;) {
    const share = shares.reduce((a, b) => (dueOf(b) < dueOf(a) ? b : a));
    if (share.pending.length >= Math.min(share.lagMin + share.runs * lagFraction, lagMax)) {
      const { seed, result } = share.pending.shift()!;
      const finished = await result;
      share.learn?.(seed, finished);
      share.events += finished.events;
      share.finished++;
      continue;
    }
    const seed = share.next();
    const { promise, resolve } = Promise.withResolvers<Result>();
    share.pending.push({ seed, result: promise });
    share.runs++;
    yield {
      seed,
      record: ({ events, probes, points, branches } = unfinished) =>
        resolve({ events, probes, points, branches }),
    };
  }
}

function componentShares(source: SwarmSource, seeds: Seeds | readonly number[]): Share[] {
  const selected = selectComponents(source);
  const firstRound = source.scope === undefined ? Math.ceil(firstComponentSeed / selected.length) : 0;
  const othersWeight = selected.reduce(
    (sum, { name, weight = 1 }) => sum + (name in componentKinds ? 0 : weight),
    0,
  );
  return selected.map(({ name, weight = 1 }, i) => {
    const rounds = seedsIn(seeds);
    return {
      ...(componentKinds[name] ?? { ...otherComponents, part: weight / othersWeight }),
      lagMin: Math.ceil(64 / selected.length),
      next: () => (firstRound + (rounds.next().value as number)) * selected.length + i,
    };
  });
}

function scenarioShares(source: SwarmSource, seeds: Seeds | readonly number[]): Share[] {
  const only = source.scope ?? (source.policy === undefined ? undefined : 'cluster');
  return swarmScopes
    .filter((scope) => (only ?? scope) === scope)
    .map((scope) => {
      const steering = new Steering(
        Iterator.from(seedsIn(seeds)).filter((seed) => scopeIn(source, seed) === scope),
        (seed) => loadRawScenario(generatedSourceOf(source), seed),
      );
      return {
        ...scenarioKinds[scope],
        lagMin: 16,
        next: () => steering.next(),
        learn: (seed, result) => steering.record(seed, result),
      };
    });
}
