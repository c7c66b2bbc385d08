import { defineLimit } from '../../base/limits.ts';
import { withCondition, type Condition } from '../../api/meta/conditions.ts';
import { equalJson } from '../../api/formats/json.ts';
import { parseLabelSelector, requiredLabelsOf } from '../../api/meta/selector.ts';
import { formatTime } from '../../api/formats/time.ts';
import type { Scale } from '../../api/types/core.ts';
import type { ApiObject } from '../../api/types/meta.ts';
import type { Pod } from '../../api/types/pod.ts';
import type { HorizontalPodAutoscaler, ObjectName } from '../../api/types/autoscaling.ts';
import type { ResourceRef } from '../../client/api-client.ts';
import { keyOf, type Indexer, type ObjectKey } from '../../client/informer.ts';
import {
  deployments,
  horizontalPodAutoscalers,
  pods as podResource,
  replicaSets,
  replicationControllers,
  statefulSets,
} from '../../client/resources.ts';
import type { WorkQueue } from '../../client/work-queue.ts';
import type { Controller, ControllerContext } from '../controller.ts';
import { findCandidates } from '../indexes.ts';
import { reconcilingController } from '../reconcile-loop.ts';
import { kindNameOf } from '../served-objects.ts';
import { writeStatus } from '../status.ts';
import { evaluateMetric, type MetricFailure, type MetricOutcome } from './metric-source.ts';
import { MetricsApis } from './metrics-apis.ts';
import { tolerancesOf } from './replicas-decision.ts';
import { limitReplicas, limitsOf, updateHistory, type ScalingHistory } from './scaling-limits.ts';
import { isRequestError } from '../request-error.ts';

const workers = 5;
/** kube-controller-manager's `--horizontal-pod-autoscaler-sync-period`. */
const periodMillis = defineLimit('controllers.autoscaler-millis', 15_000, [1000, 5000]);

/** The common scale targets. They can be resolved without waiting for discovery. */
const commonTargets: ReadonlyMap<string, ResourceRef<ApiObject>> = new Map(
  [deployments, replicaSets, statefulSets, replicationControllers].map((ref) => [kindNameOf(ref), ref]),
);

/** Adjusts the replica count of each scale target to its metrics, every 15 seconds. */
export const horizontalPodAutoscaler: Controller = reconcilingController(
  'horizontal-pod-autoscaler-controller',
  workers,
  (context, queue) => {
    const autoscaler = new Autoscaler(context, queue);
    return (key) => autoscaler.reconcile(key);
  },
  'horizontal-pod-autoscaler',
);

type Status = NonNullable<HorizontalPodAutoscaler['status']>;

/**
 * The result of evaluating an autoscaler once. Conditions are in order, and the last one of each type wins.
 */
interface Evaluation {
  readonly conditions: readonly Condition[];
  readonly status?: Omit<Status, 'conditions'>;
}

class Autoscaler {
  readonly #context: ControllerContext;
  readonly #queue: WorkQueue;
  readonly #apis: MetricsApis;
  readonly #autoscalers: Indexer<HorizontalPodAutoscaler>;
  readonly #pods: Indexer<Pod>;
  readonly #histories = new Map<ObjectKey, ScalingHistory>();

  constructor(context: ControllerContext, queue: WorkQueue) {
    this.#context = context;
    this.#queue = queue;
    this.#apis = new MetricsApis(context.client);
    const informer = context.informers.get(horizontalPodAutoscalers);
    this.#autoscalers = informer.lister;
    this.#pods = context.informers.get(podResource).lister;
    informer.addHandler({
      added: (object) => queue.add(keyOf(object)),
      updated: (before, object) => {
        if (!equalJson(before.spec, object.spec)) queue.add(keyOf(object));
      },
      deleted: (object) => this.#histories.delete(keyOf(object)),
    });
  }

  async reconcile(key: ObjectKey): Promise<void> {
    const object = this.#autoscalers.get(key);
    if (object === undefined) return;
    this.#queue.addAfter(key, periodMillis.value);
    const { conditions, status } = await this.#evaluate(key, object);
    const now = formatTime(this.#context.platform.clock.wallMillis());
    await writeStatus(this.#context.client.resource(horizontalPodAutoscalers), object, (current) => {
      const before = current.status ?? { desiredReplicas: 0 };
      let next: Readonly<Record<string, unknown>> = { ...before, ...status };
      for (const condition of conditions) next = withCondition(next, condition, now);
      return equalJson(next, current.status) ? undefined : { ...current, status: next as unknown as Status };
    });
  }

