import { must } from '../../../base/assert.ts';
import { nodeOf } from '../../authentication/well-known-users.ts';
import type { User } from '../../authentication/user.ts';
import { tunnelPath } from '../../kubelets/tunnels.ts';
import type { RegistryLookup } from '../../registry/registry-lookup.ts';
import type { Attributes, Authorizer, ResourceAttributes, RulesOfUser, Verdict } from '../authorizer.ts';
import { clusterRoles } from '../rbac/bootstrap/cluster-roles.ts';
import { parseRoles } from '../rbac/bootstrap/role-text.ts';
import { ruleAllows } from '../rbac/policy-rule.ts';
import { NodeGraph } from './node-graph.ts';

const allowed: Verdict = { decision: 'allow', reason: '' };
const refused = (reason = ''): Verdict => ({ decision: 'no-opinion', reason });

/**
 * Authorizes a node's requests for one resource. The NodeRestriction admission plugin further checks the
 * writes that it allows.
 */
type Judge = (node: string, asked: ResourceAttributes) => Verdict;

/**
 * The Node authorizer. It grants a kubelet the `system:node` role, but limits access to secrets, volumes and
 * similar objects to those that its pods need. A kubelet is the user `system:node:NAME` in the group
 * `system:nodes`.
 */
export class NodeAuthorizer implements Authorizer {
  readonly #graph = new NodeGraph();
  readonly #rules = must(parseRoles(clusterRoles).get('system:node'));
  readonly #judges: Readonly<Record<string, Judge | undefined>>;

  constructor(registries: RegistryLookup) {
    this.#graph.start(registries);
    const related: Judge = (node, { resource, namespace, name }) => {
      if (name === '') return refused('No Object name found');
      if (this.#graph.concerns(node, resource, namespace, name)) return allowed;
      return refused(`no relationship found between node '${node}' and this object`);
    };
    this.#judges = judgesOf(related);
  }

  authorize(attributes: Attributes): Verdict {
    const { user } = attributes;
    if (!isNode(user)) return refused();
    const node = nodeOf(user.name);
    if (node === undefined) return refused(`unknown node for user ${JSON.stringify(user.name)}`);
    if (attributes.type === 'resource') {
      const judge = this.#judges[`${attributes.group}/${attributes.resource}`];
      if (judge !== undefined) return judge(node, attributes);
    } else if (attributes.path === tunnelPath) return allowed;
    return this.#rules.some((rule) => ruleAllows(rule, attributes)) ? allowed : refused();
  }

  rulesFor(user: User): RulesOfUser {
    const isIncomplete = isNode(user);
    const error = isIncomplete ? 'node authorizer does not support user rule resolution' : '';
    return { rules: [], incomplete: isIncomplete, error };
  }
}

function isNode({ name, groups }: User): boolean {
  return name.startsWith('system:node:') && groups.includes('system:nodes');
}

/**
 * Returns the rules, keyed by `GROUP/RESOURCE`. `related` allows access to objects that are related to the
 * node.
 */
function judgesOf(related: Judge): Readonly<Record<string, Judge>> {
  const getOne: Judge = (node, asked) => {
    if (asked.verb !== 'get') return refused('can only get individual resources of this type');
    return asked.subresource === '' ? related(node, asked) : refused('cannot get subresource');
  };
  const readNamed: Judge = (node, asked) => {
    if (!['get', 'list', 'watch'].includes(asked.verb))
      return refused('can only read resources of this type');
    if (asked.subresource !== '') return refused('cannot read subresource');
    if (asked.namespace === '') return refused('can only read namespaced object of this type');
    return related(node, asked);
  };
  return {
    '/configmaps': readNamed,
    '/secrets': readNamed,
    '/persistentvolumes': getOne,
    '/persistentvolumeclaims': (node, asked) => {
      if (asked.subresource !== 'status') return getOne(node, asked);
      if (asked.verb === 'update' || asked.verb === 'patch') return related(node, asked);
      return refused('can only get/update/patch this type');
    },
    'resource.k8s.io/resourceclaims': getOne,
    'storage.k8s.io/volumeattachments': getOne,
    '/serviceaccounts': (node, asked) => {
      if (asked.verb === 'get' && asked.subresource === '') return related(node, asked);
      if (asked.verb !== 'create' || asked.name === '') {
        return refused('can only create tokens for individual service accounts');
      }
      if (asked.subresource !== 'token')
        return refused('can only create token subresource of serviceaccount');
      return related(node, asked);
    },
    'coordination.k8s.io/leases': (node, { verb, namespace, name }) => {
      if (!ownVerbs.has(verb)) return refused('can only get, create, update, patch, or delete a node lease');
      if (namespace !== 'kube-node-lease') {
        return refused('can only access leases in the "kube-node-lease" system namespace');
      }
      // The name is not known when a create is authorized.
      if (verb === 'create' || name === node) return allowed;
      return refused('can only access node lease with the same name as the requesting node');
    },
    'storage.k8s.io/csinodes': (node, { verb, subresource, name }) => {
      if (!ownVerbs.has(verb)) return refused('can only get, create, update, patch, or delete a CSINode');
      if (subresource !== '') return refused('cannot authorize CSINode subresources');
      if (verb === 'create' || name === node) return allowed;
      return refused('can only access CSINode with the same name as the requesting node');
    },
    'resource.k8s.io/resourceslices': (node, asked) => {
      if (asked.subresource !== '') return refused('cannot authorize ResourceSlice subresources');
      if (asked.verb === 'create') return allowed;
      if (ownVerbs.has(asked.verb)) return related(node, asked);
      if (['list', 'watch', 'deletecollection'].includes(asked.verb)) {
        if (isNarrowedTo(asked, ['nodeName', 'spec.nodeName'], node)) return allowed;
        return refused('can only list/watch/deletecollection resourceslices with nodeName field selector');
      }
      return refused(
        'only the following verbs are allowed for a ResourceSlice: get, watch, list, create, update, patch, delete, deletecollection',
      );
    },
    '/nodes': (node, { verb, subresource, name }) => {
      if (subresource === 'status') return verb === 'update' || verb === 'patch' ? allowed : refused();
      if (subresource !== '') return refused();
      if (['create', 'update', 'patch'].includes(verb)) return allowed;
      if (!['get', 'list', 'watch'].includes(verb)) return refused();
      if (name === node) return allowed;
      const what = name === '' ? 'all nodes' : `'${name}'`;
      return refused(`node '${node}' cannot read ${what}, only its own Node object`);
    },
    '/pods': (node, asked) => {
      const { verb, subresource, name } = asked;
      if (subresource === 'status') return verb === 'update' || verb === 'patch' ? allowed : refused();
      if (subresource === 'eviction') return verb === 'create' ? allowed : refused();
      if (subresource !== '') return refused();
      if (verb === 'get') return related(node, asked);
      if (verb === 'create' || verb === 'delete') return allowed;
      if (verb !== 'list' && verb !== 'watch') return refused();
      if (isNarrowedTo(asked, ['spec.nodeName'], node)) return allowed;
      if (name !== '') return related(node, asked);
      return refused('can only list/watch pods with spec.nodeName field selector');
    },
  };
}

const ownVerbs: ReadonlySet<string> = new Set(['get', 'create', 'update', 'patch', 'delete']);

function isNarrowedTo(
  { fieldSelector = [] }: ResourceAttributes,
  fields: readonly string[],
  value: string,
): boolean {
  return fieldSelector.some((one) => fields.includes(one.field) && !one.negated && one.value === value);
}
