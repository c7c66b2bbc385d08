import { parseTime } from '../../../../src/api/formats/time.ts';
import { readyCondition } from '../../../../src/api/pods/state.ts';
import type { ApiObject } from '../../../../src/api/types/meta.ts';
import type { Pod } from '../../../../src/api/types/pod.ts';
import type { ResourceRef } from '../../../../src/client/api-client.ts';
import { clockToleranceMillis } from '../../../../src/platform/clock.ts';
import { cacheNameOf, controllerUser, type ApiRequest } from '../../../cluster/api-request.ts';
import { isKind, tracksOfKind } from '../../../cluster/cluster-state.ts';
import type { CachePosition, ObjectHistory, Track, Version } from '../../../cluster/object-history.ts';
import { controllerUidOf } from './objects.ts';

/** A kind and the name of its informer's resource. */
type CachedKind = Pick<ResourceRef<ApiObject>, 'kind' | 'resource'>;

/** The revisions of a cache during a reconcile, and when the author last received a response for its resource. */
type Bounds = Readonly<Record<'oldest' | 'newest' | 'respondedAtMillis', number>>;

/** Kubernetes' controllers stop waiting to observe their own writes after 5 minutes. A clock may run twice as fast. */
const expectationMillis = 150_000;
/** Allows for the drift and the rounding of a clock that has no faults. */
const clockSlackMillis = 20;

/**
 * The states that the author of a request can have seen when it decided. For each kind, these are the states
 * from its informer's position at the start of the reconcile until the request was sent. A write is legitimate
 * if any of them justifies it.
 */
export class AuthorView {
  /** Set once a result has depended on history that is no longer retained. */
  isIncomplete = false;
  /** Set once a result has included every past state of a kind, because a guest has not listed or watched it. */
  isUnbounded = false;
  readonly #history: ObjectHistory;
  readonly #request: ApiRequest;
  #bounds: Map<string, Bounds | undefined> | undefined;

  constructor(history: ObjectHistory, request: ApiRequest) {
    this.#history = history;
    this.#request = request;
  }

