import { isMirror } from '../../api/pods/annotations.ts';
import type { Pod } from '../../api/types/pod.ts';
import type { Service } from '../../api/types/service.ts';
import type { TaskScope } from '../../base/task-scope.ts';
import type { Informer } from '../../client/informer.ts';
import { containFailure } from '../failures.ts';
import { removePodCgroups } from './cgroups.ts';
import { PodWorker } from './worker.ts';
import type { PodWorkerContext } from './worker-context.ts';
import { listIfExists } from '../runtime/files.ts';
import type { StaticPods } from './static-pods.ts';
import { removePodDirectory } from '../volumes/removal.ts';

/** The sources of this node's pods. */
export interface PodSources {
  readonly pods: Informer<Pod>;
  readonly services: Informer<Service>;
  readonly staticPods: StaticPods | undefined;
}

/** Runs one worker for each pod on this node (K1 in kubelet.ts). */
export class PodWorkers {
  readonly #context: PodWorkerContext;
  readonly #scope: TaskScope;
  /** Workers by pod UID. */
  readonly #workers = new Map<string, PodWorker>();
  #isFollowing = false;
  #holdsNewPods = false;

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

  get hasConfirmedReadiness(): boolean {
    return this.#isFollowing && !this.list().some((worker) => worker.hasUnconfirmedReadiness);
  }

  /** Keeps every pod that arrives from now on from starting. */
  holdNewPods(): void {
    this.#holdsNewPods = true;
  }

  wake(uid: string): void {
    this.#workers.get(uid)?.wake();
  }

  /** Starts static pods immediately, and pods from the API once the informers have synced. */
  async follow({ pods, services, staticPods }: PodSources, signal: AbortSignal): Promise<void> {
    // Read the manifests first, so that running static pods are not mistaken for orphans.
    await staticPods?.read();
    if (staticPods !== undefined) {
      this.#scope.add((taskSignal) =>
        staticPods.run(
          {
            added: (pod) => void this.#start(pod),
            removed: (pod) => this.#workers.get(pod.metadata.uid)?.markRemoved(pod),
            mirrored: (pod, mirror) => this.#workers.get(pod.metadata.uid)?.mirrored(mirror),
          },
          taskSignal,
        ),
      );
    }
    // Wait for Services too, because a container's environment lists those that exist when it starts.
    if (!(await services.waitForSync(signal)) || !(await pods.waitForSync(signal))) return;
    const known = [...pods.lister.list(), ...(staticPods?.list() ?? [])];
    const route = (pod: Pod, act: () => void): void => {
      if (isMirror(pod)) staticPods?.mirrorChanged();
      else act();
    };
    pods.addHandler({
      added: (pod) => route(pod, () => this.#start(pod)),
      updated: (_before, pod) => route(pod, () => this.#start(pod)?.update(pod)),
      deleted: (pod) => route(pod, () => this.#workers.get(pod.metadata.uid)?.markRemoved(pod)),
    });
    this.#isFollowing = true;
    // Remove orphans only after adding the handlers, so that a pod deleted in the meantime has a worker to
    // clean it up.
    const { platform, timing } = this.#context;
    while (
      !(await this.#removeOrphans(known)) &&
      (await platform.clock.sleep(timing.podSyncRetryMillis, signal))
    );
    platform.lastingErrors?.clear('pod cleanup');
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
    if (this.#holdsNewPods) worker.withdraw();
    this.#workers.set(uid, worker);
    this.#scope.add(async (signal) => {
      await worker.run(signal).catch(contain);
      this.#workers.delete(uid);
    });
    return worker;
  }

  /**
   * Removes the sandboxes and directories of pods that no longer exist. Returns false if it must be retried.
   */
  async #removeOrphans(known: readonly Pod[]): Promise<boolean> {
    const uids = new Set(known.map((pod) => pod.metadata.uid));
    const isKnown = (uid: string): boolean => uids.has(uid) || this.#workers.has(uid);
    const { platform, runtime, directories, csi, devices, layout } = this.#context;
    const failures: { object: string; cause: string }[] = [];
    const attempt = async (object: string, work: () => Promise<void>): Promise<void> => {
      try {
        await work();
      } catch (error) {
        const problem = containFailure(platform, 'background-task', error, {
          task: 'orphan removal',
          object,
        });
        failures.push({ object, cause: problem });
        platform.logger.warn('failed to clean up after a deleted pod, retrying', { object, problem });
      }
    };
    await attempt('sandboxes', async () => {
      for (const { id, config } of await runtime.listPodSandbox()) {
        if (isKnown(config.uid)) continue;
        await attempt(id, async () => {
          await runtime.removePodSandbox(id);
          if (config.cgroupParent !== undefined) await removePodCgroups(this.#context, config.cgroupParent);
        });
      }
    });
    // A sandbox that could not be removed may still use its volumes and devices.
    const areContainersGone = failures.length === 0;
    if (layout !== undefined) await attempt('pod layout', () => layout.removeOrphans(isKnown));
    for (const directory of Object.values(directories)) {
      await attempt(directory, async () => {
        for (const uid of await listIfExists(platform.disk, directory))
          if (!isKnown(uid)) await attempt(uid, () => removePodDirectory(platform, `${directory}/${uid}`));
      });
    }
    if (csi !== undefined && areContainersGone)
      await attempt('CSI volumes', () => csi.releaseOrphans(isKnown));
    if (devices !== undefined && areContainersGone)
      await attempt('devices', () => devices.releaseOrphans(isKnown));
    platform.lastingErrors?.replace('pod cleanup', failures);
    return failures.length === 0;
  }
}
