import { isMap, listOf, mapOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import type { Conversion } from '../kinds/define-version.ts';
import { parseEmbeddedJson } from '../formats/nesting.ts';
import { canonicalize } from '../schema/canonical.ts';
import { fromInternalForm, internalForm } from '../schema/internal-form.ts';
import { fromV1Metric, fromV1MetricStatus, toV1Metric, toV1MetricStatus } from './v1-metrics.ts';

/**
 * Converts HorizontalPodAutoscalers to and from autoscaling/v1, which supports only CPU utilization. All
 * other fields are carried in annotations, so that a v1 client loses nothing when it writes back what it
 * read.
 */
export const version1: Conversion = {
  fromStored(object) {
    const spec = mapOf(object['spec']);
    const status = mapOf(object['status']);
    const metrics = listOf(spec['metrics']).map(mapOf);
    const states = listOf(status['currentMetrics']).map(mapOf);
    const cpu = metrics.find(isCpu);
    const { metrics: _m, behavior, ...otherSpec } = spec;
    const { currentMetrics: _c, conditions, ...otherStatus } = status;
    return withAnnotations(
      {
        ...object,
        spec: { ...otherSpec, targetCPUUtilizationPercentage: valueOf(cpu, 'target')['averageUtilization'] },
        status: {
          ...otherStatus,
          currentCPUUtilizationPercentage: valueOf(states.findLast(isCpu), 'current')['averageUtilization'],
        },
      },
      {
        metrics: listText(
          metrics.filter((metric) => !isCpuUtilization(metric)).map(toV1Metric),
          'MetricSpec',
        ),
        behavior: behavior === undefined ? '' : JSON.stringify(internalForm(behavior, behaviorType)),
        'current-metrics': listText(states.map(toV1MetricStatus), 'MetricStatus'),
        conditions: listText(listOf(conditions).map(mapOf), 'HorizontalPodAutoscalerCondition'),
      },
    );
  },

  toStored(object) {
    const annotations = mapOf(mapOf(object['metadata'])['annotations']);
    const textOfPart = (name: string): unknown => annotations[prefix + name];
    const { targetCPUUtilizationPercentage: target, ...spec } = mapOf(object['spec']);
    const { currentCPUUtilizationPercentage: current, ...status } = mapOf(object['status']);
    const metrics = parseList(textOfPart('metrics'), 'MetricSpec').map(fromV1Metric);
    const states = parseList(textOfPart('current-metrics'), 'MetricStatus').map(fromV1MetricStatus);
    const resource = (part: JsonMap): JsonMap => ({ type: 'Resource', resource: { name: 'cpu', ...part } });
    if (target !== undefined)
      metrics.push(resource({ target: { type: 'Utilization', averageUtilization: target } }));
    if (states.length === 0 && current !== undefined)
      states.push(resource({ current: { averageUtilization: current } }));
    return withAnnotations(
      {
        ...object,
        spec: {
          ...spec,
          ...(metrics.length === 0 ? {} : { metrics }),
          behavior: behaviorIn(textOfPart('behavior')),
        },
        status: {
          ...status,
          ...(states.length === 0 ? {} : { currentMetrics: states }),
          conditions: parseList(textOfPart('conditions'), 'HorizontalPodAutoscalerCondition'),
        },
      },
      {},
    );
  },
};

const behaviorType = 'autoscaling/v2.HorizontalPodAutoscalerBehavior';
const prefix = 'autoscaling.alpha.kubernetes.io/';
const ownNames = ['metrics', 'behavior', 'current-metrics', 'conditions'];

/** Replaces the conversion annotations with the non-empty entries of `texts`. */
export function withAnnotations(object: JsonMap, texts: Readonly<Record<string, string>>): JsonMap {
  const { annotations, ...metadata } = mapOf(object['metadata']);
  const result: Record<string, unknown> = { ...mapOf(annotations) };
  for (const name of ownNames) {
    const text = texts[name] ?? '';
    if (text === '') delete result[prefix + name];
    else result[prefix + name] = text;
  }
  return { ...object, metadata: { ...metadata, annotations: result } };
}

function isCpu(metric: JsonMap): boolean {
  return metric['type'] === 'Resource' && mapOf(metric['resource'])['name'] === 'cpu';
}

function isCpuUtilization(metric: JsonMap): boolean {
  return isCpu(metric) && valueOf(metric, 'target')['averageUtilization'] !== undefined;
}

function valueOf(metric: JsonMap | undefined, field: string): JsonMap {
  return mapOf(mapOf(metric?.['resource'])[field]);
}

function listText(list: readonly JsonMap[], type: string): string {
  return list.length === 0
    ? ''
    : JSON.stringify(list.map((item) => canonicalOf(item, `autoscaling/v1.${type}`)));
}

/** Parses `text` as a list of the given type. Returns an empty list if it is invalid. */
function parseList(text: unknown, type: string): readonly JsonMap[] {
  const items = listOf(parseAnnotation(text)).map((item) => canonicalOf(item, `autoscaling/v1.${type}`));
  return items.every((item) => item !== undefined) ? items : [];
}

function behaviorIn(text: unknown): JsonMap | undefined {
  const value = parseAnnotation(text);
  return isMap(value) ? canonicalOf(fromInternalForm(value, behaviorType), behaviorType) : undefined;
}

function canonicalOf(value: unknown, type: string): JsonMap | undefined {
  const result = canonicalize(value, type);
  return result.ok ? result.value.value : undefined;
}

/** Parses an annotation. Invalid JSON is treated as absent. */
function parseAnnotation(text: unknown): unknown {
  return typeof text === 'string' ? parseEmbeddedJson(text) : undefined;
}
