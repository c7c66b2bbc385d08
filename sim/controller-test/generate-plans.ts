/** Derives the faults to try from the history of a fault-free run. It knows nothing about particular bugs. */

import { RandomStreams } from '../engine/core/random-streams.ts';
import type { DefaultChanges } from '../scenario/controller-run/controller-test.ts';
import { disruptions, requestFaults, type Fault } from '../scenario/controller-run/plan.ts';
import type { ObjectEvent, RunRecord } from '../scenario/controller-run/run-record.ts';
import { ticksOf } from '../scenario/controller-run/schedules.ts';
import { skipsChange } from './group-faults.ts';

export const strategies = ['crash', 'stale', 'hide', 'interrupt', 'random'] as const;
export type Strategy = (typeof strategies)[number];

interface Candidate {
  readonly fault: Fault;
  /** 0 for the faults that most often reveal a bug. */
  readonly rank: number;
  /** Faults of one group probably reach the same code of the controller. */
  readonly group: string;
}

/** Two writes that are closer than this probably belong to one reconcile. */
const reconcileMillis = 100;
/** A run that has reached the expected state proceeds after about this long. */
const tailMillis = 1000;
/** An event this long after the previous one has a cause of its own, such as a container that exits. */
const reactionMillis = 3000;

/** Returns the systematic faults. The likely ones come first, and each group gets a turn before any gets two. */
export function systematicFaults(first: RunRecord, defaults?: DefaultChanges): readonly Fault[] {
  const record = { ...first, events: withoutHeartbeats(first.events) };
  const changes = record.checkpoints.map(({ change }) => change);
  const turns = new Map<string, number>();
  const candidates = [
    ...staleCandidates(record, changes),
    ...hideCandidates(record, changes),
    ...predecessorCandidates(record),
    ...writeCandidates(record, changes),
  ];
  return (defaults === undefined ? candidates : [...adaptToDefaults(candidates, defaults, changes)])
    .toSorted((a, b) => a.rank - b.rank)
    .map(({ fault, rank, group }) => {
      const key = `${fault.fault} ${group}`;
      turns.set(key, (turns.get(key) ?? 0) + 1);
      return { fault, rank: rank + 1.5 * (turns.get(key)! - 1) };
    })
    .toSorted((a, b) => a.rank - b.rank)
    .map(({ fault }) => fault);
}

/**
 * Lets a deletion interrupt each change. No other fault mixes a guess with an earlier change, because a correct
 * controller may read a guessed field only once.
 */
function* adaptToDefaults(
  candidates: readonly Candidate[],
  { firstGuess, edits, deletions }: DefaultChanges,
  changes: readonly number[],
): Iterable<Candidate> {
  for (const candidate of candidates) {
    const { fault } = candidate;
    const { change } = fault;
    const last = fault.fault === 'stale' ? fault.restart : change + Number(skipsChange(fault));
    if (last === change || last < firstGuess) yield candidate;
    const by = deletions.find((one) => one > change && changes.includes(one));
    if (fault.fault !== 'interrupt' || by === undefined) continue;
    // The first deletion already interrupts the change before it, and the second creation only repeats the first.
    if (edits.includes(change) || (by < firstGuess && by > last))
      yield { ...candidate, fault: { ...fault, by }, group: `${change} by` };
  }
}

/**
 * Drops what follows the last effect of each change, such as a periodic update of a timestamp. Only the first run
 * waits long enough to have those events. Between two effects, only the first such update of an object is kept.
 */
function withoutHeartbeats(events: readonly ObjectEvent[]): readonly ObjectEvent[] {
  const ends = new Map<number, number>();
  const updated = new Set<string>();
  const ticks = events.filter(({ series }) => series !== undefined);
  const distinct = events.filter((event) => {
    const { change, verb, field, kind, namespace, name, atMillis } = event;
    const hasEffect =
      field !== undefined || leadsTo(event, ticks) || (verb !== 'update' && verb !== 'status');
    if (hasEffect || !ends.has(change)) {
      ends.set(change, atMillis + tailMillis);
      updated.clear();
      return true;
    }
    const key = `${verb} ${kind} ${namespace}/${name}`;
    const isFirst = !updated.has(key);
    updated.add(key);
    return isFirst;
  });
  return distinct.filter(({ change, atMillis }) => atMillis <= ends.get(change)!);
}