  async #evaluate(key: ObjectKey, object: HorizontalPodAutoscaler): Promise<Evaluation> {
    const { platform, recorder } = this.#context;
    const { namespace = '' } = object.metadata;
    const { scaleTargetRef, minReplicas: min = 1, maxReplicas: max } = object.spec;
    const unableToScale = (reason: string, what: string, error: Error): Evaluation => {
      recorder.record(object, 'Warning', reason, error.message);
      const message = `the HPA controller was unable to ${what}: ${error.message}`;
      return { conditions: [{ type: 'AbleToScale', status: 'False', reason, message }] };
    };
    const ref = this.#refOf(scaleTargetRef);
    const target = ref && this.#context.client.resource(ref);
    if (target === undefined) {
      const error = new Error(
        `no matches for kind "${scaleTargetRef.kind}" in group of ${scaleTargetRef.apiVersion}`,
      );
      return unableToScale('FailedGetScale', "get the target's current scale", error);
    }
    // A deletion during the requests removes the history, which must still limit this evaluation.
    const recorded = this.#histories.get(key);
    let scale: Scale;
    try {
      scale = await target.subresource<Scale>('GET', scaleTargetRef.name, 'scale', { namespace });
    } catch (error) {
      if (!isRequestError(error)) throw error;
      return unableToScale('FailedGetScale', "get the target's current scale", error);
    }
    const conditions = [
      ableToScale('SucceededGetScale', "the HPA controller was able to get the target's current scale"),
    ];
    const current = scale.spec.replicas ?? 0;
    const nowMillis = platform.clock.monotonicMillis();
    const history = recorded ?? {
      recommendations: [{ replicas: current, atMillis: nowMillis }],
      changes: [],
    };
    let replicas = current;
    let desired = current;
    let rescaleReason = '';
    let currentMetrics: readonly unknown[] | undefined;
    if (current === 0 && min !== 0) {
      const message = 'scaling is disabled since the replica count of the target is zero';
      conditions.push({ type: 'ScalingActive', status: 'False', reason: 'ScalingDisabled', message });
    } else if (current > max || current < min) {
      replicas = current > max ? max : min;
      rescaleReason = `Current number of replicas ${current > max ? 'above Spec.MaxReplicas' : 'below Spec.MinReplicas'}`;
    } else {
      const result = await this.#computeReplicas(object, scale, current);
      if ('failure' in result) {
        recorder.record(object, 'Warning', result.failure.reason, result.failure.message);
        const { reason, message } = result.failure;
        const conditionMessage = `the HPA was unable to compute the replica count: ${message}`;
        conditions.push({ type: 'ScalingActive', status: 'False', reason, message: conditionMessage });
        const { desiredReplicas = 0 } = object.status ?? {};
        return { conditions, status: { currentReplicas: current, desiredReplicas } };
      }
      const { best } = result;
      currentMetrics = result.currentMetrics;
      const validMetricMessage = `the HPA was able to successfully calculate a replica count from ${best.name}`;
      conditions.push({
        type: 'ScalingActive',
        status: 'True',
        reason: 'ValidMetricFound',
        message: validMetricMessage,
      });
      desired = best.replicas;
      const limited = limitReplicas(limitsOf(object), history, { current, desired, min, max, nowMillis });
      replicas = limited.replicas;
      rescaleReason = replicas > current ? `${best.name} above target` : 'All metrics below target';
      conditions.push(ableToScale(limited.stabilized.reason, limited.stabilized.message));
      const { isLimited, ...reason } = limited.limited;
      conditions.push({ type: 'ScalingLimited', status: isLimited ? 'True' : 'False', ...reason });
    }
    const observed = { currentReplicas: current, ...(currentMetrics !== undefined && { currentMetrics }) };
    const remember = (reached: number): void => {
      if (this.#autoscalers.get(key)?.metadata.uid !== object.metadata.uid) return;
      const evaluation = { current, desired, replicas: reached, nowMillis };
      this.#histories.set(key, updateHistory(limitsOf(object), history, evaluation));
    };
    if (replicas !== current) {
      try {
        const body = { ...scale, spec: { ...scale.spec, replicas } };
        await target.subresource('PUT', scaleTargetRef.name, 'scale', { namespace, body });
      } catch (error) {
        if (!isRequestError(error)) throw error;
        // The recommendation holds for the stabilization window, even if it could not be followed.
        remember(current);
        const failed = unableToScale('FailedUpdateScale', 'update the target scale', error);
        const { desiredReplicas = 0 } = object.status ?? {};
        return {
          conditions: [...conditions, ...failed.conditions],
          status: { ...observed, desiredReplicas },
        };
      }
      conditions.push(
        ableToScale(
          'SucceededRescale',
          `the HPA controller was able to update the target scale to ${replicas}`,
        ),
      );
      recorder.record(
        object,
        'Normal',
        'SuccessfulRescale',
        `New size: ${replicas}; reason: ${rescaleReason}`,
      );
    }
    remember(replicas);
    const lastScaleTime = formatTime(platform.clock.wallMillis());
    const status = { ...observed, desiredReplicas: replicas, ...(replicas !== current && { lastScaleTime }) };
    return { conditions, status };
  }

