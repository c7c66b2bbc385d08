import type { ApiObject } from '../../src/api/types/meta.ts';
import type { Checker, FactType, Observation, Violation } from '../cluster/observations.ts';

const windowMillis = 5000;
/** Changes allowed per window: a base amount per group, plus an amount for each existing object in it. */
const changesPerGroupMax = 50;
const changesPerObjectMax = 10;
/** Kinds that change continuously because of heartbeats and status reports. */
const heartbeatKinds: ReadonlySet<string> = new Set(['Lease', 'Node']);

interface Group {
  /** Times of the changes in the window, oldest first. */
  readonly times: number[];
  readonly alive: Set<string>;
}

/**
 * Checks that controllers settle: the objects of one kind and owner must not change more often than
 * convergence can explain. Final-state checks cannot detect a controller that keeps undoing its own work.
 */
export class NoHotLoop implements Checker {
  readonly name = 'no-hot-loop';
  readonly factTypes: readonly FactType[] = ['object-changed'];
  readonly #groups = new Map<string, Group>();
  /** For each owner UID, the times in the window at which its dependents changed. */
  readonly #dependentChanges = new Map<string, number[]>();

  observe(observation: Observation): Violation | undefined {
    if (observation.type !== 'object-changed' || heartbeatKinds.has(observation.object.kind))
      return undefined;
    const group = this.#groupOf(observation.object);
    const { uid, name, ownerReferences = [] } = observation.object.metadata;
    if (observation.change === 'DELETED') group.alive.delete(uid);
    else group.alive.add(uid);
    group.times.push(observation.atMillis);
    const isExpired = (atMillis: number): boolean => atMillis < observation.atMillis - windowMillis;
    while (isExpired(group.times[0]!)) group.times.shift();
    for (const { uid: owner } of ownerReferences)
      this.#countDependentChange(owner, observation.atMillis, isExpired);
    // An owner reports on its dependents, so each of their changes explains one change of the owner.
    const explained = (this.#dependentChanges.get(uid) ?? []).filter(
      (atMillis) => !isExpired(atMillis),
    ).length;
    const max = changesPerGroupMax + changesPerObjectMax * group.alive.size + explained;
    if (group.times.length <= max) return undefined;
    const [owner] = ownerReferences;
    const message =
      `${group.times.length} changes in ${windowMillis} ms to the ${observation.object.kind} objects of ` +
      `${owner === undefined ? name : `${owner.kind} ${owner.name}`}, of which ${group.alive.size} exist`;
    return { checker: this.name, atMillis: observation.atMillis, message };
  }

  #countDependentChange(owner: string, atMillis: number, isExpired: (atMillis: number) => boolean): void {
    const times = this.#dependentChanges.get(owner) ?? [];
    this.#dependentChanges.set(owner, times);
    times.push(atMillis);
    while (isExpired(times[0]!)) times.shift();
  }

  finish(): undefined {
    return undefined;
  }

  #groupOf({ kind, metadata }: ApiObject): Group {
    const key = `${kind} ${metadata.ownerReferences?.[0]?.uid ?? metadata.uid}`;
    let group = this.#groups.get(key);
    if (group === undefined) {
      group = { times: [], alive: new Set() };
      this.#groups.set(key, group);
    }
    return group;
  }
}
