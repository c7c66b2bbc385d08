import { sum } from '../../src/base/lists.ts';
import { UserError } from '../../src/base/user-error.ts';
import { neverHeld } from '../checks/assertions/always.ts';
import { checkers } from '../checks/checkers/registry.ts';
import { isMinimum } from '../checks/metrics/check-bounds.ts';
import { baseNameOf, metricNames } from '../checks/metrics/metric.ts';
import { isBare, shrink, type Shrinkable, type Shrunk } from '../search/shrink/shrink.ts';
import type { TimedReport } from './scenario-run.ts';

/** The names under which a run reports that drydock's own code threw. */
const internalFailures: ReadonlySet<string> = new Set(['assertion', 'crash']);
/** The number of a run's requests varies by about this share with the timing of its start and end. */
const requestsTolerance = 0.01;

function countRequests({ services = [] }: TimedReport): number {
  return sum(services.map((one) => (one.status === 'measured' ? one.requests : 0)));
}

/**
 * Shrinks a scenario while `run` still violates the same checker. `onSmaller` receives the original, and then
 * each smaller scenario that fails.
 *
 * @throws UserError if the original passes
 */
export async function shrinkFailure<S extends Shrinkable>(
  original: S,
  run: (scenario: S) => Promise<TimedReport>,
  runsMax: number,
  onSmaller?: (scenario: S, checker: string, runs: number) => void,
): Promise<Shrunk<S> & { readonly report: TimedReport }> {
  const originalReport = await run(original);
  const { seed, violations } = originalReport;
  const [first] = violations;
  if (first === undefined) {
    throw new UserError(
      `seed ${seed} passes, so there is nothing to shrink; find a failing seed with --seeds`,
    );
  }
  const { checker } = first;
  onSmaller?.(original, checker, 0);
  // In a shorter run, an outage that was harmless would violate a minimum, such as that of `availability`.
  const isShare = metricNames.includes(baseNameOf(checker)) && isMinimum(checker);
  const requestsMin = isShare ? (1 - requestsTolerance) * countRequests(originalReport) : 0;
  const stillFails = async (candidate: S): Promise<boolean> => {
    if (isShare && candidate.duration !== original.duration) return false;
    try {
      const report = await run(candidate);
      // The steps can last longer than the duration, so removing one can also shorten the run.
      if (countRequests(report) < requestsMin) return false;
      const [found] = report.violations;
      return (
        found?.checker === checker &&
        found.message.startsWith(neverHeld) === first.message.startsWith(neverHeld)
      );
    } catch (error) {
      // The candidate is invalid because it lacks something that another part refers to.
      if (error instanceof UserError) return false;
      throw error;
    }
  };
  const keepsCluster = !isBare(original) && !(checker in checkers || internalFailures.has(checker));
  const shrunk = await shrink(original, stillFails, {
    runsMax,
    keepsCluster,
    // An expectation that fails without any step may describe a state that only the steps ask for.
    keepsChanges: keepsCluster && (await stillFails({ ...original, timeline: [] })),
    tried: (smallest, runs, failed) => {
      if (failed) onSmaller?.(smallest, checker, runs);
    },
  });
  return { ...shrunk, report: await run(shrunk.scenario) };
}