  /**
   * Returns the metric that proposes the most replicas. Fails if no metric is available, or if some failed
   * and the rest propose scaling down.
   */
  async #computeReplicas(
    { spec, metadata }: HorizontalPodAutoscaler,
    { status }: Scale,
    currentReplicas: number,
  ): Promise<
    | { readonly best: MetricOutcome; readonly currentMetrics: readonly unknown[] }
    | { readonly failure: MetricFailure }
  > {
    const { selector = '', replicas: statusReplicas = currentReplicas } = status ?? {};
    const matches = parseLabelSelector(selector);
    if (selector === '' || !matches.ok) {
      const message = "the HPA target's scale is missing a selector";
      return { failure: { reason: 'InvalidSelector', message } };
    }
    const { namespace = '' } = metadata;
    const pods = findCandidates(this.#pods, namespace, requiredLabelsOf(selector)).filter((pod) =>
      matches.value(pod.metadata.labels),
    );
    const tolerances = tolerancesOf({ spec });
    const nowMillis = this.#context.platform.clock.wallMillis();
    const metricContext = {
      namespace,
      selector,
      statusReplicas,
      currentReplicas,
      pods,
      tolerances,
      nowMillis,
    };
    const pathOf = (name: ObjectName): string | undefined => this.#pathOf(namespace, name);
    const outcomes: MetricOutcome[] = [];
    const failures: MetricFailure[] = [];
    for (const metric of spec.metrics ?? []) {
      const outcome = await evaluateMetric(this.#apis, metric, { ...metricContext, pathOf });
      if ('replicas' in outcome) outcomes.push(outcome);
      else failures.push(outcome);
    }
    const [best] = outcomes.toSorted((a, b) => b.replicas - a.replicas);
    const [failure = { reason: 'InvalidMetricSourceType', message: 'there are no metrics' }] = failures;
    if (best === undefined || (failures.length > 0 && best.replicas < currentReplicas)) return { failure };
    return { best, currentMetrics: outcomes.map((outcome) => outcome.status) };
  }

  #refOf({ apiVersion = 'v1', kind }: ObjectName): ResourceRef<ApiObject> | undefined {
    const name = kindNameOf({ apiVersion, kind });
    return commonTargets.get(name) ?? this.#context.served.refOf(name);
  }

  #pathOf(namespace: string, object: ObjectName): string | undefined {
    const ref = this.#refOf(object);
    if (ref === undefined) return undefined;
    // A namespace's own metrics have a special path. The name is ignored, so that no other namespace can be read.
    if (ref.resource === 'namespaces') return `namespaces/${namespace}/metrics`;
    const resource = ref.group === '' ? ref.resource : `${ref.resource}.${ref.group}`;
    return `namespaces/${namespace}/${resource}/${object.name}`;
  }
}

function ableToScale(reason: string, message: string): Condition {
  return { type: 'AbleToScale', status: 'True', reason, message };
}
