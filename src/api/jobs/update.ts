import type { FieldErrors } from '../validation/field-errors.ts';
import { equalJson, isMap, listOf, mapOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { internalForm } from '../schema/internal-form.ts';
import { hasCondition } from './status.ts';

/** Validates Job updates. Most of the spec is immutable. */

const policies: Readonly<Record<string, string | undefined>> = {
  completionMode: undefined,
  podFailurePolicy: 'batch/v1.PodFailurePolicy',
  backoffLimitPerIndex: undefined,
  managedBy: undefined,
  successPolicy: 'batch/v1.SuccessPolicy',
};

export function checkJobUpdate(object: JsonMap, old: JsonMap, errors: FieldErrors): void {
  const spec = mapOf(object['spec']);
  const before = mapOf(old['spec']);
  const { completions } = spec;
  if (spec['completionMode'] !== 'Indexed')
    errors.immutable('spec.completions', completions, before['completions']);
  else if (
    completions !== undefined &&
    completions !== before['completions'] &&
    completions !== spec['parallelism']
  ) {
    const detail = 'can only be modified in tandem with spec.parallelism';
    errors.invalid('spec.completions', detail, completions);
  }
  errors.immutable('spec.selector', spec['selector'], before['selector']);
  checkTemplateUpdate(mapOf(spec['template']), old, errors);
  for (const [field, type] of Object.entries(policies)) {
    if (equalJson(spec[field], before[field])) continue;
    const shown = type === undefined ? spec[field] : internalForm(spec[field], type);
    errors.immutable(`spec.${field}`, spec[field], before[field], shown);
  }
}

function checkTemplateUpdate(template: JsonMap, old: JsonMap, errors: FieldErrors): void {
  const before = mapOf(mapOf(old['spec'])['template']);
  if (equalJson(template, before)) return;
  if (!mayChangeTemplate(old)) {
    errors.immutable('spec.template', template, before, internalForm(template, 'v1.PodTemplateSpec'));
    return;
  }
  const spec = mapOf(template['spec']);
  if (!equalJson(immutablePart(spec), immutablePart(mapOf(before['spec']))))
    errors.invalid('spec.template.spec', 'field is immutable', internalForm(spec, 'v1.PodSpec'));
}

/**
 * The template of a suspended Job can change, so that a queue controller can set placement and resources
 * before it runs.
 */
function mayChangeTemplate(job: JsonMap): boolean {
  const status = mapOf(job['status']);
  if (mapOf(job['spec'])['suspend'] !== true || Number(status['active'] ?? 0) > 0) return false;
  return status['startTime'] === undefined || hasCondition(status, 'Suspended');
}

/** Returns the part of a pod template spec that is immutable even while the Job is suspended. */
function immutablePart(spec: JsonMap): JsonMap {
  const { nodeSelector: _n, tolerations: _t, schedulingGates: _g, affinity, ...rest } = spec;
  const { nodeAffinity: _a, ...affinities } = mapOf(affinity);
  const withoutResources = (containers: unknown): unknown =>
    listOf(containers).map((container) => ({ ...mapOf(container), resources: {} }));
  return {
    ...rest,
    containers: withoutResources(spec['containers']),
    initContainers: withoutResources(spec['initContainers']),
    ...(isMap(affinity) ? affinities : {}),
  };
}
