import type { ConfigMap, Secret, ServiceAccount } from '../../api/types/core.ts';
import type { ApiObject } from '../../api/types/meta.ts';
import type { Pod } from '../../api/types/pod.ts';
import type { PersistentVolume, PersistentVolumeClaim } from '../../api/types/storage.ts';
import type { TokenProjection } from '../../api/types/volumes.ts';
import type { TaskScope } from '../../base/task-scope.ts';
import type { ApiClient, ResourceRef } from '../../client/api-client.ts';
import { getIfExists } from '../../client/get-if-exists.ts';
import type { Informer } from '../../client/informer.ts';
import * as resources from '../../client/resources.ts';
import { createInformer } from '../../client/shared-informer.ts';
import { NetworkError } from '../../platform/errors.ts';
import type { Platform } from '../../platform/platform.ts';
import { PodTokens } from './tokens.ts';
import type { VolumeObjects } from '../volumes/volume.ts';

/** How long a pod sync waits for an object's informer to sync before it fails and is retried. */
const syncTimeoutMillis = 1_000;

interface Watched {
  readonly informer: Informer<ApiObject>;
  readonly users: Set<PodObjects>;
  readonly controller: AbortController;
}

/**
 * Provides the objects that this node's pods refer to. Each ConfigMap and Secret is watched individually for
 * as long as a pod needs it. The kubelet is not authorized to read others, changes arrive immediately, and an
 * unavailable API server does not delay restarts (K4 in kubelet.ts).
 */
export class NodeObjects {
  readonly #platform: Platform;
  readonly #client: ApiClient;
  readonly #scope: TaskScope;
  /**
   * Active watches by resource, namespace and name: one for each object that a pod on this node refers to.
   */
  readonly #watched = new Map<string, Watched>();
  readonly #pods = new Set<PodObjects>();

  constructor(platform: Platform, client: ApiClient, scope: TaskScope) {
    this.#platform = platform;
    this.#client = client;
    this.#scope = scope;
  }

  /**
   * Returns the pod's view of the objects. `changed` is called when an object that the pod has read changes.
   */
  of(pod: Pod, changed: () => void): PodObjects {
    const objects = new PodObjects(this.#platform, this.#client, pod, {
      changed,
      watch: (ref, name, user) => this.#watch(ref, pod.metadata.namespace ?? 'default', name, user),
      release: (user) => this.#release(user),
    });
    this.#pods.add(objects);
    return objects;
  }

  /** Replaces the tokens of all pods, and triggers their syncs. Rejects with ApiError or NetworkError. */
  async renewTokens(): Promise<void> {
    for (const pod of this.#pods) await pod.renewTokens();
  }

  #watch(
    ref: ResourceRef<ApiObject>,
    namespace: string,
    name: string,
    user: PodObjects,
  ): Informer<ApiObject> {
    const key = `${ref.resource} ${namespace}/${name}`;
    let watched = this.#watched.get(key);
    if (watched === undefined) {
      const informer = createInformer(this.#client, this.#platform, ref, {
        namespace,
        fieldSelector: `metadata.name=${name}`,
      });
      const users = new Set<PodObjects>();
      const notifyUsers = (): void => users.forEach((each) => each.changed());
      informer.addHandler({ added: notifyUsers, updated: notifyUsers, deleted: notifyUsers });
      const controller = new AbortController();
      this.#scope.add(async (signal) => {
        const stop = (): void => controller.abort();
        signal.addEventListener('abort', stop, { once: true });
        if (signal.aborted) stop();
        await informer.run(controller.signal);
        signal.removeEventListener('abort', stop);
      });
      watched = { informer, users, controller };
      this.#watched.set(key, watched);
    }
    watched.users.add(user);
    return watched.informer;
  }

  #release(user: PodObjects): void {
    this.#pods.delete(user);
    for (const [key, { users, controller }] of this.#watched) {
      if (!users.delete(user) || users.size > 0) continue;
      controller.abort();
      this.#watched.delete(key);
    }
  }
}

/**
 * Reads the objects that one pod refers to. Methods return undefined if the object does not exist, and reject
 * with ApiError or NetworkError.
 */
export class PodObjects implements VolumeObjects {
  readonly #platform: Platform;
  readonly #client: ApiClient;
  readonly #namespace: string | undefined;
  readonly #accountName: string | undefined;
  readonly tokens: PodTokens;
  readonly #node: {
    readonly changed: () => void;
    readonly watch: (ref: ResourceRef<ApiObject>, name: string, user: PodObjects) => Informer<ApiObject>;
    readonly release: (user: PodObjects) => void;
  };

  /** Use `NodeObjects.of` to create an instance. */
  constructor(
    platform: Platform,
    client: ApiClient,
    pod: Pod,
    node: {
      readonly changed: () => void;
      readonly watch: (ref: ResourceRef<ApiObject>, name: string, user: PodObjects) => Informer<ApiObject>;
      readonly release: (user: PodObjects) => void;
    },
  ) {
    this.#platform = platform;
    this.#client = client;
    this.#namespace = pod.metadata.namespace;
    this.#accountName = pod.spec.serviceAccountName;
    this.tokens = new PodTokens(platform, client.resource(resources.serviceAccounts), pod);
    this.#node = node;
  }

  changed(): void {
    this.#node.changed();
  }

  configMap(name: string): Promise<ConfigMap | undefined> {
    return this.#watched(resources.configMaps, name);
  }

  secret(name: string): Promise<Secret | undefined> {
    return this.#watched(resources.secrets, name);
  }

  claim(name: string): Promise<PersistentVolumeClaim | undefined> {
    return getIfExists(this.#client.resource(resources.persistentVolumeClaims), name, this.#namespace);
  }

  persistentVolume(name: string): Promise<PersistentVolume | undefined> {
    return getIfExists(this.#client.resource(resources.persistentVolumes), name);
  }

  async serviceAccount(): Promise<ServiceAccount | undefined> {
    if (this.#accountName === undefined) return undefined;
    return await getIfExists(
      this.#client.resource(resources.serviceAccounts),
      this.#accountName,
      this.#namespace,
    );
  }

  /** Returns the handler of a RuntimeClass. Unlike the other methods, it rejects if the object does not exist. */
  async runtimeHandler(name: string): Promise<string> {
    return (await this.#client.resource(resources.runtimeClasses).get(name)).handler;
  }

  token(request: TokenProjection, path?: string): Promise<string> {
    return this.tokens.get(request, path);
  }

  async renewTokens(): Promise<void> {
    await this.tokens.renew();
    this.changed();
  }

  /** Releases the pod's watches. */
  release(): void {
    this.#node.release(this);
  }

  async #watched<T extends ApiObject>(ref: ResourceRef<T>, name: string): Promise<T | undefined> {
    const informer = this.#node.watch(ref, name, this);
    if (!informer.synced) {
      const timeout = new AbortController();
      const timer = this.#platform.clock.setTimer(syncTimeoutMillis, () => timeout.abort());
      const isSynced = await informer.waitForSync(timeout.signal);
      timer.cancel();
      if (!isSynced)
        throw new NetworkError(
          'ETIMEDOUT',
          `timed out waiting for ${ref.resource} "${name}" from the API server`,
        );
    }
    // The cast is safe because the informer was created for `ref`, whose objects have type T.
    return informer.lister.get(`${this.#namespace ?? 'default'}/${name}`) as T | undefined;
  }
}
