import { isMirror } from '../../api/pods/annotations.ts';
import type { Pod, Service } from '../../api/types/core.ts';
import type { Informer } from '../../client/informer.ts';
import { containFailure } from '../failures.ts';
import { PodWorker } from './worker.ts';
import type { PodWorkerContext } from './worker.ts';
import { listIfThere } from '../runtime/files.ts';
import type { StaticPods } from './static-pods.ts';
import type { TaskScope } from '../task-scope.ts';
import { removePodDirectory } from '../volumes/removal.ts';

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
            added: (pod) => void this.#start(pod),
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
      updated: (_before, pod) => route(pod, () => this.#start(pod)?.update(pod)),
      deleted: (pod) => route(pod, () => this.#workers.get(pod.metadata.uid)?.vanish(pod)),
    });
    // Only now: a pod that vanishes in the meantime has a worker to notice.
    const { platform, timing } = this.#context;
    while (!(await this.#removeOrphans(known)) && (await platform.clock.sleep(timing.syncMillis, signal)));
  }

  #start(pod: Pod): PodWorker | undefined {
    const { uid, namespace = '', name } = pod.metadata;
    const known = this.#workers.get(uid);
    if (known !== undefined) return known;
    const contain = (error: unknown): void =>
      this.#context.platform.containment.contain('pod-sync', error, { pod: `${namespace}/${name}` });
    let worker: PodWorker;
    try {
      worker = new PodWorker(this.#context, pod);
    } catch (error) {
      // The pod's next update makes another attempt.
      contain(error);
      return undefined;
    }
    this.#workers.set(uid, worker);
    this.#scope.add(async (signal) => {
      await worker.run(signal).catch(contain);
      this.#workers.delete(uid);
    });
    return worker;
  }

  /** Removes the sandboxes and directories of pods that no longer exist. Returns false if it must be retried. */
  async #removeOrphans(known: readonly Pod[]): Promise<boolean> {
    const uids = new Set(known.map((pod) => pod.metadata.uid));
    const isKnown = (uid: string): boolean => uids.has(uid) || this.#workers.has(uid);
    const { platform, runtime, directories } = this.#context;
    let isDone = true;
    const attempt = async (object: string, work: () => Promise<void>): Promise<void> => {
      try {
        await work();
      } catch (error) {
        isDone = false;
        const problem = containFailure(platform, 'background-task', error, {
          task: 'orphan removal',
          object,
        });
        platform.logger.warn('failed to clean up after a deleted pod, retrying', { object, problem });
      }
    };
    await attempt('sandboxes', async () => {
      for (const { id, config } of await runtime.listPodSandbox())
        if (!isKnown(config.uid)) await attempt(id, () => runtime.removePodSandbox(id));
    });
    for (const directory of Object.values(directories)) {
      await attempt(directory, async () => {
        for (const uid of await listIfThere(platform.disk, directory))
          if (!isKnown(uid)) await attempt(uid, () => removePodDirectory(platform, `${directory}/${uid}`));
      });
    }
    return isDone;
  }
}
