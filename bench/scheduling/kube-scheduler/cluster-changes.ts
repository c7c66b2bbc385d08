/** Converts the state of a replay to the API objects that kube-scheduler watches, as changes since the last call. */

import type { Pod } from '../../../src/api/types/pod.ts';
import { must } from '../../../src/base/assert.ts';
import { schedulerName } from '../../../src/host/policies/read-scheduler.ts';
import { jobAnnotations } from '../../../src/scheduler/jobs/annotations.ts';
import type { ClusterObjects } from '../../../src/scheduler/state/cluster-objects.ts';
import type { NodeSnapshot } from '../../../src/scheduler/state/node-snapshot.ts';
import { competingNominees, type NodeView } from '../../../src/scheduler/state/node-view.ts';
import type { PodView } from '../../../src/scheduler/state/pod-view.ts';
import { unseal } from '../../../src/scheduler/state/sealed.ts';
import { withDevicePluginGpus } from './device-plugin-gpus.ts';
import { lookedUpObjects } from './looked-up-objects.ts';
import type { FedObject } from './object-feed.ts';
import type { Change, PendingPod } from './scheduler-relay.ts';

/** The other annotations of drydock may hold a pod's future, such as its true run time and its usage. */
const hiddenAnnotation = /^drydock\.dev\/(?!(application|traffic|pulls|required-topology)$)/;

/** A generation that no node has, so that the next call compares the node's pods. */
const outdated = 0;

interface SentNode {
  view: NodeView;
  generation: number;
  source: NodeView['source'];
  object: FedObject;
  /** The objects of its pods, by the UID in the replay. */
  readonly pods: Map<string, PendingPod>;
}

export class ClusterChanges {
  readonly #nodes = new Map<string, SentNode>();
  /** The node and the UID of each bound pod, by its key in the API. */
  readonly #places = new Map<string, { readonly node: string; readonly uid: string }>();
  #objects = new Map<string, Change & { readonly text: string }>();
  #objectsGeneration = -1;
  #serial = 0;

