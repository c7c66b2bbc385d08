import { isSuspectOrMissing } from '../../api/nodes/node-state.ts';
import type { Node } from '../../api/types/node.ts';
import type { Pod } from '../../api/types/pod.ts';
import type { Service } from '../../api/types/service.ts';
import { keyOf } from '../../client/informer.ts';
import type { Indexer, ObjectKey } from '../../client/informer.ts';
import { nodes, pods as podResource, services } from '../../client/resources.ts';
import type { WorkQueue } from '../../client/work-queue.ts';
import type { ControllerContext } from '../controller.ts';
import { byNode, bySelector, findCandidates, findSelectors } from '../indexes.ts';
import { selectsLabels } from '../ownership.ts';
import { equalJson } from '../../api/formats/json.ts';
import { zoneLabel } from './zone-allocation.ts';

const byPodSelector = bySelector<Service>(({ spec }) => spec.selector);

/**
 * Tracks the Services that select pods. A Service is enqueued when it changes, and when a pod changes that it
 * selects or used to select, or the zone, suspicion or existence of that pod's node.
 */
export class ServiceTracker {
  readonly #services: Indexer<Service>;
  readonly #pods: Indexer<Pod>;
  readonly #nodes: Indexer<Node>;

  constructor({ informers }: ControllerContext, queue: WorkQueue, onDelete: (key: ObjectKey) => void) {
    const serviceInformer = informers.get(services);
    const podInformer = informers.get(podResource);
    this.#services = serviceInformer.lister;
    this.#pods = podInformer.lister;
    serviceInformer.addHandler({
      added: (service) => queue.add(keyOf(service)),
      updated: (_before, service) => queue.add(keyOf(service)),
      deleted: (service) => onDelete(keyOf(service)),
    });
    const addServicesOf = (pod: Pod): void => {
      const selects = ({ spec }: Service): boolean => selectsLabels(spec.selector, pod.metadata.labels);
      for (const key of findSelectors(this.#services, byPodSelector, pod, selects)) queue.add(key);
    };
    podInformer.addHandler({
      added: addServicesOf,
      updated: (before, after) => {
        // Adding a key twice would reconcile it again before the cache has the first write.
        if (!equalJson(before.metadata.labels, after.metadata.labels)) addServicesOf(before);
        addServicesOf(after);
      },
      deleted: addServicesOf,
    });
    const nodeInformer = informers.get(nodes);
    this.#nodes = nodeInformer.lister;
    const nodeChanged = (node: Node, other?: Node): void => {
      const isSameZone = node.metadata.labels?.[zoneLabel] === other?.metadata.labels?.[zoneLabel];
      if (isSameZone && isSuspectOrMissing(node) === isSuspectOrMissing(other)) return;
      for (const pod of this.#pods.byIndex(byNode, node.metadata.name)) addServicesOf(pod);
    };
    nodeInformer.addHandler({
      added: (node) => nodeChanged(node),
      updated: nodeChanged,
      deleted: (node) => nodeChanged(node),
    });
  }

  readonly isOnSuspectNode = ({ spec }: Pod): boolean =>
    !!spec.nodeName && isSuspectOrMissing(this.#nodes.get(spec.nodeName));

  /** Returns the Service, or undefined if it does not exist or its endpoints are not derived from pods. */
  get(key: ObjectKey): Service | undefined {
    const service = this.#services.get(key);
    if (service === undefined || service.spec.selector === undefined) return undefined;
    return service.spec.type === 'ExternalName' ? undefined : service;
  }

  has(key: ObjectKey): boolean {
    return this.#services.get(key) !== undefined;
  }

  podsOf({ metadata, spec }: Service): readonly Pod[] {
    return findCandidates(this.#pods, metadata.namespace ?? '', spec.selector).filter((pod) =>
      selectsLabels(spec.selector, pod.metadata.labels),
    );
  }
}
