import { forbidden, notFound } from '../../api/meta/errors.ts';
import { equalJson, isMap, listOf, mapOf } from '../../api/formats/json.ts';
import type { JsonMap } from '../../api/formats/json.ts';
import type { ApiObject } from '../../api/types/meta.ts';
import type { PolicyRule } from '../../api/types/rbac.ts';
import { compareStrings } from '../../base/order.ts';
import type { User } from '../authentication/user.ts';
import type { ResourceAttributes } from '../authorization/authorizer.ts';
import { compactRules, isTooWide, missingRules } from '../authorization/rbac/coverage.ts';
import { quotedList, ruleText } from '../authorization/rbac/policy-rule.ts';
import { rbacGroup } from '../authorization/rbac/rule-resolver.ts';
import type { Binding } from '../authorization/rbac/rule-resolver.ts';
import type { AdmissionContext, AdmissionPlugin } from './plugin.ts';
import type { ObjectRequest } from './attributes.ts';
import { withinBudget } from '../../api/validation/work-budget.ts';

const allPermissions: readonly PolicyRule[] = [
  { verbs: ['*'], apiGroups: ['*'], resources: ['*'] },
  { verbs: ['*'], nonResourceURLs: ['*'] },
];

/**
 * Prevents privilege escalation. A user who writes or binds a role must hold all of its permissions, or have
 * the verb `escalate` or `bind` on it.
 */
export function roleEscalation({ authorization }: AdmissionContext): AdmissionPlugin {
  const isAllowed = async (attributes: Omit<ResourceAttributes, 'type' | 'group' | 'version'>) => {
    const verdict = await authorization.authorize({
      type: 'resource',
      group: rbacGroup,
      version: '*',
      ...attributes,
    });
    return verdict.decision === 'allow';
  };

  /** Returns why `user` may not grant `rules` in `namespace`, or undefined if that is allowed. */
  const escalationProblem = (
    user: User,
    namespace: string,
    rules: readonly PolicyRule[],
  ): string | undefined => {
    const { granted, errors } = authorization.rules.grantsOf(user, namespace);
    const owned = granted.map(({ rule }) => rule);
    const missing = withinBudget(() => (isTooWide(owned, rules) ? undefined : missingRules(owned, rules)));
    if (missing === undefined) return 'too many RBAC permissions to compare with those currently held';
    if (missing.length === 0) return undefined;
    const shown = [...new Set(compactRules(missing).map(ruleText))].toSorted(compareStrings).join('\n');
    const subject = `user ${JSON.stringify(user.name)} (groups=${quotedList(user.groups)})`;
    const unresolved = errors.length === 0 ? '' : `; resolution errors: [${errors.join(' ')}]`;
    return `${subject} is attempting to grant RBAC permissions not currently held:\n${shown}${unresolved}`;
  };

  const checkRole = async (request: ObjectRequest): Promise<void> => {
    const { resource, name, namespace = '', user } = request;
    const place = { user, resource: resource.resource, subresource: '', namespace };
    if (await isAllowed({ verb: 'escalate', ...place, name: request.pathName ?? '' })) return;
    const object = request.object as unknown as JsonMap;
    // The object has not been validated yet. A rule without verbs grants nothing.
    const rules = listOf(object['rules']).filter((rule) => listOf(mapOf(rule)['verbs']).length > 0);
    const problem = await request.runStep(() =>
      escalationProblem(user, namespace, rules as readonly PolicyRule[]),
    );
    if (problem !== undefined) throw forbidden(resource, name, problem);
    // An aggregated role can acquire any rule, so it requires all permissions.
    const aggregates = [object, request.old as unknown as JsonMap | undefined].some((role) =>
      isMap(role?.['aggregationRule']),
    );
    if (aggregates && escalationProblem(user, namespace, allPermissions) !== undefined) {
      throw forbidden(resource, name, 'must have cluster-admin privileges to use the aggregationRule');
    }
  };

  const checkBinding = async ({ resource, name, namespace = '', user, object, runStep }: ObjectRequest) => {
    const { roleRef } = object as Binding;
    const bound = roleRef.kind === 'Role' ? 'roles' : 'clusterroles';
    const role = { user, resource: bound, subresource: '', namespace, name: roleRef.name };
    if (await isAllowed({ verb: 'bind', ...role })) return;
    const rules = authorization.rules.rulesOf(roleRef, namespace);
    if (rules === undefined) throw notFound({ group: rbacGroup, resource: bound }, roleRef.name);
    const problem = await runStep(() => escalationProblem(user, namespace, rules));
    if (problem !== undefined) throw forbidden(resource, name, problem);
  };

  return {
    handles: ({ resource, user }) => resource.group === rbacGroup && !user.groups.includes('system:masters'),
    async mutate(request) {
      const { resource, object, old } = request;
      if (old !== undefined && isGarbageCollectorUpdate(object, old)) return object;
      await (resource.resource.endsWith('bindings') ? checkBinding(request) : checkRole(request));
      return object;
    },
  };
}

/** Reports whether only finalizers and owner references change, as in updates by the garbage collector. */
function isGarbageCollectorUpdate(object: ApiObject, old: ApiObject): boolean {
  const kept = (one: ApiObject): JsonMap => {
    const {
      finalizers: _finalizers,
      ownerReferences: _owners,
      managedFields: _fields,
      ...metadata
    } = mapOf(one.metadata);
    return { ...one, metadata };
  };
  return equalJson(kept(object), kept(old));
}
