import type { CoreEvent } from '../api/types/core.ts';
import type { ApiObject } from '../api/types/meta.ts';
import type { Node } from '../api/types/node.ts';
import type { Pod } from '../api/types/pod.ts';
import type { ApiClient, ResourceRef } from '../client/api-client.ts';
import type { Informer } from '../client/informer.ts';
import * as resources from '../client/resources.ts';
import { createInformer } from '../client/shared-informer.ts';
import type { LogFields, Logger } from '../platform/logger.ts';
import type { Platform } from '../platform/platform.ts';

/**
 * The nodes, pods and events of the cluster, from one list and the watch after it. An informer does not show when it
 * has caught up after a failure, so the console replaces this object instead of waiting for that.
 */
export class WatchedObjects {
  readonly nodes: Informer<Node>;
  readonly pods: Informer<Pod>;
  readonly events: Informer<CoreEvent>;
  /** The resources that the token may not read. */
  readonly forbidden = new Set<string>();
  /** Set once the objects may be out of date. */
  hasFailed = false;
  readonly #stop = new AbortController();

  /** Without `namespace`, it watches all. */
  constructor(platform: Platform, client: ApiClient, namespace: string | undefined, changed: () => void) {
    const follow = <T extends ApiObject>(ref: ResourceRef<T>): Informer<T> => {
      // An informer reports its failures only to its log, and then retries.
      const notice = (_: string, { error }: LogFields = {}): void => {
        if (error === undefined) return;
        if (String(error).includes('forbidden') && !informer.synced) this.forbidden.add(ref.resource);
        else this.hasFailed = true;
        changed();
      };
      const logger: Logger = { debug: notice, info() {}, warn: notice, error() {}, with: () => logger };
      const scope = ref.namespaced && namespace !== undefined ? { namespace } : {};
      const informer = createInformer(client, { ...platform, logger }, ref, scope);
      informer.addHandler({ added: changed, updated: changed, deleted: changed });
      return informer;
    };
    this.nodes = follow(resources.nodes);
    this.pods = follow(resources.pods);
    this.events = follow(resources.events);
  }

  /** Whether the nodes and the pods have been loaded, as far as the token may read them. */
  get synced(): boolean {
    return (
      (this.nodes.synced || this.forbidden.has('nodes')) && (this.pods.synced || this.forbidden.has('pods'))
    );
  }

  start(): void {
    for (const informer of [this.nodes, this.pods, this.events]) void informer.run(this.#stop.signal);
  }

  stop(): void {
    this.#stop.abort();
  }
}
