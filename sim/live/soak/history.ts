import { assert, must } from '../../../src/base/assert.ts';

/**
 * The checker of a soak run. It validates the responses that clients received against the store's event
 * history.
 *
 * No search is needed, because the store numbers its changes: the events give their order, and every response
 * names its revision. It is pure, with no clock and no I/O. The caller supplies the times.
 *
 * Invariants
 *   J1  An acknowledged write appears in the history exactly once, in full, at the revision of its response.
 *   J2  A write with an unknown outcome appears at most once, in full. A rejected write does not appear.
 *   J3  Every event was caused by a write, or by the end of a lease that was allowed to end.
 *   J4  A response is correct at its revision: the value read, the result of a comparison, the keys deleted.
 *   J5  A response's revision is not below any that was known when the call started, and a write's is above
 *       them.
 *   J6  A lease lives for as long as it was granted, and its keys are deleted with it in one revision.
 *   J7  The history never changes once it has been observed.
 */

/** A change of one key that a client requests. Values are unique, so they identify the writer. */
export type Effect =
  | { readonly type: 'put'; readonly key: string; readonly value: string; readonly lease: bigint }
  | { readonly type: 'delete'; readonly key: string };

/** A client's request. */
export interface Call {
  /** Applied if `compare` holds. Empty for a read. */
  readonly effects: readonly Effect[];
  /** The key's last change must be at this revision, or the key must not exist if it is 0. */
  readonly compare?: { readonly key: string; readonly modRevision: number };
}

export type Outcome =
  /** `succeeded` means that the effects were applied. For a single delete, it means that the key existed. */
  | { readonly type: 'written'; readonly revision: number; readonly succeeded: boolean }
  | { readonly type: 'read'; readonly revision: number; readonly key: string; readonly value?: string }
  | { readonly type: 'refused' }
  | { readonly type: 'unknown' };

/** A change as the store reports it. */
export interface Change {
  readonly type: 'put' | 'delete';
  readonly key: string;
  readonly value: string;
  readonly lease: bigint;
  readonly modRevision: number;
  readonly createRevision: number;
  readonly version: number;
}

/** A violated guarantee. The message names the response or the event. */
export class Violation extends Error {
  override readonly name = 'Violation';
}

interface StartedCall {
  readonly call: Call;
  /** The highest revision that any client had seen when the call started. */
  readonly floor: number;
  outcome?: Outcome;
  /** The revision at which the history contains it. */
  foundAt?: number;
}

interface Lease {
  /** The end of the granted TTL, in milliseconds on the caller's clock. */
  grantedUntil: number;
  revoking: boolean;
  revoked: boolean;
}

/** The number of revisions retained for comparison with what members and watches report later. */
const rememberedRevisionsMax = 20_000;

export class History {
  /** All keys as of the revision `checked`. */
  readonly state = new Map<string, Change>();
  readonly #byRevision = new Map<number, string>();
  readonly #byValue = new Map<string, StartedCall>();
  /** Single deletes with an unknown outcome, by key, in the order in which they started. */
  readonly #unknownDeletes = new Map<string, StartedCall[]>();
  readonly #leases = new Map<bigint, Lease>();
  #open: StartedCall[] = [];
  #known = 1;
  #checked = 1;
  acknowledged = 0;
  unknown = 0;
  /** The number of calls with an unknown outcome that turned out to have been applied. */
  unknownDone = 0;
  refused = 0;
  leasesEnded = 0;

  /** The revision up to which the history has been checked. A new store is at 1. */
  get checked(): number {
    return this.#checked;
  }

