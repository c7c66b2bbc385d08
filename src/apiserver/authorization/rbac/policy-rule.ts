import type { PolicyRule } from '../../../api/types/rbac.ts';
import type { Attributes } from '../authorizer.ts';
import { charge } from '../../../api/validation/work-budget.ts';

export function ruleAllows(rule: PolicyRule, attributes: Attributes): boolean {
  if (!has(rule.verbs, attributes.verb)) return false;
  if (attributes.type === 'path') {
    const { path } = attributes;
    return rule.nonResourceURLs?.some((pattern) => pathCovers(pattern, path)) === true;
  }
  const { group, resource, subresource, name } = attributes;
  const { apiGroups = [], resources = [], resourceNames = [] } = rule;
  return (
    has(apiGroups, group) &&
    hasResource(resources, resource, subresource) &&
    (resourceNames.length === 0 || resourceNames.includes(name))
  );
}

/** Reports whether `owned` allows everything that `wanted` does. */
export function ruleCovers(owned: PolicyRule, wanted: PolicyRule): boolean {
  const { resourceNames = [], resources = [], nonResourceURLs = [] } = owned;
  return (
    hasAll(owned.verbs, wanted.verbs) &&
    hasAll(owned.apiGroups ?? [], wanted.apiGroups ?? []) &&
    (wanted.resources ?? []).every((one) => {
      const slash = one.indexOf('/');
      return slash < 0
        ? has(resources, one)
        : hasResource(resources, one.slice(0, slash), one.slice(slash + 1));
    }) &&
    (wanted.nonResourceURLs ?? []).every((path) =>
      nonResourceURLs.some((pattern) => pathCovers(pattern, path)),
    ) &&
    (resourceNames.length === 0 || areNamed(resourceNames, wanted.resourceNames ?? []))
  );
}

/** Formats a rule for error messages: `{APIGroups:[""], Resources:["nodes"], Verbs:["get"]}`. */
export function ruleText(rule: PolicyRule): string {
  const parts = [
    ['APIGroups', rule.apiGroups],
    ['Resources', rule.resources],
    ['NonResourceURLs', rule.nonResourceURLs],
    ['ResourceNames', rule.resourceNames],
    ['Verbs', rule.verbs],
  ] as const;
  const shown = parts
    .filter(([, values]) => values !== undefined && values.length > 0)
    .map(([name, values]) => `${name}:${quotedList(values!)}`);
  return `{${shown.join(', ')}}`;
}

/** Formats a list of strings like Go's %q. */
export function quotedList(values: readonly string[]): string {
  return `[${values.map((value) => JSON.stringify(value)).join(' ')}]`;
}

/** The work of comparing two strings, which counts when a role is checked for escalation. */
const workPerItem = 0.02;

function includes(set: readonly string[], value: string): boolean {
  charge((1 + set.length) * workPerItem);
  return set.includes(value);
}

function has(set: readonly string[], value: string): boolean {
  return includes(set, value) || includes(set, '*');
}

/** An empty `wanted` means all names, which a list of names cannot cover. */
function areNamed(owned: readonly string[], wanted: readonly string[]): boolean {
  return wanted.length > 0 && wanted.every((name) => includes(owned, name));
}

function hasAll(set: readonly string[], values: readonly string[]): boolean {
  return includes(set, '*') || values.every((value) => includes(set, value));
}

function hasResource(resources: readonly string[], resource: string, subresource: string): boolean {
  if (subresource === '') return has(resources, resource);
  return has(resources, `${resource}/${subresource}`) || includes(resources, `*/${subresource}`);
}

function pathCovers(pattern: string, path: string): boolean {
  return pattern === path || (pattern.endsWith('*') && path.startsWith(pattern.replace(/(?<!\*)\*+$/, '')));
}
