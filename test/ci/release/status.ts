/** Formats the results of the release check for the source that is checked out. */
import { requirements, type Requirement } from '../../requirements.ts';
import type { ReleaseCheck } from './release-check.ts';
import type { Result, State } from './results.ts';
import type { Step } from './step-table.ts';

const states: readonly State[] = ['failed', 'out of date', 'not run', 'passed'];
const listedNamesMax = 10;

const hasSeveralResults = ({ files, parts }: Step): boolean => (files ?? parts) !== undefined;

function listNames(checks: readonly { readonly name: string }[]): string {
  const names = [...new Set(checks.map(({ name }) => name))];
  const more = names.length - listedNamesMax;
  return names.slice(0, listedNamesMax).join(', ') + (more > 0 ? `, and ${more} more` : '');
}

function stateLine(check: ReleaseCheck, step: Step): string {
  const [only] = check.checksOf(step);
  if (hasSeveralResults(step)) {
    const counts = states.map((state) => [check.select(step, state).length, state] as const);
    return counts.flatMap(([count, state]) => (count > 0 ? `${count} ${state}` : [])).join(', ');
  }
  const state = check.results.stateOf(only!);
  const lastRun = check.results.historyOf(only!).findLast(({ outcome }) => /passed|failed/.test(outcome));
  if (state === 'not run') return step.isOptional ? 'not run, and optional' : state;
  if (state === 'passed' || state === 'failed')
    return `${state} at ${check.results.currentOf(only!)!.commit}`;
  return `${state}; it ${lastRun!.outcome} at ${lastRun!.commit}`;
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
    for (const name of current?.leftOut ?? [])
      add(`left out the tests that need ${requirements[name as Requirement]?.description ?? name}`, current!);
  }
  return [...notes].map(([note, results]) =>
    hasSeveralResults(step) ? `${note}: ${listNames(results)}` : note,
  );
}

export function statusLines(check: ReleaseCheck, steps: readonly Step[]): string[] {
  const lines = steps.flatMap((step) => {
    const state = stateLine(check, step);
    const notes = notesOf(check, step).filter((note) => !state.endsWith(note));
    return [`  ${step.name.padEnd(12)} ${state}`, ...notes.map((note) => `${' '.repeat(17)}${note}`)];
  });
  const open = steps.filter((step) => !step.isOptional && !check.hasPassed(step));
  if (open.length > 0)
    lines.push(`The release check has not passed. These steps remain: ${listNames(open)}.`);
  else lines.push('The release check has passed.');
  if (steps.some((step) => check.select(step, 'failed').length > 0))
    lines.push('Commit a fix for what failed. If the machine was at fault, pass --retry with the reason.');
  return lines;
}
