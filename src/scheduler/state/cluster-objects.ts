import type { Labels } from '../../api/meta/selector.ts';
import type { LabelSelector } from '../../api/types/meta.ts';
import type {
  CsiStorageCapacity,
  PersistentVolume,
  PersistentVolumeClaim,
  StorageClass,
} from '../../api/types/storage.ts';
import { KeyIndex } from '../../base/key-index.ts';
import { keysBelow } from '../../base/sorted-keys.ts';
import type { NodeUsage, Series } from '../jobs/queue-policy.ts';

/** Workload kinds that select their pods with a label selector. */
export type OwnerKind = 'ReplicationController' | 'ReplicaSet' | 'StatefulSet';

/** The data that plugins read from objects other than nodes and pods, by kind. */
export interface ObjectKinds {
  /** Labels of a namespace, keyed by its name. */
  readonly namespaces: Labels;
  /** Selector of a Service, keyed by `namespace/name`. */
  readonly services: Labels;
  /** Selector of a workload, keyed by `kind/namespace/name`. */
  readonly owners: LabelSelector;
  /** PodDisruptionBudgets, keyed by `namespace/name`. */
  readonly disruptionBudgets: DisruptionBudget;
  /** PersistentVolumeClaims, keyed by `namespace/name`. */
  readonly claims: PersistentVolumeClaim;
  readonly volumes: PersistentVolume;
  readonly storageClasses: StorageClass;
  /** Volume limit per CSI driver, keyed by node name. */
  readonly volumeLimits: Readonly<Record<string, number>>;
  /** Whether a CSI driver reports its capacity, keyed by its name. */
  readonly reportsCapacity: boolean;
  readonly storageCapacities: CsiStorageCapacity;
  /** Keyed by node name. Plugins read it from the node. */
  readonly usage: NodeUsage;
  /** Returns a replay's series as known at a time. Plugins read it from the snapshot. */
  readonly series: (nowMillis: number) => Series;
}

/** The current allowance of a PodDisruptionBudget. */
export interface DisruptionBudget {
  /** The budget's selector. An empty selector matches all pods of the namespace. */
  readonly selector: LabelSelector;
  readonly disruptionsAllowed: number;
  /** Names of pods whose disruption has already been counted. */
  readonly disruptedPods: readonly string[];
}

/** The objects other than nodes and pods that plugins read. They do not change during a cycle. */
export type ClusterObjects = {
  readonly [K in Exclude<keyof ObjectKinds, 'series'>]: ReadonlyMap<string, ObjectKinds[K]>;
} & {
  /** A counter that increases with every change to these objects, except to `usage`. */
  readonly generation: number;
  /** Returns the selectors of the Services that select a pod, except empty ones. */
  findServiceSelectors(namespace: string, labels: Labels): readonly Labels[];
};

/** The mutable ClusterObjects, updated from informers. */
export class MutableClusterObjects implements ClusterObjects {
  readonly namespaces = new Map<string, Labels>();
  readonly services = new Map<string, Labels>();
  readonly owners = new Map<string, LabelSelector>();
  readonly disruptionBudgets = new Map<string, DisruptionBudget>();
  readonly claims = new Map<string, PersistentVolumeClaim>();
  readonly volumes = new Map<string, PersistentVolume>();
  readonly storageClasses = new Map<string, StorageClass>();
  readonly volumeLimits = new Map<string, Readonly<Record<string, number>>>();
  readonly reportsCapacity = new Map<string, boolean>();
  readonly storageCapacities = new Map<string, CsiStorageCapacity>();
  readonly usage = new Map<string, NodeUsage>();
  generation = 0;
  /** The keys of Services, by the first label of their selector. */
  readonly #servicesByLabel = new KeyIndex<Labels>((selector) => labelTextsOf(selector).slice(0, 1));

  findServiceSelectors(namespace: string, labels: Labels): readonly Labels[] {
    return labelTextsOf(labels)
      .flatMap((label) => keysBelow(this.#servicesByLabel.keysOf(label), namespace))
      .map((key) => this.services.get(key)!)
      .filter((selector) => Object.entries(selector).every(([key, value]) => labels[key] === value));
  }

  /** Stores an object, or deletes it if `value` is undefined. Reports whether it changed. */
  set<K extends keyof ObjectKinds>(kind: K, name: string, value: ObjectKinds[K] | undefined): boolean {
    const objects = this[kind as Exclude<K, 'series'>] as Map<string, ObjectKinds[K]>;
    // Most updates change only a status that the scheduler does not read.
    if (JSON.stringify(objects.get(name)) === JSON.stringify(value)) return false;
    if (kind === 'services')
      this.#servicesByLabel.update(name, this.services.get(name), value as Labels | undefined);
    if (value === undefined) objects.delete(name);
    else objects.set(name, value);
    this.generation++;
    return true;
  }
}

function labelTextsOf(labels: Labels): readonly string[] {
  return Object.entries(labels).map(([key, value]) => `${key}=${value}`);
}
