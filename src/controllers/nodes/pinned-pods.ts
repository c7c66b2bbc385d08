import type { ApiObject } from '../../api/types/meta.ts';
import type { Node } from '../../api/types/node.ts';
import type { Pod } from '../../api/types/pod.ts';
import type { Lister } from '../../client/informer.ts';
import * as resources from '../../client/resources.ts';
import type { Clock } from '../../platform/clock.ts';
import type { ControllerContext, FindMovablePods } from '../controller.ts';
import { controllerOf } from '../ownership.ts';

/** How long a result is reused. One search reads much of the cluster, and serves all pods of a node. */
export const pinnedRecheckMillis = 10_000;

type Workload = ApiObject & { readonly spec: { readonly template?: { readonly spec?: Pod['spec'] } } };

interface Search {
  readonly startMillis: number;
  readonly movable: Promise<ReadonlySet<string>>;
}

/** Recognizes the pods whose replacement could run on no other node, so that evicting them gains nothing. */
export class PinnedPods {
  readonly #clock: Clock;
  readonly #findMovable: FindMovablePods;
  readonly #nodes: Lister<Node>;
  readonly #pods: Lister<Pod>;
  readonly #workloads: readonly Lister<Workload>[];
  /** The recent searches, by node name. */
  readonly #searches = new Map<string, Search>();

  constructor({ platform, informers }: ControllerContext, findMovable: FindMovablePods) {
    this.#clock = platform.clock;
    this.#findMovable = findMovable;
    this.#nodes = informers.get(resources.nodes).lister;
    this.#pods = informers.get(resources.pods).lister;
    this.#workloads = [
      informers.get(resources.replicaSets).lister,
      informers.get(resources.replicationControllers).lister,
      informers.get(resources.statefulSets).lister,
      informers.get(resources.jobs).lister,
    ];
  }

  /** Rejects like an API request. */
  async has(pod: Pod): Promise<boolean> {
    if (this.#isNodeInTemplate(pod)) return true;
    return !(await this.#search(pod.spec.nodeName ?? '')).has(pod.metadata.uid);
  }

  /** The replacement of such a pod never reaches the scheduler. */
  #isNodeInTemplate(pod: Pod): boolean {
    const owner = controllerOf(pod);
    if (owner === undefined) return false;
    const workload = this.#workloads
      .map((lister) => lister.get(`${pod.metadata.namespace}/${owner.name}`))
      .find((each) => each?.metadata.uid === owner.uid);
    return workload?.spec.template?.spec?.nodeName === pod.spec.nodeName;
  }

  #search(nodeName: string): Search['movable'] {
    const nowMillis = this.#clock.monotonicMillis();
    for (const [name, { startMillis }] of this.#searches)
      if (nowMillis - startMillis >= pinnedRecheckMillis) this.#searches.delete(name);
    const recent = this.#searches.get(nodeName);
    if (recent !== undefined) return recent.movable;
    const movable = this.#findMovable(nodeName, { nodes: this.#nodes.list(), pods: this.#pods.list() });
    this.#searches.set(nodeName, { startMillis: nowMillis, movable });
    movable.catch(() => this.#searches.delete(nodeName));
    return movable;
  }
}
