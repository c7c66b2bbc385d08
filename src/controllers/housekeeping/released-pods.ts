/** Finds the pods of lost nodes whose successors need not wait for their kubelet, as soon as they are evicted. */

import { isNodeLost } from '../../api/nodes/node-state.ts';
import { isPodTerminating } from '../../api/pods/state.ts';
import type { Pod } from '../../api/types/pod.ts';
import * as resources from '../../client/resources.ts';
import { Wakeup } from '../../platform/wakeup.ts';
import type { ControllerContext } from '../controller.ts';
import { controllerOf } from '../ownership.ts';
import { hasExclusiveVolume } from '../workloads/extra-pod-volumes.ts';
import { isShutDown } from './pod-collection.ts';

/** With the value "true", a StatefulSet accepts that a pod may still run beside its replacement. */
export const replaceOnEvictionAnnotation = 'drydock.dev/replace-on-eviction';

export class ReleasedPods {
  /** Notified when a pod may have been released. */
  readonly wakeup: Wakeup;
  readonly #sets;
  readonly #claims;
  readonly #volumes;

  constructor({ platform, informers }: ControllerContext) {
    this.wakeup = new Wakeup(platform.clock);
    this.#sets = informers.get(resources.statefulSets).lister;
    this.#claims = informers.get(resources.persistentVolumeClaims).lister;
    this.#volumes = informers.get(resources.persistentVolumes).lister;
    const nodes = informers.get(resources.nodes);
    nodes.addHandler({
      updated: (before, node) => {
        if (isShutDown(node) && !isShutDown(before)) this.wakeup.notify();
      },
    });
    informers.get(resources.pods).addHandler({
      updated: (before, pod) => {
        if (!isPodTerminating(pod) || isPodTerminating(before)) return;
        const node = nodes.lister.get(pod.spec.nodeName ?? '');
        if (isShutDown(node) || (node !== undefined && isNodeLost(node) && this.isReplaceable(pod)))
          this.wakeup.notify();
      },
    });
  }

  isReplaceable(pod: Pod): boolean {
    const { namespace } = pod.metadata;
    const owner = controllerOf(pod);
    const set = this.#sets.get(`${namespace}/${owner?.name}`)?.metadata;
    return (
      set?.annotations?.[replaceOnEvictionAnnotation] === 'true' &&
      set.uid === owner?.uid &&
      !hasExclusiveVolume(pod.spec, {
        claimOf: (name) => this.#claims.get(`${namespace}/${name}`),
        volumeOf: (name) => this.#volumes.get(name),
      })
    );
  }
}
