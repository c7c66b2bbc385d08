import type { ApiObject } from '../../src/api/types/meta.ts';
import type { ApiRequest } from './api-request.ts';

/** One stored version of an object. */
export interface Version<T extends ApiObject = ApiObject> {
  readonly object: T;
  /** Whether this change removed the object. */
  readonly isRemoval: boolean;
  readonly revision: number;
  readonly atMillis: number;
  readonly request: ApiRequest | undefined;
}

/** The retained versions of one object, oldest first. It is never empty. */
export type Track<T extends ApiObject = ApiObject> = readonly Version<T>[];

/** A revision that an informer's cache reached. */
export interface CachePosition {
  readonly revision: number;
  readonly atMillis: number;
  /** The list from which the cache has been following changes. */
  readonly list: { readonly revision: number; readonly atMillis: number };
}

/** The revisions above `after` and up to `until`, for which an informer received a list instead of events. */
interface RelistGap {
  readonly after: number;
  readonly until: number;
  readonly atMillis: number;
}

/** How long superseded versions and cache positions are retained, at least. */
export const retentionMillis = 600_000;

/**
 * The recent versions of all objects and the recent positions of all informers. Together they give the states
 * on which a controller can have based a decision.
 */
export class ObjectHistory {
  /** Set in the run of a component, which retains every version of all kinds except Events. */
  isComplete = false;
  readonly #byUid = new Map<string, Version[]>();
  /** Tracks by kind, and by the UID of every owner that they have had. */
  readonly #indexed = new Map<string, Set<Track>>();
  readonly #positions = new Map<string, CachePosition[]>();
  /** For each kind, the revision from which its history is complete. */
  readonly #completeFrom = new Map<string, number>();
  #prunedAtMillis = 0;

  track<T extends ApiObject>(uid: string): Track<T> | undefined {
    return this.#byUid.get(uid) as Track<T> | undefined;
  }

  /** Returns the tracks of the objects with this kind, in any API group. */
  ofKind(kind: string): Iterable<Track> {
    return this.#indexed.get(kind) ?? [];
  }

  /** Returns the objects with this kind as they were at `revision`, which must be retained. */
  versionsAt<T extends ApiObject>(kind: string, revision: number): readonly Version<T>[] {
    return [...this.ofKind(kind)]
      .map((track) => track.findLast((one) => one.revision <= revision))
      .filter((version): version is Version<T> => version?.isRemoval === false);
  }

  /** Returns the tracks of the objects that name this owner in any version. */
  ownedBy(uid: string): Iterable<Track> {
    return this.#indexed.get(`owner ${uid}`) ?? [];
  }

  /** Returns the positions of a cache, as `cache-moved` names it, oldest first. */
  positionsOf(cache: string): readonly CachePosition[] {
    return this.#positions.get(cache) ?? [];
  }

  /** Returns the lowest revision that a cache had during a period, or undefined if it had not been filled. */
  oldestPosition(cache: string, fromMillis: number, untilMillis: number): number | undefined {
    const positions = this.positionsOf(cache);
    let oldest: number | undefined;
    for (let i = positions.length - 1; i >= 0; i--) {
      const { revision, atMillis } = positions[i]!;
      if (atMillis <= untilMillis) oldest = Math.min(oldest ?? revision, revision);
      if (atMillis < fromMillis) break;
    }
    return oldest;
  }

  /** Returns the gaps in a cache, oldest first. `cache` is its name, with or without the host. */
  relistGapsOf(cache: string): readonly RelistGap[] {
    const suffix = ` ${cache}`;
    return [...this.#positions]
      .filter(([name]) => name === cache || name.endsWith(suffix))
      .flatMap(([, positions]) =>
        positions.flatMap(({ list, revision: until, atMillis }, i) => {
          const before = positions[i - 1];
          return before === undefined || before.list === list
            ? []
            : [{ after: before.revision, until, atMillis }];
        }),
      )
      .toSorted((a, b) => a.atMillis - b.atMillis);
  }

  /** Reports whether the state of a kind at `revision` is still known. */
  isRetained(kind: string, revision: number): boolean {
    return revision >= (this.#completeFrom.get(kind) ?? 0);
  }

  addVersion(version: Version): void {
    if (!this.isComplete && version.atMillis >= this.#prunedAtMillis + retentionMillis)
      this.#prune(version.atMillis);
    const { kind = '', metadata } = version.object;
    let track = this.#byUid.get(metadata.uid);
    if (track === undefined) {
      this.#byUid.set(metadata.uid, (track = []));
      this.#index(kind, track);
    }
    track.push(version);
    for (const { uid } of metadata.ownerReferences ?? []) this.#index(`owner ${uid}`, track);
  }

  addPosition(cache: string, revision: number, relisted: boolean, atMillis: number): void {
    const positions = this.#positions.getOrInsert(cache, []);
    const list = (relisted ? undefined : positions.at(-1)?.list) ?? { revision, atMillis };
    positions.push({ revision, atMillis, list });
  }

  #index(key: string, track: Track): void {
    this.#indexed.getOrInsertComputed(key, () => new Set()).add(track);
  }

  /** Drops what was superseded before the previous call. */
  #prune(nowMillis: number): void {
    const isOld = ({ atMillis }: { readonly atMillis: number }): boolean => atMillis < this.#prunedAtMillis;
    for (const [uid, track] of this.#byUid) {
      const index = track.findLastIndex(isOld);
      const base = track[index];
      if (base === undefined || (index === 0 && !base.isRemoval)) continue;
      const { kind = '' } = base.object;
      this.#completeFrom.set(kind, Math.max(base.revision, this.#completeFrom.get(kind) ?? 0));
      track.splice(0, base.isRemoval ? Infinity : index);
      if (track.length === 0) this.#byUid.delete(uid);
    }
    for (const [key, tracks] of this.#indexed) {
      for (const track of tracks) if (track.length === 0) tracks.delete(track);
      if (tracks.size === 0) this.#indexed.delete(key);
    }
    for (const positions of this.#positions.values())
      positions.splice(0, Math.max(0, positions.findLastIndex(isOld)));
    this.#prunedAtMillis = nowMillis;
  }
}
