import { mapOf, textOf, type JsonMap } from '../../../src/api/formats/json.ts';
import type { ApiObject } from '../../../src/api/types/meta.ts';
import type { Node } from '../../../src/api/types/node.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import { unknownFieldsAnnotation } from '../../../src/scheduler/state/placement-fields.ts';
import { decodeObject, withoutPrivateFields } from './decode-object.ts';
import { builtinResourceOf, newestVersions, unwrapEvent } from './items.ts';
import { SharedParts } from './shared-parts.ts';

/** An object, a watch event or an empty list, and its place in the input, such as `line 12`. */
export interface DumpItem {
  readonly value: unknown;
  readonly origin: string;
}

export interface DumpEntry {
  readonly object: ApiObject;
  /** The object's name and place, for messages. */
  readonly origin: string;
  /** The `origin` of its item. */
  readonly place: string;
  /** Whether the last watch event of the object was its deletion. */
  readonly isDeleted: boolean;
  /** Whether the object has one of `dumpedKinds`, and so has its defaults and the types of its schema. */
  readonly isDecoded: boolean;
}

/** The kinds that scheduling uses, with their names for kubectl. */
export const dumpedKinds = {
  Node: 'nodes',
  Pod: 'pods',
  Namespace: 'ns',
  Service: 'svc',
  Deployment: 'deploy',
  ReplicaSet: 'rs',
  ReplicationController: 'rc',
  StatefulSet: 'sts',
  DaemonSet: 'ds',
  Job: 'jobs',
  CronJob: 'cj',
  PodDisruptionBudget: 'pdb',
  PriorityClass: 'pc',
  RuntimeClass: 'runtimeclasses',
  PersistentVolumeClaim: 'pvc',
  PersistentVolume: 'pv',
  StorageClass: 'sc',
  CSINode: 'csinodes',
} as const;
/** Objects of these kinds keep only their names, because they are large or confidential. */
const opaqueKinds = new Set([
  'Secret',
  'ConfigMap',
  'Event',
  'CustomResourceDefinition',
  'ControllerRevision',
]);
/** The pod capacity of a node that states none, which is meant to be no limit. */
const podsPerNode = '1000';
const listedFieldsMax = 20;

/** The objects of a cluster: whole, with their defaults, and each in its newest version. */
export class ClusterDump {
  /** In the order of the input. Includes deleted objects, and the kinds that scheduling does not use. */
  readonly entries: readonly DumpEntry[];
  readonly invalid: { readonly kind: string; readonly origin: string; readonly message: string }[] = [];
  /** The kinds that the input has objects or an empty list of. */
  readonly kinds = new Set<string>();
  readonly notices: string[] = [];
  readonly #byKind = new Map<string, Map<string, ApiObject>>();
  readonly #unknownFields = new Set<string>();

