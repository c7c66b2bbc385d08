import type { FieldErrors } from '../validation/field-errors.ts';
import { isMap, listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { checkLabelSelector } from '../meta/label-selector.ts';
import { pathSegmentProblems } from '../validation/names.ts';
import { eachAt } from '../pods/each.ts';
import { isRepeatedAt } from '../validation/duplicates.ts';

/**
 * This directory has the parts that webhook configurations and admission policies share: the rules that match
 * requests, and the CEL expressions.
 *
 * It only defaults and validates the stored objects. src/apiserver/admission evaluates them against requests.
 */

export const failurePolicies = ['Fail', 'Ignore'];
export const matchPolicies = ['Equivalent', 'Exact'];
const scopes = ['*', 'Cluster', 'Namespaced'];
const operations = ['*', 'CONNECT', 'CREATE', 'DELETE', 'UPDATE'];

/** Defaults the scope of each rule to `*`. */
export function withScopes(rules: unknown): unknown {
  return Array.isArray(rules) ? rules.map((rule) => ({ scope: '*', ...mapOf(rule) })) : rules;
}

/** Defaults the `matchConstraints` of a policy or the `matchResources` of a binding. */
export function withMatchDefaults(match: JsonMap): JsonMap {
  const rules = ['resourceRules', 'excludeResourceRules'].filter((name) => match[name] !== undefined);
  return {
    matchPolicy: 'Equivalent',
    namespaceSelector: {},
    objectSelector: {},
    ...match,
    ...Object.fromEntries(rules.map((name) => [name, withScopes(match[name])])),
  };
}

export function checkMatchResources(match: JsonMap, path: string, errors: FieldErrors): void {
  errors.optionalOneOf(`${path}.matchPolicy`, match['matchPolicy'], matchPolicies);
  checkLabelSelector(match['namespaceSelector'], `${path}.namespaceSelector`, errors);
  checkLabelSelector(match['objectSelector'], `${path}.objectSelector`, errors);
  for (const name of ['resourceRules', 'excludeResourceRules']) {
    eachAt(match[name], `${path}.${name}`, (rule, field) => {
      const names = listOf(rule['resourceNames']).map(textOf);
      for (const [index, one] of names.entries()) {
        errors.problems(`${field}.resourceNames[${index}]`, one, pathSegmentProblems(one));
        if (isRepeatedAt(names, index)) errors.duplicate(`${field}.resourceNames[${index}]`, one);
      }
      checkRule(rule, field, errors);
    });
  }
}

/** Rejects DELETE in the rules of a mutating policy, because a deletion has no object to mutate. */
export function checkMutableOperations(match: unknown, path: string, errors: FieldErrors): void {
  const allowed = operations.filter((operation) => operation !== 'DELETE');
  for (const rule of listOf(mapOf(match)['resourceRules']).filter(isMap)) {
    for (const operation of listOf(rule['operations'])) {
      if (!allowed.includes(textOf(operation)))
        errors.notSupported(`${path}.resourceRules.operations`, operation, allowed);
    }
  }
}

/** Validates a rule, which matches requests by operation, API group, version and resource. */
export function checkRule(rule: JsonMap, path: string, errors: FieldErrors): void {
  const list = (name: string): readonly string[] => listOf(rule[name]).map(textOf);
  const checkWildcard = (name: string, others: string): void => {
    const values = list(name);
    if (values.length === 0) errors.required(`${path}.${name}`);
    if (values.length > 1 && values.includes('*'))
      errors.invalid(`${path}.${name}`, `if '*' is present, must not specify other ${others}`, values);
  };
  checkWildcard('operations', 'operations');
  for (const [index, operation] of list('operations').entries()) {
    if (!operations.includes(operation))
      errors.notSupported(`${path}.operations[${index}]`, operation, operations);
  }
  checkWildcard('apiGroups', 'API groups');
  checkWildcard('apiVersions', 'API versions');
  for (const [index, version] of list('apiVersions').entries()) {
    if (version === '') errors.required(`${path}.apiVersions[${index}]`);
  }
  checkResources(list('resources'), `${path}.resources`, errors);
  const { scope } = rule;
  if (scope !== undefined && !scopes.includes(textOf(scope)))
    errors.notSupported(`${path}.scope`, scope, scopes);
}

// Validates resource patterns such as `pods`, `pods/status` and their wildcard forms. No two may overlap.
function checkResources(resources: readonly string[], path: string, errors: FieldErrors): void {
  if (resources.length === 0) errors.required(path);
  const wholeResources = new Set<string>();
  const wholeSubresources = new Set<string>();
  let plain = false;
  for (const [index, text] of resources.entries()) {
    const field = `${path}[${index}]`;
    if (text === '') {
      errors.required(field);
      continue;
    }
    const [resource = '', ...rest] = text.split('/');
    if (rest.length === 0) {
      plain = text !== '*';
      continue;
    }
    const subresource = rest.join('/');
    if (wholeResources.has(resource))
      errors.invalid(field, `if '${resource}/*' is present, must not specify ${text}`, text);
    if (wholeSubresources.has(subresource))
      errors.invalid(field, `if '*/${subresource}' is present, must not specify ${text}`, text);
    if (subresource === '*') wholeResources.add(resource);
    if (resource === '*') wholeSubresources.add(subresource);
  }
  if (resources.length > 1 && resources.includes('*/*'))
    errors.invalid(path, "if '*/*' is present, must not specify other resources", resources);
  if (resources.includes('*') && plain) {
    const detail = "if '*' is present, must not specify other resources without subresources";
    errors.invalid(path, detail, resources);
  }
}
