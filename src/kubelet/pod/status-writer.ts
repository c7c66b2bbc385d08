import { defineLimit } from '../../base/limits.ts';
import { equalJson } from '../../api/formats/json.ts';
import { isApiError } from '../../api/meta/status.ts';
import { allContainerStatuses } from '../../api/pods/all-containers.ts';
import type { Condition } from '../../api/types/meta.ts';
import type { Pod, PodStatus } from '../../api/types/pod.ts';
import type { ResourceClient } from '../../client/api-client.ts';
import type { Platform } from '../../platform/platform.ts';
import { Wakeup } from '../../platform/wakeup.ts';
import { containFailure } from '../failures.ts';
import { KubeletMetrics } from '../kubelet-metrics.ts';
import type { KubeletTiming } from '../kubelet-options.ts';
import { keepingCompletedInitContainers } from './final-states.ts';
import { isTerminal, resizeConditions } from './status.ts';
import { isStatic } from './static-pods.ts';

/** How long a new pod's Pending status is held back. Most pods are running by then, which saves a write. */
const startingMillis = defineLimit('kubelet.status-delay-millis', 100, [1, 300]);
/** How much longer it is held back while the pod waits for its sandbox among many others. */
const queuedMillisMax = 5_000;
/** How long the generation that a deletion raises is held back. Most pods have stopped by then, which saves a write. */
const stoppingMillis = 2_000;

/**
 * Writes one pod's status to the API. It writes only the latest status, only if it has changed, and retries
 * until it succeeds. After the final status it deletes the pod. It runs concurrently with the pod's worker,
 * so an unavailable API server never blocks a container.
 */
export class PodStatusWriter {
  readonly #platform: Platform;
  readonly #pods: ResourceClient<Pod>;
  readonly #timing: KubeletTiming;
  /** The first version of the pod. Only its immutable fields are read. */
  readonly #pod: Pod;
  readonly #name: string;
  readonly #namespace: string;
  /** The UID of the API object to update. Undefined for a static pod that has no mirror. */
  #uid: string | undefined;
  readonly #wakeup: Wakeup;
  /** The last known status in the API. */
  #stored: PodStatus | undefined;
  #desired: PodStatus | undefined;
  #written: PodStatus | undefined;
  #writtenText = '';
  /** The response to the last write. It has the status in the form that the API server stores. */
  #response: Pod | undefined;
  /** The last version of the pod, or of its mirror, from the cache. */
  #observed: Pod | undefined;
  #final = false;
  #deletedAtMillis: number | undefined;
  /** True until the first status has been handled. */
  #isNew = true;
  readonly #isStatic: boolean;
  readonly #isQueued: () => boolean;

  /** `isQueued` reports whether the pod is waiting for its sandbox among many others. */
  constructor(
    platform: Platform,
    pods: ResourceClient<Pod>,
    timing: KubeletTiming,
    pod: Pod,
    isQueued: () => boolean,
  ) {
    this.#isQueued = isQueued;
    this.#platform = platform;
    this.#pods = pods;
    this.#timing = timing;
    this.#pod = pod;
    this.#name = pod.metadata.name;
    this.#namespace = pod.metadata.namespace ?? 'default';
    this.#uid = isStatic(pod) ? undefined : pod.metadata.uid;
    this.#isStatic = isStatic(pod);
    this.#stored = pod.status;
    this.#wakeup = new Wakeup(platform.clock);
  }

  /**
   * Queues a status for writing. If `final`, no container is running, and the pod is deleted after the write.
   */
  report(status: PodStatus, final: boolean): void {
    this.#platform.metrics?.group(KubeletMetrics).observeTerminations(this.#desired ?? this.#stored, status);
    this.#desired = status;
    this.#final ||= final;
    this.#wakeup.notify();
  }

