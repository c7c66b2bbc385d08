import type { ApiObject } from '../../api/types/meta.ts';
import type { PolicyRule } from '../../api/types/rbac.ts';
import type { User } from '../authentication/user.ts';
import { serviceAccountOf } from '../authentication/well-known-users.ts';
import type { Attributes, ResourceAttributes } from '../authorization/authorizer.ts';
import { ruleAllows } from '../authorization/rbac/policy-rule.ts';

interface Subject {
  readonly kind: 'User' | 'Group' | 'ServiceAccount';
  readonly user?: { readonly name: string };
  readonly group?: { readonly name: string };
  readonly serviceAccount?: { readonly namespace: string; readonly name: string };
}

interface ResourceRule extends PolicyRule {
  readonly clusterScope?: boolean;
  readonly namespaces?: readonly string[];
}

/** flowcontrol.apiserver.k8s.io/v1 FlowSchema. */
export interface FlowSchema extends ApiObject {
  readonly spec: {
    readonly matchingPrecedence: number;
    readonly priorityLevelConfiguration: { readonly name: string };
    readonly distinguisherMethod?: { readonly type: 'ByUser' | 'ByNamespace' };
    readonly rules?: readonly {
      readonly subjects: readonly Subject[];
      readonly resourceRules?: readonly ResourceRule[];
      readonly nonResourceRules?: readonly PolicyRule[];
    }[];
  };
}

export function schemaMatches({ spec }: FlowSchema, attributes: Attributes): boolean {
  return (spec.rules ?? []).some(({ subjects, resourceRules = [], nonResourceRules = [] }) => {
    if (!subjects.some((subject) => isSubject(subject, attributes.user))) return false;
    if (attributes.type === 'path') return nonResourceRules.some((rule) => ruleAllows(rule, attributes));
    return resourceRules.some((rule) => isInScope(rule, attributes) && ruleAllows(rule, attributes));
  });
}

/** Returns the value that separates a schema's requests into flows. Requests of one flow share queues. */
export function distinguisherOf({ spec }: FlowSchema, attributes: Attributes): string {
  switch (spec.distinguisherMethod?.type) {
    case 'ByUser':
      return attributes.user.name;
    case 'ByNamespace':
      return attributes.type === 'resource' ? attributes.namespace : '';
    case undefined:
      return '';
  }
}

function isSubject({ kind, user, group, serviceAccount }: Subject, { name, groups }: User): boolean {
  if (kind === 'User') return user?.name === '*' || user?.name === name;
  if (kind === 'Group') return group?.name === '*' || groups.includes(group?.name ?? '');
  const account = serviceAccountOf(name);
  if (account === undefined || account.namespace !== serviceAccount?.namespace) return false;
  return serviceAccount.name === '*' || serviceAccount.name === account.name;
}

function isInScope(
  { clusterScope = false, namespaces = [] }: ResourceRule,
  { namespace }: ResourceAttributes,
) {
  if (namespace === '') return clusterScope;
  return namespaces.includes('*') || namespaces.includes(namespace);
}
