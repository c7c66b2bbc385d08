import { allContainerStatuses } from '../../../src/api/pods/all-containers.ts';
import type { ApiObject } from '../../../src/api/types/meta.ts';
import { nodes, pods } from '../../../src/client/resources.ts';
import { operationOf } from '../../cluster/api-request.ts';
import { isKind, objectLabel, type ClusterState } from '../../cluster/cluster-state.ts';
import type { Checker, FactType, Observation, Violation } from '../../cluster/observations.ts';
import { Fifo } from '../../../src/base/fifo.ts';
import { isFromUser } from './control-plane-users.ts';

const windowMillis = 5000;
/** Changes allowed per window: a base amount per group, plus an amount for each object that it had at once. */
const changesPerGroupMax = 50;
const changesPerObjectMax = 15;
/** The changes of other objects that one change of a pod explains, such as a ReplicaSet's status and its size. */
const changesPerCauseMax = 2;
/** How long a node under pressure may lack its taint without a fault. It covers a controller's longest backoff. */
const taintMillisMax = 60_000;
/** Kinds that change continuously because of heartbeats and status reports. */
const heartbeatKinds: ReadonlySet<string> = new Set(['Lease', 'Node']);

/** Counts events in the last `windowMillis`. */
class Window {
  readonly #times = new Fifo<number>();

  add(atMillis: number): void {
    this.#times.push(atMillis);
    this.count(atMillis);
  }

  count(nowMillis: number): number {
    while ((this.#times.peek() ?? Infinity) < nowMillis - windowMillis) this.#times.shift();
    return this.#times.size;
  }
}

/** The objects of one kind and owner, or one object without an owner. */
interface Group {
  changes: Window;
  readonly alive: Set<string>;
  /** The highest number of objects since the group was last idle for a whole window. */
  peak: number;
  /** The owner's generation. A new one asks for different objects, which explains further changes. */
  generation: number | undefined;
}

/**
 * Checks that controllers settle: the objects of one kind and owner must not change more often than
 * convergence can explain. Final-state checks cannot detect a controller that keeps undoing its own work.
 */
export class NoHotLoop implements Checker {
  readonly name = 'no-hot-loop';
  readonly factTypes: readonly FactType[] = ['object-changed', 'health-sampled'];
  exercised = false;
  readonly #groups = new Map<string, Group>();
  /** By namespace, the changes of pods and those made by users. Statuses, endpoints and quotas follow them. */
  readonly #causes = new Map<string | undefined, Window>();
  /** The users' changes of nodes. A label or a taint can start or stop a pod of each group. */
  readonly #nodeCauses = new Window();
  /** A loop that is reported at the next health sample, unless a lagging informer explains it. */
  #suspected: Violation | undefined;
  #sampledAtMillis = 0;
  #disturbedAtMillis = 0;
  /** By node, the times of its current series of rejections without a taint. */
  readonly #rejections = new Map<string, { readonly first: number; readonly last: number }>();

  observe(observation: Observation, state: ClusterState): Violation | undefined {
    if (observation.type === 'object-changed' && !heartbeatKinds.has(observation.object.kind))
      this.#suspected ??= this.#count(observation, state);
    if (observation.type === 'object-changed' && isKind(observation.object, nodes))
      if (observation.request && isFromUser(observation.request)) this.#nodeCauses.add(observation.atMillis);
    if (observation.type !== 'health-sampled') return undefined;
    // Components with different views undo each other's work until the views agree. For example, a scheduler
    // that has not seen a taint binds each replacement of an evicted pod to the same node.
    if (observation.health.informersLagUntilMillis > this.#sampledAtMillis) {
      this.#suspected = undefined;
      for (const group of this.#groups.values()) group.changes = new Window();
    }
    this.#disturbedAtMillis = observation.health.disturbedAtMillis ?? 0;
    this.#sampledAtMillis = observation.atMillis;
    return this.#suspected;
  }

  finish(): Violation | undefined {
    return this.#suspected;
  }

  #count(observation: Observation & { type: 'object-changed' }, state: ClusterState): Violation | undefined {
    const { object, change, request, atMillis } = observation;
    const { uid, name, namespace, ownerReferences: [owner] = [] } = object.metadata;
    const causes = this.#causes.getOrInsertComputed(namespace, () => new Window());
    // Real runs do not attribute changes. There, the `api` workload's ConfigMaps are the ones that users write.
    const isByUser = request === undefined ? object.kind === 'ConfigMap' : isFromUser(request);
    if (isByUser || object.kind === 'Pod') causes.add(atMillis);
    if (isByUser && owner === undefined) return undefined;
    this.exercised = true;
    const group = this.#groupOf(object);
    const generation = owner && state.byUid(owner.uid)?.metadata.generation;
    if (isByUser || generation !== group.generation || this.#isRejectedBeforeTaint(object, state, atMillis))
      group.changes = new Window();
    else if (group.changes.count(atMillis) === 0) group.peak = 0;
    group.generation = generation;
    group.peak = Math.max(group.peak, group.alive.add(uid).size);
    if (change === 'DELETED') group.alive.delete(uid);
    group.changes.add(atMillis);
    const explained =
      object.kind === 'Pod'
        ? changesPerObjectMax * this.#nodeCauses.count(atMillis)
        : changesPerCauseMax * causes.count(atMillis);
    const count = group.changes.count(atMillis);
    if (count <= changesPerGroupMax + changesPerObjectMax * group.peak + explained) return undefined;
    const label = objectLabel(object);
    const ownerObject = owner && state.byUid(owner.uid);
    const message =
      `${count} changes in ${windowMillis} ms to the ${object.kind} objects of ` +
      `${owner === undefined ? name : `${owner.kind} ${owner.name}`}, of which ${group.alive.size} exist`;
    return {
      checker: this.name,
      atMillis,
      message,
      objects: ownerObject === undefined ? [label] : [label, objectLabel(ownerObject)],
      operations: request === undefined ? [] : [operationOf(request, label)],
    };
  }

  #groupOf({ kind, metadata: { ownerReferences, namespace, name } }: ApiObject): Group {
    // An object without an owner is identified by name, so that deleting and recreating it counts too.
    const key = `${kind} ${ownerReferences?.[0]?.uid ?? `${namespace}/${name}`}`;
    return this.#groups.getOrInsertComputed(key, () => ({
      changes: new Window(),
      alive: new Set(),
      peak: 0,
      generation: undefined,
    }));
  }

  /** As in Kubernetes, the scheduler binds pods to a node under pressure until a write has tainted that node. */
  #isRejectedBeforeTaint(object: ApiObject, state: ClusterState, nowMillis: number): boolean {
    if (!isKind(object, pods) || object.status?.reason !== 'Evicted') return false;
    if (allContainerStatuses(object.status).some(({ containerID }) => containerID !== undefined))
      return false;
    const { nodeName = '' } = object.spec;
    const taints = state.get(nodes, undefined, nodeName)?.spec.taints ?? [];
    if (taints.some(({ key }) => key.endsWith('-pressure'))) return false;
    const series = this.#rejections.get(nodeName);
    const first = series !== undefined && nowMillis - series.last <= windowMillis ? series.first : nowMillis;
    this.#rejections.set(nodeName, { first, last: nowMillis });
    const dueMillis = Math.max(first, this.#disturbedAtMillis) + taintMillisMax;
    return state.exemptions.grant('exempt-untainted-pressure', nodeName, nowMillis < dueMillis);
  }
}