/** Reports whether an event is one of the scheduled `creations`, or directly precedes one. */
function leadsTo({ atMillis }: ObjectEvent, creations: readonly ObjectEvent[]): boolean {
  return creations.some((one) => one.atMillis >= atMillis && one.atMillis - atMillis < tailMillis);
}

function isSameObject(a: ObjectEvent, b: ObjectEvent): boolean {
  return a.kind === b.kind && a.name === b.name && a.namespace === b.namespace;
}

function typeOf(event: ObjectEvent | undefined): string {
  return `${event?.verb} ${event?.kind}`;
}

function* writeCandidates({ events }: RunRecord, changes: readonly number[]): Iterable<Candidate> {
  for (const change of changes) {
    const ofChange = events.filter((event) => event.change === change);
    const writes = ofChange.filter(({ isByController }) => isByController);
    // Nothing can follow a deletion before the object is gone, so all its interruptions are the same.
    const isDeletion = ofChange[0]?.verb === 'delete';
    // The first tick has no earlier one to be compared with.
    const ticks = [...ticksOf(ofChange).values()].flatMap((all) => all.slice(1).flat());
    for (const [i, write] of writes.entries()) {
      const next = writes[i + 1];
      const isMidway = next !== undefined && next.atMillis - write.atMillis < reconcileMillis;
      const group = `${typeOf(write)} ${typeOf(next)}`;
      // A creation that the status does not record yet is repeated after a crash.
      const isUnrecorded = isMidway && write.verb === 'create' && next.verb === 'status';
      const rank = leadsTo(write, ticks)
        ? -1
        : isUnrecorded
          ? -0.5
          : next === undefined
            ? 3
            : isMidway
              ? 0
              : 1;
      yield { fault: { fault: 'crash', change, after: write.point }, rank, group };
      if (change === changes.at(-1) || (next === undefined) !== isDeletion) continue;
      yield {
        fault: { fault: 'interrupt', change, after: write.point },
        rank: write.verb === 'status' ? 3 : 1,
        // The effect depends less on the write than on the two changes that meet.
        group: `${change}`,
      };
    }
  }
}

/** A stale view is most dangerous if it once led to a deletion, and the deleted object exists again. */
function* staleCandidates({ events, watched }: RunRecord, changes: readonly number[]): Iterable<Candidate> {
  const recreationOf = (deletion: ObjectEvent): number | undefined =>
    events.find(
      (one) => one.verb === 'create' && one.revision > deletion.revision && isSameObject(one, deletion),
    )?.change;
  for (const [i, change] of changes.entries()) {
    const [first, ...rest] = events.filter((event) => event.change === change);
    if (first === undefined) continue;
    const deletions = rest.filter(({ verb, isByController }) => verb === 'delete' && isByController);
    const risky = new Set(deletions.flatMap((deletion) => recreationOf(deletion) ?? []));
    for (const restart of new Set([...risky, changes[i + 1] ?? change, change])) {
      const fault = { fault: 'stale', change, restart } as const;
      const rank = risky.has(restart) ? 0 : restart === change ? 4 : 2;
      yield { fault, rank, group: `${change}` };
      if (restart !== change)
        yield { fault: { ...fault, only: first.kind }, rank: rank + 1, group: `${change} only` };
    }
    for (const event of rest) {
      if (event.verb !== 'delete' || !(event.isByController || watched.includes(event.kind))) continue;
      const restart = recreationOf(event);
      if (restart === undefined) continue;
      const point = event.isByController ? { before: event.point } : { event: event.point };
      yield {
        fault: { fault: 'stale', change, ...point, restart },
        rank: 0,
        group: `${change} ${event.kind}`,
      };
    }
  }
}

