import type { SimulationReport } from '../../scenario/report.ts';
import { firstComponentSeed, scopeIn, selectComponents } from '../component-seeds.ts';
import { Steering } from '../steering.ts';
import { seedCount, seedsIn, type Seeds } from '../../runner/seeds.ts';
import { loadRawScenario } from '../../runner/source.ts';
import { inOrder, type SeedRun } from '../../runner/sweep.ts';
import { scenarioSourceOf, type AnySource, type SwarmSource } from './source.ts';

type Result = Pick<SimulationReport, 'events' | 'probes' | 'points' | 'branches'>;

/** The seeds of one component, or those of stores and clusters. */
interface Share {
  readonly weight: number;
  /** This many runs can start before the first has finished. */
  readonly lagMin: number;
  /** The assumed cost of the first run. */
  readonly firstCost: number;
  next(): number;
  /** Returns the run's cost. */
  learn(seed: number, result: Result): number;
}

/**
 * Stores and clusters get this many times as much as components. Components cover most of the code outside the store,
 * and their runs are far cheaper than a cluster's.
 */
const othersPerComponents = 1;
/** The relative CPU time of a simulated event. Measured time would make the order depend on the machine. */
const eventCosts = { store: 1, cluster: 4, component: 1 };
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
 * A range runs exactly its seeds. A swarm without a last seed divides its work between the scopes and between the
 * components, and steers its stores and clusters by coverage. The sequence depends only on the arguments and the
 * results, not on when they are recorded. Several threads can share the generator.
 */
export async function* orderSeeds(
  source: AnySource,
  seeds: Seeds | readonly number[],
): AsyncGenerator<SeedRun, void> {
  if (source.type === 'file' || Number.isFinite(seedCount(seeds))) return yield* inOrder(seeds);
  const shares = sharesOf(source, seeds).map((share) => ({
    ...share,
    runs: 0,
    cost: 0,
    pending: [] as { seed: number; estimate: number; result: Promise<Result> }[],
  }));
  for (;;) {
    const share = shares.reduce((a, b) => (b.cost / b.weight < a.cost / a.weight ? b : a));
    if (share.pending.length >= Math.min(share.lagMin + share.runs * lagFraction, lagMax)) {
      const { seed, estimate, result } = share.pending.shift()!;
      share.cost += share.learn(seed, await result) - estimate;
      continue;
    }
    const seed = share.next();
    const estimate = share.runs === 0 ? share.firstCost : share.cost / share.runs;
    const { promise, resolve } = Promise.withResolvers<Result>();
    share.pending.push({ seed, estimate, result: promise });
    share.cost += estimate;
    share.runs++;
    yield {
      seed,
      record: ({ events, probes, points, branches } = unfinished) =>
        resolve({ events, probes, points, branches }),
    };
  }
}

function sharesOf(source: SwarmSource, seeds: Seeds | readonly number[]): Share[] {
  const weights = selectComponents(source).map(({ weight = 1 }) => weight);
  const firstRound = source.scope === undefined ? Math.ceil(firstComponentSeed / weights.length) : 0;
  const components = weights.map((weight, i): Share => {
    const rounds = seedsIn(seeds);
    return {
      weight: weight / weights.reduce((a, b) => a + b),
      lagMin: Math.ceil(64 / weights.length),
      firstCost: 300,
      next: () => (firstRound + (rounds.next().value as number)) * weights.length + i,
      learn: (_, { events }) => (events + setupEvents) * eventCosts.component,
    };
  });
  if (source.scope === 'component') return components;
  const steering = new Steering(
    seedsIn(seeds),
    (seed) => loadRawScenario(scenarioSourceOf(source), seed),
    (seed) => scopeIn(source, seed),
  );
  const learn = (seed: number, result: Result): number => {
    steering.record(seed, result);
    return (result.events + setupEvents) * eventCosts[scopeIn(source, seed)];
  };
  const next = () => steering.next();
  return [...components, { weight: othersPerComponents, lagMin: 16, firstCost: 30_000, next, learn }];
}