  /**
   * Returns what has changed since the last call. The pods for which preemption has made room count as bound if `next`
   * must leave that room to them, because the scheduler knows no pending pod but that one.
   */
  take({ nodes, objects, nowMillis }: NodeSnapshot, next: PodView): readonly Change[] {
    const changes = this.#objectChanges(objects);
    const changed: { readonly sent: SentNode; readonly pods: NodeView['pods'] }[] = [];
    for (const view of nodes) {
      let sent = this.#nodes.get(view.name);
      const nominees = view.nominated.length === 0 ? [] : competingNominees(next, view);
      if (sent?.view === view && sent.generation === view.generation && nominees.length === 0) continue;
      const { source } = view;
      const generation = nominees.length === 0 ? view.generation : outdated;
      if (sent === undefined || sent.source !== source) {
        const object = nodeObjectOf(view);
        sent = { view, generation, source, object, pods: sent?.pods ?? new Map() };
        this.#nodes.set(view.name, sent);
        changes.push({ resource: 'nodes', object });
      }
      const pods =
        nominees.length === 0
          ? view.pods
          : new Map([...view.pods, ...nominees.map((pod) => [pod.uid, pod] as const)]);
      changed.push({ sent: Object.assign(sent, { view, generation }), pods });
      this.#removePods(sent, pods, changes);
    }
    if (this.#nodes.size > nodes.length) this.#removeNodes(nodes, changes);
    // All deletions come first, because a new pod may have the name of a deleted one.
    for (const { sent, pods } of changed) {
      const { view } = sent;
      for (const pod of pods.values()) {
        if (sent.pods.has(pod.uid)) continue;
        const object = this.pendingPod(pod);
        const status = { phase: 'Running', startTime: this.startTime(pod.startedAtMillis ?? nowMillis) };
        const bound = { ...object, spec: { ...object.spec, nodeName: view.name }, status };
        this.#record(pod, bound, view.name);
        changes.push({ resource: 'pods', object: bound });
      }
    }
    return changes;
  }

  /** Returns a new object for the pod. Its labels and constraints are those of the view, which a replay may add to. */
  pendingPod(view: PodView): PendingPod {
    const { shape, name, tenant, estimateMillis, createdAtMillis, nominatedNode } = view;
    const { metadata, spec } = withDevicePluginGpus(withConstraintsOf(view), shape.gpu);
    const { nodeName: _nodeName, ...unbound } = spec;
    const namespace = shape.namespace || 'default';
    const uid = `${++this.#serial}`;
    const annotations = {
      ...Object.fromEntries(
        Object.entries(metadata.annotations ?? {}).filter(([key]) => !hiddenAnnotation.test(key)),
      ),
      [jobAnnotations.tenant]: tenant,
      ...(estimateMillis < Infinity && { [jobAnnotations.estimate]: `${estimateMillis / 1000}` }),
    };
    const own = {
      // The jobs of a trace may share a name.
      name: this.#places.has(`${namespace}/${name}`) ? `${name}-${uid}` : name,
      namespace,
      uid,
      creationTimestamp: timeOf(createdAtMillis),
      labels: shape.labels,
      annotations,
      ownerReferences: metadata.ownerReferences,
    };
    const preemptionPolicy = shape.preempts ? 'PreemptLowerPriority' : 'Never';
    return {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: own,
      spec: { ...unbound, schedulerName, priority: shape.priority, preemptionPolicy },
      status: { phase: 'Pending', nominatedNodeName: nominatedNode },
    };
  }

  /** Adds nanoseconds that differ for each pod, because kube-scheduler breaks the remaining ties of a preemption at random. */
  startTime(millis: number): string {
    return timeOf(millis).replace('Z', `${`${this.#serial % 1e6}`.padStart(6, '0')}Z`);
  }

  /** Records that the scheduler has bound a pod. The next changes delete it again unless the replay has placed it there. */
  bound(view: PodView, object: PendingPod, node: string): void {
    this.#record(view, { ...object, spec: { ...object.spec, nodeName: node } }, node);
    must(this.#nodes.get(node)).generation = outdated;
  }

  /** Returns the pod that has this key in the API, and its node. */
  placedPod(key: string): { readonly pod: PodView; readonly node: string } | undefined {
    const place = this.#places.get(key);
    const pod = place && this.#nodes.get(place.node)?.view.pods.get(place.uid);
    return pod && { pod, node: place!.node };
  }

  #record({ uid }: PodView, object: PendingPod, node: string): void {
    must(this.#nodes.get(node)).pods.set(uid, object);
    this.#places.set(keyOf(object), { node, uid });
  }

  #removePods({ pods }: SentNode, kept: NodeView['pods'] | undefined, changes: Change[]): void {
    for (const [uid, object] of pods) {
      if (kept?.has(uid) === true) continue;
      pods.delete(uid);
      this.#places.delete(keyOf(object));
      changes.push({ resource: 'pods', object, isDeleted: true });
    }
  }

  #removeNodes(kept: readonly NodeView[], changes: Change[]): void {
    const names = new Set(kept.map(({ name }) => name));
    for (const [name, sent] of this.#nodes) {
      if (names.has(name)) continue;
      this.#removePods(sent, undefined, changes);
      this.#nodes.delete(name);
      changes.push({ resource: 'nodes', object: sent.object, isDeleted: true });
    }
  }

  #objectChanges(objects: ClusterObjects): Change[] {
    if (objects.generation === this.#objectsGeneration) return [];
    this.#objectsGeneration = objects.generation;
    const before = this.#objects;
    this.#objects = new Map(
      lookedUpObjects(objects).map((change) => [
        `${change.resource}/${keyOf(change.object)}`,
        { ...change, text: JSON.stringify(change.object) },
      ]),
    );
    return [
      ...before
        .entries()
        .flatMap(([key, change]) => (this.#objects.has(key) ? [] : [{ ...change, isDeleted: true }])),
      ...this.#objects
        .entries()
        .flatMap(([key, change]) => (before.get(key)?.text === change.text ? [] : [change])),
    ];
  }
}

/** Simulated time 0 is the start of 1970. */
function timeOf(millis: number): string {
  return new Date(millis || 0).toISOString();
}

function keyOf({ metadata }: FedObject): string {
  return `${metadata.namespace ?? ''}/${metadata.name}`;
}

function nodeObjectOf({ name, source }: NodeView): FedObject {
  const { metadata, spec, status } = unseal(must(source));
  const own = { name, uid: name, labels: metadata.labels, annotations: metadata.annotations };
  const node = {
    apiVersion: 'v1',
    kind: 'Node',
    metadata: own,
    spec,
    status: { capacity: status?.allocatable, ...status },
  };
  return node;
}

/** kube-scheduler knows a pod's images only from its containers, so each of its `pulls` becomes one. */
function withConstraintsOf({ source, shape: { nodeSelector, affinity, pulls } }: PodView): Pod {
  const { metadata, spec } = unseal(source);
  const resources = { requests: { cpu: '0', memory: '0' } };
  const containers = [
    ...spec.containers.map((container, i) => ({ ...container, image: pulls?.[i]?.name ?? container.image })),
    ...(pulls ?? [])
      .slice(spec.containers.length)
      .map(({ name }, i) => ({ name: `pull-${i}`, image: name, resources })),
  ];
  return { ...unseal(source), metadata, spec: { ...spec, nodeSelector, affinity, containers } };
}