  /** Records that a client has seen this revision. */
  observe(revision: number): void {
    if (revision > this.#known) this.#known = revision;
  }

  begin(call: Call): (outcome: Outcome) => void {
    const started: StartedCall = { call, floor: this.#known };
    for (const effect of call.effects) {
      if (effect.type !== 'put') continue;
      assert(!this.#byValue.has(effect.value), () => `${effect.value} is written twice`);
      this.#byValue.set(effect.value, started);
    }
    return (outcome) => {
      started.outcome = outcome;
      if ('revision' in outcome) this.observe(outcome.revision);
      if (outcome.type === 'unknown') this.unknown++;
      else if (outcome.type === 'refused') this.refused++;
      else this.acknowledged++;
      if ('revision' in outcome) this.#open.push(started);
      else if (outcome.type === 'unknown') this.#recordUnknown(started);
    };
  }

  #recordUnknown(started: StartedCall): void {
    const { effects } = started.call;
    const [only] = effects;
    if (effects.length !== 1 || only?.type !== 'delete') return;
    const unknownDeletes = this.#unknownDeletes.get(only.key) ?? [];
    unknownDeletes.push(started);
    this.#unknownDeletes.set(only.key, unknownDeletes);
  }

  // ── Leases ──────────────────────────────────────────────────────────────────────────────────────

  /** Records a grant or a renewal. `untilMillis` is the start of that call plus the TTL. */
  granted(lease: bigint, untilMillis: number): void {
    const known = this.#leases.get(lease);
    if (known === undefined) {
      this.#leases.set(lease, { grantedUntil: untilMillis, revoking: false, revoked: false });
    } else known.grantedUntil = Math.max(known.grantedUntil, untilMillis);
  }

  revoking(lease: bigint): void {
    must(this.#leases.get(lease)).revoking = true;
  }

  revoked(lease: bigint): void {
    must(this.#leases.get(lease)).revoked = true;
  }

  /**
   * Records that a call which ended at `nowMillis` did not find the lease. Throws Violation if it expired
   * early.
   */
  leaseMissing(lease: bigint, nowMillis: number): void {
    const { revoking, grantedUntil } = must(this.#leases.get(lease));
    if (!revoking && nowMillis < grantedUntil) {
      throw new Violation(
        `lease ${lease.toString(16)} was not found ${Math.round(grantedUntil - nowMillis)} ms before its expiry`,
      );
    }
  }

  /** Records that a call used the lease. Throws Violation if its revocation was already acknowledged. */
  leaseAlive(lease: bigint): void {
    if (must(this.#leases.get(lease)).revoked) {
      throw new Violation(`lease ${lease.toString(16)} still exists after its revocation was acknowledged`);
    }
  }

  // ── Checking ────────────────────────────────────────────────────────────────────────────────────

  /**
   * Checks the history up to `revision`, given all changes after `checked` in order. No call may be in
   * flight. `seenMillis` returns when a revision was first observed.
   *
   * @throws Violation
   */
  extend(changes: readonly Change[], revision: number, seenMillis: (revision: number) => number): void {
    const responses = groupByRevision(this.#open);
    this.#open = [];
    let at = 0;
    for (const [responseRevision, [call]] of responses) {
      if (responseRevision < this.#checked) {
        throw new Violation(
          `response at revision ${responseRevision} after revision ${this.#checked} was known: ${describe(must(call))}`,
        );
      }
    }
    // Responses at the revision that is already checked are reads and writes that changed nothing.
    this.#checkResponsesAt(this.#checked, responses, undefined);
    while (this.#checked < revision) {
      const next = this.#checked + 1;
      const begin = at;
      while (changes[at]?.modRevision === next) at++;
      const together = changes.slice(begin, at);
      if (together.length === 0) throw new Violation(`revision ${next} has no events: it is lost`);
      const writer = this.#writer(next, together, responses.get(next) ?? [], seenMillis);
      this.#apply(next, together);
      this.#checked = next;
      this.#checkResponsesAt(next, responses, writer);
    }
    if (at < changes.length) {
      throw new Violation(`revision ${changes[at]!.modRevision} comes after ${this.#checked}`);
    }
    for (const [responseRevision, [call]] of responses) {
      throw new Violation(
        `acknowledged at revision ${responseRevision}, and the store is at ${revision}: ${describe(call!)}`,
      );
    }
    for (const [key, { lease }] of this.state) {
      if (lease !== 0n && this.#leases.get(lease)?.revoked === true) {
        throw new Violation(`${key} outlives its lease ${lease.toString(16)}, which was revoked`);
      }
    }
  }

  /**
   * Checks that another source reports the same changes for revisions that are already checked. Throws
   * Violation.
   */
  compare(source: string, changes: readonly Change[], after: number): void {
    let at = 0;
    for (let revision = after + 1; revision <= this.#checked; revision++) {
      const begin = at;
      while (changes[at]?.modRevision === revision) at++;
      const reported = fingerprint(changes.slice(begin, at));
      const expected = must(this.#byRevision.get(revision), `revision ${revision} is no longer retained`);
      if (reported !== expected) {
        throw new Violation(
          `${source} reports revision ${revision} as "${reported}", but it was "${expected}"`,
        );
      }
    }
    const extra = changes[at];
    if (extra !== undefined) {
      throw new Violation(`${source} reports revision ${extra.modRevision} twice, out of order or too early`);
    }
  }

  /** Revisions above this one can still be compared. */
  get rememberedAfter(): number {
    return Math.max(1, this.#checked - rememberedRevisionsMax);
  }

  /** Checks a member's keys against the state that the history produces. Throws Violation. */
  compareState(source: string, held: readonly Change[]): void {
    const reported = fingerprint(held.toSorted((a, b) => (a.key < b.key ? -1 : 1)));
    const expected = fingerprint([...this.state.values()].toSorted((a, b) => (a.key < b.key ? -1 : 1)));
    if (reported !== expected) {
      throw new Violation(
        `${source} has at revision ${this.#checked}\n  ${reported}\nbut the history gives\n  ${expected}`,
      );
    }
  }

  /** Returns the call that made a revision's changes, or undefined if a lease ended. */
  #writer(
    revision: number,
    changes: readonly Change[],
    responses: readonly StartedCall[],
    seenMillis: (revision: number) => number,
  ): StartedCall | undefined {
    const put = changes.find(({ type }) => type === 'put');
    const claims = responses.filter((response) => changed(response));
    if (claims.length > 1) {
      throw new Violation(
        `two writes were acknowledged at revision ${revision}: ${claims.map(describe).join('; ')}`,
      );
    }
    let writer = claims[0] ?? (put && this.#byValue.get(put.value));
    if (put !== undefined && writer === undefined) {
      throw new Violation(`no client wrote ${fingerprint([put])}`);
    }
    if (writer === undefined) {
      if (this.#endsLease(revision, changes, seenMillis)) return undefined;
      const [only] = changes;
      const unknownDeletes = this.#unknownDeletes.get(only!.key) ?? [];
      writer = unknownDeletes.shift();
      if (changes.length > 1 || writer === undefined) {
        throw new Violation(
          `no client requested the deletion at revision ${revision}: ${fingerprint(changes)}`,
        );
      }
    }
    this.#found(writer, revision);
    const expected = writer.call.effects.filter(
      (effect) => effect.type === 'put' || this.state.has(effect.key),
    );
    const requested = expected.map(effectText).toSorted().join(', ');
    const reported = changes.map(effectText).toSorted().join(', ');
    if (requested !== reported) {
      throw new Violation(`revision ${revision} is "${reported}", but the request was "${requested}"`);
    }
    this.#checkCompare(writer, revision, true);
    return writer;
  }

  #found(writer: StartedCall, revision: number): void {
    const { outcome, foundAt, floor } = writer;
    if (foundAt !== undefined) {
      throw new Violation(`applied twice, at revisions ${foundAt} and ${revision}: ${describe(writer)}`);
    }
    writer.foundAt = revision;
    if (outcome?.type === 'unknown') this.unknownDone++;
    else if (outcome?.type !== 'written' || outcome.revision !== revision || !outcome.succeeded) {
      throw new Violation(
        `applied at revision ${revision}, which contradicts the response: ${describe(writer)}`,
      );
    }
    if (revision <= floor) {
      throw new Violation(
        `applied at revision ${revision}, but started after ${floor} was known: ${describe(writer)}`,
      );
    }
  }

  #endsLease(
    revision: number,
    changes: readonly Change[],
    seenMillis: (revision: number) => number,
  ): boolean {
    const id = this.state.get(changes[0]!.key)?.lease ?? 0n;
    const lease = this.#leases.get(id);
    if (lease === undefined) return false;
    const attached = [...this.state.values()].filter((held) => held.lease === id).map(({ key }) => key);
    const ended = changes.map(({ key }) => key);
    if (attached.toSorted().join() !== ended.toSorted().join()) {
      throw new Violation(
        `lease ${id.toString(16)} has the keys ${attached.join()}, but revision ${revision} deletes ${ended.join()}`,
      );
    }
    const early = lease.grantedUntil - seenMillis(revision);
    if (!lease.revoking && early > 0) {
      throw new Violation(`lease ${id.toString(16)} expired ${Math.round(early)} ms early`);
    }
    this.leasesEnded++;
    return true;
  }

  #apply(revision: number, changes: readonly Change[]): void {
    for (const change of changes) {
      const before = this.state.get(change.key);
      if (change.type === 'delete') {
        if (before === undefined) {
          throw new Violation(`revision ${revision} deletes ${change.key}, which does not exist`);
        }
        this.state.delete(change.key);
        continue;
      }
      const version = (before?.version ?? 0) + 1;
      const created = before?.createRevision ?? revision;
      if (change.version !== version || change.createRevision !== created) {
        throw new Violation(`${fingerprint([change])} should have version ${version}, created at ${created}`);
      }
      this.state.set(change.key, change);
    }
    this.#byRevision.set(revision, fingerprint(changes));
    this.#byRevision.delete(revision - rememberedRevisionsMax);
  }

  /** Checks the responses at a revision against the state after it. */
  #checkResponsesAt(
    revision: number,
    responses: Map<number, StartedCall[]>,
    writer: StartedCall | undefined,
  ): void {
    for (const response of responses.get(revision) ?? []) {
      if (response === writer) continue;
      const { outcome, floor } = response;
      if (revision < floor) {
        throw new Violation(
          `response at revision ${revision}, but started after ${floor} was known: ${describe(response)}`,
        );
      }
      if (changed(response))
        throw new Violation(`acknowledged but not applied at revision ${revision}: ${describe(response)}`);
      if (outcome?.type === 'read') {
        const held = this.state.get(outcome.key)?.value;
        if (held !== outcome.value) {
          throw new Violation(
            `at revision ${revision} ${outcome.key} is ${held ?? 'absent'}: ${describe(response)}`,
          );
        }
      } else if (response.call.compare === undefined) {
        const there = response.call.effects.find(({ key }) => this.state.has(key));
        if (there !== undefined) {
          throw new Violation(`at revision ${revision} ${there.key} exists: ${describe(response)}`);
        }
      } else this.#checkCompare(response, revision, false);
    }
    responses.delete(revision);
  }

  #checkCompare({ call }: StartedCall, revision: number, succeeded: boolean): void {
    if (call.compare === undefined) return;
    const { key, modRevision } = call.compare;
    const held = this.state.get(key)?.modRevision ?? 0;
    if ((held === modRevision) !== succeeded) {
      throw new Violation(
        `the comparison of ${key} with ${modRevision} ${succeeded ? 'succeeded' : 'failed'} at revision ${revision}, ` +
          `where it was last changed at ${held}`,
      );
    }
  }
}

/** Reports whether the response says that the call changed something. */
function changed({ outcome }: StartedCall): boolean {
  return outcome?.type === 'written' && outcome.succeeded;
}

function groupByRevision(calls: readonly StartedCall[]): Map<number, StartedCall[]> {
  const groups = new Map<number, StartedCall[]>();
  for (const call of calls) {
    const { outcome } = call;
    assert(outcome !== undefined && 'revision' in outcome, 'a call with a response must have a revision');
    const group = groups.get(outcome.revision);
    if (group === undefined) groups.set(outcome.revision, [call]);
    else group.push(call);
  }
  return groups;
}

function effectText(effect: Effect): string {
  if (effect.type === 'delete') return `delete ${effect.key}`;
  const lease = effect.lease === 0n ? '' : ` lease ${effect.lease.toString(16)}`;
  return `put ${effect.key} ${effect.value}${lease}`;
}

function fingerprint(changes: readonly Change[]): string {
  return changes
    .map((change) =>
      change.type === 'delete'
        ? effectText(change)
        : `${effectText(change)} (created ${change.createRevision}, changed ${change.modRevision}, version ${change.version})`,
    )
    .join(', ');
}

function describe({ call, outcome, floor }: StartedCall): string {
  const effects = call.effects.map(effectText).join(', ') || 'a read';
  const compare = call.compare === undefined ? '' : ` if ${call.compare.key} @${call.compare.modRevision}`;
  const response =
    outcome === undefined
      ? 'none'
      : JSON.stringify(outcome, (_, value) => (typeof value === 'bigint' ? value.toString(16) : value));
  return `${effects}${compare}, started at ${floor}, response ${response}`;
}
