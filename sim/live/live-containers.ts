/**
 * Derives the containers of a real run from what the run knows: the pods' status, and the faults that it has injected.
 *
 * Invariants:
 * - A pod's ended containers are emitted before its started ones, so a restart never shows both runs at once.
 * - A container that a fault has ended stays ended, although its status may report it as running for a long time.
 */

import type { Pod } from '../../src/api/types/pod.ts';
import { pods } from '../../src/client/resources.ts';
import { isKind, type ContainerProcess } from '../cluster/cluster-state.ts';
import type { Fact, ObservationBus } from '../cluster/observations.ts';

export class LiveContainers {
  readonly #bus: ObservationBus;
  /** The `pid` of each container that a fault has ended, by the UID of its pod. */
  readonly #ended = new Map<string, Set<number>>();

  constructor(bus: ObservationBus) {
    this.#bus = bus;
  }

  /** Call it after the bus has delivered `fact`. */
  follow(fact: Fact): void {
    if (fact.type !== 'object-changed' || !isKind(fact.object, pods)) return;
    const { uid } = fact.object.metadata;
    if (fact.change === 'DELETED') this.#ended.delete(uid);
    this.#update(uid, fact.change === 'DELETED' ? [] : processesOf(fact.object));
  }

  /** Records that a fault has ended the matching containers. */
  end(matches: (process: ContainerProcess) => boolean): void {
    for (const pod of this.#bus.state.list(pods)) {
      const { uid } = pod.metadata;
      const ended = this.#bus.state.containers(uid).filter(matches);
      if (ended.length === 0) continue;
      this.#ended.set(uid, new Set([...(this.#ended.get(uid) ?? []), ...ended.map(({ pid }) => pid)]));
      this.#update(uid, processesOf(pod));
    }
  }

  #update(podUid: string, reported: readonly ContainerProcess[]): void {
    const current = reported.filter(({ pid }) => this.#ended.get(podUid)?.has(pid) !== true);
    const previous = this.#bus.state.containers(podUid);
    const find = (list: readonly ContainerProcess[], { pid }: ContainerProcess) =>
      list.find((one) => one.pid === pid);
    for (const process of previous.filter((one) => find(current, one) === undefined))
      this.#bus.emit({ type: 'container-changed', change: 'ended', process });
    for (const process of current) {
      const known = find(previous, process);
      if (known?.ready !== process.ready)
        this.#bus.emit({ type: 'container-changed', change: known ? 'readiness' : 'started', process });
    }
  }
}

/** A status has no PIDs, so each run of a container gets a number that is unique within its pod. */
function processesOf({ metadata, spec, status }: Pod): readonly ContainerProcess[] {
  const { uid: podUid, namespace = 'default', name: pod } = metadata;
  return (status?.containerStatuses ?? []).flatMap(
    ({ name: container, state, ready, restartCount }, i, all) =>
      state?.running === undefined
        ? []
        : {
            node: spec.nodeName ?? '',
            pid: restartCount * all.length + i,
            podUid,
            namespace,
            pod,
            container,
            ready,
          },
  );
}
