/** Formats the results of the release check for the source that is checked out. */
import { requirements, type Requirement } from '../../requirements.ts';
import { listNames, type ReleaseCheck, type State } from './release-check.ts';
import type { Check, Result } from './results.ts';
import { checkMinutesMax, type Step } from './step-table.ts';

const states: readonly State[] = ['failed', 'out of date', 'not run', 'carried', 'passed'];

const hasSeveralResults = ({ files, parts }: Step): boolean => (files ?? parts) !== undefined;
const namesOf = (all: readonly { readonly name: string }[]): string => listNames(all.map(({ name }) => name));
const minutesOf = (results: readonly Result[]): number =>
  Math.round(results.reduce((sum, { seconds = 0 }) => sum + seconds, 0) / 60);

function lastRunOf(check: ReleaseCheck, one: Check): Result | undefined {
  return check.results.historyOf(one).findLast(({ outcome }) => /passed|failed/.test(outcome));
}

function stateLine(check: ReleaseCheck, step: Step): string {
  const [only] = check.checksOf(step);
  if (hasSeveralResults(step)) {
    const counts = states.map((state) => [check.select(step, state).length, state] as const);
    return counts.flatMap(([count, state]) => (count > 0 ? `${count} ${state}` : [])).join(', ');
  }
  const state = check.stateOf(only!);
  if (state === 'not run') return state;
  if (state !== 'out of date') return `${state} at ${check.resultOf(only!)!.commit}`;
  const lastRun = lastRunOf(check, only!)!;
  return `${state}; it ${lastRun.outcome} at ${lastRun.commit}`;
}

/** Compares the time of the last run of each part with the step's budget. */
function durationOf(check: ReleaseCheck, step: Step): string {
  const minutes = minutesOf(check.checksOf(step).flatMap((one) => lastRunOf(check, one) ?? []));
  if (minutes === 0) return '';
  return ` (${minutes} of ${step.budgetMinutes} min${minutes > step.budgetMinutes ? ', OVER BUDGET' : ''})`;
}

/** Returns what a reader must know besides the state: failures, the reasons given, and skipped tests. */
function notesOf(check: ReleaseCheck, step: Step): string[] {
  const notes = new Map<string, Result[]>();
  const add = (note: string, result: Result) => notes.set(note, [...(notes.get(note) ?? []), result]);
  for (const one of check.checksOf(step)) {
    const current = check.results.currentOf(one);
    for (const result of check.results.historyOf(one)) {
      if (result.outcome === 'failed') add(`failed at ${result.commit}`, result);
      if (result.outcome === 'retry') add(`retried (${result.reason})`, result);
    }
    if (current?.reason && current.outcome !== 'retry') add(current.reason, current);
    for (const name of current?.leftOut ?? [])
      add(`left out the tests that need ${requirements[name as Requirement]?.description ?? name}`, current!);
  }
  return [...notes].map(([note, results]) =>
    hasSeveralResults(step) ? `${note}: ${namesOf(results)}` : note,
  );
}

export function statusLines(check: ReleaseCheck, steps: readonly Step[]): string[] {
  const lines = steps.flatMap((step) => {
    const state = stateLine(check, step);
    const notes = notesOf(check, step).filter((note) => !state.endsWith(note));
    const summary = `${state}${step.isOptional ? ', and optional' : ''}${durationOf(check, step)}`;
    return [`  ${step.name.padEnd(12)} ${summary}`, ...notes.map((note) => `${' '.repeat(17)}${note}`)];
  });
  const minutes = minutesOf(check.results.rows);
  if (minutes > 0)
    lines.push(`All attempts took ${minutes} min. The budget of one whole check is ${checkMinutesMax} min.`);
  const carried = steps.filter((step) => check.select(step, 'carried').length > 0);
  if (carried.length > 0) lines.push(`These steps did not run on this source: ${namesOf(carried)}.`);
  const open = steps.filter((step) => !step.isOptional && !check.hasPassed(step));
  if (open.length > 0) lines.push(`The release check has not passed. These steps remain: ${namesOf(open)}.`);
  else lines.push('The release check has passed.');
  if (steps.some((step) => check.select(step, 'failed').length > 0))
    lines.push(
      'Commit a fix for what failed. If the product was not at fault, pass --retry with the reason.',
    );
  return lines;
}
