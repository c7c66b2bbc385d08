/**
 * Coverage steering chooses which seeds a sweep runs. It learns which features of a generated scenario lead
 * to which coverage targets, and prefers scenarios that are likely to reach targets that few runs have reached.
 * A seed still determines its scenario, so a failure is reproduced by its seed alone.
 */

import type { RawScenario } from '../scenario/raw-scenario.ts';
import type { SimulationReport } from '../scenario/report.ts';

/** A steered choice is the best of this many scenarios. */
const candidatesPerChoice = 6;
/** Choices are unsteered until this many runs have finished. */
const warmUpRuns = 20;
const learningRate = 0.05;
/** Deeper values, such as the fields of a pod template, are not features. */
const featureDepthMax = 4;

type Coverage = Pick<SimulationReport, 'probes' | 'points' | 'branches'>;

export class Steering {
  readonly #seeds: Iterator<number>;
  readonly #generate: (seed: number) => RawScenario;
  readonly #model = new CoverageModel();
  /** The scenarios that are running, by seed. */
  readonly #running = new Map<number, Candidate>();
  #choices = 0;

  /** `seeds` must not end. */
  constructor(seeds: Iterator<number>, generate: (seed: number) => RawScenario) {
    this.#seeds = seeds;
    this.#generate = generate;
  }

  /** Returns the next seed to run. Every other choice is unsteered, because bugs also lie far from any probe. */
  next(): number {
    const model = this.#model;
    let best = this.#nextCandidate();
    if (this.#choices++ % 2 === 1 && model.runs >= warmUpRuns) {
      let bestScore = model.score(best.features);
      for (let found = 1; found < candidatesPerChoice; found++) {
        const candidate = this.#nextCandidate();
        const score = model.score(candidate.features);
        if (score > bestScore) [best, bestScore] = [candidate, score];
      }
    }
    this.#running.set(best.seed, best);
    return best.seed;
  }

  /** Records what the run of a seed from `next` reached. */
  record(seed: number, { probes, points, branches }: Coverage): void {
    const candidate = this.#running.get(seed);
    this.#running.delete(seed);
    const reached = [probes, points, branches].flatMap((counts) =>
      Object.keys(counts).filter((name) => counts[name]! > 0),
    );
    if (candidate !== undefined) this.#model.learn(candidate.features, new Set(reached));
  }

  #nextCandidate(): Candidate {
    const seed = this.#seeds.next().value as number;
    return { seed, features: featuresOf(this.#generate(seed)) };
  }
}

interface Candidate {
  readonly seed: number;
  readonly features: readonly string[];
}

/** One online logistic regression per coverage target, from a scenario's features to whether it is reached. */
class CoverageModel {
  runs = 0;
  readonly #targets = new Map<string, { runs: number; readonly weights: Map<string, number> }>();

  /** Returns the expected coverage, where each target counts in inverse proportion to the runs that reached it. */
  score(features: readonly string[]): number {
    let sum = 0;
    for (const { runs, weights } of this.#targets.values()) sum += probabilityOf(features, weights) / runs;
    return sum;
  }

  learn(features: readonly string[], reached: ReadonlySet<string>): void {
    this.runs++;
    for (const name of reached) {
      this.#targets.getOrInsertComputed(name, () => ({ runs: 0, weights: new Map<string, number>() })).runs++;
    }
    for (const [name, { weights }] of this.#targets) {
      const step = learningRate * (Number(reached.has(name)) - probabilityOf(features, weights));
      for (const feature of features) weights.set(feature, (weights.get(feature) ?? 0) + step);
    }
  }
}

function probabilityOf(features: readonly string[], weights: ReadonlyMap<string, number>): number {
  return 1 / (1 + Math.exp(-features.reduce((sum, feature) => sum + (weights.get(feature) ?? 0), 0)));
}

/**
 * Returns the paths in a scenario with their values, such as `timeline.crash=leader`. Numbers are reduced to
 * their order of magnitude, so that the number of distinct features does not grow with the number of runs.
 */
function featuresOf({ name: _name, expect: _expect, ...scenario }: RawScenario): readonly string[] {
  const features = new Set<string>();
  const visit = (value: unknown, path: string, depth: number): void => {
    features.add(path);
    if (Array.isArray(value)) {
      for (const item of value) visit(item, path, depth);
    } else if (typeof value !== 'object' || value === null) {
      features.add(`${path}=${String(value).replace(/[\d.]+/g, magnitudeOf)}`);
    } else if (depth < featureDepthMax) {
      for (const [key, child] of Object.entries(value)) visit(child, `${path}.${key}`, depth + 1);
    }
  };
  visit(scenario, '', 0);
  return [...features];
}

function magnitudeOf(digits: string): string {
  return String(Math.round(Math.log2(1 + Number.parseFloat(digits))));
}
