/** Turns the output of `kubectl get -o yaml` back into manifests, by removing what the other cluster added. */

import { isMap, listOf, mapOf, textOf, type JsonMap } from '../../src/api/formats/json.ts';
import type { ApiObject, NewObject } from '../../src/api/types/meta.ts';
import { readDocument } from '../../src/api/yaml/document.ts';
import { fieldAt, withoutFields } from './fields.ts';

type Item = NewObject<ApiObject>;

/** Marks a pod of a saved plan that only records its placement. */
export const planOnlyAnnotation = 'drydock.dev/plan-only';

export const dumpRemedy = 'to start from a dump, name it in `cluster: {dump: FILE}` instead';

const hostnameLabel = 'kubernetes.io/hostname';
const lastApplied = 'kubectl.kubernetes.io/last-applied-configuration';
const stateKinds = new Set(
  'Event Lease ControllerRevision CSINode CSIStorageCapacity VolumeAttachment IPAddress ServiceCIDR FlowSchema PriorityLevelConfiguration APIService ComponentStatus CertificateSigningRequest'.split(
    ' ',
  ),
);
const stateAnnotations =
  /^(deployment|pv|volume|volume\.beta)\.kubernetes\.io\/(?!storage-class)|^deprecated\.daemonset\./;
const jobLabels = ['controller-uid', 'batch.kubernetes.io/controller-uid'];

export function isExported(object: Item): boolean {
  return ['uid', 'resourceVersion'].some((field) => textOf(fieldAt(object, 'metadata', field)) !== '');
}

/** A Node that is written by hand and named after an agent changes that agent instead. */
export function isExportedNode(object: Item): boolean {
  const { apiVersion, kind, metadata } = object;
  return (
    apiVersion === 'v1' && kind === 'Node' && (isExported(object) || !/^agent-\d+$/.test(metadata.name ?? ''))
  );
}

/** The objects of one input, of which any may come from a cluster. */
export class ClusterExport {
  readonly #objects: ReadonlyMap<string, Item>;
  readonly #autoscaled: ReadonlySet<string>;
  /** The agent that stands in for each node, by the node's name and by its host name. */
  readonly #agents = new Map<unknown, string>();

