import { matchesLabelSelector } from '../../../src/api/meta/selector.ts';
import { isPodReady } from '../../../src/api/pods/state.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import type { Service } from '../../../src/api/types/service.ts';
import { pods } from '../../../src/client/resources.ts';
import { isKind, type ContainerProcess } from '../../cluster/cluster-state.ts';
import type { Observation } from '../../cluster/observations.ts';
import { controllerOf } from '../../../src/controllers/ownership.ts';

/** A pod's last version, and the times that its object does not record. */
export interface PodRecord {
  pod: Pod;
  readonly createdMillis: number;
  /** The last address that the pod had. */
  ip?: string | undefined;
  /** When its status was first Ready. */
  readyMillis?: number;
  /** When its deletion was requested. */
  deletedMillis?: number;
  /** When its object was removed from the store. */
  removedMillis?: number;
  /** When one of its containers, other than an init container, last started and last exited. */
  startedMillis?: number;
  exitedMillis?: number;
  /** When it last became able to serve, and when a container last stopped being ready. */
  upMillis?: number;
  downMillis?: number;
  lastExit?: ContainerProcess;
}

/** How long a pod is remembered after its object was removed. */
const retainedMillis = 120_000;

/** Remembers existing and recently removed pods, so that an outage can be traced to a pod that is gone. */
export class PodHistory {
  /** By UID, in order of creation. */
  readonly #records = new Map<string, PodRecord>();
  /** The pods that have a label, by `labelKeys`. */
  readonly #byLabel = new Map<string, Set<PodRecord>>();
  /** In order of removal. */
  readonly #removed = new Set<PodRecord>();

  of(uid: string): PodRecord | undefined {
    return this.#records.get(uid);
  }

  /** Reports whether a recent pod of the same controller has been ready. */
  hasHadReadyPod(pod: Pod): boolean {
    const [key = ''] = labelKeys(pod.metadata.namespace, pod.metadata.labels);
    return [...(this.#byLabel.get(key) ?? [])].some(
      (one) => one.readyMillis !== undefined && controllerOf(one.pod)?.uid === controllerOf(pod)?.uid,
    );
  }

  /** Returns the pods that the Service selects, oldest first. */
  selectedBy({ metadata, spec }: Service): readonly PodRecord[] {
    const selector = { matchLabels: spec.selector ?? {} };
    const [fewest = []] = labelKeys(metadata.namespace, spec.selector)
      .map((key) => this.#byLabel.get(key) ?? new Set<PodRecord>())
      .toSorted((a, b) => a.size - b.size);
    return [...fewest].filter(
      ({ pod }) =>
        pod.metadata.namespace === metadata.namespace && matchesLabelSelector(selector, pod.metadata.labels),
    );
  }

  observe(observation: Observation): void {
    const { atMillis } = observation;
    if (observation.type === 'object-changed' && isKind(observation.object, pods)) {
      this.#update(observation.object, observation.change === 'DELETED', atMillis);
    } else if (observation.type === 'container-changed') {
      const { change } = observation;
      const { podUid, container, ready } = observation.process;
      const record = this.#records.get(podUid);
      if (record !== undefined && change === 'ended') record.lastExit = observation.process;
      if (record?.pod.spec.containers.some(({ name }) => name === container) !== true) return;
      if (change === 'started') record.startedMillis = atMillis;
      else if (change === 'ended') record.exitedMillis = atMillis;
      if (change !== 'ended' && ready) record.upMillis = atMillis;
      else if (change !== 'started') record.downMillis = atMillis;
    }
  }

  #update(pod: Pod, isRemoved: boolean, atMillis: number): void {
    const record = this.#records.getOrInsertComputed(pod.metadata.uid, () => ({
      pod,
      createdMillis: atMillis,
    }));
    const [before, after] = [record.pod, pod].map(({ metadata }) =>
      labelKeys(metadata.namespace, metadata.labels),
    );
    this.#unindex(
      record,
      before!.filter((key) => !after!.includes(key)),
    );
    for (const key of after!) this.#byLabel.getOrInsertComputed(key, () => new Set<PodRecord>()).add(record);
    if (record.upMillis !== undefined && isPodReady(pod) && !isPodReady(record.pod))
      record.upMillis = atMillis;
    record.pod = pod;
    record.ip = pod.status?.podIP ?? record.ip;
    if (isPodReady(pod)) record.readyMillis ??= atMillis;
    if (isRemoved || pod.metadata.deletionTimestamp !== undefined) record.deletedMillis ??= atMillis;
    if (!isRemoved) return;
    record.removedMillis = atMillis;
    this.#removed.add(record);
    for (const old of this.#removed) {
      if (old.removedMillis! >= atMillis - retainedMillis) break;
      const { uid, namespace, labels } = old.pod.metadata;
      this.#removed.delete(old);
      this.#records.delete(uid);
      this.#unindex(old, labelKeys(namespace, labels));
    }
  }

  #unindex(record: PodRecord, keys: readonly string[]): void {
    for (const key of keys) {
      const records = this.#byLabel.get(key);
      records?.delete(record);
      if (records?.size === 0) this.#byLabel.delete(key);
    }
  }
}

function labelKeys(
  namespace: string | undefined,
  labels: Readonly<Record<string, string>> = {},
): readonly string[] {
  return Object.entries(labels).map(([key, value]) => `${namespace} ${key}=${value}`);
}
