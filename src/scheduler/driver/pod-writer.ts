import { ApiError } from '../../api/meta/status.ts';
import { formatTime } from '../../api/formats/time.ts';
import { trackingFinalizer } from '../../api/pods/state.ts';
import type { Condition } from '../../api/types/meta.ts';
import type { Pod } from '../../api/types/pod.ts';
import type { ApiClient } from '../../client/api-client.ts';
import type { EventRecorder } from '../../client/event-recorder.ts';
import { evictPod } from '../../client/evict-pod.ts';
import type { Lister } from '../../client/informer.ts';
import { pods } from '../../client/resources.ts';
import { NetworkError } from '../../platform/errors.ts';
import type { Clock } from '../../platform/clock.ts';
import type { Logger } from '../../platform/logger.ts';
import type { Action } from '../core.ts';
import type { JobPreemption } from '../jobs/admission/leaving-pods.ts';
import { jobAnnotations } from '../jobs/annotations.ts';
import type { PodView } from '../state/pod-view.ts';

export interface PodWriterOptions {
  readonly client: ApiClient;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly recorder: EventRecorder;
  /** Records no events, and updates an unschedulable pod only when its nominated node changes. */
  readonly isQuiet?: boolean | undefined;
  /** The pods as last observed in the API. */
  readonly podLister: Lister<Pod>;
}

/** Reports scheduling outcomes through events and pod conditions. */
export class PodWriter {
  readonly #options: PodWriterOptions;

  constructor(options: PodWriterOptions) {
    this.#options = options;
  }

  reportScheduled(pod: PodView, node: string): void {
    this.#recordEvent(pod, pod, 'Normal', 'Scheduled', `Successfully assigned ${pod.key} to ${node}`);
  }

  /** Sets no condition, because the binding may have taken effect. */
  reportBindingFailure(pod: PodView, node: string, { message }: Error): void {
    this.#recordEvent(pod, pod, 'Warning', 'FailedScheduling', `failed to bind to ${node}: ${message}`);
  }

