import { dictionary } from '../../base/dictionary.ts';
import { ExpressionRules } from '../admission/expressions.ts';
import { applyConfigurationType, jsonPatchType } from '../admission/mutation-types.ts';
import { checkPolicySpec, paramKindText, withPolicyDefaults } from '../admission/policies.ts';
import { checkMutableOperations } from '../admission/rules.ts';
import { FieldErrors } from '../validation/field-errors.ts';
import { isMap, listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { dnsSubdomainProblems } from '../validation/names.ts';
import { eachAt } from '../pods/each.ts';
import type { Resource } from '../meta/resource.ts';
import { budgeted } from '../validation/work-budget.ts';
import { ageOf, nameOf } from './cells.ts';
import { define } from './define.ts';

/** A MutatingAdmissionPolicy modifies objects during admission, using CEL expressions. */
export const mutatingPolicies: Resource = define(
  'admissionregistration.k8s.io/v1',
  'mutatingadmissionpolicies',
  {
    cells: (object, nowMillis) => [
      nameOf(object),
      listOf(mapOf(object['spec'])['mutations']).length,
      paramKindText(object),
      ageOf(object, nowMillis),
    ],
    nameProblems: dnsSubdomainProblems,
    plainFinalizers: true,
    allowUnconditionalUpdate: false,
    countsGenerations: true,
    defaults: withPolicyDefaults,
    validate: budgeted('spec', (object) => {
      const errors = new FieldErrors();
      const spec = mapOf(object['spec']);
      checkPolicySpec(spec, errors);
      checkMutableOperations(spec['matchConstraints'], 'spec.matchConstraints', errors);
      const expressions = new ExpressionRules(isMap(spec['paramKind']), errors);
      expressions.checkConditions(spec['matchConditions'], 'spec.matchConditions');
      expressions.checkVariables(spec['variables'], 'spec.variables');
      if (listOf(spec['mutations']).length === 0) {
        errors.required('spec.mutations', 'mutations must contain at least one item');
      }
      eachAt(spec['mutations'], 'spec.mutations', (one, path) =>
        checkMutation(one, path, expressions, errors),
      );
      errors.oneOf('spec.reinvocationPolicy', spec['reinvocationPolicy'], ['IfNeeded', 'Never']);
      return errors.list;
    }),
  },
);

/** The field that holds the mutation for each patch type. */
const mutationFields = dictionary<string>({
  ApplyConfiguration: 'applyConfiguration',
  JSONPatch: 'jsonPatch',
});

function checkMutation(
  mutation: JsonMap,
  path: string,
  expressions: ExpressionRules,
  errors: FieldErrors,
): void {
  const type = textOf(mutation['patchType']);
  const field = mutationFields[type];
  if (field === undefined) return errors.oneOf(`${path}.patchType`, type, Object.keys(mutationFields));
  const body = mutation[field];
  const source = textOf(mapOf(body)['expression']).trim();
  const result = type === 'JSONPatch' ? jsonPatchType : applyConfigurationType;
  if (!isMap(body)) errors.required(`${path}.${field}`, `must be specified when patchType is ${type}`);
  else if (source === '') errors.required(`${path}.${field}.expression`);
  else expressions.checkMutation(source, `${path}.${field}.expression`, result);
  for (const other of Object.values(mutationFields)) {
    if (other === field || mutation[other] === undefined) continue;
    errors.invalid(`${path}.${other}`, `must not be specified when patchType is ${type}`, `{${other}}`);
  }
}
