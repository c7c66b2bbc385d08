/**
 * Compares the objects that a controller creates on a schedule. Their names and their number depend on how long a run
 * lasts and on what the controller prunes, so only the rhythm of their creations is compared.
 *
 * A correct controller can be late, catch up, or leave out what was due while it was disturbed. But it is never ahead
 * of its schedule, completes a tick that it has recorded, and resumes.
 */

import { sum } from '../../../src/base/lists.ts';
import type { ObjectEvent } from './run-record.ts';
import type { Schedule } from './state/checkpoint.ts';
import type { Symptom } from './state/symptom.ts';

/** What has happened since the latest change of the user. */
interface Timeline {
  readonly events: readonly ObjectEvent[];
  /** The times at which a fault lasted or the controller was not working, in ascending order. */
  readonly disturbances: readonly number[];
  readonly nowMillis: number;
}

/** Writes that are closer than this belong to one tick. */
export const tickMillis = 3000;
const latencyMillis = 500;
/** As shares of the period: the jitter of a tick, the time to recover from a fault, and the wait for a tick. */
const periods = { jitter: 0.25, recovery: 0.75, overdue: 2.25 };

/** Returns the ticks of each series. A tick is a list of creations. */
export function ticksOf(events: readonly ObjectEvent[]): ReadonlyMap<string, readonly ObjectEvent[][]> {
  const all = new Map<string, ObjectEvent[][]>();
  for (const event of events) {
    if (event.series === undefined || !event.isByController) continue;
    const ticks = all.getOrInsert(event.series, []);
    const last = ticks.at(-1);
    if (last !== undefined && event.atMillis - last.at(-1)!.atMillis < tickMillis) last.push(event);
    else ticks.push([event]);
  }
  return all;
}

/** Returns the series of a fault-free change whose last three ticks are alike and evenly spaced. */
export function learnSchedules(events: readonly ObjectEvent[]): readonly Schedule[] {
  return [...ticksOf(events)].flatMap(([series, ticks]) => {
    const [a = [], b = [], c] = ticks.slice(-3);
    if (a.length !== c?.length || b.length !== c.length) return [];
    const periodMillis = Math.round(c[0]!.atMillis - b[0]!.atMillis);
    if (Math.abs(b[0]!.atMillis - a[0]!.atMillis - periodMillis) > periodMillis * periods.jitter) return [];
    const all = [...a, ...b].map((owner) => dependentsOf(owner, events));
    const stable = Object.entries(all[0]!).filter(
      ([kind, count]) => count > 0 && all.every((one) => one[kind] === count),
    );
    return { series, periodMillis, count: c.length, dependents: Object.fromEntries(stable) };
  });
}

/** Returns what a fault has done to a schedule, or undefined until the schedule has had time to resume. */
export function compareSchedule(schedule: Schedule, timeline: Timeline): readonly Symptom[] | undefined {
  const { series: object, periodMillis, count } = schedule;
  const { events, disturbances, nowMillis } = timeline;
  const calmSince = disturbances.at(-1);
  if (calmSince === undefined) return [];
  const creations = ticksOf(events).get(object)?.flat() ?? [];
  const punctual = creations.filter((one, i) => isPunctual(one, creations[i - 1], periodMillis, timeline));
  const hasResumed = punctual.some(
    ({ atMillis }) => atMillis > calmSince && atMillis < nowMillis - tickMillis,
  );
  const activeAt = Math.max(calmSince, events.findLast(({ field }) => field !== undefined)?.atMillis ?? 0);
  if (!hasResumed && nowMillis - activeAt < periodMillis * periods.overdue) return undefined;
  const usual = `without faults, it creates ${count} every ${Math.round(periodMillis / 1000)} s`;
  const symptom = (type: Symptom['type'], verb: string): readonly Symptom[] => [
    { type, object, message: `the controller ${verb} the scheduled ${object}; ${usual}` },
  ];
  if (creations.every(({ atMillis }) => atMillis < calmSince)) return symptom('missing', 'stopped creating');
  for (const [i, start] of punctual.entries()) {
    const endMillis = punctual[i + 1]?.atMillis ?? nowMillis;
    const faultMillis = disturbances.find((time) => time >= start.atMillis && time < endMillis);
    if (faultMillis === undefined) continue;
    const made = creations.filter(
      ({ atMillis }) => atMillis >= start.atMillis && atMillis < endMillis + tickMillis,
    );
    if (isAhead(made, schedule)) return symptom('leaked', 'duplicated');
    const dueCount = count * (1 + Math.round((endMillis - start.atMillis) / periodMillis));
    const isPartial = made.length % count !== 0;
    if (made.length < dueCount && (isPartial || hasLostTick(made, faultMillis, schedule, timeline)))
      return symptom('missing', 'skipped');
  }
  return creations.flatMap((owner) => compareDependents(owner, schedule, timeline));
}

