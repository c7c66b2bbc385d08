import { formatQuantity, mustParseQuantity, quantityMilliValue } from '../../api/formats/quantity.ts';
import { isSidecar } from '../../api/pods/all-containers.ts';
import { amountsOf } from '../../api/pods/totals.ts';
import type { Pod } from '../../api/types/pod.ts';
import type { MetricSpec, MetricTarget, ObjectName } from '../../api/types/autoscaling.ts';
import { NoMetricsError, type MetricsApis } from './metrics-apis.ts';
import {
  replicasForPods,
  replicasForAverageValue,
  replicasForValue,
  type PodsMetric,
  type PodsTarget,
  type Sample,
  type ScaleState,
} from './replicas-decision.ts';
import { isRequestError } from '../request-error.ts';

/** The current value of one autoscaler metric and the replica count that it proposes. */

export interface MetricOutcome {
  readonly replicas: number;
  /** The metric's description in events. */
  readonly name: string;
  /** The metric's entry in status.currentMetrics. */
  readonly status: Readonly<Record<string, unknown>>;
}

export interface MetricFailure {
  readonly reason: string;
  readonly message: string;
}

export interface MetricContext extends ScaleState {
  readonly namespace: string;
  /** Label selector of the target's pods. */
  readonly selector: string;
  /** The replica count in the target's status. */
  readonly statusReplicas: number;
  /**
   * Returns an object's path, `namespaces/NS/RESOURCE.GROUP/NAME`, or undefined if its kind is not served.
   */
  pathOf(object: ObjectName): string | undefined;
}

export async function evaluateMetric(
  apis: MetricsApis,
  spec: MetricSpec,
  context: MetricContext,
): Promise<MetricOutcome | MetricFailure> {
  const source = sources[spec.type];
  const failure = (message: string): MetricFailure => ({ reason: `FailedGet${spec.type}Metric`, message });
  try {
    const outcome = await source(apis, spec, context);
    return typeof outcome === 'string' ? failure(outcome) : outcome;
  } catch (error) {
    if (!isRequestError(error) && !(error instanceof NoMetricsError)) throw error;
    return failure(`unable to get metric ${nameOf(spec)}: ${error.message}`);
  }
}

type Source = (
  apis: MetricsApis,
  spec: MetricSpec,
  context: MetricContext,
) => Promise<MetricOutcome | string>;

const sources: Readonly<Record<MetricSpec['type'], Source>> = {
  async Resource(apis, { resource }, context) {
    if (resource === undefined) return missingSourceMessage;
    const { name, target } = resource;
    const samples = await apis.resource(context.namespace, context.selector, name);
    const proposal = proposeFromPods(samples, name, undefined, target, context);
    if (typeof proposal === 'string') return `failed to get ${name} utilization: ${proposal}`;
    const { replicas, current } = proposal;
    return {
      replicas,
      name: resourceText(name, target),
      status: { type: 'Resource', resource: { name, current } },
    };
  },
  async ContainerResource(apis, { containerResource }, context) {
    if (containerResource === undefined) return missingSourceMessage;
    const { name, container, target } = containerResource;
    const samples = await apis.resource(context.namespace, context.selector, name, container);
    const proposal = proposeFromPods(samples, name, container, target, context);
    if (typeof proposal === 'string') return `failed to get ${name} usage: ${proposal}`;
    const { replicas, current } = proposal;
    const status = { type: 'ContainerResource', containerResource: { name, container, current } };
    return { replicas, name: resourceText(name, target), status };
  },
  async Pods(apis, { pods }, context) {
    if (pods === undefined) return missingSourceMessage;
    const { metric, target } = pods;
    const samples = await apis.pods(context.namespace, context.selector, metric);
    const proposal = proposeFromPods(samples, '', undefined, target, context);
    if (typeof proposal === 'string') return proposal;
    const { replicas, current } = proposal;
    return {
      replicas,
      name: `pods metric ${metric.name}`,
      status: { type: 'Pods', pods: { metric, current } },
    };
  },
  async Object(apis, { object }, context) {
    if (object === undefined) return missingSourceMessage;
    const { metric, target, describedObject } = object;
    const path = context.pathOf(describedObject);
    if (path === undefined) return `no matches for kind "${describedObject.kind}"`;
    const proposal = proposeFromTotal(await apis.object(path, metric), target, context);
    const name = `${describedObject.kind} metric ${metric.name}`;
    if (typeof proposal === 'string') return proposal;
    const { replicas, current } = proposal;
    return { replicas, name, status: { type: 'Object', object: { describedObject, metric, current } } };
  },
  async External(apis, { external }, context) {
    if (external === undefined) return missingSourceMessage;
    const { metric, target } = external;
    const proposal = proposeFromTotal(await apis.external(context.namespace, metric), target, context);
    if (typeof proposal === 'string') return proposal;
    const { replicas, current } = proposal;
    const name = `external metric ${metric.name}`;
    return { replicas, name, status: { type: 'External', external: { metric, current } } };
  },
};

