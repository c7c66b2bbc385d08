import { sortedJson } from '../../../../../src/api/formats/json.ts';
import { parseTime } from '../../../../../src/api/formats/time.ts';
import { isSuspectOrMissing } from '../../../../../src/api/nodes/node-state.ts';
import { isPodReady, readyCondition } from '../../../../../src/api/pods/state.ts';
import type { ApiObject } from '../../../../../src/api/types/meta.ts';
import type { Node } from '../../../../../src/api/types/node.ts';
import type { Pod } from '../../../../../src/api/types/pod.ts';
import { nodes, pods } from '../../../../../src/client/resources.ts';
import type { ClusterHealth } from '../../../../cluster/cluster-health.ts';
import type { ClusterModel } from '../../../../cluster/cluster-model.ts';
import { objectLabel, type ClusterState, type ContainerProcess } from '../../../../cluster/cluster-state.ts';
import type { Exemption } from '../../../../cluster/exemptions.ts';
import { worldStartMillis } from '../../../../engine/core/clock.ts';
import { controllerUidOf } from '../../workloads/objects.ts';

/** A difference between the cluster and its specification, which the cluster must remove. */
export interface Discrepancy {
  readonly label: string;
  readonly uid?: string;
  readonly namespace: string | undefined;
  /** Continues a sentence whose subject is the object. */
  readonly problem: string;
  /** A wait that Kubernetes' rules allow in addition to the usual timeout, and again after each restart. */
  readonly extraMillis?: number;
  /** Additional working time, which no restart resets. */
  readonly withinMillis?: number;
  /** The usual timeout starts no earlier than this time, because a fault explains the wait until then. */
  readonly excusedUntilMillis?: number;
  /** Must be granted once the discrepancy outlasts the usual timeout. An undocumented wait needs one. */
  readonly exemption?: Exemption;
  /** Set for normal progress, which is awaited but is never a violation. */
  readonly isProgress?: boolean;
}

/** What is legitimately due later than this is not awaited, so that runs stay short. */
export const waitMillisMax = 60_000;

export function discrepancy(
  object: ApiObject,
  problem: string,
  rest: Omit<Discrepancy, 'label' | 'uid' | 'namespace' | 'problem'> = {},
): Discrepancy {
  const { uid, namespace } = object.metadata;
  return { label: objectLabel(object), uid, namespace, problem, ...rest };
}

/** Returns the fields of a discrepancy that an exemption excuses until a time, or none if it had no cause. */
export function exemptUntil(exemption: Exemption, millis: number | undefined) {
  return millis === undefined ? {} : { exemption, excusedUntilMillis: millis };
}

/** Compares one aspect of an object with the value that it must reach. The order of an array does not matter. */
export function* mismatch(object: ApiObject, aspect: string, actual: unknown, expected: unknown) {
  if (actual === expected) return;
  const [is, must] = [actual, expected].map((value) =>
    Array.isArray(value) ? `[${value.map((one) => sortedJson(one)).toSorted()}]` : sortedJson(value),
  );
  if (is !== must) yield discrepancy(object, `differs in ${aspect}: ${is} instead of ${must}`);
}

/** Compares the counts in an object's status with the actual ones. An undefined actual count is not compared. */
export function* statusDiscrepancies<S extends object>(
  object: ApiObject & { readonly status?: S },
  actual: { readonly [K in keyof S]?: number | undefined },
): Iterable<Discrepancy> {
  for (const [field, count] of Object.entries(actual)) {
    const reported = object.status?.[field as keyof S] ?? 0;
    if (count !== undefined && reported !== count)
      yield discrepancy(object, `has status.${field} ${String(reported)} instead of ${String(count)}`);
  }
}

interface SnapshotInputs {
  readonly state: ClusterState;
  readonly health: ClusterHealth;
  readonly model: ClusterModel;
  readonly nowMillis: number;
  /** The start times of the running containers, by node and PID. */
  readonly startedAt?: ReadonlyMap<string, number>;
  /** The actors of a component's run. A cluster has all. */
  readonly actors?: readonly string[];
}

/** The ground truth at one time, indexed for the convergence rules. */
export class Snapshot {
  readonly state: ClusterState;
  readonly health: ClusterHealth;
  readonly model: ClusterModel;
  readonly nowMillis: number;
  readonly pods: readonly Pod[];
  readonly nodes: ReadonlyMap<string, Node>;
  readonly #inputs: SnapshotInputs;
  /** By owner UID. */
  readonly #dependents = new Map<string, ApiObject[]>();

  constructor(inputs: SnapshotInputs) {
    this.#inputs = inputs;
    this.state = inputs.state;
    this.health = inputs.health;
    this.model = inputs.model;
    this.nowMillis = inputs.nowMillis;
    this.pods = this.state.list(pods);
    this.nodes = new Map(this.state.list(nodes).map((node) => [node.metadata.name, node]));
    for (const object of this.state.all()) {
      for (const { uid } of object.metadata.ownerReferences ?? []) {
        this.#dependents.getOrInsert(uid, []).push(object);
      }
    }
  }

  runs(actor: string): boolean {
    return this.#inputs.actors?.includes(actor) ?? true;
  }

  dependentsOf({ metadata }: ApiObject): readonly ApiObject[] {
    return this.#dependents.get(metadata.uid) ?? [];
  }

  /** Returns the objects of a kind whose controller is `owner`. */
  controlledBy<T extends ApiObject = Pod>(owner: ApiObject, kind = 'Pod'): readonly T[] {
    return this.dependentsOf(owner).filter(
      (one) =>
        one.kind === kind &&
        one.metadata.namespace === (owner.metadata.namespace ?? one.metadata.namespace) &&
        controllerUidOf(one) === owner.metadata.uid,
    ) as T[];
  }

  podsIn(namespace: string | undefined): readonly Pod[] {
    return this.pods.filter(({ metadata }) => metadata.namespace === namespace);
  }

  /** Reports whether a kubelet is responsible for the node. */
  isLive(node: string | undefined): boolean {
    return node !== undefined && this.health.upAgents.has(node) && this.nodes.has(node);
  }

  isOnSuspectNode({ spec }: Pod): boolean {
    return !!spec.nodeName && isSuspectOrMissing(this.nodes.get(spec.nodeName));
  }

  ageOf({ node, pid }: ContainerProcess): number {
    return this.nowMillis - (this.#inputs.startedAt?.get(`${node}/${pid}`) ?? 0);
  }

  /** Returns the time that has passed since a timestamp on every host's clock, or undefined if it is invalid. */
  millisSince(timestamp: string | undefined): number | undefined {
    const millis = parseTime(timestamp ?? '');
    if (millis === undefined) return undefined;
    return worldStartMillis + this.nowMillis - this.health.clockErrorMillis - millis;
  }

  /** Returns how many of the pods are available, or undefined while one may be waiting for `minReadySeconds`. */
  availableCount(some: readonly Pod[], minReadySeconds = 0): number | undefined {
    const ready = some.filter(isPodReady);
    const hasWaited = (pod: Pod): boolean =>
      (this.millisSince(readyCondition(pod)?.lastTransitionTime) ?? 0) > minReadySeconds * 1000;
    return minReadySeconds === 0 || ready.every(hasWaited) ? ready.length : undefined;
  }
}