  /** `objects` are those of built-in kinds, because only their controllers run. */
  constructor(objects: readonly Item[]) {
    this.#objects = new Map(
      objects.map((one) => [keyOf(one.kind, one.metadata.name, one.metadata.namespace), one]),
    );
    this.#autoscaled = new Set(
      objects
        .filter(({ kind }) => kind === 'HorizontalPodAutoscaler')
        .map((one) => {
          const { kind, name } = mapOf(fieldAt(one, 'spec', 'scaleTargetRef'));
          return keyOf(kind, name, one.metadata.namespace);
        }),
    );
    for (const [i, { metadata }] of objects.filter(isExportedNode).entries())
      for (const name of [metadata.name, metadata.labels?.[hostnameLabel] ?? metadata.name])
        this.#agents.set(name, `agent-${i + 1}`);
  }

  /** Returns why an exported object must not be applied. */
  whySkipped(object: Item): string | undefined {
    if (!isExported(object)) return undefined;
    if (fieldAt(object, 'metadata', 'deletionTimestamp') !== undefined) return 'it was being deleted';
    if (this.hasController(object)) return 'its controller creates it again';
    if (object.metadata.annotations?.[planOnlyAnnotation] !== undefined) return 'only plans use it';
    if (this.#isClusterState(object)) return 'the simulated cluster creates its own';
    return hasFinished(object) ? 'it had finished' : undefined;
  }

  /** Returns the object without what its cluster assigned, and with the names of agents for those of nodes. */
  restore(object: Item): Item {
    const restored = isExported(object) ? withoutFields(object, this.#assignedFields(object)) : object;
    if (this.#agents.size === 0) return restored;
    const renamed = withNodeNames(restored, this.#agents);
    return JSON.stringify(renamed) === JSON.stringify(restored) ? restored : renamed;
  }

  #find(kind: unknown, name: unknown, namespace?: string): Item | undefined {
    return this.#objects.get(keyOf(kind, name, namespace));
  }

  /** Reports whether another of the objects creates this one. */
  hasController({ metadata: { ownerReferences, namespace } }: Item): boolean {
    const { kind, name } =
      listOf(ownerReferences)
        .map(mapOf)
        .find(({ controller }) => controller === true) ?? {};
    if (kind === undefined) return false;
    // An export can have a Deployment and its pods without the ReplicaSet between them.
    const parentKind = { ReplicaSet: 'Deployment', Job: 'CronJob' }[textOf(kind)];
    const parent = this.#find(parentKind, textOf(name).replace(/-[^-]+$/, ''), namespace);
    return kind === 'Node' || (this.#find(kind, name, namespace) ?? parent) !== undefined;
  }

  #isClusterState(object: Item): boolean {
    const { name = '', namespace, labels, annotations } = object.metadata;
    const isApiService = name === 'kubernetes' && namespace === 'default';
    switch (object.kind) {
      case 'Service':
      case 'EndpointSlice':
        return isApiService;
      case 'Endpoints':
        return (
          isApiService || fieldAt(this.#find('Service', name, namespace), 'spec', 'selector') !== undefined
        );
      case 'ConfigMap':
        return name === 'kube-root-ca.crt';
      case 'Secret':
        return fieldAt(object, 'type') === 'kubernetes.io/service-account-token';
      case 'PriorityClass':
        return name.startsWith('system-');
      case 'PersistentVolume':
        return annotations?.['pv.kubernetes.io/provisioned-by'] !== undefined;
      default:
        return stateKinds.has(object.kind) || labels?.['kubernetes.io/bootstrapping'] !== undefined;
    }
  }

  #assignedFields(object: Item): readonly (readonly string[])[] {
    const annotations = Object.keys(mapOf(object.metadata.annotations)).filter(
      (key) => key === lastApplied || stateAnnotations.test(key),
    );
    return [
      ['status'],
      // The garbage collector would delete an object whose owner has another UID here.
      ['metadata', 'ownerReferences'],
      ['metadata', 'finalizers'],
      ...annotations.map((key) => ['metadata', 'annotations', key]),
      ...this.#assignedInSpec(object).map((path) => ['spec', ...path]),
    ];
  }

  #assignedInSpec(object: Item): readonly (readonly string[])[] {
    const { kind, metadata } = object;
    switch (kind) {
      case 'Pod':
        return [['nodeName'], ['priority'], ['preemptionPolicy'], ['overhead'], ['ephemeralContainers']];
      case 'Job':
        return fieldAt(object, 'spec', 'manualSelector') === true
          ? []
          : [['selector'], ...jobLabels.map((key) => ['template', 'metadata', 'labels', key])];
      case 'PersistentVolume':
        return [
          ['claimRef', 'uid'],
          ['claimRef', 'resourceVersion'],
        ];
      case 'PersistentVolumeClaim': {
        const volume = this.#find('PersistentVolume', fieldAt(object, 'spec', 'volumeName'));
        return volume === undefined || this.whySkipped(volume) !== undefined ? [['volumeName']] : [];
      }
      default: {
        if (!this.#autoscaled.has(keyOf(kind, metadata.name, metadata.namespace))) return [];
        // The autoscaler wrote the number, unless the manifest that was last applied has one.
        const applied = readDocument(textOf(metadata.annotations?.[lastApplied]), 'kubernetes');
        return applied.ok && fieldAt(applied.value.value, 'spec', 'replicas') !== undefined
          ? []
          : [['replicas']];
      }
    }
  }
}

/** Returns a copy in which each name or host name of a node is replaced by its entry in `names`. */
export function withNodeNames<T>(object: T, names: ReadonlyMap<unknown, string>): T {
  const rename = (value: unknown, namesNodes: boolean): unknown => {
    if (Array.isArray(value)) return value.map((item) => rename(item, namesNodes));
    if (!isMap(value)) return namesNodes ? (names.get(value) ?? value) : value;
    return Object.fromEntries(
      Object.entries(value).map(([field, item]) => [field, rename(item, isNodeField(value, field))]),
    );
  };
  return rename(object, false) as T;
}

function isNodeField({ key }: JsonMap, field: string): boolean {
  return field === 'values'
    ? key === hostnameLabel || key === 'metadata.name'
    : field === 'nodeName' || field === hostnameLabel;
}

function hasFinished(object: Item): boolean {
  const { phase, conditions } = mapOf(fieldAt(object, 'status'));
  if (object.kind === 'Pod') return phase === 'Succeeded' || phase === 'Failed';
  return (
    object.kind === 'Job' &&
    listOf(conditions)
      .map(mapOf)
      .some(({ type, status }) => (type === 'Complete' || type === 'Failed') && status === 'True')
  );
}

function keyOf(kind: unknown, name: unknown, namespace = ''): string {
  return `${textOf(kind)} ${namespace}/${textOf(name)}`;
}
