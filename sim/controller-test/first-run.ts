/** What the first fault-free run shows about a test. */

import { minorGap, type SearchGap, type SearchWarning } from './search-gaps.ts';
import { compareStrings } from '../../src/base/order.ts';
import type { ControllerTest } from '../scenario/controller-run/controller-test.ts';
import { errorKeyOf } from '../scenario/controller-run/reconcile-errors.ts';
import { isSeriousDenial, type RunRecord } from '../scenario/controller-run/run-record.ts';
import { ticksOf } from '../scenario/controller-run/schedules.ts';
import { kindOf } from '../scenario/controller-run/state/checkpoint.ts';
import { IgnoreRules } from '../scenario/controller-run/state/ignore-rules.ts';
import type { Reference } from '../scenario/controller-run/state/reference.ts';
import { violationText } from './search-report.ts';

const logLinesShownMax = 10;
const warningsMax = 10;

/** Returns why the run cannot serve as the reference. A panic or a loop is a finding instead. */
export function errorOf(first: RunRecord, { controller }: ControllerTest): string | undefined {
  const indented = (lines: readonly string[]): string => lines.map((line) => `\n  ${line}`).join('');
  if (first.violation !== undefined) return violationText(first.violation);
  const denials = first.denials.filter(isSeriousDenial);
  if (denials.length > 0)
    return `RBAC denies requests of ServiceAccount ${controller.serviceAccount}; add these permissions to its roles:${indented(denials)}`;
  const problem = problemOf(first);
  if (problem === undefined) return undefined;
  const log =
    first.log.length === 0 ? '' : `\nThe end of its output:${indented(first.log.slice(-logLinesShownMax))}`;
  return problem + indented(first.notices) + log;
}

function problemOf(first: RunRecord): string | undefined {
  if (first.error !== undefined) return `even without faults, ${first.error}`;
  if (first.symptoms.length > 0) return undefined;
  if (first.exits.length > 0) return `even without faults, the controller exits with code ${first.exits[0]}`;
  if (first.events.some(({ isByController }) => isByController)) return undefined;
  return `the controller wrote nothing in response to the changes, so there is nothing to test; ${idleAdviceOf(first)}`;
}

function idleAdviceOf({ reconcileErrors: [error], missedFile }: RunRecord): string {
  if (error !== undefined) return `its reconciles keep failing: ${error.message}`;
  if (missedFile !== undefined) return `it may be waiting for the file ${missedFile}, which its volume lacks`;
  return 'check that it watches their kinds and namespaces, and that any schedule has a period of at most 5 minutes';
}

/** Returns the first guessed change that does not work, unless an earlier change has failed. A panic is a finding. */
export function findBadGuess(
  first: RunRecord,
  firstGuess: number,
): { readonly change: number; readonly reason: string } | undefined {
  // An aborted simulation does not show in which change it ended.
  if (first.events.length === 0 || first.symptoms.some(({ type }) => type === 'panic')) return undefined;
  const failures = warningsOf(first)
    .map(({ changes, message }) => ({ change: changes[0]!, reason: `reconciles keep failing: ${message}` }))
    .filter(({ change }) => change >= firstGuess);
  if (first.failedChange !== undefined)
    failures.push({
      change: first.failedChange,
      reason: first.denials.find(isSeriousDenial) ?? 'the controller exits',
    });
  const reason = first.error ?? first.symptoms[0]?.message;
  if (reason !== undefined) failures.push({ change: first.change, reason });
  const [earliest] = failures.toSorted((a, b) => a.change - b.change);
  return earliest !== undefined && earliest.change >= firstGuess ? earliest : undefined;
}

/** Guesses from the names of the changes' fields. */
export function mayHaveSchedule({ changes }: ControllerTest): boolean {
  return /"\w*(schedule(?!r)|cron|interval|every|frequency)\w*":/i.test(JSON.stringify(changes));
}

