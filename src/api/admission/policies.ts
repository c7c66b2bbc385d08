import type { FieldErrors } from '../validation/field-errors.ts';
import { isMap, listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { checkLabelSelector } from '../meta/label-selector.ts';
import { dns1035LabelProblems, dnsSubdomainProblems, pathSegmentProblems } from '../validation/names.ts';
import { checkMatchResources, failurePolicies, withMatchDefaults } from './rules.ts';

/** Defaults and validation shared by validating and mutating admission policies and their bindings. */

export function withPolicyDefaults(policy: JsonMap): JsonMap {
  const spec = mapOf(policy['spec']);
  const { matchConstraints } = spec;
  const match = isMap(matchConstraints) ? { matchConstraints: withMatchDefaults(matchConstraints) } : {};
  return { ...policy, spec: { failurePolicy: 'Fail', ...spec, ...match } };
}

export function withBindingDefaults(binding: JsonMap): JsonMap {
  const spec = mapOf(binding['spec']);
  const { matchResources } = spec;
  if (!isMap(matchResources)) return binding;
  return { ...binding, spec: { ...spec, matchResources: withMatchDefaults(matchResources) } };
}

/** Validates a policy spec, except for its expressions. */
export function checkPolicySpec(spec: JsonMap, errors: FieldErrors): void {
  const { failurePolicy, paramKind, matchConstraints } = spec;
  errors.optionalOneOf('spec.failurePolicy', failurePolicy, failurePolicies);
  if (isMap(paramKind)) checkParamKind(paramKind, errors);
  const field = 'spec.matchConstraints';
  if (!isMap(matchConstraints)) return errors.required(field);
  checkMatchResources(matchConstraints, field, errors);
  if (listOf(matchConstraints['resourceRules']).length === 0) errors.required(`${field}.resourceRules`);
}

function checkParamKind({ apiVersion, kind }: JsonMap, errors: FieldErrors): void {
  const text = textOf(apiVersion);
  const field = 'spec.paramKind.apiVersion';
  const parts = text.split('/');
  if (text === '') errors.required(field);
  else if (parts.length > 2) errors.invalid(field, `unexpected GroupVersion string: ${text}`, text);
  else {
    const version = parts.at(-1)!;
    const group = parts.length === 2 ? parts[0]! : '';
    const groupProblems = group === '' ? [] : dnsSubdomainProblems(group);
    if (groupProblems.length > 0) errors.invalid(field, groupProblems.join(','), group);
    const versionProblems = dns1035LabelProblems(version);
    if (version === '') errors.invalid(field, 'version must be specified', text);
    else if (versionProblems.length > 0) errors.invalid(field, versionProblems.join(','), version);
  }
  const name = textOf(kind);
  if (name === '') return errors.required('spec.paramKind.kind');
  const problems = dns1035LabelProblems(name.toLowerCase());
  if (problems.length === 0) return;
  const detail = `may have mixed case, but should otherwise match: ${problems.join(',')}`;
  errors.invalid('spec.paramKind.kind', detail, name);
}

export function checkBindingSpec(spec: JsonMap, errors: FieldErrors): void {
  const name = textOf(spec['policyName']);
  if (name === '') errors.required('spec.policyName');
  else errors.problems('spec.policyName', name, dnsSubdomainProblems(name));
  if (isMap(spec['paramRef'])) checkParamRef(spec['paramRef'], errors);
  if (isMap(spec['matchResources']))
    checkMatchResources(spec['matchResources'], 'spec.matchResources', errors);
}

function checkParamRef(reference: JsonMap, errors: FieldErrors): void {
  const { selector, parameterNotFoundAction: action } = reference;
  const name = textOf(reference['name']);
  const path = 'spec.paramRef';
  const isBoth = name !== '' && isMap(selector);
  const detail = 'name and selector are mutually exclusive';
  if (name !== '') errors.problems(`${path}.name`, name, pathSegmentProblems(name));
  if (isBoth) errors.forbidden(`${path}.name`, detail);
  checkLabelSelector(selector, `${path}.selector`, errors);
  if (isBoth) errors.forbidden(`${path}.selector`, detail);
  if (name === '' && !isMap(selector)) errors.required(path, 'one of name or selector must be specified');
  errors.oneOf(`${path}.parameterNotFoundAction`, action, ['Deny', 'Allow']);
}

/** Formats `paramKind` for a table, for example as `v1/ConfigMap`. */
export function paramKindText(policy: JsonMap): string {
  const { paramKind } = mapOf(policy['spec']);
  return isMap(paramKind) ? `${textOf(paramKind['apiVersion'])}/${textOf(paramKind['kind'])}` : '<unset>';
}

/** Formats `paramRef` for a table: `default/limits`, or the selector as Go prints it. */
export function paramRefText(binding: JsonMap): string {
  const { paramRef } = mapOf(binding['spec']);
  if (!isMap(paramRef)) return '<unset>';
  const name = textOf(paramRef['name']);
  if (name !== '') return `${textOf(paramRef['namespace']) || '*'}/${name}`;
  const { matchLabels, matchExpressions } = mapOf(paramRef['selector']);
  const labels = Object.entries(mapOf(matchLabels)).map(([key, value]) => `${key}: ${textOf(value)},`);
  const expressions = listOf(matchExpressions).map((item) => {
    const { key, operator, values } = mapOf(item);
    const list = listOf(values).join(' ');
    return `LabelSelectorRequirement{Key:${textOf(key)},Operator:${textOf(operator)},Values:[${list}],},`;
  });
  const requirements = `[]LabelSelectorRequirement{${expressions.join('')}}`;
  return `&LabelSelector{MatchLabels:map[string]string{${labels.join('')}},MatchExpressions:${requirements},}`;
}
