import type { FieldErrors } from '../validation/field-errors.ts';
import { isMap, listOf, mapOf, textOf } from '../formats/json.ts';
import { checkLabelSelector } from '../meta/label-selector.ts';
import { labelValueProblems, qualifiedNameProblems } from '../validation/names.ts';
import { eachAt } from './each.ts';
import { checkKeysOnce } from './label-keys.ts';

/** Validates tolerations, topology spread constraints, and readiness and scheduling gates. */

const effects = ['NoSchedule', 'PreferNoSchedule', 'NoExecute'];

export function checkTolerations(tolerations: unknown, path: string, errors: FieldErrors): void {
  eachAt(tolerations, path, (toleration, field) => {
    const { key, tolerationSeconds } = toleration;
    const [operator, value, effect] = ['operator', 'value', 'effect'].map((name) => textOf(toleration[name]));
    if (typeof key === 'string') {
      errors.problems(`${field}.key`, key, qualifiedNameProblems(key));
    } else if (operator !== 'Exists') {
      const detail =
        'operator must be Exists when `key` is empty, which means "match all values and all keys"';
      errors.invalid(`${field}.operator`, detail, operator);
    }
    if (tolerationSeconds !== undefined && effect !== 'NoExecute')
      errors.invalid(`${field}.effect`, "effect must be 'NoExecute' when `tolerationSeconds` is set", effect);
    if (operator === '' || operator === 'Equal') {
      const problems = labelValueProblems(value!);
      if (problems.length > 0) errors.invalid(`${field}.operator`, problems.join(';'), value);
    } else if (operator === 'Exists') {
      if (value !== '')
        errors.invalid(`${field}.operator`, "value must be empty when `operator` is 'Exists'", value);
    } else {
      errors.notSupported(`${field}.operator`, operator, ['Equal', 'Exists']);
    }
    if (effect !== '') errors.oneOf(`${field}.effect`, effect, effects);
  });
}

export function checkReadinessGates(gates: unknown, path: string, errors: FieldErrors): void {
  eachAt(gates, path, ({ conditionType }, field) => {
    errors.problems(`${field}.conditionType`, conditionType, qualifiedNameProblems(textOf(conditionType)));
  });
}

export function checkSchedulingGates(gates: unknown, path: string, errors: FieldErrors): void {
  if (gates === undefined) return;
  const seen = new Set<string>();
  eachAt(gates, path, (gate, field) => {
    const name = textOf(gate['name']);
    errors.problems(field, name, qualifiedNameProblems(name));
    if (seen.has(name)) errors.duplicate(field, name);
    seen.add(name);
  });
}

export function checkSpreadConstraints(constraints: unknown, path: string, errors: FieldErrors): void {
  const pairs = listOf(constraints)
    .map(mapOf)
    .map((one) => `{${textOf(one['topologyKey'])}, ${textOf(one['whenUnsatisfiable'])}}`);
  const lastIndexes = new Map(pairs.map((pair, index) => [pair, index]));
  eachAt(constraints, path, (constraint, field, index) => {
    const { maxSkew, topologyKey, whenUnsatisfiable, minDomains, labelSelector } = constraint;
    if (Number(maxSkew) <= 0) errors.invalid(`${field}.maxSkew`, 'must be greater than zero', maxSkew);
    if (topologyKey === '') errors.required(`${field}.topologyKey`, 'can not be empty');
    if (whenUnsatisfiable !== 'DoNotSchedule' && whenUnsatisfiable !== 'ScheduleAnyway')
      errors.notSupported(`${field}.whenUnsatisfiable`, whenUnsatisfiable, [
        'DoNotSchedule',
        'ScheduleAnyway',
      ]);
    if (lastIndexes.get(pairs[index]!)! > index)
      errors.duplicate(`${field}.{topologyKey, whenUnsatisfiable}`, pairs[index]);
    if (typeof minDomains === 'number') {
      if (minDomains <= 0) errors.invalid(`${field}.minDomains`, 'must be greater than zero', minDomains);
      if (whenUnsatisfiable !== 'DoNotSchedule') {
        const detail = `can only use minDomains if whenUnsatisfiable=DoNotSchedule, not ${textOf(whenUnsatisfiable)}`;
        errors.invalid(`${field}.minDomains`, detail, minDomains);
      }
    }
    for (const name of ['nodeAffinityPolicy', 'nodeTaintsPolicy'])
      errors.optionalOneOf(`${field}.${name}`, constraint[name], ['Honor', 'Ignore']);
    checkSpreadKeys(constraint['matchLabelKeys'], `${field}.matchLabelKeys`, labelSelector, errors);
    checkKeysOnce(listOf(constraint['matchLabelKeys']), labelSelector, field, errors);
    checkLabelSelector(labelSelector, `${field}.labelSelector`, errors);
  });
}

function checkSpreadKeys(keys: unknown, path: string, selector: unknown, errors: FieldErrors): void {
  if (keys === undefined) return;
  if (!isMap(selector)) errors.forbidden(path, 'must not be specified when labelSelector is not set');
  for (const [index, key] of listOf(keys).map(textOf).entries())
    errors.problems(`${path}[${index}]`, key, qualifiedNameProblems(key));
}
