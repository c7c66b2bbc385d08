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
import { agentRevocationsPath } from './node-paths.ts';

const allowed: Verdict = { decision: 'allow', reason: '' };
const noOpinion = (reason = ''): Verdict => ({ decision: 'no-opinion', reason });

/**
 * Authorizes a node's requests for one resource. The NodeRestriction admission plugin further checks the
 * writes that it allows.
 */
type ResourceRule = (node: string, request: ResourceAttributes) => Verdict;

/**
 * The Node authorizer. It grants a kubelet the `system:node` role, but limits access to secrets, volumes and
 * similar objects to those that its pods need. A kubelet is the user `system:node:NAME` in the group
 * `system:nodes`.
 */
export class NodeAuthorizer implements Authorizer {
  readonly #graph = new NodeGraph();
  readonly #rules = must(parseRoles(clusterRoles).get('system:node'));
  readonly #resourceRules: Readonly<Record<string, ResourceRule | undefined>>;

  constructor(registries: RegistryLookup) {
    this.#graph.start(registries);
    const related: ResourceRule = (node, { resource, namespace, name }) => {
      if (name === '') return noOpinion('No Object name found');
      if (this.#graph.isRelated(node, resource, namespace, name)) return allowed;
      return noOpinion(`no relationship found between node '${node}' and this object`);
    };
    this.#resourceRules = resourceRules(related);
  }

  get isLoaded(): boolean {
    return this.#graph.isLoaded;
  }

  authorize(attributes: Attributes): Verdict {
    const { user } = attributes;
    if (!isNode(user)) return noOpinion();
    const node = nodeOf(user.name);
    if (node === undefined) return noOpinion(`unknown node for user ${JSON.stringify(user.name)}`);
    if (attributes.type === 'resource') {
      const resourceRule = this.#resourceRules[`${attributes.group}/${attributes.resource}`];
      if (resourceRule !== undefined) return resourceRule(node, attributes);
    } else if (attributes.path === tunnelPath || attributes.path === agentRevocationsPath) return allowed;
    return this.#rules.some((rule) => ruleAllows(rule, attributes)) ? allowed : noOpinion();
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
function resourceRules(related: ResourceRule): Readonly<Record<string, ResourceRule>> {
  const getOne: ResourceRule = (node, request) => {
    if (request.verb !== 'get') return noOpinion('can only get individual resources of this type');
    return request.subresource === '' ? related(node, request) : noOpinion('cannot get subresource');
  };
  const readNamed: ResourceRule = (node, request) => {
    if (!['get', 'list', 'watch'].includes(request.verb))
      return noOpinion('can only read resources of this type');
    if (request.subresource !== '') return noOpinion('cannot read subresource');
    if (request.namespace === '') return noOpinion('can only read namespaced object of this type');
    return related(node, request);
  };
  return {
    '/configmaps': readNamed,
    '/secrets': readNamed,
    '/persistentvolumes': getOne,
    '/persistentvolumeclaims': (node, request) => {
      if (request.subresource !== 'status') return getOne(node, request);
      if (request.verb === 'update' || request.verb === 'patch') return related(node, request);
      return noOpinion('can only get/update/patch this type');
    },
    'resource.k8s.io/resourceclaims': getOne,
    'storage.k8s.io/volumeattachments': getOne,
    '/serviceaccounts': (node, request) => {
      if (request.verb === 'get' && request.subresource === '') return related(node, request);
      if (request.verb !== 'create' || request.name === '') {
        return noOpinion('can only create tokens for individual service accounts');
      }
      if (request.subresource !== 'token')
        return noOpinion('can only create token subresource of serviceaccount');
      return related(node, request);
    },
    'coordination.k8s.io/leases': (node, { verb, namespace, name }) => {
      if (!ownVerbs.has(verb))
        return noOpinion('can only get, create, update, patch, or delete a node lease');
      if (namespace !== 'kube-node-lease') {
        return noOpinion('can only access leases in the "kube-node-lease" system namespace');
      }
      // The name is not known when a create is authorized.
      if (verb === 'create' || name === node) return allowed;
      return noOpinion('can only access node lease with the same name as the requesting node');
    },
    'storage.k8s.io/csinodes': (node, { verb, subresource, name }) => {
      if (!ownVerbs.has(verb)) return noOpinion('can only get, create, update, patch, or delete a CSINode');
      if (subresource !== '') return noOpinion('cannot authorize CSINode subresources');
      if (verb === 'create' || name === node) return allowed;
      return noOpinion('can only access CSINode with the same name as the requesting node');
    },
    'resource.k8s.io/resourceslices': (node, request) => {
      if (request.subresource !== '') return noOpinion('cannot authorize ResourceSlice subresources');
      if (request.verb === 'create') return allowed;
      if (ownVerbs.has(request.verb)) return related(node, request);
      if (['list', 'watch', 'deletecollection'].includes(request.verb)) {
        if (isNarrowedTo(request, ['nodeName', 'spec.nodeName'], node)) return allowed;
        return noOpinion('can only list/watch/deletecollection resourceslices with nodeName field selector');
      }
      return noOpinion(
        'only the following verbs are allowed for a ResourceSlice: get, watch, list, create, update, patch, delete, deletecollection',
      );
    },
    '/nodes': (node, { verb, subresource, name }) => {
      if (subresource === 'status') return verb === 'update' || verb === 'patch' ? allowed : noOpinion();
      if (subresource !== '') return noOpinion();
      if (['create', 'update', 'patch'].includes(verb)) return allowed;
      if (!['get', 'list', 'watch'].includes(verb)) return noOpinion();
      if (name === node) return allowed;
      const what = name === '' ? 'all nodes' : `'${name}'`;
      return noOpinion(`node '${node}' cannot read ${what}, only its own Node object`);
    },
    '/pods': (node, request) => {
      const { verb, subresource, name } = request;
      if (subresource === 'status') return verb === 'update' || verb === 'patch' ? allowed : noOpinion();
      if (subresource === 'eviction') return verb === 'create' ? allowed : noOpinion();
      if (subresource !== '') return noOpinion();
      if (verb === 'get') return related(node, request);
      if (verb === 'create' || verb === 'delete') return allowed;
      if (verb !== 'list' && verb !== 'watch') return noOpinion();
      if (isNarrowedTo(request, ['spec.nodeName'], node)) return allowed;
      if (name !== '') return related(node, request);
      return noOpinion('can only list/watch pods with spec.nodeName field selector');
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
