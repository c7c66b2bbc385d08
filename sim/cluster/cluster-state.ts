import { matchesLabelSelector } from '../../src/api/meta/selector.ts';
import type { ApiObject } from '../../src/api/types/meta.ts';
import type { InspectedRejection } from '../../src/apiserver/admission/admission.ts';
import type { ResourceRef } from '../../src/client/api-client.ts';
import { statefulSets } from '../../src/client/resources.ts';
import type { ClusterModel } from './cluster-model.ts';
import { ContactLog } from './contacts.ts';
import { Exemptions } from './exemptions.ts';
import { FailedWrites } from './failed-writes.ts';
import { InjectedFaults } from './injected-faults.ts';
import { ObjectHistory, type Track } from './object-history.ts';
import { PodNetworkFaults } from './chaos/pod-network-faults.ts';
import type { LoadTally } from './load/load-tally.ts';
import type { ContainerInput } from './containers/behaviour.ts';
import { GapSet } from '../manifests/gap.ts';

/** A container process on a simulated host. */
export interface ContainerProcess {
  readonly node: string;
  /** Unique on its node. */
  readonly pid: number;
  readonly podUid: string;
  readonly namespace: string;
  readonly pod: string;
  readonly container: string;
  /** Whether the process would pass a readiness probe now, whatever the pod's status reports. */
  readonly ready: boolean;
  /** The Service (`namespace/name`) that the container depends on and that does not respond. */
  readonly failedDependency?: string;
  /** Set if it is only an assumption that the container's probes check that dependency. */
  readonly isDependencyAssumed?: boolean;
  /** Set while the container waits for a counter at its start, or if it has exited for lack of one. */
  readonly shortage?:
    | { readonly reason: 'overload'; readonly cause: string; readonly remedy: string }
    | undefined;
  /** The fields below are set when a modelled container ends. This is the time that it needs after SIGTERM. */
  readonly stopMillis?: number;
  /** Whether its behaviour ended it. */
  readonly hasExited?: boolean;
  readonly memoryBytes?: number;
  readonly kill?: ContainerKill | undefined;
}

/** Why the kernel or a probe ended a container. */
export type ContainerKill =
  /** `node` is set if the node ran out of memory, and not the container. With `isOfPod`, its pod did, and used `bytes`. */
  | { readonly type: 'memory'; readonly bytes: number; readonly node?: string; readonly isOfPod?: true }
  | ({ readonly probe: 'startup' | 'liveness' } & (
      | { readonly type: 'starting'; readonly startMillis: number }
      | { readonly type: 'dependency'; readonly service: string; readonly isAssumed: boolean }
      | { readonly type: 'behaviour' }
      | { readonly type: 'overload'; readonly clause: string; readonly remedy: string }
    ));

/** A Warning event, and the revision at which it was stored. */
export interface ObjectWarning {
  readonly reason: string;
  readonly message: string;
  readonly revision: number;
}

/** An object's API group and kind. */
type GroupKind<T extends ApiObject> = Pick<ResourceRef<T>, 'group' | 'kind' | 'type'>;

/**
 * The ground truth of a run: the objects in the store's history and the container processes on the hosts. The
 * bus updates it before checkers observe the change.
 */
export class ClusterState {
  readonly history = new ObjectHistory();
  /** Undefined before the first tick, and in real runs. */
  model: ClusterModel | undefined;
  readonly contacts = new ContactLog();
  readonly exemptions = new Exemptions();
  /** The longest round trip of an application's request that reached a working container. */
  slowestResponseMillis = 0;
  /** What the scenario asks for that a model could not simulate. Each gap makes the run incomplete. */
  readonly injected = new InjectedFaults();
  readonly gaps = new GapSet();
  /** By `namespace/resource`, when a write of an object last ended with a status that admission can cause. */
  readonly rejectedAtMillis = new Map<string, number>();
  /** The UIDs of the pods in which a user's program or extension has failed a startup or liveness probe. */
  readonly failedByUser = new Set<string>();
  /** The UIDs of the pods that an `evict` step has selected. */
  readonly evictedByStep = new Set<string>();
  /** What the containers of a pod got at their last start, by its UID, if that can select their behaviours. */
  readonly containerInputs = new Map<string, ReadonlyMap<string, ContainerInput>>();
  readonly failedWrites = new FailedWrites();
  /** By the UID of an existing controller, why admission last rejected one of its objects. */
  readonly rejections = new Map<string, InspectedRejection['cause']>();
  /** The names of the paused nodes, as of the last tick. */
  pausedNodes: readonly string[] = [];
  readonly podNetwork = new PodNetworkFaults();
  /** The claims that a `volume` step has filled, by UID. A simulation calls `onWrite` for each request that fails there. */
  readonly fullClaims = new Map<string, { readonly node: string; readonly onWrite: () => void }>();
  /** The `api-load` steps that have started. */
  readonly apiLoads: LoadTally[] = [];
  /** Called with each change of an object, for a step that reacts to them. */
  onObjectChanged: ((object: ApiObject, isDeleted: boolean, revision: number) => void) | undefined;
  /** Called with each Warning event and the UID of its object, which may be gone. */
  onWarning: ((uid: string, warning: ObjectWarning) => void) | undefined;
  /** Objects by group and kind, and then by namespace and name. */
  readonly #byKind = new Map<string, Map<string, ApiObject>>();
  readonly #byUid = new Map<string, ApiObject>();
  /** Processes by pod UID, and then by node and PID. */
  readonly #containers = new Map<string, Map<string, ContainerProcess>>();
  /** By the UID of an existing object. */
  readonly #createRevisions = new Map<string, number>();
  readonly #warnings = new Map<string, ObjectWarning>();
  /** The callers of `nextCreation`, by group and kind. */
  readonly #awaitingCreation = new Map<string, (() => void)[]>();

