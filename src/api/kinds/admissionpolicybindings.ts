import { checkBindingSpec, paramRefText, withBindingDefaults } from '../admission/policies.ts';
import { checkMutableOperations } from '../admission/rules.ts';
import { FieldErrors } from '../validation/field-errors.ts';
import { listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { dnsSubdomainProblems } from '../validation/names.ts';
import { isRepeatedAt } from '../validation/duplicates.ts';
import type { Resource } from '../meta/resource.ts';
import { ageOf, nameOf } from './cells.ts';
import { define } from './define.ts';

const group = 'admissionregistration.k8s.io/v1';
const actions = ['Audit', 'Deny', 'Warn'];

const common = {
  cells: (object: JsonMap, nowMillis: number) => [
    nameOf(object),
    textOf(mapOf(object['spec'])['policyName']),
    paramRefText(object),
    ageOf(object, nowMillis),
  ],
  nameProblems: dnsSubdomainProblems,
  plainFinalizers: true,
  allowUnconditionalUpdate: false,
  countsGenerations: true,
  defaults: withBindingDefaults,
};

/** A ValidatingAdmissionPolicyBinding sets the scope of a policy and the actions for violations. */
export const validatingPolicyBindings: Resource = define(group, 'validatingadmissionpolicybindings', {
  ...common,
  validate(object) {
    const errors = new FieldErrors();
    const spec = mapOf(object['spec']);
    checkBindingSpec(spec, errors);
    checkActions(listOf(spec['validationActions']).map(textOf), errors);
    return errors.list;
  },
});

/** A MutatingAdmissionPolicyBinding sets the scope of a policy. */
export const mutatingPolicyBindings: Resource = define(group, 'mutatingadmissionpolicybindings', {
  ...common,
  validate(object) {
    const errors = new FieldErrors();
    const spec = mapOf(object['spec']);
    checkBindingSpec(spec, errors);
    checkMutableOperations(spec['matchResources'], 'spec.matchResources', errors);
    return errors.list;
  },
});

function checkActions(given: readonly string[], errors: FieldErrors): void {
  const field = 'spec.validationActions';
  for (const [index, action] of given.entries()) {
    if (!actions.includes(action)) errors.notSupported(`${field}[${index}]`, action, actions);
    if (isRepeatedAt(given, index)) errors.duplicate(`${field}[${index}]`, action);
  }
  if (given.includes('Deny') && given.includes('Warn')) {
    const detail =
      'must not contain both Deny and Warn (repeating the same validation failure information in the API response and headers serves no purpose)';
    errors.invalid(field, detail, given);
  }
  if (given.length === 0) errors.required(field, 'at least one validation action is required');
}
