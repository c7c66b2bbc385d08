import { FieldErrors } from '../validation/field-errors.ts';
import { listOf, mapOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { pathSegmentProblems } from '../validation/names.ts';
import type { Resource } from '../meta/resource.ts';
import { define } from './define.ts';

/** A Role is a set of permissions in one namespace. */
export const roles: Resource = define('rbac.authorization.k8s.io/v1', 'roles', {
  nameProblems: pathSegmentProblems,
  allowCreateOnUpdate: true,
  validate(role) {
    const errors = new FieldErrors();
    checkPolicyRules(role, true, errors);
    return errors.list;
  },
});

/** Validates the `rules` of a Role or ClusterRole. */
export function checkPolicyRules(role: JsonMap, isNamespaced: boolean, errors: FieldErrors): void {
  for (const [index, rule] of listOf(role['rules']).map(mapOf).entries()) {
    const field = `rules[${index}]`;
    const has = (part: string): boolean => listOf(rule[part]).length > 0;
    if (!has('verbs')) errors.required(`${field}.verbs`, 'verbs must contain at least one value');
    if (has('nonResourceURLs')) {
      const reject = (detail: string): void =>
        errors.invalid(`${field}.nonResourceURLs`, detail, rule['nonResourceURLs']);
      if (isNamespaced) reject('namespaced rules cannot apply to non-resource URLs');
      if (has('apiGroups') || has('resources') || has('resourceNames')) {
        reject('rules cannot apply to both regular resources and non-resource URLs');
      }
      continue;
    }
    if (!has('apiGroups')) {
      errors.required(`${field}.apiGroups`, 'resource rules must supply at least one api group');
    }
    if (!has('resources')) {
      errors.required(`${field}.resources`, 'resource rules must supply at least one resource');
    }
  }
}
