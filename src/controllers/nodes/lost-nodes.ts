/**
 * Tracks how long nodes have been suspect, which decides when their pods get extra pods and when those go again.
 *
 * - Times are on the local monotonic clock. A new leader counts again, and meanwhile removes no extra pod.
 * - A node that keeps flapping costs each of its pods at most two extra pods in `flappingMillis`.
 */

import { isNodeReady, isNodeSuspect } from '../../api/nodes/node-state.ts';
import type { Node } from '../../api/types/node.ts';
import type { Pod } from '../../api/types/pod.ts';
import type { Indexer } from '../../client/informer.ts';
import { nodes as nodeResource, pods as podResource } from '../../client/resources.ts';
import type { Clock } from '../../platform/clock.ts';
import type { ControllerContext } from '../controller.ts';
import { byNode } from '../indexes.ts';

/** A shorter suspicion is more likely a stall than a loss. */
const lostAfterMillis = 5000;
/** How long extra pods outlast a node's return, so that its own pods can become ready again. */
const returnMillis = 15_000;
/**
 * That time for a node that is suspect again within this long of its return from a loss. Suspicion counts
 * relapses over the same five minutes.
 */
const flappingMillis = 300_000;

interface NodeRecord {
  /** Undefined while the node is not suspect. */
  suspectSinceMillis: number | undefined;
  /** Whether the node is suspect, not ready or deleted. */
  isAway: boolean;
  isFlapping: boolean;
  /** When the node's last suspicion of at least `lostAfterMillis` ended. */
  recoveredMillis: number;
  heldUntilMillis: number;
}

export class LostNodes {
  readonly #clock: Clock;
  readonly #nodes: Indexer<Node>;
  readonly #pods: Indexer<Pod>;
  /** A deleted node keeps its record until another is deleted and it has no pods. */
  readonly #records = new Map<string, NodeRecord>();
  readonly #away = new Set<string>();

  /** `revisit` is called for each pod for which a result may have changed other than by the passing of time. */
  constructor({ platform, informers }: ControllerContext, revisit: (pod: Pod) => void) {
    this.#clock = platform.clock;
    this.#pods = informers.get(podResource).lister;
    const nodes = informers.get(nodeResource);
    this.#nodes = nodes.lister;
    const observe = (name: string, node: Node | undefined): void => {
      if (!this.#record(name, node)) return;
      // The change can also end the state in which most nodes are away.
      for (const pod of [...this.#pods.byIndex(byNode, name), ...this.listPodsAway()]) revisit(pod);
    };
    nodes.addHandler({
      added: (node) => observe(node.metadata.name, node),
      updated: (_before, node) => observe(node.metadata.name, node),
      deleted: ({ metadata }) => {
        this.#dropDeleted();
        observe(metadata.name, undefined);
      },
    });
  }

  listPodsAway(): readonly Pod[] {
    return [...this.#away].flatMap((name) => this.#pods.byIndex(byNode, name));
  }

  /** Returns the time until the pod's node counts as lost: 0 if it does, and Infinity if it is not suspect. */
  millisUntilLost({ spec }: Pod): number {
    const sinceMillis = this.#records.get(spec.nodeName ?? '')?.suspectSinceMillis ?? Infinity;
    return Math.max(0, sinceMillis + lostAfterMillis - this.#clock.monotonicMillis());
  }

  /** Returns how much longer the pod keeps an extra pod. It is Infinity until its node has returned. */
  holdMillis({ spec }: Pod): number {
    const record = this.#records.get(spec.nodeName ?? '');
    if (record === undefined || record.isAway) return spec.nodeName === undefined ? 0 : Infinity;
    return Math.max(0, record.heldUntilMillis - this.#clock.monotonicMillis());
  }

  /** The control plane's own network is then the likelier cause, and the other nodes could not take the load. */
  areMostAway(): boolean {
    const existing = [...this.#away].filter((name) => this.#nodes.get(name) !== undefined);
    return existing.length > 0 && 2 * existing.length > this.#nodes.list().length;
  }

  /** Reports whether the record has changed. A deleted node is suspect. */
  #record(name: string, node: Node | undefined): boolean {
    const nowMillis = this.#clock.monotonicMillis();
    const isSuspect = node === undefined || isNodeSuspect(node);
    const isAway = isSuspect || !isNodeReady(node);
    const record = this.#records.get(name) ?? {
      suspectSinceMillis: undefined,
      isAway: true,
      isFlapping: false,
      recoveredMillis: -Infinity,
      heldUntilMillis: 0,
    };
    const { suspectSinceMillis: sinceMillis, isAway: wasAway } = record;
    this.#records.set(name, record);
    if (isSuspect && sinceMillis === undefined) {
      record.suspectSinceMillis = nowMillis;
      record.isFlapping = nowMillis - record.recoveredMillis < flappingMillis;
    } else if (!isSuspect && sinceMillis !== undefined) {
      record.suspectSinceMillis = undefined;
      if (nowMillis - sinceMillis >= lostAfterMillis) record.recoveredMillis = nowMillis;
    }
    if (wasAway && !isAway)
      record.heldUntilMillis = nowMillis + (record.isFlapping ? flappingMillis : returnMillis);
    record.isAway = isAway;
    if (isAway) this.#away.add(name);
    else this.#away.delete(name);
    return isAway !== wasAway || record.suspectSinceMillis !== sinceMillis;
  }

  #dropDeleted(): void {
    for (const name of this.#away) {
      if (this.#nodes.get(name) !== undefined || this.#pods.indexKeys(byNode, name).length > 0) continue;
      this.#away.delete(name);
      this.#records.delete(name);
    }
  }
}