  /** With `isWhole`, objects keep what only a running cluster needs, such as variables and the data of Secrets. */
  constructor(items: Iterable<DumpItem>, { isWhole = false } = {}) {
    this.entries = newestVersions(this.#decodeAll(items, isWhole)).map((entry, i) =>
      entry.isDecoded || entry.object.kind === 'PodMetrics' ? this.#index(entry, i) : entry,
    );
    if (this.#unknownFields.size > 0)
      this.notices.push(
        `ignored fields that Kubernetes 1.36 does not have, because they are from another version or misspelled: ${[...this.#unknownFields].join(', ')}`,
      );
  }

  get nodes(): readonly Node[] {
    return this.list('Node');
  }

  /** Includes the pods that have terminated. Each has a unique UID. */
  get pods(): readonly Pod[] {
    return this.list('Pod');
  }

  /** Returns the existing objects of one of `dumpedKinds`, or the PodMetrics, which are not validated. */
  list<T extends ApiObject>(kind: string): readonly T[] {
    return [...(this.#byKind.get(kind)?.values() ?? [])] as T[];
  }

  find<T extends ApiObject>(kind: string, name: string | undefined, namespace = ''): T | undefined {
    return this.#byKind.get(kind)?.get(`${namespace}/${name}`) as T | undefined;
  }

  *#decodeAll(items: Iterable<DumpItem>, isWhole: boolean): Generator<DumpEntry> {
    const shared = new SharedParts();
    for (const item of items) {
      const { object: given, event } = unwrapEvent(item.value);
      const kind = textOf(given['kind']);
      const { name } = mapOf(given['metadata']);
      this.kinds.add(kind.replace(/List$/, ''));
      if (kind.endsWith('List') || event === 'BOOKMARK') continue;
      const origin = name ? `${JSON.stringify(name)} at ${item.origin}` : item.origin;
      const entry = { origin, place: item.origin, isDeleted: event === 'DELETED' };
      const whole = { ...given, metadata: mapOf(given['metadata']) };
      const value = isWhole ? whole : reduced(whole);
      const isVolcanoJob = 'tasks' in mapOf(given['spec']);
      const resource =
        Object.hasOwn(dumpedKinds, kind) && !isVolcanoJob ? builtinResourceOf(value) : undefined;
      const decoded = resource && decodeObject(value, resource);
      const reject = (message: string): unknown => this.invalid.push({ kind, origin, message });
      if (kind === '') reject('it is not a Kubernetes object');
      else if (decoded === undefined)
        yield { object: value as unknown as ApiObject, ...entry, isDecoded: false };
      else if (!decoded.ok) reject(decoded.error);
      else if (lacksContainers(decoded.value.object)) reject('a field is missing: it has no containers');
      else {
        const { object, unknownFields } = decoded.value;
        const paths = unknownFields.map((path) => path.replaceAll(/\[\d+\]/g, ''));
        for (const path of paths)
          if (this.#unknownFields.size < listedFieldsMax) this.#unknownFields.add(`${kind} ${path}`);
        const group = `${kind} ${object.metadata.namespace} ${object.metadata.ownerReferences?.[0]?.name}`;
        const kept = isWhole ? object : shared.of(group, notingUnknownFields(object, paths));
        yield { object: kept, ...entry, isDecoded: true };
      }
    }
  }

  /** Completes a node or a pod, and makes the object available to `list` and `find`. */
  #index(entry: DumpEntry, position: number): DumpEntry {
    const { kind, metadata } = entry.object;
    const { name, namespace = '', uid } = metadata;
    let { object } = entry;
    if (kind === 'Pod') object = { ...object, metadata: { ...metadata, uid: `pod-${position}` } };
    if (kind === 'Node') {
      if (!name || (!uid && this.find(kind, name) !== undefined))
        this.invalid.push({ kind, origin: entry.origin, message: 'its name is missing or not unique' });
      const { status } = object as Node;
      object = {
        ...(object as Node),
        status: { ...status, allocatable: { pods: podsPerNode, ...status?.allocatable } },
      } as Node;
    }
    if (!this.#byKind.has(kind)) this.#byKind.set(kind, new Map());
    if (!entry.isDeleted) this.#byKind.get(kind)!.set(`${namespace}/${name ?? position}`, object);
    return { ...entry, object };
  }
}

function reduced(object: JsonMap): JsonMap {
  const { apiVersion, kind, metadata } = object;
  const { name, namespace } = mapOf(metadata);
  return opaqueKinds.has(textOf(kind))
    ? { apiVersion, kind, metadata: { name, namespace } }
    : mapOf(withoutPrivateFields(object));
}

/** Notes the dropped fields of a spec, or of a workload's pod spec. An annotation survives copies of the dump. */
function notingUnknownFields(object: ApiObject, paths: readonly string[]): ApiObject {
  const start = ['Pod', 'Node', 'PersistentVolume'].includes(object.kind)
    ? /^spec\./
    : /^spec\.(.*\.)?template\.spec\./;
  const noted = paths.filter((path) => start.test(path)).map((path) => path.replace(start, 'spec.'));
  if (noted.length === 0) return object;
  const annotations = { ...object.metadata.annotations, [unknownFieldsAnnotation]: noted.join(' ') };
  return { ...object, metadata: { ...object.metadata, annotations } };
}

function lacksContainers(object: ApiObject): boolean {
  const { spec } = object as unknown as { readonly spec?: { readonly template?: Pod } };
  const pod = object.kind === 'Pod' ? (object as Pod) : spec?.template;
  return pod !== undefined && !pod.spec.containers?.length;
}