  async reportUnschedulable({
    pod,
    message,
    nominatedNode = '',
  }: Extract<Action, { type: 'reject' }>): Promise<void> {
    this.#recordEvent(pod, pod, 'Warning', 'FailedScheduling', message);
    const observed = this.#options.podLister.get(pod.key);
    const { conditions = [], nominatedNodeName = '' } = observed?.status ?? {};
    const condition = {
      type: 'PodScheduled',
      status: 'False',
      reason: 'Unschedulable',
      message,
      ...(observed?.metadata.generation !== undefined && {
        observedGeneration: observed.metadata.generation,
      }),
      ...(!conditions.some(({ type, status }) => type === 'PodScheduled' && status === 'False') && {
        lastTransitionTime: formatTime(this.#options.clock.wallMillis()),
      }),
    };
    const isCurrent = conditions.some((each) => each.type === condition.type && each.message === message);
    if ((isCurrent || this.#options.isQuiet === true) && nominatedNodeName === nominatedNode) return;
    await this.#patchStatus(pod, {
      conditions: [condition],
      ...(nominatedNodeName === nominatedNode ? {} : { nominatedNodeName: nominatedNode || null }),
    });
  }

  /** Deletes a victim to make room for a pod of higher priority. Reports whether it succeeded. */
  async evict(victim: PodView, preemptor: PodView, node: string): Promise<boolean> {
    const message = `${preemptor.shape.schedulerName}: preempting to accommodate a higher priority pod`;
    if (!(await this.#deleteVictim(victim, message))) return false;
    this.#recordEvent(
      victim,
      preemptor,
      'Normal',
      'Preempted',
      `Preempted by pod ${preemptor.uid} on node ${node}`,
    );
    return true;
  }

  /** Deletes a pod of a job that a queue policy has preempted. */
  async preempt({ victim, policy, cost, nextPodCount }: JobPreemption): Promise<void> {
    const annotations = {
      [jobAnnotations.preemptedProgress]: cost.progress,
      [jobAnnotations.preemptedOverhead]: `${cost.overheadMillis / 1000}`,
      ...(nextPodCount !== undefined && { [jobAnnotations.nextPods]: `${nextPodCount}` }),
    };
    const message = `${victim.shape.schedulerName}: preempted by queue policy ${policy}`;
    // The Job controller does the same when it removes surplus pods. Otherwise a program that saves a checkpoint and
    // exits would complete its Job, and each resize would count as failures.
    const untracked = nextPodCount !== undefined &&
      victim.shape.owner?.kind === 'Job' && { '$deleteFromPrimitiveList/finalizers': [trackingFinalizer] };
    if (!(await this.#deleteVictim(victim, message, { annotations, ...untracked }))) return;
    this.#recordEvent(victim, victim, 'Normal', 'Preempted', `Preempted by queue policy ${policy}`);
  }

  /** Evicts a pod through the Eviction API, which enforces disruption budgets. */
  async deschedule(pod: PodView, policy: string): Promise<void> {
    const { client, logger } = this.#options;
    const { name, uid, key, shape } = pod;
    try {
      await evictPod(client, { name, namespace: shape.namespace, uid });
    } catch (error) {
      if (!(error instanceof ApiError) && !(error instanceof NetworkError)) throw error;
      // A budget answers 429, and a pod that has left 404 or 409. The next round decides again.
      const isExpected = error instanceof ApiError && [404, 409, 429].includes(error.code);
      return logger[isExpected ? 'debug' : 'warn']('failed to evict pod', { pod: key, error: error.message });
    }
    this.#recordEvent(pod, pod, 'Normal', 'Descheduled', `Evicted from ${pod.nodeName} by policy ${policy}`);
  }

  async #deleteVictim(victim: PodView, message: string, metadata?: object): Promise<boolean> {
    const { name, uid, shape } = victim;
    const condition: Condition = {
      type: 'DisruptionTarget',
      status: 'True',
      reason: 'PreemptionByScheduler',
      message,
    };
    // Set the condition first. Without it, the terminated pod would count as an ordinary failure.
    if (!(await this.#patchStatus(victim, { conditions: [condition] }, metadata))) return false;
    return this.#tryRequest(
      victim,
      this.#options.client.resource(pods).delete(name, { namespace: shape.namespace, uid }),
    );
  }

  /**
   * Records an event under the profile name of `scheduledPod`, because kube-scheduler has one recorder per
   * profile.
   */
  #recordEvent(
    pod: PodView,
    scheduledPod: PodView,
    type: 'Normal' | 'Warning',
    reason: string,
    message: string,
  ): void {
    if (this.#options.isQuiet === true) return;
    this.#options.recorder.record(eventSubject(pod), type, reason, message, scheduledPod.shape.schedulerName);
  }

  #patchStatus(pod: PodView, status: unknown, metadata?: object): Promise<boolean> {
    const { name, uid, shape } = pod;
    const patch = { metadata: { uid, ...metadata }, status };
    const options = { type: 'strategic', namespace: shape.namespace, subresource: 'status' } as const;
    return this.#tryRequest(pod, this.#options.client.resource(pods).patch(name, patch, options));
  }

  /** Reports whether the request succeeded. A failed write is repeated by the next scheduling attempt. */
  async #tryRequest({ key }: PodView, request: Promise<unknown>): Promise<boolean> {
    try {
      await request;
      return true;
    } catch (error) {
      if (!(error instanceof ApiError) && !(error instanceof NetworkError)) throw error;
      this.#options.logger.debug('failed to update pod', { pod: key, error: error.message });
      return false;
    }
  }
}

/** Returns a stub Pod with the fields that an event reference needs. */
function eventSubject({ name, uid, shape: { namespace } }: PodView): Pod {
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name, namespace, uid, resourceVersion: '', creationTimestamp: '' },
    spec: { containers: [] },
  };
}