  /** Returns the oldest revision at which the author can have seen a kind. */
  oldestRevision({ kind, resource }: CachedKind): number {
    const { decidedAfterMillis, sentAtMillis } = this.#request;
    const cache = cacheNameOf(this.#request, resource);
    const oldest =
      this.#boundsOf(resource)?.oldest ??
      this.#history.oldestPosition(cache, decidedAfterMillis, sentAtMillis) ??
      0;
    if (oldest === 0 && this.#request.guest !== undefined) this.isUnbounded = true;
    if (!this.#history.isRetained(kind, oldest)) this.isIncomplete = true;
    return oldest;
  }

  /** Returns the versions of an object that the author can have seen, newest first. */
  versions<T extends ApiObject>(ref: ResourceRef<T>, uid: string | undefined): readonly T[] {
    if (uid === undefined) return [];
    const track = this.#history.track<T>(uid);
    if (track === undefined) this.oldestRevision(ref);
    if (track === undefined || !isKind(track[0]!.object, ref)) return [];
    return this.versionsOf(ref, track).filter((version) => version !== undefined);
  }

  mayBeAbsent(kind: CachedKind, uid: string): boolean {
    const track = this.#history.track(uid);
    return track === undefined || this.versionsOf(kind, track).includes(undefined);
  }

  /** Like `versions`, but includes undefined if the author can have seen no such object. */
  versionsOf<T extends ApiObject>(kind: CachedKind, track: Track<T>): readonly (T | undefined)[] {
    const oldest = this.oldestRevision(kind);
    const seen: (T | undefined)[] = [];
    for (const version of track.toReversed()) {
      if (this.#canHaveArrived(kind, version)) seen.push(version.isRemoval ? undefined : version.object);
      if (version.revision <= oldest) return seen;
    }
    return [...seen, undefined];
  }

  /**
   * Yields the sets of objects that the owner can have appeared to control, newest first. They include those of
   * the author's own writes that `knowledge` names:
   *
   * - `expectations`: the acknowledged ones, because the controller waits until it has observed them;
   * - `batch`: only those that were sent together with this request.
   *
   * They may also include orphans that it has adopted, because the response shows them before the cache does.
   */
  *dependents<T extends ApiObject>(
    ref: ResourceRef<T>,
    ownerUid: string,
    knowledge: 'expectations' | 'batch',
    notBeforeRevision = 0,
  ): Generator<Snapshot<T>> {
    const { namespace } = this.#request;
    const tracks = tracksOfKind(this.#history.ownedBy(ownerUid), ref).filter(
      ([first]) => first!.object.metadata.namespace === namespace,
    );
    const isKnown = knowledge === 'batch' ? this.#isSameBatch : this.#ownWrites(ref, tracks);
    // Another worker of the same controller can patch a dependent that has lost its owner.
    const isOwn = (one: Version): boolean =>
      isKnown(one) && (one.request!.verb !== 'patch' || controllerUidOf(one.object) === ownerUid);
    for (const { objects, revision } of this.#snapshots(ref, tracks, isOwn, notBeforeRevision)) {
      const controlled = objects.filter((object) => controllerUidOf(object) === ownerUid);
      yield { objects: controlled, revision };
      const adopted = objects
        .filter((object) => controllerUidOf(object) === undefined)
        .map((orphan) => this.#versionsSinceAdoption(orphan, ownerUid, revision))
        .filter((versions) => versions.length > 0);
      if (adopted.length === 0) continue;
      // Kubernetes' controllers discard the response, and count the orphan as their cache shows it.
      if (this.#request.guest !== undefined) {
        const cached = objects.filter((one) =>
          adopted.some(([first]) => first!.metadata.uid === one.metadata.uid),
        );
        yield { objects: [...controlled, ...cached], revision };
      }
      // Each reconcile repeats the adoption until the cache shows it, and gets a newer version.
      for (const index of [-1, 0])
        yield { objects: [...controlled, ...adopted.map((versions) => versions.at(index)!)], revision };
    }
  }

  /** Returns the version from which the author decided, if it wrote `object` together with this request. */
  beforeBatch<T extends ApiObject>(object: T): T {
    const track = this.#history.track<T>(object.metadata.uid) ?? [];
    const index = track.findIndex((one) => one.object === object);
    return index > 0 && this.#isSameBatch(track[index]!) ? track[index - 1]!.object : object;
  }

  #versionsSinceAdoption<T extends ApiObject>(orphan: T, ownerUid: string, afterRevision: number): T[] {
    return (this.#history.track<T>(orphan.metadata.uid) ?? [])
      .filter(({ revision, atMillis }) => revision > afterRevision && atMillis <= this.#request.sentAtMillis)
      .filter(({ object, isRemoval }) => !isRemoval && controllerUidOf(object) === ownerUid)
      .map(({ object }) => object);
  }

  /** Yields the states of the objects of a kind that have a version for which `mayMatter` is true, newest first. */
  snapshots<T extends ApiObject>(
    ref: ResourceRef<T>,
    mayMatter: (object: T) => boolean,
  ): Iterable<Snapshot<T>> {
    const tracks = this.tracks(ref).filter((track) => track.some(({ object }) => mayMatter(object)));
    return this.#snapshots(ref, tracks, () => false, 0);
  }

  /** Returns each content that the author's cache of a kind can have had, newest first. */
  lists<T extends ApiObject>(ref: ResourceRef<T>): (readonly T[])[] {
    return Array.from(
      this.snapshots(ref, () => true),
      ({ objects }) => objects,
    );
  }

  /** Returns what that cache can have held under a name, newest first. */
  named<T extends ApiObject>(ref: ResourceRef<T>, namespace: string | undefined, name = '') {
    return Array.from(this.snapshots(ref, isNamed(ref, namespace, name)), ({ objects }) => objects.at(0));
  }

  /** Returns the results of the reconcile's live reads of an object, or all possible ones if they are unknown. */
  read<T extends ApiObject>(ref: ResourceRef<T>, namespace: string | undefined, name = '') {
    const key = ref.namespaced ? `${namespace}/${name}` : name;
    return this.listed(ref, key).map((objects) => objects.find(isNamed(ref, namespace, name)));
  }

  /** Like `read`, but returns the results of live lists, unless `key` is set. */
  listed<T extends ApiObject>(ref: ResourceRef<T>, key?: string): (readonly T[])[] {
    const { knowledge, decidedAfterMillis, sentAtMillis } = this.#request;
    if (knowledge !== undefined) return knowledge.reads(ref.resource, key) as (readonly T[])[];
    const versions = this.tracks(ref)
      .flat()
      .toSorted((a, b) => a.revision - b.revision);
    const first = versions.findLast(({ atMillis }) => atMillis < decidedAfterMillis)?.revision ?? 0;
    const later = versions.filter(({ revision, atMillis }) => revision > first && atMillis <= sentAtMillis);
    return [first, ...later.map(({ revision }) => revision)].map((revision) =>
      this.#history.versionsAt<T>(ref.kind, revision).map(({ object }) => object),
    );
  }

  /** Returns the earliest time at which the author can have received an object with the same value of a field. */
  firstSeenMillis(
    { resource }: { readonly resource: string },
    object: ApiObject,
    field: 'uid' | 'resourceVersion',
  ): number {
    const received = this.#request.knowledge?.received(resource, object);
    const versions = received ?? this.#history.track(object.metadata.uid) ?? [];
    return (
      versions.find((one) => one.object.metadata[field] === object.metadata[field])?.atMillis ?? Infinity
    );
  }

  tracks<T extends ApiObject>(ref: ResourceRef<T>): readonly Track<T>[] {
    return tracksOfKind(this.#history.ofKind(ref.kind), ref);
  }

  /** Reports whether the author's wall clock can have reached `wallMillis`. */
  mayBeAfter(wallMillis: number): boolean {
    const { sentAtWallMillis, clockErrorMillis } = this.#request;
    return sentAtWallMillis + clockErrorMillis + clockSlackMillis >= wallMillis;
  }

  /** Reports whether the author can have found that a stored time lies in the future, and so is wrong. */
  mayDistrust(storedMillis: number): boolean {
    const { sentAtWallMillis, clockErrorMillis } = this.#request;
    return storedMillis > sentAtWallMillis - clockErrorMillis - clockSlackMillis + clockToleranceMillis;
  }

  /** Reports whether the author can have decided before its wall clock reached `wallMillis`. */
  mayBeBefore(wallMillis: number): boolean {
    const { sentAtWallMillis, clockErrorMillis, sentAtMillis, decidedAfterMillis } = this.#request;
    return (
      sentAtWallMillis - (sentAtMillis - decidedAfterMillis) - clockErrorMillis - clockSlackMillis <
      wallMillis
    );
  }

  /** Reports whether the pod can have appeared to be ready for at least `minReadySeconds`. */
  mayBeAvailable(pod: Pod, minReadySeconds = 0): boolean {
    const sinceMillis = readySince(pod);
    if (sinceMillis === undefined) return false;
    return minReadySeconds === 0 || this.mayBeAfter(sinceMillis + minReadySeconds * 1000);
  }

  /** Reports whether the pod can have appeared not to be ready for `minReadySeconds`. */
  mayBeUnavailable(pod: Pod, minReadySeconds = 0): boolean {
    const sinceMillis = readySince(pod);
    if (sinceMillis === undefined) return true;
    return minReadySeconds > 0 && this.mayBeBefore(sinceMillis + minReadySeconds * 1000);
  }

  /** Returns when the informer of a resource had last listed before the request, which it does in every term. */
  lastList(resource: string): CachePosition['list'] | undefined {
    return this.#positions(resource).findLast(({ atMillis }) => atMillis <= this.#request.sentAtMillis)?.list;
  }

  /** Reports whether the author had received the response to the write of this version. */
  wasAcknowledged({ request: other }: Version): boolean {
    const { user, host, sentAtMillis } = this.#request;
    if (other?.user !== user || other.host !== host || other.outcome === undefined) return false;
    return (other.outcome.status ?? 500) < 300 && other.outcome.atMillis <= sentAtMillis;
  }

  #boundsOf(cache: string): Bounds | undefined {
    const { knowledge } = this.#request;
    if (knowledge === undefined || this.#bounds?.has(cache)) return this.#bounds?.get(cache);
    const resource = cache.split(' ')[0]!;
    const [revisions, respondedAtMillis] = [
      knowledge.cached(resource),
      knowledge.respondedAtMillis(resource),
    ];
    const bounds = { oldest: Math.min(...revisions), newest: Math.max(...revisions), respondedAtMillis };
    return (this.#bounds ??= new Map()).set(cache, revisions.length > 0 ? bounds : undefined).get(cache);
  }

  #canHaveArrived({ resource }: CachedKind, { revision, atMillis }: Version): boolean {
    const { newest = 0, respondedAtMillis = this.#request.sentAtMillis } = this.#boundsOf(resource) ?? {};
    return revision <= newest || atMillis <= respondedAtMillis;
  }

  #positions(resource: string): readonly CachePosition[] {
    return this.#history.positionsOf(cacheNameOf(this.#request, resource));
  }

  readonly #isSameBatch = ({ request: other }: Version): boolean => {
    const request = this.#request;
    return (
      other !== request &&
      other?.sentAtMillis === request.sentAtMillis &&
      other.user === request.user &&
      other.host === request.host
    );
  };

  /** Returns a predicate for the versions that the author's expectations make it wait for. */
  #ownWrites(kind: CachedKind, tracks: readonly Track[]): (version: Version) => boolean {
    const list = this.lastList(kind.resource);
    if (list === undefined) return this.#isSameBatch;
    const isOfThisTerm = (version: Version): boolean =>
      this.wasAcknowledged(version) && version.request!.sentAtMillis >= list.atMillis;
    const sinceMillis = this.#request.sentAtMillis - expectationMillis;
    const cached = this.#positions(kind.resource).findLast(({ atMillis }) => atMillis <= sinceMillis);
    const hasExpired = ({ revision, atMillis }: Version): boolean =>
      atMillis < sinceMillis && revision > (cached?.revision ?? 0);
    // Expected creations are only counted. One that was not expected, such as a late write, takes another's place.
    const isMiscounted = tracks.some(
      ([first]) =>
        first!.revision > list.revision &&
        first!.request !== this.#request &&
        (!isOfThisTerm(first!) || hasExpired(first!)) &&
        !this.#isSameBatch(first!),
    );

    return (version) =>
      this.#isSameBatch(version) ||
      (isOfThisTerm(version) &&
        isAwaited(version.request!) &&
        version.request!.decidedAfterMillis > sinceMillis &&
        !(isMiscounted && version.request!.verb === 'create'));
  }

  *#snapshots<T extends ApiObject>(
    kind: CachedKind,
    tracks: readonly Track<T>[],
    isOwn: (version: Version) => boolean,
    notBeforeRevision: number,
  ): Generator<Snapshot<T>> {
    const oldest = Math.max(this.oldestRevision(kind), notBeforeRevision);
    const revisions = new Set([oldest]);
    for (const track of tracks) {
      for (let i = track.length - 1; i >= 0 && track[i]!.revision > oldest; i--)
        if (this.#canHaveArrived(kind, track[i]!)) revisions.add(track[i]!.revision);
    }
    for (const revision of [...revisions].toSorted((a, b) => b - a)) {
      const objects: T[] = [];
      for (const track of tracks) {
        const version = track.findLast((one) => one.revision <= revision || isOwn(one));
        if (version?.isRemoval === false) objects.push(version.object);
      }
      yield { objects, revision };
    }
  }
}

/** The objects that an informer shows at a revision. */
interface Snapshot<T extends ApiObject> {
  readonly objects: readonly T[];
  readonly revision: number;
}

/**
 * Reports whether a controller must observe this write of its own before it acts again. Built-in controllers wait
 * for all. Kubernetes' expectations cover only creations and deletions, and its StatefulSet controller has none.
 */
function isAwaited({ guest, user, verb }: ApiRequest): boolean {
  if (guest === undefined) return true;
  return (verb === 'create' || verb === 'delete') && user !== controllerUser('statefulset-controller');
}

function readySince(pod: Pod): number | undefined {
  const ready = readyCondition(pod);
  return ready?.status === 'True' ? (parseTime(ready.lastTransitionTime ?? '') ?? 0) : undefined;
}

function isNamed({ namespaced }: ResourceRef<ApiObject>, namespace: string | undefined, name: string) {
  return ({ metadata }: ApiObject) =>
    metadata.name === name && (!namespaced || metadata.namespace === namespace);
}
