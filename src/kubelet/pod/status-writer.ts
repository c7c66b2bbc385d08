import { isApiError } from '../../api/meta/status.ts';
import type { Condition, Pod, PodStatus } from '../../api/types/core.ts';
import type { ResourceClient } from '../../client/api-client.ts';
import type { Platform } from '../../platform/platform.ts';
import { Wakeup } from '../../platform/wakeup.ts';
import { containFailure } from '../failures.ts';
import type { KubeletTiming } from '../kubelet-options.ts';
import { isTerminal, resizeConditions } from './status.ts';
import { isStatic } from './static-pods.ts';

/** What a new pod waits for is told only if it has to wait: most run within this time, and save a write. */
const startingMillis = 100;

/**
 * Brings one pod's status to the API: only the newest, only when it differs from what was written, as
 * often as it takes. After the final one it deletes the pod. It runs beside the pod's worker, so an API
 * that does not answer never holds up a container.
 */
export class PodStatusWriter {
  readonly #platform: Platform;
  readonly #pods: ResourceClient<Pod>;
  readonly #timing: KubeletTiming;
  readonly #name: string;
  readonly #namespace: string;
  /** Whose status it is in the API; undefined: nobody's yet, for a static pod without a mirror. */
  #uid: string | undefined;
  readonly #wakeup: Wakeup;
  /** As the API has it, as far as is known. */
  #stored: PodStatus | undefined;
  #wanted: PodStatus | undefined;
  #written: PodStatus | undefined;
  #writtenText = '';
  #final = false;
  /** Nothing was reported yet. */
  #isNew = true;
  readonly #isStatic: boolean;

  constructor(platform: Platform, pods: ResourceClient<Pod>, timing: KubeletTiming, pod: Pod) {
    this.#platform = platform;
    this.#pods = pods;
    this.#timing = timing;
    this.#name = pod.metadata.name;
    this.#namespace = pod.metadata.namespace ?? 'default';
    this.#uid = isStatic(pod) ? undefined : pod.metadata.uid;
    this.#isStatic = isStatic(pod);
    this.#stored = pod.status;
    this.#wakeup = new Wakeup(platform.clock);
  }

  /** `final`: nothing of the pod runs any more, and it is to be deleted once this status is written. */
  report(status: PodStatus, final: boolean): void {
    this.#wanted = status;
    this.#final ||= final;
    this.#wakeup.notify();
  }

  /**
   * What the API says now. A node controller may have marked the pod unready while this node was cut off:
   * then what was written stands no more.
   */
  observe(status: PodStatus | undefined): void {
    this.#stored = status;
    if (this.#written === undefined || status === undefined) return;
    if (status.phase === this.#written.phase && readyOf(status) === readyOf(this.#written)) return;
    this.#writtenText = '';
    this.#wakeup.notify();
  }

  /** Whether the API has what was reported last. */
  get isDone(): boolean {
    return this.#wanted !== undefined && JSON.stringify(this.#wanted) === this.#writtenText;
  }

  /** The API shows a static pod as `mirror`, or not any more. */
  mirrored(mirror: Pod | undefined): void {
    this.#uid = mirror?.metadata.uid;
    this.#stored = mirror?.status;
    this.#writtenText = '';
    this.#wakeup.notify();
  }

  /** Ends when the pod is deleted, or `signal` aborts. */
  async run(signal: AbortSignal): Promise<void> {
    let retryMillis = this.#timing.podStatusRetryMillis;
    while (!signal.aborted) {
      try {
        await this.#letStart(signal);
        if (await this.#writeOnce()) {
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
        await this.#wakeup.wait(Number.POSITIVE_INFINITY, signal);
      } catch (error) {
        // The pod is gone: there is nobody left to tell. (After a conflict of uids its worker ends this.)
        if (isApiError(error, 'NotFound')) {
          if (!this.#isStatic) return;
          // A mirror is made again, with another uid.
          this.#uid = undefined;
          continue;
        }
        const pod = `${this.#namespace}/${this.#name}`;
        const problem = containFailure(this.#platform, 'pod-sync', error, { pod });
        this.#platform.logger.warn('pod status not written, will try again', { pod, problem, retryMillis });
        await this.#platform.clock.sleep(retryMillis, signal);
        retryMillis = Math.min(retryMillis * 2, this.#timing.podStatusRetryMaxMillis);
      }
    }
  }

  /** Waits, once, while what is reported of a new pod is that it starts. */
  async #letStart(signal: AbortSignal): Promise<void> {
    if (!this.#isNew || this.#wanted === undefined) return;
    this.#isNew = false;
    const { clock } = this.#platform;
    const untilMillis = clock.monotonicMillis() + startingMillis;
    while (this.#wanted.phase === 'Pending' && !this.#final && !signal.aborted) {
      const leftMillis = untilMillis - clock.monotonicMillis();
      if (leftMillis <= 0) return;
      await this.#wakeup.wait(leftMillis, signal);
    }
  }

  /** False when there was nothing to write. */
  async #writeOnce(): Promise<boolean> {
    const status = this.#wanted;
    if (status === undefined || this.#uid === undefined) return false;
    const text = JSON.stringify(status);
    if (text === this.#writtenText) return false;
    // Another client may have ended the pod since the last update, and a terminal phase is final. So the patch
    // includes the phase only to change it. A mirror pod always follows its static pod.
    const { phase, ...withoutPhase } = status;
    const keepsPhase = phase === this.#stored?.phase || (!this.#isStatic && isTerminal(this.#stored));
    const patch = statusPatch(keepsPhase ? withoutPhase : status, this.#stored);
    const pod = await this.#pods.patch(
      this.#name,
      // The uid makes it a precondition: a namesake's status is never overwritten.
      { metadata: { uid: this.#uid }, status: patch },
      { type: 'strategic', namespace: this.#namespace, subresource: 'status' },
    );
    this.#stored = pod.status;
    this.#written = status;
    this.#writtenText = text;
    return true;
  }
}

/**
 * What makes `stored` into `wanted`. A strategic merge patch joins lists: a pod that was started anew has another address,
 * and not the old one, too.
 */
export function statusPatch(wanted: PodStatus, stored: PodStatus | undefined): unknown {
  const { podIPs } = wanted;
  return {
    ...wanted,
    conditions: conditionsPatch(wanted.conditions, stored?.conditions),
    ...(podIPs !== undefined && { podIPs: [{ $patch: 'replace' }, ...podIPs] }),
  };
}

/**
 * It joins conditions field by field: what only the stored one says (why it was not ready) is taken away by a null. That of a resize goes
 * altogether when the resize is over.
 */
function conditionsPatch(
  wanted: readonly Condition[] | undefined,
  stored: readonly Condition[] | undefined,
): Readonly<Record<string, unknown>>[] {
  const over = (stored ?? [])
    .filter(({ type }) => type.startsWith(resizeConditions) && !wanted?.some((each) => each.type === type))
    .map(({ type }) => ({ type, $patch: 'delete' }));
  const told = (wanted ?? []).map((condition) => {
    const before = stored?.find((candidate) => candidate.type === condition.type) ?? {};
    const removed = Object.keys(before).filter((name) => !(name in condition));
    return { ...condition, ...Object.fromEntries(removed.map((name) => [name, null])) };
  });
  return [...told, ...over];
}

function readyOf(status: PodStatus): string | undefined {
  return status.conditions?.find((condition) => condition.type === 'Ready')?.status;
}
