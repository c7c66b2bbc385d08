import type { Labels } from '../../api/meta/selector.ts';
import type { LabelSelector } from '../../api/types/meta.ts';
import type { PersistentVolume, PersistentVolumeClaim, StorageClass } from '../../api/types/storage.ts';

/** Kinds of workloads that say by a selector which pods are theirs. */
export type OwnerKind = 'ReplicationController' | 'ReplicaSet' | 'StatefulSet';

/** What plugins ask of objects other than nodes and pods, and by which name. */
export interface ObjectKinds {
  /** Labels of a namespace, by its name. */
  readonly namespaces: Labels;
  /** Selector of a service, by `namespace/name`. */
  readonly services: Labels;
  /** Selector of a workload, by `kind/namespace/name`. */
  readonly owners: LabelSelector;
  /** By `namespace/name`. */
  readonly disruptionBudgets: DisruptionBudget;
  /** By `namespace/name`. */
  readonly claims: PersistentVolumeClaim;
  readonly volumes: PersistentVolume;
  readonly storageClasses: StorageClass;
  /** How many volumes a CSI driver can have on a node, by the node's name. */
  readonly volumeLimits: Readonly<Record<string, number>>;
}

/** How many of the pods that a PodDisruptionBudget selects may go now. */
export interface DisruptionBudget {
  /** Without one, or with an empty one, it is about no pod. */
  readonly selector: LabelSelector;
  readonly disruptionsAllowed: number;
  /** Names of pods that are counted as gone already. */
  readonly disruptedPods: readonly string[];
}

/** Objects other than nodes and pods, as far as plugins ask for them. Unchanged while a pod is being scheduled. */
export type ClusterObjects = {
  readonly [K in keyof ObjectKinds]: ReadonlyMap<string, ObjectKinds[K]>;
} & {
  /** Another number after every change of the above. */
  readonly generation: number;
};

/** Cluster objects that follow their informers. */
export class KnownObjects implements ClusterObjects {
  readonly namespaces = new Map<string, Labels>();
  readonly services = new Map<string, Labels>();
  readonly owners = new Map<string, LabelSelector>();
  readonly disruptionBudgets = new Map<string, DisruptionBudget>();
  readonly claims = new Map<string, PersistentVolumeClaim>();
  readonly volumes = new Map<string, PersistentVolume>();
  readonly storageClasses = new Map<string, StorageClass>();
  readonly volumeLimits = new Map<string, Readonly<Record<string, number>>>();
  generation = 0;

  /** `undefined`: it is gone. Tells whether that is news. */
  set<K extends keyof ObjectKinds>(kind: K, name: string, value: ObjectKinds[K] | undefined): boolean {
    const known = this[kind] as Map<string, ObjectKinds[K]>;
    // Most changes are of a status, and none to us.
    if (JSON.stringify(known.get(name)) === JSON.stringify(value)) return false;
    if (value === undefined) known.delete(name);
    else known.set(name, value);
    this.generation++;
    return true;
  }
}
