import type { ApiObject } from '../../../../api/types/meta.ts';
import type { PolicyRule } from '../../../../api/types/rbac.ts';
import { clusterRoleSubjects, namespaceBindings } from './bindings.ts';
import { clusterRoles } from './cluster-roles.ts';
import { controllerRoles } from './controller-roles.ts';
import { namespaceRoles } from './namespace-roles.ts';
import { parseRoles } from './role-text.ts';

/** A default role or binding. The server fills in the rest of its metadata. */
export type PolicyObject = Omit<ApiObject, 'metadata'> & {
  readonly metadata: {
    readonly name: string;
    readonly namespace?: string;
    readonly labels: Readonly<Record<string, string>>;
    readonly annotations: Readonly<Record<string, string>>;
  };
};

const rbacGroup = 'rbac.authorization.k8s.io';
const apiVersion = `${rbacGroup}/v1`;
const controllerPrefix = 'system:controller:';

/** Returns the label that aggregates a role's rules into `admin`, `edit` or `view`. */
const aggregateTo = (role: string): Readonly<Record<string, string>> => ({
  [`${rbacGroup}/aggregate-to-${role}`]: 'true',
});
/** Each of these roles includes the next one. */
const aggregated = ['admin', 'edit', 'view'] as const;

type Policy = Readonly<Record<string, readonly PolicyObject[]>>;

let policy: Policy | undefined;

/** Returns all default roles and bindings, by resource. The result is shared and must not be modified. */
export function bootstrapPolicy(): Policy {
  return (policy ??= buildPolicy());
}

function buildPolicy(): Policy {
  const controllers = [...parseRoles(controllerRoles)].map(
    ([name, rules]) => [`${controllerPrefix}${name}`, rules] as const,
  );
  const role = (kind: string, name: string, rules: readonly PolicyRule[], namespace?: string) =>
    objectOf(kind, name, { rules }, {}, namespace);
  return {
    clusterroles: [
      ...aggregated.map((name, index) => {
        const clusterRoleSelectors = [{ matchLabels: aggregateTo(name) }];
        const wider = aggregated[index - 1];
        const labels = wider === undefined ? {} : aggregateTo(wider);
        return objectOf('ClusterRole', name, { aggregationRule: { clusterRoleSelectors } }, labels);
      }),
      ...[...parseRoles(clusterRoles), ...controllers].map(([name, rules]) => {
        const target = /^system:aggregate-to-(.*)$/.exec(name)?.[1];
        return objectOf('ClusterRole', name, { rules }, target === undefined ? {} : aggregateTo(target));
      }),
    ],
    clusterrolebindings: [
      ...Object.entries(clusterRoleSubjects).map(([name, subjects]) =>
        bindingOf('ClusterRoleBinding', name, 'ClusterRole', name, subjects),
      ),
      ...controllers.map(([name]) => {
        const subject = `ServiceAccount:kube-system/${name.slice(controllerPrefix.length)}`;
        return bindingOf('ClusterRoleBinding', name, 'ClusterRole', name, [subject]);
      }),
    ],
    roles: Object.entries(namespaceRoles).flatMap(([namespace, text]) =>
      [...parseRoles(text)].map(([name, rules]) => role('Role', name, rules, namespace)),
    ),
    rolebindings: namespaceBindings.map(({ namespace, name, role: roleName, subjects }) =>
      bindingOf('RoleBinding', name, 'Role', roleName, subjects, namespace),
    ),
  };
}

function bindingOf(
  kind: string,
  name: string,
  roleKind: string,
  role: string,
  subjects: readonly string[],
  namespace?: string,
): PolicyObject {
  const parts = {
    ...(subjects.length > 0 && { subjects: subjects.map(subjectOf) }),
    roleRef: { apiGroup: rbacGroup, kind: roleKind, name: role },
  };
  return objectOf(kind, name, parts, {}, namespace);
}

function subjectOf(text: string): object {
  const kind = text.slice(0, text.indexOf(':'));
  const name = text.slice(kind.length + 1);
  if (kind !== 'ServiceAccount') return { kind, apiGroup: rbacGroup, name };
  const [namespace, account] = name.split('/');
  return { kind, name: account, namespace };
}

function objectOf(
  kind: string,
  name: string,
  parts: object,
  labels: Readonly<Record<string, string>>,
  namespace?: string,
): PolicyObject {
  return {
    kind,
    apiVersion,
    metadata: {
      name,
      ...(namespace !== undefined && { namespace }),
      labels: { 'kubernetes.io/bootstrapping': 'rbac-defaults', ...labels },
      annotations: { 'rbac.authorization.kubernetes.io/autoupdate': 'true' },
    },
    ...parts,
  };
}
