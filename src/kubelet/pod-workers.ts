import { isMirror } from '../api/pods/annotations.ts';
import type { Pod, Service } from '../api/types.ts';
import type { Informer } from '../client/informer.ts';
import { problemOf } from './failures.ts';
import { PodWorker } from './pod-worker.ts';
import type { PodWorkerContext } from './pod-worker.ts';
import { listIfThere } from './runtime/files.ts';
import type { StaticPods } from './static-pods.ts';
import type { TaskScope } from './task-scope.ts';

/** Where this node's pods come from. */
export interface PodSources {
  readonly pods: Informer<Pod>;
  readonly services: Informer<Service>;
  readonly staticPods: StaticPods | undefined;
}

/** One worker for each pod of this node (K1). */
export class PodWorkers {
  readonly #context: PodWorkerContext;
  readonly #scope: TaskScope;
  /** By uid. */
  readonly #workers = new Map<string, PodWorker>();

  constructor(context: PodWorkerContext, scope: TaskScope) {
    this.#context = context;
    this.#scope = scope;
  }

  get(uid: string): PodWorker | undefined {
    return this.#workers.get(uid);
  }

  list(): readonly PodWorker[] {
    return [...this.#workers.values()];
  }

  wake(uid: string): void {
    this.#workers.get(uid)?.wake();
  }

  /** Runs static pods at once, and the API's when it is known which are this node's. */
  async follow({ pods, services, staticPods }: PodSources, signal: AbortSignal): Promise<void> {
    // What runs in them is no orphan.
    await staticPods?.read();
    if (staticPods !== undefined) {
      this.#scope.add((ended) =>
        staticPods.run(
          {
            added: (pod) => this.#start(pod),
            removed: (pod) => this.#workers.get(pod.metadata.uid)?.vanish(pod),
            mirrored: (pod, mirror) => this.#workers.get(pod.metadata.uid)?.mirrored(mirror),
          },
          ended,
        ),
      );
    }
    // Services first: a container's environment names those that exist when it starts.
    if (!(await services.waitForSync(signal)) || !(await pods.waitForSync(signal))) return;
    const known = [...pods.lister.list(), ...(staticPods?.list() ?? [])];
    const route = (pod: Pod, act: () => void): void => {
      if (isMirror(pod)) staticPods?.mirrorChanged();
      else act();
    };
    pods.addHandler({
      added: (pod) => route(pod, () => this.#start(pod)),
      updated: (_before, pod) => route(pod, () => this.#workers.get(pod.metadata.uid)?.update(pod)),
      deleted: (pod) => route(pod, () => this.#workers.get(pod.metadata.uid)?.vanish(pod)),
    });
    // Only now: a pod that vanishes in the meantime has a worker to notice.
    await this.#removeOrphans(known);
  }

  #start(pod: Pod): void {
    const { uid } = pod.metadata;
    if (this.#workers.has(uid)) return;
    const worker = new PodWorker(this.#context, pod);
    this.#workers.set(uid, worker);
    this.#scope.add(async (signal) => {
      await worker.run(signal);
      this.#workers.delete(uid);
    });
  }

  /** What an earlier life left of pods that are not known any more. */
  async #removeOrphans(known: readonly Pod[]): Promise<void> {
    const uids = new Set(known.map((pod) => pod.metadata.uid));
    const isKnown = (uid: string): boolean => uids.has(uid) || this.#workers.has(uid);
    const { platform, runtime, directories } = this.#context;
    const { disk, logger } = platform;
    for (const sandbox of await runtime.listPodSandbox()) {
      if (isKnown(sandbox.config.uid)) continue;
      try {
        await runtime.removePodSandbox(sandbox.id);
      } catch (error) {
        logger.warn('leftover of a deleted pod not removed', {
          sandbox: sandbox.id,
          problem: problemOf(error),
        });
      }
    }
    for (const directory of Object.values(directories)) {
      for (const uid of await listIfThere(disk, directory)) {
        if (!isKnown(uid)) await disk.removeTree(`${directory}/${uid}`);
      }
    }
  }
}