const missingSourceMessage = 'the metric has no source or no target of its type';

interface MetricProposal {
  readonly replicas: number;
  readonly current: Readonly<Record<string, unknown>>;
}

/**
 * Proposes replicas from per-pod samples, or returns an error message. `resource` is '' for a metric without
 * requests.
 */
function proposeFromPods(
  samples: ReadonlyMap<string, Sample>,
  resource: string,
  container: string | undefined,
  target: MetricTarget,
  context: MetricContext,
): MetricProposal | string {
  let podsTarget: PodsTarget;
  if (target.averageValue !== undefined) podsTarget = { averageValue: milli(target.averageValue) };
  else if (target.averageUtilization === undefined) return missingSourceMessage;
  else {
    const requests = new Map<string, number>();
    for (const pod of context.pods) {
      const requested = requestOf(pod, resource, container);
      if (typeof requested === 'string') return requested;
      requests.set(pod.metadata.name, requested);
    }
    podsTarget = { averageUtilization: target.averageUtilization, requests };
  }
  const metric: PodsMetric = { samples, isCpu: resource === 'cpu', target: podsTarget };
  const proposal = replicasForPods(metric, context);
  if (typeof proposal === 'string') return proposal;
  const { replicas, averageUtilization, averageValue } = proposal;
  const current = {
    ...(averageUtilization !== undefined && { averageUtilization }),
    averageValue: milliText(averageValue),
  };
  return { replicas, current };
}

function proposeFromTotal(
  value: number,
  target: MetricTarget,
  context: MetricContext,
): MetricProposal | string {
  if (target.averageValue !== undefined) {
    const share = context.statusReplicas === 0 ? 0 : Math.ceil(value / context.statusReplicas);
    const scaleState = { ...context, currentReplicas: context.statusReplicas };
    return {
      replicas: replicasForAverageValue(value, milli(target.averageValue), scaleState),
      current: { averageValue: milliText(share) },
    };
  }
  if (target.value === undefined) return missingSourceMessage;
  const replicas = replicasForValue(value, milli(target.value), context);
  return typeof replicas === 'string' ? replicas : { replicas, current: { value: milliText(value) } };
}

/**
 * Returns the pod-level request for a resource, or else the sum over the containers and sidecars. Returns an error
 * message if one has none.
 */
function requestOf(
  { spec, metadata }: Pod,
  resource: string,
  containerName: string | undefined,
): number | string {
  const podLevel = containerName === undefined ? amountsOf(spec, 'requests').get(resource) : undefined;
  if (podLevel !== undefined) return quantityMilliValue(podLevel);
  let sum: number | undefined;
  for (const { name, resources } of [...spec.containers, ...(spec.initContainers ?? []).filter(isSidecar)]) {
    if (containerName !== undefined && name !== containerName) continue;
    const request = resources?.requests?.[resource];
    if (typeof request !== 'string')
      return `missing request for ${resource} in container ${name} of Pod ${metadata.name}`;
    sum = (sum ?? 0) + milli(request);
  }
  return sum ?? `container ${containerName} not found in Pod ${metadata.name}`;
}

function resourceText(name: string, { averageValue }: MetricTarget): string {
  return averageValue === undefined
    ? `${name} resource utilization (percentage of request)`
    : `${name} resource`;
}

function nameOf({ resource, containerResource, pods, object, external }: MetricSpec): string {
  const named = resource ?? containerResource ?? (pods ?? object ?? external)?.metric;
  return named?.name ?? '';
}

function milli(quantity: string): number {
  return quantityMilliValue(mustParseQuantity(quantity));
}

function milliText(value: number): string {
  return formatQuantity({ nanos: BigInt(value) * 1_000_000n, format: 'DecimalSI' });
}
