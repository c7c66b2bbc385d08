import { isApiError, isNamespaceTerminating } from '../api/meta/status.ts';
import type { ApiObject, NewObject, ObjectMeta } from '../api/types/meta.ts';
import type { Pod, PodTemplateSpec } from '../api/types/pod.ts';
import type { ResourceClient } from '../client/api-client.ts';
import type { EventRecorder } from '../client/event-recorder.ts';
import { keyOf, type Lister } from '../client/informer.ts';
import { pods } from '../client/resources.ts';
import type { WorkQueue } from '../client/work-queue.ts';
import type { ControllerContext } from './controller.ts';
import type { Expectations } from './expectations.ts';
import { controllerReference } from './ownership.ts';
import { forEachParallel } from './reconcile-loop.ts';
import { isRequestError } from './request-error.ts';

/**
 * Returns a pod built from the owner's template and controlled by it. `overrides` replaces fields of the
 * template's metadata.
 */
export function podFromTemplate(
  owner: ApiObject,
  { metadata = {}, spec }: PodTemplateSpec,
  overrides: Partial<ObjectMeta> = { generateName: `${owner.metadata.name}-` },
): NewObject<Pod> {
  const { labels, annotations, finalizers } = metadata;
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: {
      namespace: owner.metadata.namespace ?? '',
      ...(labels === undefined ? {} : { labels }),
      ...(annotations === undefined ? {} : { annotations }),
      ...(finalizers === undefined ? {} : { finalizers }),
      ...overrides,
      ownerReferences: [controllerReference(owner)],
    },
    spec,
  };
}

/** Creates and deletes pods for an owner, and records expectations and events (kube: RealPodControl). */
export class PodControl {
  readonly #pods: ResourceClient<Pod>;
  readonly #cache: Lister<Pod>;
  readonly #recorder: EventRecorder;
  readonly #queue: WorkQueue;
  readonly #expectations: Expectations;

  constructor(
    { client, informers, recorder }: ControllerContext,
    queue: WorkQueue,
    expectations: Expectations,
  ) {
    this.#pods = client.resource(pods);
    this.#cache = informers.get(pods).lister;
    this.#recorder = recorder;
    this.#queue = queue;
    this.#expectations = expectations;
  }

  /**
   * Creates pods in slow-start batches of 1, 2, 4 and so on, so that an invalid template costs only one
   * request.
   *
   * @throws the first error, after its whole batch has finished
   */
  async create(owner: ApiObject, newPods: readonly NewObject<Pod>[]): Promise<void> {
    const key = owner.metadata.uid;
    this.#expectations.expectCreations(key, newPods.length);
    let next = 0;
    for (let size = 1; next < newPods.length; size *= 2) {
      const failures: unknown[] = [];
      const batch = newPods.slice(next, next + size);
      next += batch.length;
      await Promise.all(
        batch.map(async (pod) => {
          try {
            const { metadata } = await this.#pods.create(pod);
            this.#recorder.record(owner, 'Normal', 'SuccessfulCreate', `Created pod: ${metadata.name}`);
          } catch (error) {
            this.#expectations.creationObserved(key);
            failures.push(error);
          }
        }),
      );
      if (failures.length === 0) continue;
      for (let skipped = next; skipped < newPods.length; skipped++) this.#expectations.creationObserved(key);
      const cause = failures[0];
      if (isNamespaceTerminating(cause)) return;
      if (isRequestError(cause)) {
        this.#recorder.record(owner, 'Warning', 'FailedCreate', `Error creating: ${cause.message}`);
      }
      throw cause;
    }
    // A pod that is created and deleted during a watch gap causes no event, so nothing else may requeue its owner.
    const waitMillis = this.#expectations.remainingMillis(key);
    if (waitMillis > 0) this.#queue.addAfter(keyOf(owner), waitMillis);
  }

  async delete(owner: ApiObject, victims: readonly Pod[]): Promise<void> {
    const key = owner.metadata.uid;
    // A deletion may have reached the cache since the reconcile read it. No further event would report that one.
    const unobserved = victims.filter((pod) => {
      const cached = this.#cache.get(keyOf(pod))?.metadata;
      return cached?.uid !== pod.metadata.uid || cached.deletionTimestamp === undefined;
    });
    this.#expectations.expectDeletions(
      key,
      unobserved.map(({ metadata }) => metadata.uid),
    );
    await forEachParallel(victims, async (pod) => {
      const { name, namespace = '', uid } = pod.metadata;
      try {
        await this.#pods.delete(name, { namespace, uid });
        this.#recorder.record(owner, 'Normal', 'SuccessfulDelete', `Deleted pod: ${name}`);
      } catch (error) {
        this.#expectations.deletionObserved(key, uid);
        // The pod was deleted or replaced by one with the same name. Either way it no longer counts.
        if (!isApiError(error, 'NotFound') && !isApiError(error, 'Conflict')) throw error;
      }
    });
  }
}
