import { matchesLabelSelector } from '../../../src/api/meta/selector.ts';
import { isPodReady } from '../../../src/api/pods/state.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import type { Service } from '../../../src/api/types/service.ts';
import { pods } from '../../../src/client/resources.ts';
import { isKind } from '../../cluster/cluster-state.ts';
import type { Checker, FactType, Observation } from '../../cluster/observations.ts';

/** A pod's last version, and the times that its object does not record. */
export interface PodRecord {
  pod: Pod;
  /** The last address that the pod had. */
  ip?: string | undefined;
  /** Set once its status has been Ready. */
  hasBeenReady?: true;
  /** When its deletion was requested. */
  deletedMillis?: number;
  /** When its object was removed from the store. */
  removedMillis?: number;
  /** When one of its containers, other than an init container, last started and last exited. */
  startedMillis?: number;
  exitedMillis?: number;
}

/** How long a pod is remembered after its object was removed. */
const retainedMillis = 120_000;

/** Remembers existing and recently removed pods, so that an outage can be traced to a pod that is gone. */
export class PodHistory implements Checker {
  readonly name = 'pod-history';
  readonly factTypes: readonly FactType[] = ['object-changed', 'container-changed'];
  /** By UID, in order of creation. */
  readonly #records = new Map<string, PodRecord>();

  /** Returns the pods that the Service selects, oldest first. */
  selectedBy({ metadata, spec }: Service): readonly PodRecord[] {
    const selector = { matchLabels: spec.selector ?? {} };
    return [...this.#records.values()].filter(
      ({ pod }) =>
        pod.metadata.namespace === metadata.namespace && matchesLabelSelector(selector, pod.metadata.labels),
    );
  }

  observe(observation: Observation): undefined {
    const { atMillis } = observation;
    if (observation.type === 'object-changed' && isKind(observation.object, pods)) {
      this.#update(observation.object, observation.change === 'DELETED', atMillis);
    } else if (observation.type === 'container-changed') {
      const { change } = observation;
      const { podUid, container } = observation.process;
      const record = this.#records.get(podUid);
      if (record?.pod.spec.containers.some(({ name }) => name === container) !== true) return;
      if (change === 'started') record.startedMillis = atMillis;
      else if (change === 'ended') record.exitedMillis = atMillis;
    }
  }

  finish(): undefined {
    return undefined;
  }

  #update(pod: Pod, isRemoved: boolean, atMillis: number): void {
    const record = this.#records.get(pod.metadata.uid) ?? { pod };
    this.#records.set(pod.metadata.uid, record);
    record.pod = pod;
    record.ip = pod.status?.podIP ?? record.ip;
    if (isPodReady(pod)) record.hasBeenReady = true;
    if (isRemoved || pod.metadata.deletionTimestamp !== undefined) record.deletedMillis ??= atMillis;
    if (!isRemoved) return;
    record.removedMillis = atMillis;
    for (const [uid, { removedMillis = Infinity }] of this.#records)
      if (removedMillis < atMillis - retainedMillis) this.#records.delete(uid);
  }
}
