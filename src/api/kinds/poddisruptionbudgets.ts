import { checkConditions } from '../meta/conditions.ts';
import type { FieldError } from '../validation/field-error.ts';
import { FieldErrors } from '../validation/field-errors.ts';
import { checkAtMost100Percent, checkIntOrPercent } from '../validation/int-or-percent.ts';
import { mapOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { checkLabelSelector } from '../meta/label-selector.ts';
import { pathSegmentProblems } from '../validation/names.ts';
import type { Resource } from '../meta/resource.ts';
import { internalForm } from '../schema/internal-form.ts';
import { ageOf, nameOf } from './cells.ts';
import { define } from './define.ts';

const limits = ['minAvailable', 'maxUnavailable'];

/** A PodDisruptionBudget limits how many of the selected pods can be evicted at the same time. */
export const podDisruptionBudgets: Resource = define('policy/v1', 'poddisruptionbudgets', {
  subresources: ['status'],
  cells(object, nowMillis) {
    const spec = mapOf(object['spec']);
    const { disruptionsAllowed = 0 } = mapOf(object['status']);
    const shown = limits.map((field) => (spec[field] === undefined ? 'N/A' : String(spec[field])));
    return [nameOf(object), ...shown, disruptionsAllowed, ageOf(object, nowMillis)];
  },
  nameProblems: pathSegmentProblems,
  plainFinalizers: true,
  allowUnconditionalUpdate: false,
  countsGenerations: true,
  newStatus: () => ({}),
  validate: validateBudget,
  validateStatusUpdate(object) {
    const errors = new FieldErrors();
    const status = mapOf(object['status']);
    checkConditions(status['conditions'], 'status.conditions', errors);
    for (const field of ['disruptionsAllowed', 'currentHealthy', 'desiredHealthy', 'expectedPods'])
      errors.notNegative(`status.${field}`, status[field]);
    return errors.list;
  },
});

function validateBudget(object: JsonMap): readonly FieldError[] {
  const errors = new FieldErrors();
  const spec = mapOf(object['spec']);
  if (limits.every((field) => spec[field] !== undefined)) {
    const shown = internalForm(spec, 'policy/v1.PodDisruptionBudgetSpec');
    errors.invalid('spec', 'minAvailable and maxUnavailable cannot be both set', shown);
  }
  for (const field of limits) {
    if (spec[field] === undefined) continue;
    checkIntOrPercent(spec[field], `spec.${field}`, errors);
    checkAtMost100Percent(spec[field], `spec.${field}`, errors);
  }
  checkLabelSelector(spec['selector'], 'spec.selector', errors);
  const { unhealthyPodEvictionPolicy: policy } = spec;
  const supported = ['AlwaysAllow', 'IfHealthyBudget'];
  if (policy !== undefined && !supported.includes(policy as string))
    errors.notSupported('spec.unhealthyPodEvictionPolicy', policy, supported);
  return errors.list;
}