function* hideCandidates({ events, watched }: RunRecord, changes: readonly number[]): Iterable<Candidate> {
  for (const change of changes) {
    if (change !== changes.at(-1)) yield { fault: { fault: 'hide', change }, rank: 2, group: '' };
    const ofChange = events.filter((event) => event.change === change && watched.includes(event.kind));
    for (const [i, event] of ofChange.entries()) {
      const next = ofChange.slice(i + 1).find((one) => isSameObject(one, event));
      const fault = { fault: 'hide', change, event: event.point } as const;
      if (startsReaction(event, ofChange) || isCreatedWithOthers(event, ofChange)) {
        yield { fault, rank: 0, group: `first ${typeOf(event)}` };
        continue;
      }
      // A controller that does not see its own update may undo it with the next one.
      const isRewritten = [event, next].every((one) => one?.isByController && one.verb === 'update');
      const isIntermediate = next?.isByController === false || isRewritten;
      // A controller that does not see the object that it has created may create another.
      if (!isIntermediate && !(event.isByController && event.verb === 'create')) continue;
      const rank = event.verb === 'delete' ? Number(event.isByController) : event.verb === 'status' ? 3 : 2;
      yield { fault, rank, group: typeOf(event) };
    }
  }
}

/**
 * Reports whether an event ends a pause, and leads to a write of the controller. If it is hidden, the other informers
 * show its effects without their cause, such as a complete Job whose pod still runs.
 */
function startsReaction(event: ObjectEvent, events: readonly ObjectEvent[]): boolean {
  const near = events.filter(({ atMillis }) => Math.abs(atMillis - event.atMillis) < reactionMillis);
  return (
    event !== events[0] &&
    event === near[0] &&
    !event.isByController &&
    near.some(({ isByController }) => isByController)
  );
}

/** Reports whether the user creates this object just before one of another kind, whose informer can be faster. */
function isCreatedWithOthers(event: ObjectEvent, events: readonly ObjectEvent[]): boolean {
  return (
    event.isApplied === true &&
    events.some((one) => one.isApplied && one.revision > event.revision && one.kind !== event.kind)
  );
}

/** An informer that is behind shows a deleted object in place of the one that the next change needs. */
function* predecessorCandidates({ events, watched }: RunRecord): Iterable<Candidate> {
  const creations = events.filter(
    ({ verb, isByController, kind }) => verb === 'create' && isByController && watched.includes(kind),
  );
  const replaced = events.filter(
    (event) =>
      event.verb === 'delete' &&
      creations.some((one) => one.change === event.change + 1 && isSameObject(one, event)),
  );
  for (const [, [deletion]] of Map.groupBy(replaced, ({ change, kind }) => `${change} ${kind}`)) {
    const { change, kind } = deletion!;
    // The old object misleads most if it has a status.
    const rank = events.some((one) => one.kind === kind && one.verb === 'status') ? 1 : 3;
    yield { fault: { fault: 'hide', change, only: kind }, rank, group: `only ${kind}` };
  }
}

/** Returns up to four faults. As in the swarm, each seed enables only some types, and aims them at a change. */
export function randomFaults(
  { events: all, watched, checkpoints }: RunRecord,
  seed: number,
  hasHosts: boolean,
): readonly Fault[] {
  const events = withoutHeartbeats(all);
  const random = new RandomStreams(seed).stream('controller faults');
  const types = [
    ...requestFaults,
    ...requestFaults,
    'lag',
    'kill',
    'crash',
    ...(hasHosts ? disruptions : []),
  ] as const;
  const enabled = Array.from({ length: 1 + random.integer(3) }, () => random.pick(types));
  const focus = random.pick(checkpoints).change;
  return Array.from({ length: 1 + random.integer(4) }, (): readonly Fault[] => {
    const change = random.chance(0.6) ? focus : random.pick(checkpoints).change;
    const writes = events.filter((event) => event.change === change && event.isByController);
    const fault = random.pick(enabled);
    const at = random.integer(random.chance(0.6) ? 100 : 1500);
    switch (fault) {
      case 'crash':
        return writes.length === 0 ? [] : [{ fault, change, after: random.pick(writes).point }];
      case 'lag':
        return watched.length === 0
          ? []
          : [{ fault, change, kind: random.pick(watched), millis: 20 + random.integer(1000) }];
      case 'kill':
        return [{ fault, change, at }];
      case 'reject-write':
      case 'lose-response':
      case 'delay-write':
        return [
          {
            fault,
            change,
            nth: 1 + random.integer(Math.max(1, writes.length)),
            count: 1 + random.integer(2),
          },
        ];
      default:
        // A long outage outlasts the leader's lease.
        return [
          {
            fault,
            change,
            at,
            millis: random.chance(0.7) ? 20 + random.integer(2000) : 5000 + random.integer(12_000),
          },
        ];
    }
  }).flat();
}
