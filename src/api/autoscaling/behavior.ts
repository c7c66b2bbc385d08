import type { FieldErrors } from '../validation/field-errors.ts';
import { isMap, listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { eachAt } from '../pods/each.ts';
import { mustParseQuantity, quantityMilliValue } from '../formats/quantity.ts';

/**
 * Defaults and validates `spec.behavior`, which limits how fast a HorizontalPodAutoscaler scales up and down.
 */

const percentPolicy = { type: 'Percent', value: 100, periodSeconds: 15 };
const upRules = {
  stabilizationWindowSeconds: 0,
  selectPolicy: 'Max',
  policies: [{ type: 'Pods', value: 4, periodSeconds: 15 }, percentPolicy],
};
const downRules = { selectPolicy: 'Max', policies: [percentPolicy] };

/** Fills in the default rules for both directions wherever `behavior` leaves a field unset. */
export function defaultBehavior(behavior: JsonMap): JsonMap {
  return {
    scaleUp: { ...upRules, ...mapOf(behavior['scaleUp']) },
    scaleDown: { ...downRules, ...mapOf(behavior['scaleDown']) },
  };
}

const maxWindowSeconds = 3600;
const maxPeriodSeconds = 1800;
const selections = ['Disabled', 'Max', 'Min'];
const policyTypes = ['Percent', 'Pods'];

export function checkBehavior(behavior: unknown, path: string, errors: FieldErrors): void {
  for (const direction of ['scaleUp', 'scaleDown']) {
    const rules = mapOf(behavior)[direction];
    if (isMap(rules)) checkRules(rules, `${path}.${direction}`, errors);
  }
}

function checkRules(rules: JsonMap, path: string, errors: FieldErrors): void {
  const { stabilizationWindowSeconds: window, selectPolicy, policies, tolerance } = rules;
  const windowPath = `${path}.stabilizationWindowSeconds`;
  if (Number(window ?? 0) < 0) errors.invalid(windowPath, 'must be greater than or equal to zero', window);
  if (Number(window ?? 0) > maxWindowSeconds)
    errors.invalid(windowPath, `must be less than or equal to ${maxWindowSeconds}`, window);
  if (selectPolicy !== undefined && !selections.includes(textOf(selectPolicy)))
    errors.notSupported(`${path}.selectPolicy`, selectPolicy, selections);
  if (listOf(policies).length === 0) errors.required(`${path}.policies`, 'must specify at least one Policy');
  eachAt(policies, `${path}.policies`, ({ type, value, periodSeconds }, policyPath) => {
    if (!policyTypes.includes(textOf(type))) errors.notSupported(`${policyPath}.type`, type, policyTypes);
    if (Number(value) <= 0) errors.invalid(`${policyPath}.value`, 'must be greater than zero', value);
    const periodPath = `${policyPath}.periodSeconds`;
    if (Number(periodSeconds) <= 0) errors.invalid(periodPath, 'must be greater than zero', periodSeconds);
    if (Number(periodSeconds) > maxPeriodSeconds)
      errors.invalid(periodPath, `must be less than or equal to ${maxPeriodSeconds}`, periodSeconds);
  });
  if (tolerance !== undefined && quantityMilliValue(mustParseQuantity(textOf(tolerance))) < 0)
    errors.invalid(`${path}.tolerance`, 'must be greater than or equal to 0', tolerance);
}
