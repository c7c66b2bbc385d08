import { checkBehavior, defaultBehavior } from '../autoscaling/behavior.ts';
import { metricsText } from '../autoscaling/cells.ts';
import { checkMetrics } from '../autoscaling/metrics.ts';
import { checkTarget } from '../autoscaling/target.ts';
import { version1, withAnnotations } from '../autoscaling/version1.ts';
import type { FieldError } from '../validation/field-error.ts';
import { FieldErrors } from '../validation/field-errors.ts';
import { isMap, listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { dnsSubdomainProblems } from '../validation/names.ts';
import { eachAt } from '../pods/each.ts';
import type { Resource } from '../meta/resource.ts';
import { ageOf, nameOf } from './cells.ts';
import { define, withParts } from './define.ts';
import { defineVersion } from './define-version.ts';

/** HorizontalPodAutoscalers scale a workload based on metrics. */
export const horizontalPodAutoscalers: Resource = define('autoscaling/v2', 'horizontalpodautoscalers', {
  subresources: ['status'],
  cells(object, nowMillis) {
    const { scaleTargetRef, metrics, minReplicas, maxReplicas } = mapOf(object['spec']);
    const { currentMetrics, currentReplicas = 0 } = mapOf(object['status']);
    const { kind, name } = mapOf(scaleTargetRef);
    return [
      nameOf(object),
      `${textOf(kind)}/${textOf(name)}`,
      metricsText(metrics, currentMetrics),
      minReplicas === undefined ? '<unset>' : String(minReplicas),
      maxReplicas,
      currentReplicas,
      ageOf(object, nowMillis),
    ];
  },
  nameProblems: dnsSubdomainProblems,
  defaults(object) {
    const spec = mapOf(object['spec']);
    const { behavior, metrics } = spec;
    return withParts(withAnnotations(object, {}), {
      spec: {
        minReplicas: 1,
        ...spec,
        ...(listOf(metrics).length === 0 ? { metrics: [defaultMetric] } : {}),
        ...(isMap(behavior) ? { behavior: defaultBehavior(behavior) } : {}),
      },
    });
  },
  newStatus: () => ({}),
  validateCreate: (object) => validate(object, undefined),
  validateUpdate: validate,
  validateStatusUpdate(object) {
    const errors = new FieldErrors();
    const status = mapOf(object['status']);
    eachAt(status['conditions'], 'status.conditions', ({ observedGeneration }, path) =>
      errors.notNegative(`${path}.observedGeneration`, observedGeneration),
    );
    for (const field of ['currentReplicas', 'desiredReplicas'])
      errors.notNegative(`status.${field}`, status[field]);
    return errors.list;
  },
});

export const horizontalPodAutoscalersV1: Resource = defineVersion(
  'autoscaling/v1',
  horizontalPodAutoscalers,
  version1,
);

const defaultMetric = {
  type: 'Resource',
  resource: { name: 'cpu', target: { type: 'Utilization', averageUtilization: 80 } },
};

/** On update, `old` is the previous object. */
function validate(object: JsonMap, old: JsonMap | undefined): readonly FieldError[] {
  const errors = new FieldErrors();
  const spec = mapOf(object['spec']);
  const before = mapOf(old?.['spec']);
  const { minReplicas, maxReplicas = 0, scaleTargetRef } = spec;
  const least = before['minReplicas'] === 0 ? 0 : 1;
  if (Number(minReplicas ?? least) < least)
    errors.invalid('spec.minReplicas', `must be greater than or equal to ${least}`, minReplicas);
  if (maxReplicas === 0) errors.required('spec.maxReplicas', 'must be set and greater than 0');
  else if (Number(maxReplicas) < 0)
    errors.invalid('spec.maxReplicas', 'must be greater than or equal to 1', maxReplicas);
  if (Number(maxReplicas) < Number(minReplicas ?? maxReplicas))
    errors.invalid('spec.maxReplicas', 'must be greater than or equal to `minReplicas`', maxReplicas);
  const rule = targetRule(mapOf(scaleTargetRef), mapOf(before['scaleTargetRef']));
  checkTarget(scaleTargetRef, 'spec.scaleTargetRef', rule, errors);
  checkMetrics(spec['metrics'], 'spec.metrics', errors);
  if (minReplicas === 0 && !listOf(spec['metrics']).some(isPodIndependentMetric)) {
    const detail = 'must specify at least one Object or External metric to support scaling to zero replicas';
    errors.forbidden('spec.metrics', detail);
  }
  checkBehavior(spec['behavior'], 'spec.behavior', errors);
  return errors.list;
}

/**
 * Selects how to validate the scale target. ReplicationController, the only scalable core kind, needs no
 * group.
 */
function targetRule(target: JsonMap, old: JsonMap): 'any' | 'grouped' | 'unchanged' {
  const isSame = textOf(target['apiVersion']) === textOf(old['apiVersion']) && target['kind'] === old['kind'];
  if (isSame && old['kind'] !== undefined) return 'unchanged';
  return target['kind'] === 'ReplicationController' ? 'any' : 'grouped';
}

/** Reports whether a metric is available without any pods, which scaling up from zero requires. */
function isPodIndependentMetric(metric: unknown): boolean {
  const { type } = mapOf(metric);
  return type === 'Object' || type === 'External';
}
