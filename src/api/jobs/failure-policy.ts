import type { FieldErrors } from '../validation/field-errors.ts';
import { isMap, listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { qualifiedNameProblems } from '../validation/names.ts';
import { eachAt } from '../pods/each.ts';
import { isRepeatedAt } from '../validation/duplicates.ts';

/** Validates the pod failure policy of a Job, whose rules match on exit codes and pod conditions. */

const actions = ['Count', 'FailIndex', 'FailJob', 'Ignore'];
const operators = ['In', 'NotIn'];
const statuses = ['False', 'True', 'Unknown'];

const maxRules = 20;
const maxPatterns = 20;
const maxExitCodes = 255;

export function checkFailurePolicy(spec: JsonMap, path: string, errors: FieldErrors): void {
  const { rules } = mapOf(spec['podFailurePolicy']);
  atMost(rules, `${path}.rules`, maxRules, errors);
  eachAt(rules, `${path}.rules`, (rule, rulePath) => {
    const { action, onExitCodes, onPodConditions } = rule;
    if (action !== 'FailIndex') checkOneOf(action, `${rulePath}.action`, actions, errors);
    else if (spec['backoffLimitPerIndex'] === undefined)
      errors.invalid(`${rulePath}.action`, 'requires the backoffLimitPerIndex to be set', action);
    const hasConditions = listOf(onPodConditions).length > 0;
    if (isMap(onExitCodes)) checkExitCodes(onExitCodes, spec, `${rulePath}.onExitCodes`, errors);
    if (hasConditions) checkConditions(onPodConditions, `${rulePath}.onPodConditions`, errors);
    if (isMap(onExitCodes) && hasConditions)
      errors.invalid(rulePath, 'specifying both OnExitCodes and OnPodConditions is not supported');
    if (!isMap(onExitCodes) && !hasConditions)
      errors.invalid(rulePath, 'specifying one of OnExitCodes and OnPodConditions is required');
  });
}

function checkExitCodes(codes: JsonMap, spec: JsonMap, path: string, errors: FieldErrors): void {
  const { operator, containerName } = codes;
  checkOneOf(operator, `${path}.operator`, operators, errors);
  const { containers, initContainers } = mapOf(mapOf(spec['template'])['spec']);
  const all = [...listOf(containers), ...listOf(initContainers)];
  if (containerName !== undefined && !all.some((container) => mapOf(container)['name'] === containerName)) {
    const detail = 'must be one of the container or initContainer names in the pod template';
    errors.invalid(`${path}.containerName`, detail, containerName);
  }
  const values = listOf(codes['values']).map(Number);
  if (values.length === 0)
    errors.invalid(`${path}.values`, 'at least one value is required', codes['values'] ?? null);
  atMost(values, `${path}.values`, maxExitCodes, errors);
  for (const [index, value] of values.entries()) {
    if (operator === 'In' && value === 0)
      errors.invalid(`${path}.values[${index}]`, 'must not be 0 for the In operator', value);
    if (isRepeatedAt(values, index)) errors.duplicate(`${path}.values[${index}]`, value);
  }
  if (values.some((value, index) => value < (values[index - 1] ?? value)))
    errors.invalid(`${path}.values`, 'must be ordered', values);
}

function checkConditions(patterns: unknown, path: string, errors: FieldErrors): void {
  atMost(patterns, path, maxPatterns, errors);
  eachAt(patterns, path, ({ type, status }, patternPath) => {
    errors.problems(`${patternPath}.type`, type, qualifiedNameProblems(textOf(type)));
    // In the template of a CronJob, the status is not defaulted until a Job is created from it.
    if (textOf(status) !== '') errors.optionalOneOf(`${patternPath}.status`, status, statuses);
  });
}

function atMost(list: unknown, path: string, max: number, errors: FieldErrors): void {
  const count = listOf(list).length;
  if (count > max) errors.tooMany(path, count, max);
}

/** Like `FieldErrors.oneOf`, but the error for a missing value lists the valid values. */
function checkOneOf(value: unknown, path: string, supported: readonly string[], errors: FieldErrors): void {
  if (textOf(value) !== '') errors.oneOf(path, value, supported);
  else errors.required(path, `valid values: [${supported.map((one) => JSON.stringify(one)).join(' ')}]`);
}