  /**
   * Records the status seen in the API. If it contradicts the last write, for example because the node
   * controller marked the pod unready during a partition, the status is written again.
   */
  observe(pod: Pod): void {
    const { metadata, status } = pod;
    this.#observed = pod;
    if (metadata.deletionTimestamp !== undefined)
      this.#deletedAtMillis ??= this.#platform.clock.monotonicMillis();
    this.#stored = status;
    if (this.#written === undefined || status === undefined) return;
    // The scheduler's report of a failed attempt can take effect after the binding.
    const isUnscheduled =
      status.conditions?.some((one) => one.type === 'PodScheduled' && one.status === 'False') === true;
    // A patch that was delayed can bring back an earlier status.
    const response = this.#response;
    const isReverted =
      response !== undefined && isNewer(pod, response) && !equalJson(detailsOf(pod), detailsOf(response));
    const isIntact = !isUnscheduled && !isReverted;
    if (isIntact && status.phase === this.#written.phase && readyOf(status) === readyOf(this.#written))
      return;
    this.#writtenText = '';
    this.#wakeup.notify();
  }

  /** Whether the last reported status has been written. */
  get isDone(): boolean {
    return this.#desired !== undefined && JSON.stringify(this.#next) === this.#writtenText;
  }

  /** The status to write next. */
  get #next(): PodStatus | undefined {
    return this.#desired && keepingCompletedInitContainers(this.#pod, this.#desired, this.#stored);
  }

  /** Sets the mirror pod that receives a static pod's status, or undefined if there is none. */
  mirrored(mirror: Pod | undefined): void {
    if (mirror === this.#observed) return;
    if (mirror !== undefined && mirror.metadata.uid === this.#uid) return this.observe(mirror);
    this.#observed = mirror;
    this.#uid = mirror?.metadata.uid;
    this.#stored = mirror?.status;
    this.#writtenText = '';
    this.#wakeup.notify();
  }

  /** Runs until the pod is deleted or `signal` aborts. */
  async run(signal: AbortSignal): Promise<void> {
    const pod = `${this.#namespace}/${this.#name}`;
    try {
      await this.#writeUntilDeleted(pod, signal);
    } finally {
      this.#platform.lastingErrors?.clear('pod status', pod);
    }
  }

  async #writeUntilDeleted(pod: string, signal: AbortSignal): Promise<void> {
    let retryMillis = this.#timing.podStatusRetryMillis;
    while (!signal.aborted) {
      try {
        await this.#delayFirstWrite(signal);
        const holdMillis = this.#generationHoldMillis();
        if (holdMillis > 0) {
          await this.#wakeup.wait(holdMillis, signal);
          continue;
        }
        if (await this.#writeOnce()) {
          this.#platform.lastingErrors?.clear('pod status', pod);
          retryMillis = this.#timing.podStatusRetryMillis;
          continue;
        }
        if (this.#final && this.#uid !== undefined && !this.#isStatic) {
          await this.#pods.delete(this.#name, {
            namespace: this.#namespace,
            gracePeriodSeconds: 0,
            uid: this.#uid,
          });
          return;
        }
        this.#platform.lastingErrors?.clear('pod status', pod);
        await this.#wakeup.wait(Number.POSITIVE_INFINITY, signal);
      } catch (error) {
        // The pod no longer exists. (After a UID conflict, the pod's worker stops this loop instead.)
        if (isApiError(error, 'NotFound')) {
          if (!this.#isStatic) return;
          // The mirror pod will be recreated with a new UID.
          this.#uid = undefined;
          continue;
        }
        const problem = containFailure(this.#platform, 'pod-sync', error, { pod });
        this.#platform.lastingErrors?.publish({ component: 'pod status', object: pod, cause: problem });
        this.#platform.logger.warn('failed to update pod status, retrying', { pod, problem, retryMillis });
        await this.#platform.clock.sleep(retryMillis, signal);
        retryMillis = Math.min(retryMillis * 2, this.#timing.podStatusRetryMaxMillis);
      }
    }
  }

  /** Delays a new pod's first write by up to `startingMillis` while the pod is Pending. */
  async #delayFirstWrite(signal: AbortSignal): Promise<void> {
    if (!this.#isNew || this.#desired === undefined) return;
    this.#isNew = false;
    const { clock } = this.#platform;
    const untilMillis = clock.monotonicMillis() + startingMillis.value;
    while (this.#desired.phase === 'Pending' && !this.#final && !signal.aborted) {
      const remainingMillis = untilMillis - clock.monotonicMillis();
      if (remainingMillis <= 0) {
        // The next status has the pod's address. That is not held back, because other nodes' policies need it.
        if (this.#isQueued()) await this.#wakeup.wait(queuedMillisMax, signal);
        return;
      }
      await this.#wakeup.wait(remainingMillis, signal);
    }
  }

  /** Returns how long to hold back a deleted pod's status, in which only `observedGeneration` has changed. */
  #generationHoldMillis(): number {
    if (this.#deletedAtMillis === undefined || this.#final || this.#writtenText === '') return 0;
    const [next, written] = [this.#next, this.#written].map((status) =>
      JSON.stringify(status, (key, value: unknown) => (key === 'observedGeneration' ? undefined : value)),
    );
    const leftMillis = this.#deletedAtMillis + stoppingMillis - this.#platform.clock.monotonicMillis();
    return next === written ? Math.ceil(leftMillis) : 0;
  }

  /** Writes the latest status. Returns false if there was nothing to write. */
  async #writeOnce(): Promise<boolean> {
    const status = this.#next;
    if (status === undefined || this.#uid === undefined) return false;
    const text = JSON.stringify(status);
    if (text === this.#writtenText) return false;
    // Another client may have set a terminal phase since the last update, and a terminal phase is final. So
    // the patch includes the phase only to change it. A mirror pod always follows its static pod.
    const { phase, ...withoutPhase } = status;
    const hasEnded = isTerminal(this.#stored) || isTerminal(this.#response?.status);
    const keepsPhase = phase === this.#stored?.phase || (!this.#isStatic && hasEnded);
    const patch = statusPatch(keepsPhase ? withoutPhase : status, this.#stored);
    const pod = await this.#pods.patch(
      this.#name,
      // The UID acts as a precondition, so the status of another pod with the same name is never overwritten.
      { metadata: { uid: this.#uid }, status: patch },
      { type: 'strategic', namespace: this.#namespace, subresource: 'status' },
    );
    this.#stored = pod.status;
    this.#response = pod;
    this.#written = status;
    // A delayed patch may have changed the phase that this one omitted.
    const lacksPhase =
      keepsPhase && pod.status?.phase !== phase && (this.#isStatic || !isTerminal(pod.status));
    this.#writtenText = lacksPhase ? '' : text;
    // A later change can arrive before the response.
    const seen = this.#observed;
    if (seen && isNewer(seen, pod)) this.observe(seen);
    return true;
  }
}

/**
 * Returns the strategic merge patch from `stored` to `desired`. `podIPs` and `hostIPs` are replaced
 * instead of merged, so that the status does not keep the old address of a new sandbox or of a node that has moved.
 */
export function statusPatch(desired: PodStatus, stored: PodStatus | undefined): unknown {
  const { podIPs, hostIPs } = desired;
  return {
    ...desired,
    conditions: conditionsPatch(desired.conditions, stored?.conditions),
    ...(podIPs !== undefined && { podIPs: [{ $patch: 'replace' }, ...podIPs] }),
    ...(hostIPs !== undefined && { hostIPs: [{ $patch: 'replace' }, ...hostIPs] }),
  };
}

/**
 * Returns the patch for the conditions. They are merged field by field, so stale fields such as a reason are
 * set to null. Resize conditions are deleted when the resize is complete.
 */
function conditionsPatch(
  desired: readonly Condition[] | undefined,
  stored: readonly Condition[] | undefined,
): Readonly<Record<string, unknown>>[] {
  const finishedResizes = (stored ?? [])
    .filter(({ type }) => type.startsWith(resizeConditions) && !desired?.some((each) => each.type === type))
    .map(({ type }) => ({ type, $patch: 'delete' }));
  const updated = (desired ?? []).map((condition) => {
    const before = stored?.find((candidate) => candidate.type === condition.type) ?? {};
    const removed = Object.keys(before).filter((name) => !(name in condition));
    return { ...condition, ...Object.fromEntries(removed.map((name) => [name, null])) };
  });
  return [...updated, ...finishedResizes];
}

function isNewer(pod: Pod, other: Pod): boolean {
  return Number(pod.metadata.resourceVersion) > Number(other.metadata.resourceVersion);
}

/** Returns the parts of a pod's status that change over time, and that only the kubelet writes. */
function detailsOf({ status }: Pod): unknown {
  const { podIPs, hostIPs, observedGeneration, conditions = [] } = status ?? {};
  const resizes = conditions.filter(({ type }) => type.startsWith(resizeConditions));
  return [allContainerStatuses(status), podIPs, hostIPs, observedGeneration, resizes];
}

function readyOf(status: PodStatus): string | undefined {
  return status.conditions?.find((condition) => condition.type === 'Ready')?.status;
}
