import { FieldErrors } from '../validation/field-errors.ts';
import { equalJson, listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { dnsSubdomainProblems, pathSegmentProblems } from '../validation/names.ts';
import type { Resource } from '../meta/resource.ts';
import { internalForm } from '../schema/internal-form.ts';
import { ageOf, nameOf } from './cells.ts';
import { define, withParts } from './define.ts';
import type { KindDefinition } from './define.ts';

const rbacGroup = 'rbac.authorization.k8s.io';

/** A RoleBinding grants a Role or ClusterRole to subjects in one namespace. */
export const roleBindings: Resource = define(`${rbacGroup}/v1`, 'rolebindings', bindingOf(true));

/** A ClusterRoleBinding grants a ClusterRole to subjects across the cluster. */
export const clusterRoleBindings: Resource = define(
  `${rbacGroup}/v1`,
  'clusterrolebindings',
  bindingOf(false),
);

function bindingOf(isNamespaced: boolean): KindDefinition {
  return {
    cells: bindingCells,
    nameProblems: pathSegmentProblems,
    allowCreateOnUpdate: true,
    defaults: defaultBinding,
    validate(binding) {
      const errors = new FieldErrors();
      const roleRef = mapOf(binding['roleRef']);
      const name = textOf(roleRef['name']);
      checkKnown(roleRef['apiGroup'], 'roleRef.apiGroup', [rbacGroup], errors);
      const kinds = isNamespaced ? ['Role', 'ClusterRole'] : ['ClusterRole'];
      checkKnown(roleRef['kind'], 'roleRef.kind', kinds, errors);
      if (name === '') errors.required('roleRef.name');
      else errors.problems('roleRef.name', name, pathSegmentProblems(name));
      for (const [index, subject] of listOf(binding['subjects']).entries()) {
        checkSubject(mapOf(subject), `subjects[${index}]`, isNamespaced, errors);
      }
      return errors.list;
    },
    validateUpdate({ roleRef }, old) {
      const errors = new FieldErrors();
      if (!equalJson(roleRef, old['roleRef']))
        errors.invalid(
          'roleRef',
          'cannot change roleRef',
          internalForm(roleRef, 'rbac.authorization.k8s.io/v1.RoleRef'),
        );
      return errors.list;
    },
  };
}

/**
 * Defaults the API groups. Users and groups are in the RBAC group, and service accounts in the core group.
 */
function defaultBinding(binding: JsonMap): JsonMap {
  const roleRef = mapOf(binding['roleRef']);
  const parts: Record<string, unknown> = {
    roleRef: { ...roleRef, apiGroup: textOf(roleRef['apiGroup']) || rbacGroup },
  };
  if (listOf(binding['subjects']).length > 0) {
    parts['subjects'] = listOf(binding['subjects']).map((item) => {
      const subject = mapOf(item);
      const isRbac = subject['kind'] === 'User' || subject['kind'] === 'Group';
      return isRbac && textOf(subject['apiGroup']) === '' ? { ...subject, apiGroup: rbacGroup } : subject;
    });
  }
  return withParts(binding, parts);
}

function checkSubject(subject: JsonMap, field: string, isNamespaced: boolean, errors: FieldErrors): void {
  const name = textOf(subject['name']);
  const kind = textOf(subject['kind']);
  if (name === '') errors.required(`${field}.name`);
  switch (kind) {
    case 'ServiceAccount':
      if (name !== '') errors.problems(`${field}.name`, name, dnsSubdomainProblems(name));
      checkKnown(subject['apiGroup'], `${field}.apiGroup`, [''], errors);
      if (!isNamespaced && textOf(subject['namespace']) === '') errors.required(`${field}.namespace`);
      break;
    case 'User':
    case 'Group':
      checkKnown(subject['apiGroup'], `${field}.apiGroup`, [rbacGroup], errors);
      break;
    default:
      errors.notSupported(`${field}.kind`, kind, ['ServiceAccount', 'User', 'Group']);
  }
}

function checkKnown(value: unknown, field: string, known: readonly string[], errors: FieldErrors): void {
  if (!known.includes(textOf(value))) errors.notSupported(field, textOf(value), known);
}

function bindingCells(binding: JsonMap, nowMillis: number): readonly unknown[] {
  const roleRef = mapOf(binding['roleRef']);
  const subjects = listOf(binding['subjects']).map(mapOf);
  const names = (kind: string): string =>
    subjects
      .filter((subject) => subject['kind'] === kind)
      .map(({ name, namespace }) =>
        kind === 'ServiceAccount' ? `${textOf(namespace)}/${textOf(name)}` : textOf(name),
      )
      .join(', ');
  return [
    nameOf(binding),
    `${textOf(roleRef['kind'])}/${textOf(roleRef['name'])}`,
    ageOf(binding, nowMillis),
    names('User'),
    names('Group'),
    names('ServiceAccount'),
  ];
}