  /** Returns the objects of a kind, in order of creation. */
  list<T extends ApiObject>(ref: GroupKind<T>): readonly T[] {
    return [...(this.#byKind.get(kindKey(ref))?.values() ?? [])] as T[];
  }

  get<T extends ApiObject>(ref: GroupKind<T>, namespace: string | undefined, name: string): T | undefined {
    return this.#byKind.get(kindKey(ref))?.get(nameKey(namespace, name)) as T | undefined;
  }

  /** Resolves during the event that stores the next new object of a kind, which may be another host's event. */
  nextCreation(ref: GroupKind<ApiObject>): Promise<void> {
    const waiting = this.#awaitingCreation.getOrInsert(kindKey(ref), []);
    return new Promise((resolve) => waiting.push(resolve));
  }

  byUid(uid: string): ApiObject | undefined {
    return this.#byUid.get(uid);
  }

  createRevisionOf(uid: string): number | undefined {
    return this.#createRevisions.get(uid);
  }

  /** Returns the latest Warning event about an object. It is a component's report, so it only explains. */
  warningOf(uid: string): ObjectWarning | undefined {
    return this.#warnings.get(uid);
  }

  /** Returns all objects, in order of creation. */
  all(): Iterable<ApiObject> {
    return this.#byUid.values();
  }

  /** Returns the running container processes of one pod, or of all pods. */
  containers(podUid?: string): readonly ContainerProcess[] {
    if (podUid !== undefined) return [...(this.#containers.get(podUid)?.values() ?? [])];
    return [...this.#containers.values()].flatMap((ofPod) => [...ofPod.values()]);
  }

  /** Stores or removes an object, and returns its previous version. */
  applyObject(object: ApiObject, isDeleted: boolean, revision: number): ApiObject | undefined {
    const kind = kindKey({ group: groupOf(object), kind: object.kind ?? '' });
    const objects = this.#byKind.getOrInsertComputed(kind, () => new Map<string, ApiObject>());
    const { namespace, name, uid } = object.metadata;
    const key = nameKey(namespace, name);
    const previous = objects.get(key);
    if (isDeleted) {
      objects.delete(key);
      this.#byUid.delete(uid);
      this.#createRevisions.delete(uid);
      this.#warnings.delete(uid);
      this.rejections.delete(uid);
    } else {
      objects.set(key, object);
      this.#byUid.set(uid, object);
      if (previous === undefined) {
        this.#createRevisions.set(uid, revision);
        for (const resolve of this.#awaitingCreation.get(kind)?.splice(0) ?? []) resolve();
      }
    }
    this.onObjectChanged?.(object, isDeleted, revision);
    return previous;
  }

  applyResponse(method: string, path: string, status: number, atMillis: number): void {
    if (status < 400 || status === 404 || status === 409 || /^(get|list|watch)$/i.test(method)) return;
    // A subresource, such as an eviction, does not match.
    const key = /\/namespaces\/([^/]+\/[^/?]+)(\/[^/?]*)?\/?(\?|$)/.exec(path)?.[1];
    if (key !== undefined) this.rejectedAtMillis.set(key, atMillis);
  }

  applyRejection({ object: { metadata }, cause }: InspectedRejection): void {
    if (metadata === undefined) return;
    // The claims of a StatefulSet have no owner, but the labels of its selector.
    const owner =
      metadata.ownerReferences?.[0] ??
      this.list(statefulSets).find(
        (set) =>
          set.metadata.namespace === metadata.namespace &&
          matchesLabelSelector(set.spec.selector, metadata.labels),
      )?.metadata;
    if (owner !== undefined && this.#byUid.has(owner.uid)) this.rejections.set(owner.uid, cause);
  }

  applyWarning(uid: string, warning: ObjectWarning): void {
    if (this.#byUid.has(uid)) this.#warnings.set(uid, warning);
    this.onWarning?.(uid, warning);
  }

  /** Stores or removes a container process. */
  applyContainer(process: ContainerProcess, hasEnded: boolean): void {
    const { podUid, node, pid } = process;
    const ofPod = this.#containers.get(podUid) ?? new Map<string, ContainerProcess>();
    if (hasEnded) ofPod.delete(`${node}/${pid}`);
    else ofPod.set(`${node}/${pid}`, process);
    if (ofPod.size === 0) this.#containers.delete(podUid);
    else this.#containers.set(podUid, ofPod);
  }
}

/** Reports whether an object has the group and kind of `ref`. Custom resources may reuse built-in kind names. */
export function isKind<T extends ApiObject>(object: ApiObject, ref: GroupKind<T>): object is T {
  return object.kind === ref.kind && groupOf(object) === ref.group;
}

/** Returns the name by which reports refer to an object: `Pod default/web-0` or `Node agent-1`. */
export function objectLabel({ kind, metadata: { namespace, name } }: ApiObject): string {
  return `${kind} ${nameKey(namespace, name)}`;
}

export function groupOf({ apiVersion = '' }: ApiObject): string {
  return apiVersion.slice(0, Math.max(0, apiVersion.indexOf('/')));
}

function kindKey({ group, kind }: GroupKind<ApiObject>): string {
  return `${group}/${kind}`;
}

function nameKey(namespace: string | undefined, name: string): string {
  return namespace === undefined || namespace === '' ? name : `${namespace}/${name}`;
}

export function tracksOfKind<T extends ApiObject>(
  tracks: Iterable<Track>,
  ref: ResourceRef<T>,
): readonly Track<T>[] {
  return [...tracks].filter((track): track is Track<T> => isKind(track[0]!.object, ref));
}
