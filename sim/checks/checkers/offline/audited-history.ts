import { decodeUtf8 } from '../../../../src/base/bytes.ts';
import { noLease, type Event, type LeaseId } from '../../../../src/mvcc/types.ts';
import {
  acknowledgedWrites,
  KvHistory,
  revisionOf,
  valuesOf,
  type KvCall,
  type KvWrite,
} from '../../../cluster/kv-history.ts';
import type { Observation, Violation } from '../../../cluster/observations.ts';
import { effectOf } from '../kv-model.ts';
import { KvReplay } from '../kv-replay.ts';
import { Linearizable } from '../linearizable.ts';
import { differenceOfWrites } from '../revision-order.ts';
import { describeEvent } from '../store-history.ts';

/**
 * `linearizable` for real processes. Their history comes from the store's own watches, and its log is not
 * observable, so this also validates that history, for the keys that clients write:
 * - A put increases its key's version by one, and keeps its create revision.
 * - A revision that no response claims is the whole effect of a call with an unknown outcome, or deletes all
 *   keys of one lease. No such call takes effect twice.
 */
export class AuditedHistory extends Linearizable {
  readonly #history = new KvHistory();
  readonly #revisions: { readonly revision: number; readonly events: readonly Event[] }[] = [];

  override observe(observation: Observation): undefined {
    super.observe(observation);
    if (observation.type === 'revision-applied') this.#revisions.push(observation);
    else if (observation.type === 'client-call')
      this.#history.call(observation.client, observation.operation, observation.atMillis);
    else if (observation.type === 'client-return')
      this.#history.return(observation.client, observation.outcome);
  }

  override finish(atMillis: number): Violation | undefined {
    const violation = super.finish(atMillis);
    const message = violation === undefined ? this.#audit() : undefined;
    return message === undefined ? violation : { checker: this.name, atMillis, message };
  }

  #audit(): string | undefined {
    const { calls } = this.#history;
    const keys = new Set(calls.flatMap(({ operation }) => valuesOf(operation).map(({ key }) => key)));
    const claimed = new Set(calls.filter((call) => acknowledgedWrites(call).length > 0).map(revisionOf));
    const unknown = new Set(calls.filter(({ outcome }) => outcome.type === 'unknown'));
    const state = new KvReplay();
    const leases = new Map<string, LeaseId>();
    for (const { revision, events: all } of this.#revisions) {
      const events = all.filter(({ kv }) => keys.has(kv.key));
      const problem = events.map(checkVersion).find(Boolean);
      if (problem !== undefined) return problem;
      const writes = events.map(({ type, kv }) => ({
        key: kv.key,
        value: type === 'put' ? decodeUtf8(kv.value) : undefined,
      }));
      for (const { kv } of events) leases.set(kv.key, kv.lease);
      const isExplained =
        events.length === 0 ||
        claimed.has(revision) ||
        endsLease(events, leases) ||
        takeWriter(unknown, state, writes);
      if (!isExplained)
        return `neither a call nor the end of a lease explains ${events.map(describeEvent).join(' and ')}: it was rejected, never requested, applied in part or applied twice`;
      state.apply(writes, revision);
    }
    return undefined;
  }
}

function checkVersion(event: Event): string | undefined {
  const { type, kv, prevKv } = event;
  const version = (prevKv?.version ?? 0) + 1;
  const created = prevKv?.createRevision ?? kv.modRevision;
  if (type === 'delete' || (kv.version === version && kv.createRevision === created)) return undefined;
  return `${describeEvent(event)} has version ${kv.version} and create revision ${kv.createRevision}, instead of ${version} and ${created}`;
}

/** `leases` has the lease of each key after the events. */
function endsLease(events: readonly Event[], leases: ReadonlyMap<string, LeaseId>): boolean {
  const lease = events[0]?.prevKv?.lease ?? noLease;
  return (
    lease !== noLease &&
    events.every(({ type, prevKv }) => type === 'delete' && prevKv?.lease === lease) &&
    ![...leases.values()].includes(lease)
  );
}

/** Reports whether one of the calls makes exactly these writes in `state`, and removes it. */
function takeWriter(calls: Set<KvCall>, state: KvReplay, writes: readonly KvWrite[]): boolean {
  const writers = [...calls].filter(
    ({ operation }) => differenceOfWrites(effectOf(state, operation).writes, writes) === undefined,
  );
  // Values are unique, but deletions do not identify their call, so only plain ones are interchangeable.
  const isIdentified =
    writes.some(({ value }) => value !== undefined) ||
    writers.every(({ operation }) => operation.type === 'delete');
  if (isIdentified && writers[0] !== undefined) calls.delete(writers[0]);
  return writers.length > 0;
}
