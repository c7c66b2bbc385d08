/**
 * Decides the verdict of a pair from the reports of its two runs, in simulation or on real processes.
 *
 * Invariant: a pair is reproduced only if the first run violates nothing but the scenario's own expectations,
 * and the second run violates nothing.
 */

import { neverAnsweredName } from '../../checks/metrics/check-bounds.ts';
import { notCompleteText, notStartedText } from '../effects.ts';
import type { SimulationReport } from '../report.ts';
import type { Scenario } from '../scenario.ts';

export const pairRuns = ['outage', 'remedy'] as const;
export type PairRun = (typeof pairRuns)[number];

export interface PairVerdict {
  readonly outcome: 'reproduced' | 'not-reproduced' | 'not-remedied' | 'incomplete';
  readonly reason: string;
  /** Set if no other seed can make up for this one. */
  readonly isFatal: boolean;
}

type Run = Pick<SimulationReport, 'violations' | 'untested' | 'effects'>;

/** The report of the first run. For a pair, `remedy` has that of the second, with what the remedy changed. */
export type Paired<R> = R & { readonly remedy?: R & { readonly changes: readonly string[] } };

/** These are expectations, although `expect` does not name them. */
const impliedExpectations = ['step-denied', 'exec', neverAnsweredName, 'health'];

/** Runs a scenario, and then its remedy if it has one. */
export async function runPair<R>(scenario: Scenario, run: (one: Scenario) => Promise<R>): Promise<Paired<R>> {
  const [first, { remedy }] = [await run(scenario), scenario];
  return {
    ...first,
    ...(remedy && { remedy: { ...(await run(remedy.scenario)), changes: remedy.changes } }),
  };
}

export function pairVerdictOf(first: Run, second: Run): PairVerdict {
  const { effects = [], violations } = first;
  const own = new Set([
    ...impliedExpectations,
    ...effects.flatMap(({ kind, name }) => (kind === 'expectation' ? name : [])),
  ]);
  const error = violations.find(({ checker }) => !own.has(checker));
  if (error !== undefined) {
    const reason = `the first run failed, but not by an expectation: ${violationText(error)}`;
    return { outcome: 'not-reproduced', reason, isFatal: true };
  }
  const [remaining] = second.violations;
  const isFatal = remaining !== undefined;
  const problem = whyNotReproduced(first, second);
  const also = isFatal ? `with the remedy, ${violationText(remaining)}` : undefined;
  if (problem !== undefined)
    return { outcome: 'not-reproduced', reason: also ? `${problem}; ${also}` : problem, isFatal };
  if (also !== undefined) return { outcome: 'not-remedied', reason: also, isFatal };
  if (second.untested !== undefined) {
    const reason = `the run with the remedy is incomplete: ${second.untested[0]}`;
    return { outcome: 'incomplete', reason, isFatal };
  }
  const names = new Set(violations.map(({ checker }) => checker));
  return {
    outcome: 'reproduced',
    reason: `${[...names].join(', ')} is violated only without the remedy`,
    isFatal,
  };
}

function whyNotReproduced({ violations, effects = [], untested }: Run, second: Run): string | undefined {
  if (violations.length === 0)
    return `every expectation held without the remedy${untested ? `, and ${untested[0]}` : ''}`;
  const steps = effects.filter(({ kind }) => kind === 'step');
  const hasOtherCause = effects.some(({ kind, tookEffect }) => kind === 'behaviour' && tookEffect);
  if (steps[0]?.reason === notStartedText && !hasOtherCause)
    return `the first run failed before its first step, on line ${steps[0].line}`;
  // A violation ends the first run, so a fault may have had no time to show its effect there.
  const idle = steps.find(
    ({ tookEffect, isOptional, reason = '', line }) =>
      !tookEffect &&
      isOptional !== true &&
      ![notStartedText, notCompleteText].includes(reason) &&
      second.effects?.some((one) => one.kind === 'step' && one.line === line && one.tookEffect) !== true,
  );
  return idle && `${idle.name} on line ${idle.line} had no effect: ${idle.reason}`;
}

function violationText({ checker, message }: Run['violations'][number]): string {
  return `${checker}: ${message.split('\n')[0]}`;
}
