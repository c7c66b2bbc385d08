import { FieldErrors } from '../validation/field-errors.ts';
import { isMap, listOf } from '../formats/json.ts';
import { checkLabelSelector, selects } from '../meta/label-selector.ts';
import { pathSegmentProblems } from '../validation/names.ts';
import type { Resource } from '../meta/resource.ts';
import { define } from './define.ts';
import { checkPolicyRules } from './roles.ts';

/** A ClusterRole is a set of permissions that can be bound cluster-wide or in any namespace. */
export const clusterRoles: Resource = define('rbac.authorization.k8s.io/v1', 'clusterroles', {
  nameProblems: pathSegmentProblems,
  allowCreateOnUpdate: true,
  validate(role) {
    const errors = new FieldErrors();
    checkPolicyRules(role, false, errors);
    const { aggregationRule } = role;
    if (!isMap(aggregationRule)) return errors.list;
    const field = 'aggregationRule.clusterRoleSelectors';
    const selectors = listOf(aggregationRule['clusterRoleSelectors']);
    if (selectors.length === 0) {
      errors.required(field, 'at least one clusterRoleSelector required if aggregationRule is non-nil');
    }
    for (const [index, selector] of selectors.entries()) {
      checkLabelSelector(selector, `${field}[${index}]`, errors);
      if (selects(selector, {}) === 'broken')
        errors.invalid(`${field}[${index}]`, 'invalid label selector.', null);
    }
    return errors.list;
  },
});
