/**
 * Records the writes that were acknowledged, and which disks hold them. It decides from that alone what a cluster must
 * still have, and reads none of the records by which the store distinguishes its histories.
 */

import type { Store } from '../../../../src/mvcc/store.ts';
import { defineRules } from '../../../checks/rules/rule.ts';
import type { Run } from '../run.ts';

export const rules = defineRules('store-history', {
  'one-history':
    'Two clusters of one origin do not both acknowledge writes while their hosts can reach each other, and no member has entries of both.',
  'no-silent-loss':
    "A member that acknowledges a write has all earlier ones, unless the operator's flag has discarded them or no disk has a trace of them.",
  'removal-keeps-quorum':
    'Removals that are requested at the same time leave a majority of the voters running.',
  'successor-serves':
    'A restored, recovered or forced member has no other member, and some cluster accepts writes unless a disk was lost or the voters have changed.',
});

/** After a partition, this is enough for a pending query to time out and for the next one to arrive. */
export const reunionMillis = 12_000;

/** A cluster, from its creation by its initial members, a restore, a recovery or `--force-new-cluster`. */
export interface Generation {
  /** Completes "the cluster …". */
  readonly name: string;
  /** The keys that it must have: those that it started with, and those that it has acknowledged. */
  readonly keys: string[];
}

/** What a host's disk holds. A wipe replaces this object. */
export class DiskContents {
  /** Undefined until a leader has written to it. */
  generation: Generation | undefined;
  readonly applied = new Set<string>();
  /** The keys in the log, by index. */
  readonly logged = new Map<number, string>();
  /** The hosts of the members that it has listed. */
  peers: readonly string[] = [];
  /** Whether it knows that all its members have started. */
  isWitness = false;
  /** Whether its log has been damaged. It still has a trace of the keys, but may be unable to supply them. */
  isDamaged = false;

  holds(key: string): boolean {
    return this.applied.has(key) || this.logged.values().some((logged) => logged === key);
  }
}

/** One lifetime of a member, as a source of acknowledgements. */
export interface Writer {
  readonly host: string;
  readonly disk: DiskContents;
}

export class Ledger {
  /** The current disk of each host. */
  readonly disks = new Map<string, DiskContents>();
  readonly generations: Generation[] = [];
  /** When the last partition ended. Infinity during one. */
  healedAtMillis = -Infinity;
  lastAcknowledgedAtMillis = -Infinity;
  readonly #run: Run;
  readonly #revisions = new Map<string, number>();
  /** When each writer first acknowledged a write, and when the last write that it acknowledged was sent. */
  readonly #activity = new Map<
    Writer,
    { generation: Generation; firstMillis: number; lastSentMillis: number }
  >();

  constructor(run: Run) {
    this.#run = run;
  }

  create(name: string, keys: Iterable<string>): Generation {
    const generation = { name: `${name} at ${Math.round(this.#run.world.now)} ms`, keys: [...keys] };
    this.generations.push(generation);
    return generation;
  }

  /** Records that a member without a log has become a leader. `isAccepted` is set if a flag allows a loss. */
  found(host: string, disk: DiskContents, isAccepted: boolean): void {
    for (const earlier of isAccepted ? [] : this.generations) {
      const key = earlier.keys.find((each) => !disk.holds(each) && this.#hasTrace(earlier, each));
      const message = (): string =>
        `${host} has created a cluster without ${key} of the cluster ${earlier.name}`;
      this.#run.check(rules['no-silent-loss'], key === undefined, message);
    }
    disk.generation = this.create(`that ${host} created`, disk.applied);
  }

  /** Records that a leader of `generation` has written to the disk. */
  follow(host: string, disk: DiskContents, generation: Generation): void {
    const own = disk.generation;
    if (own === generation) return;
    const foreign = own?.keys.find((key) => disk.holds(key) && !generation.keys.includes(key));
    const message = (): string =>
      `${host} has ${foreign} of the cluster ${own!.name}, and follows the cluster ${generation.name}`;
    this.#run.check(rules['one-history'], foreign === undefined, message);
    disk.generation = generation;
  }

  /** Call this before a write is sent. The result records its acknowledgement. */
  begin(writer: Writer, key: string): (store: Store) => void {
    const run = this.#run;
    const sentMillis = run.world.now;
    const counts = new Map(this.generations.map((one) => [one, one.keys.length]));
    return (store) => {
      const generation = writer.disk.generation!;
      const all = store.range({ key: '\0', rangeEnd: '\0' });
      const revisions = new Map((all.ok ? all.value.kvs : []).map((kv) => [kv.key, kv.modRevision]));
      const lost = generation.keys
        .slice(0, counts.get(generation) ?? 0)
        .find((each) => !revisions.has(each) && this.#hasTrace(generation, each));
      const lostMessage = (): string =>
        `${writer.host} acknowledged ${key} without ${lost} of the cluster ${generation.name}`;
      run.check(rules['no-silent-loss'], lost === undefined, lostMessage);
      this.#revisions.set(key, revisions.get(key)!);
      const moved = revisions
        .keys()
        .find((each) => (this.#revisions.get(each) ?? revisions.get(each)) !== revisions.get(each));
      run.check(
        rules['one-history'],
        moved === undefined,
        () => `${writer.host} has ${moved} at another revision than was acknowledged`,
      );
      generation.keys.push(key);
      this.#checkRivals(writer, generation, sentMillis);
    };
  }

  #checkRivals(writer: Writer, generation: Generation, sentMillis: number): void {
    const run = this.#run;
    this.lastAcknowledgedAtMillis = run.world.now;
    const { firstMillis = run.world.now } = this.#activity.get(writer) ?? {};
    this.#activity.set(writer, { generation, firstMillis, lastSentMillis: sentMillis });
    const reachableMillis = this.healedAtMillis + reunionMillis;
    for (const [other, activity] of this.#activity) {
      if (activity.generation === generation) continue;
      const overlaps =
        sentMillis > Math.max(activity.firstMillis, reachableMillis) &&
        activity.lastSentMillis > Math.max(firstMillis, reachableMillis);
      const message = (): string =>
        `${writer.host} acknowledges writes for the cluster ${generation.name}, and ${other.host} for the cluster ${activity.generation.name}`;
      run.check(rules['one-history'], !overlaps, message);
    }
  }

  /** Whether some disk has evidence that a write is missing. */
  #hasTrace(generation: Generation, key: string): boolean {
    return this.disks
      .values()
      .some((disk) => disk.generation === generation && (disk.isWitness || disk.holds(key)));
  }
}