/** Returns the kinds whose state or schedule is compared, and whether the controller writes and creates such objects. */
export function comparisonOf({ events }: RunRecord, { states, noise }: Reference, ignore: readonly string[]) {
  const open = states.filter(({ isBlocked }) => isBlocked === undefined);
  const scheduled = states
    .flatMap(({ schedules = [] }) => schedules)
    .flatMap(({ series, dependents }) => [kindOf(series), ...Object.keys(dependents)]);
  const existing = open
    .flatMap(({ objects }) => Object.entries(objects))
    .filter(([key, { isWritten, isDerived }]) => (isWritten || !isDerived) && !noise.counts.includes(key))
    .map(([key]) => kindOf(key));
  const rules = new IgnoreRules([...ignore, ...noise.counts.map((key) => key.replace(/ (.*\/)?/, '/'))]);
  const writes = events.filter(({ isByController }) => isByController);
  const creations = writes.filter(({ verb }) => verb === 'create');
  // Some controllers only edit or delete objects. But even an idle one writes a status and a finalizer.
  const edits = writes.filter(
    ({ verb, field }) =>
      verb === 'delete' || (verb === 'update' && field !== undefined && field !== 'metadata.finalizers'),
  );
  const created = (creations.length > 0 ? creations : edits)
    .filter(({ kind, name }) => !rules.ignores(kind, name))
    .filter(({ kind, change }) => existing.includes(kind) || open.some((state) => state.change === change))
    .map(({ kind }) => kind);
  return {
    kinds: [...new Set([...existing, ...created, ...scheduled])].toSorted(compareStrings),
    hasWrites: writes.some(({ kind, name }) => existing.includes(kind) && !rules.ignores(kind, name)),
    hasCreations: created.length + scheduled.length > 0,
  };
}

/** Describes the scheduled work that is not compared. */
export function* scheduleGaps(
  { events, checkpoints }: RunRecord,
  { changes }: ControllerTest,
): Iterable<SearchGap> {
  const known = checkpoints.flatMap(({ schedules = [] }) => schedules.map(({ series }) => series));
  for (const series of ticksOf(events).keys())
    if (!known.includes(series))
      yield minorGap(`series/${series}`, `${series} is not compared`, {
        cause: 'it is not created at even intervals',
      });
  const cron = /"(@(hourly|daily|weekly|monthly)|([\d*/,-]+ ){2}[\d*/,?-]+( [\w*/,?-]+){2,3})"/.exec(
    JSON.stringify(changes),
  );
  if (cron !== null && known.length === 0 && !events.some(({ kind }) => kind === 'CronJob'))
    yield minorGap('schedule', `no work of the schedule ${cron[0]} is compared`, {
      remedy: 'to test it, make it run every minute',
    });
}

/** `periodic` has the rules by which periodic work is left out of the states. */
export function* noticesOf(first: RunRecord, periodic: readonly string[]): Iterable<string> {
  const fields = periodic.filter((rule) => rule.includes(':'));
  const objects = periodic.filter((rule) => !fields.includes(rule));
  if (fields.length > 0)
    yield `not compared, because it changes periodically even without faults: ${fields.join(', ')}; check that this is intended`;
  if (objects.length > 0)
    yield `created periodically even without faults, so their creations are compared, but not their fields: ${objects.join(', ')}`;
  if (first.denials.length > 0) yield `RBAC denies events: the controller ${first.denials[0]}`;
  if (first.unschedulable.length > 0) yield `even without faults, no node can take ${first.unschedulable[0]}`;
  const stuck = first.checkpoints
    .flatMap(({ objects }) => objects)
    .find(({ fields }) => 'metadata.deletionTimestamp' in fields);
  if (stuck !== undefined) yield `even without faults, ${stuck.key} stays terminating`;
}

export function warningsOf({ reconcileErrors }: RunRecord): readonly SearchWarning[] {
  const warnings = new Map<string, SearchWarning>();
  for (const { change, message } of reconcileErrors) {
    const known = warnings.get(errorKeyOf(message)) ?? { type: 'keeps-failing', message, changes: [] };
    warnings.set(errorKeyOf(message), { ...known, changes: [...known.changes, change] });
  }
  return [...warnings.values()].slice(0, warningsMax);
}