/** Reports whether a creation starts a tick, and neither a fault nor a change can have delayed it. */
function isPunctual(
  { atMillis }: ObjectEvent,
  previous: ObjectEvent | undefined,
  periodMillis: number,
  { events, disturbances }: Timeline,
): boolean {
  // The first object may be a reaction to another writer, instead of to the time. Nodes only send heartbeats.
  const before =
    previous ??
    events.findLast((one) => !one.isByController && one.kind !== 'Node' && one.atMillis < atMillis);
  return (
    atMillis - (before?.atMillis ?? atMillis) > periodMillis / 2 &&
    !disturbances.some((time) => time < atMillis && time > atMillis - periodMillis * periods.recovery)
  );
}

/** `made` starts with a punctual creation. */
function isAhead(made: readonly ObjectEvent[], { periodMillis, count }: Schedule): boolean {
  const times = made.map(({ atMillis }) => atMillis - made[0]!.atMillis);
  const early = times.findIndex((time, i) => time < (Math.floor(i / count) - 0.5) * periodMillis);
  if (early < 0) return false;
  // A controller that polls once in a period can be late by as much, until a restart moves its rhythm. Its
  // objects then still have consecutive numbers.
  const [a = NaN, b = NaN, c = NaN] = [-count, 0, count].map((step) =>
    Number(/\d+$/.exec(made[early + step]?.name ?? '')?.[0]),
  );
  const hasMoved = Math.abs(times[early + count]! - times[early]! - periodMillis) < latencyMillis;
  return !(hasMoved && b > a && b - a === c - b);
}

/** Reports whether a short fault came between the write that records the next tick and its creation. */
function hasLostTick(
  made: readonly ObjectEvent[],
  faultMillis: number,
  { periodMillis, count }: Schedule,
  { events, disturbances }: Timeline,
): boolean {
  const start = made[0]!;
  const jitterMillis = periodMillis * periods.jitter;
  const dueMillis = start.atMillis + periodMillis;
  if (Math.abs(faultMillis - dueMillis) > jitterMillis) return false;
  if ((made[count]?.atMillis ?? Infinity) < dueMillis + periodMillis / 2) return false;
  if (disturbances.at(-1)! > dueMillis + periodMillis) return false;
  const writesBefore = (time: number, millis: number) =>
    events.filter((one) => one.isByController && one.atMillis <= time && one.atMillis > time - millis);
  const others = events.filter(({ series }) => series !== undefined && series !== start.series);
  return writesBefore(start.atMillis, tickMillis).some(({ verb, uid }) => {
    // The write may belong to the tick of another schedule.
    if (uid !== start.ownerUid && others.length > 0) return false;
    const again = writesBefore(faultMillis, periodMillis / 2).find(
      (one) => one.verb === verb && one.uid === uid,
    );
    // A heartbeat would also have occurred earlier.
    return again !== undefined && faultMillis - again.atMillis < latencyMillis;
  });
}

function compareDependents(
  owner: ObjectEvent,
  { series, periodMillis, dependents }: Schedule,
  { events, disturbances, nowMillis }: Timeline,
): readonly Symptom[] {
  const deletion = events.find(({ uid, verb }) => uid === owner.uid && verb === 'delete');
  const endMillis = deletion?.atMillis ?? nowMillis;
  if (endMillis - Math.max(owner.atMillis, disturbances.at(-1)!) < periodMillis * periods.recovery) return [];
  const counts = dependentsOf(owner, events);
  return Object.entries(dependents).flatMap(([kind, usual]) => {
    const count = counts[kind] ?? 0;
    if (count === usual) return [];
    const message = `the scheduled ${owner.kind} ${owner.name} has ${count} of ${kind}, but ${usual} without faults`;
    return { type: count > usual ? 'leaked' : 'missing', object: `${kind} of ${series}`, message };
  });
}

/** Counts by kind what the controller has created for an object, and what has not been deleted before that object. */
function dependentsOf(
  { uid }: ObjectEvent,
  events: readonly ObjectEvent[],
): Readonly<Record<string, number>> {
  const end = events.find((one) => one.uid === uid && one.verb === 'delete')?.revision ?? Infinity;
  const owned = events.filter(({ ownerUid, revision }) => ownerUid === uid && revision < end);
  const stepOf = ({ verb, isByController }: ObjectEvent): number =>
    verb === 'delete' ? -1 : Number(verb === 'create' && isByController);
  return Object.fromEntries(
    [...Map.groupBy(owned, ({ kind }) => kind)].map(([kind, all]) => [kind, sum(all.map(stepOf))]),
  );
}
