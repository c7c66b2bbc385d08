import type { ClusterRole, PolicyRule } from '../../../src/api/types/rbac.ts';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import { aggregatedRules } from '../../../src/controllers/identity/cluster-role-aggregation.ts';
import { bootstrapPolicy } from '../../../src/apiserver/authorization/rbac/bootstrap/policy.ts';
import { compactRules, missingRules } from '../../../src/apiserver/authorization/rbac/coverage.ts';
import { ruleAllows } from '../../../src/apiserver/authorization/rbac/policy-rule.ts';
import { RuleResolver } from '../../../src/apiserver/authorization/rbac/rule-resolver.ts';
import { describeRecorded, recordedJson } from '../../api/recorded.ts';
import { configMap, configMaps, Harness } from '../harness.ts';
import type { Json } from '../harness.ts';
import { settle } from '../test-platform.ts';

const rbac = '/apis/rbac.authorization.k8s.io/v1';
const apiVersion = 'rbac.authorization.k8s.io/v1';
const as = (user: string, ...groups: string[]) => ({ identity: { user, groups } });

function role(name: string, rules: readonly PolicyRule[], kind = 'Role'): Json {
  return { apiVersion, kind, metadata: { name }, rules };
}

function binding(name: string, roleRef: string, subject: string, kind = 'RoleBinding'): Json {
  const [subjectKind, subjectName] = subject.split(':');
  const [roleKind, roleName] = roleRef.split(':');
  return {
    apiVersion,
    kind,
    metadata: { name },
    roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: roleKind, name: roleName },
    subjects: [{ kind: subjectKind, name: subjectName }],
  };
}

const readConfigMaps: PolicyRule = { apiGroups: [''], resources: ['configmaps'], verbs: ['get', 'list'] };

describe('RBAC', () => {
  it('allows what a bound role allows, in that namespace, until the binding is deleted', async () => {
    const h = await Harness.start();
    await h.must('POST', `${rbac}/clusterroles`, role('reader', [readConfigMaps], 'ClusterRole'));
    const list = (namespace: string, user = as('vera')) =>
      h.call('GET', `/api/v1/namespaces/${namespace}/configmaps`, undefined, user);
    expect((await list('default')).json['message']).toBe(
      'configmaps is forbidden: User "vera" cannot list resource "configmaps" in API group "" in the namespace "default"',
    );
    const bindings = `${rbac}/namespaces/default/rolebindings`;
    await h.must('POST', bindings, binding('b', 'ClusterRole:reader', 'User:vera'));
    await settle();
    expect((await list('default')).status).toBe(200);
    expect((await list('kube-system')).status).toBe(403);
    expect((await list('default', as('other'))).status).toBe(403);
    expect((await h.call('POST', configMaps, configMap('x'), as('vera'))).status).toBe(403);
    await h.must('DELETE', `${bindings}/b`);
    await settle();
    expect((await list('default')).status).toBe(403);
  });

  it('reports a binding whose role does not exist', async () => {
    const h = await Harness.start();
    await h.must('POST', `${rbac}/clusterrolebindings`, {
      ...binding('b', 'ClusterRole:gone', 'Group:crew', 'ClusterRoleBinding'),
    });
    await settle();
    expect((await h.call('GET', '/api/v1/nodes', undefined, as('u', 'crew'))).json['message']).toBe(
      'nodes is forbidden: User "u" cannot list resource "nodes" in API group "" at the cluster scope: RBAC: clusterrole.rbac.authorization.k8s.io "gone" not found',
    );
  });

  it('prevents granting permissions that the user does not hold', async () => {
    const h = await Harness.start();
    const all = ['create', 'update', 'patch'];
    const mayWrite = { apiGroups: ['rbac.authorization.k8s.io'], resources: ['*'], verbs: all };
    await h.must('POST', `${rbac}/clusterroles`, role('a', [readConfigMaps, mayWrite], 'ClusterRole'));
    await h.must('POST', `${rbac}/clusterrolebindings`, {
      ...binding('a', 'ClusterRole:a', 'User:adam', 'ClusterRoleBinding'),
    });
    await settle();
    const create = (kind: string, object: Json) =>
      h.call('POST', `${rbac}/namespaces/default/${kind}`, object, as('adam'));
    expect((await create('roles', role('fine', [{ ...readConfigMaps, verbs: ['get'] }]))).status).toBe(201);
    const wanted = [
      { apiGroups: ['*'], resources: ['*'], verbs: ['*'] },
      { apiGroups: [''], resources: ['nodes'], verbs: ['get', 'list'] },
    ];
    expect((await create('roles', role('esc', wanted))).json['message']).toBe(
      'roles.rbac.authorization.k8s.io "esc" is forbidden: user "adam" (groups=["system:authenticated"]) is attempting to grant RBAC permissions not currently held:\n' +
        '{APIGroups:[""], Resources:["nodes"], Verbs:["get" "list"]}\n{APIGroups:["*"], Resources:["*"], Verbs:["*"]}',
    );
    expect((await create('rolebindings', binding('ok', 'ClusterRole:a', 'User:bob'))).status).toBe(201);
    const steal = binding('steal', 'ClusterRole:cluster-admin', 'User:bob');
    expect((await create('rolebindings', steal)).json['reason']).toBe('Forbidden');
    const nowhere = binding('nowhere', 'ClusterRole:nope', 'User:bob');
    expect((await create('rolebindings', nowhere)).json['message']).toBe(
      'clusterroles.rbac.authorization.k8s.io "nope" not found',
    );
    const aggregated = { ...role('g', [], 'ClusterRole'), aggregationRule: { clusterRoleSelectors: [{}] } };
    expect((await h.call('POST', `${rbac}/clusterroles`, aggregated, as('adam'))).json['message']).toContain(
      'must have cluster-admin privileges to use the aggregationRule',
    );
  });
});

describe('rule coverage', () => {
  const some = <T>(...values: T[]) =>
    fc.uniqueArray(fc.constantFrom(...values), { minLength: 1, maxLength: 2 });
  const verbs = ['get', 'list'];
  const rule: fc.Arbitrary<PolicyRule> = fc.oneof(
    fc.record({
      verbs: some('get', 'list', '*'),
      apiGroups: some('', 'apps', '*'),
      resources: some('pods', 'pods/log', '*/log', '*'),
      resourceNames: fc.option(some('a', 'b'), { nil: [] }),
    }),
    fc.record({ verbs: some('get', 'list', '*'), nonResourceURLs: some('/a', '/a/*', '/a/b', '*') }),
  );
  const user = { name: 'u', uid: '', groups: [], extra: {} };
  const requests = verbs.flatMap((verb) => [
    ...['/a', '/a/b', '/c'].map((path) => ({ type: 'path', user, verb, path }) as const),
    ...['', 'apps'].flatMap((group) =>
      ['', 'log'].flatMap((subresource) =>
        ['', 'a', 'b', 'c'].map((name) => {
          const place = { group, version: 'v1', resource: 'pods', subresource, namespace: '', name };
          return { type: 'resource', user, verb, ...place } as const;
        }),
      ),
    ),
  ]);

  it('reports every request that the wanted rule allows and the owned rules do not', async () => {
    await fc.assert(
      fc.property(fc.array(rule, { maxLength: 4 }), rule, (owned, wanted) => {
        const missing = missingRules(owned, [wanted]);
        const lost = requests.filter(
          (one) => ruleAllows(wanted, one) && !owned.some((each) => ruleAllows(each, one)),
        );
        if (missing.length === 0) expect(lost).toEqual([]);
        for (const one of lost)
          expect(compactRules(missing).some((each) => ruleAllows(each, one))).toBe(true);
      }),
      { numRuns: 2_000 },
    );
  });
});

describeRecorded('the bootstrap policy', () => {
  for (const resource of ['clusterroles', 'clusterrolebindings']) {
    it(`has the ${resource} of a Kubernetes cluster, plus drydock’s own`, () => {
      const { items } = recordedJson(`recorded/golden/rbac-${resource}.json`) as { items: Json[] };
      const partsOf = (object: Json): Json => {
        const { name, namespace, labels, annotations } = object['metadata'] as Json;
        const { rules, aggregationRule, subjects, roleRef } = object;
        // The rules of an aggregated role are filled in from other roles.
        const own = aggregationRule === undefined ? rules : undefined;
        return { name, namespace, labels, annotations, aggregationRule, subjects, roleRef, rules: own };
      };
      const real = items.map(partsOf);
      const policy = bootstrapPolicy()[resource]!;
      const ours = policy.filter(({ metadata }) => !metadata.name.startsWith('drydock:')).map(partsOf);
      const byName = (a: Json, b: Json) => (a['name'] < b['name'] ? -1 : 1);
      expect(ours.toSorted(byName)).toEqual(real.toSorted(byName));
    });
  }
});

describeRecorded('aggregated roles', () => {
  it('have the same rules as in a Kubernetes cluster', () => {
    const { items } = recordedJson('recorded/golden/rbac-clusterroles.json') as { items: ClusterRole[] };
    const ours = bootstrapPolicy()['clusterroles'] as unknown as readonly ClusterRole[];
    const settled = (roles: readonly ClusterRole[]): readonly ClusterRole[] =>
      roles.map((one) =>
        one.aggregationRule === undefined ? one : { ...one, rules: aggregatedRules(one, roles) },
      );
    // `admin` aggregates `edit`, which aggregates `view`.
    const all = settled(settled(settled(ours)));
    for (const name of ['admin', 'edit', 'view']) {
      const rulesOf = (roles: readonly ClusterRole[]) =>
        roles.find(({ metadata }) => metadata.name === name)?.rules;
      expect(rulesOf(all), name).toEqual(rulesOf(items));
    }
  });
});

it.each(['pods/exec', 'pods/attach', 'pods/portforward', 'nodes/proxy'])(
  'denies %s streams to a read-only user',
  async (subresource) => {
    const h = await Harness.start();
    const root = '/apis/rbac.authorization.k8s.io/v1';
    const metadata = { name: 'reader' };
    await h.must('POST', `${root}/clusterroles`, {
      metadata,
      rules: [{ apiGroups: ['*'], resources: ['*'], verbs: ['get'] }],
    });
    await h.must('POST', `${root}/clusterrolebindings`, {
      metadata,
      roleRef: { kind: 'ClusterRole', ...metadata },
      subjects: [{ kind: 'User', ...metadata }],
    });
    await settle();
    const identity = { user: 'reader', groups: [] };
    const path = `/api/v1/${subresource.replace('/', '/web/').replace('pods', 'namespaces/default/pods')}`;
    const response = await h.call('GET', path, undefined, {
      identity,
      headers: { connection: 'Upgrade', upgrade: 'SPDY/3.1' },
    });
    expect(response.json['message']).toContain(`cannot create resource "${subresource}"`);
  },
);

/** Starts a server on which `vera` has these rules in the namespace `default`. */
async function withRules(...rules: PolicyRule[]): Promise<Harness> {
  const h = await Harness.start();
  await h.must('POST', `${rbac}/namespaces/default/roles`, role('vera', rules));
  await h.must('POST', `${rbac}/namespaces/default/rolebindings`, binding('vera', 'Role:vera', 'User:vera'));
  await settle();
  return h;
}

it('authorizes a Namespace as being in itself', async () => {
  const h = await withRules({ apiGroups: [''], resources: ['namespaces'], verbs: ['get', 'list'] });
  const get = (rest: string) => h.call('GET', `/api/v1/namespaces${rest}`, undefined, as('vera'));
  expect((await get('/default')).status).toBe(200);
  expect((await get('/kube-system')).json['message']).toContain('in the namespace "kube-system"');
  expect((await get('?fieldSelector=metadata.name%3Ddefault')).json['message']).toContain(
    'at the cluster scope',
  );
});

it('authorizes a watch by the name in its path', async () => {
  const h = await withRules({
    apiGroups: [''],
    resources: ['secrets'],
    resourceNames: ['mine'],
    verbs: ['watch'],
  });
  const status = async (rest: string) =>
    (await h.respond('GET', `/api/v1/watch/namespaces/default/secrets/${rest}`, undefined, as('vera')))
      .status;
  expect(await status('mine')).toBe(200);
  expect(await status('other?fieldSelector=metadata.name%3Dmine')).toBe(403);
});

const roles = `${rbac}/namespaces/default/roles`;
const writeRoles = {
  apiGroups: ['rbac.authorization.k8s.io'],
  resources: ['roles'],
  verbs: ['create', 'patch'],
};
const everything = { apiGroups: ['*'], resources: ['*'], verbs: ['*'] };

it('reports a rule without verbs as invalid, even to a user who cannot escalate', async () => {
  const h = await withRules(writeRoles);
  const rules = [{ apiGroups: [''], resources: ['pods'] }, null];
  const { json } = await h.call('POST', roles, { ...role('r', []), rules }, as('vera'));
  expect(json['message']).toContain('rules[0].verbs: Required value');
});

it('refuses to expand a rule into too many simple rules', async () => {
  const h = await withRules(writeRoles, { ...everything, apiGroups: ['own.example'] });
  const many = Array.from({ length: 50 }, (_, i) => `x${i}`);
  const wide = { apiGroups: ['own.example'], resources: many, resourceNames: many, verbs: many };
  expect((await h.call('POST', roles, role('held', [wide]), as('vera'))).status).toBe(201);
  const { json } = await h.call('POST', roles, role('r', [{ ...wide, apiGroups: ['other'] }]), as('vera'));
  expect((json['message'] as string).slice(-100)).toContain('too many RBAC permissions to compare');
});

it('lets a user remove owners and finalizers from a role that the user could not grant', async () => {
  const h = await withRules(writeRoles);
  const ownerReferences = [{ apiVersion: 'v1', kind: 'ConfigMap', name: 'owner', uid: '1' }];
  const metadata = { name: 'r', ownerReferences, finalizers: ['example.com/kept'] };
  await h.must('POST', roles, { ...role('r', [everything]), metadata });
  const options = { ...as('vera'), headers: { 'content-type': 'application/merge-patch+json' } };
  const status = async (change: Json) =>
    (await h.call('PATCH', `${roles}/r`, { metadata: change }, options)).status;
  expect(await status({ ownerReferences: null })).toBe(200);
  expect(await status({ finalizers: null })).toBe(200);
  expect(await status({})).toBe(200);
  expect(await status({ labels: { gathered: 'true' } })).toBe(403);
});

it('does not apply the escalate permission for one name to a generateName prefix', async () => {
  const h = await withRules(writeRoles, { ...writeRoles, verbs: ['escalate'], resourceNames: ['e'] });
  const wanted = { ...role('', [everything]), metadata: { generateName: 'e' } };
  expect((await h.call('POST', roles, wanted, as('vera'))).status).toBe(403);
});

it('applies the escalate permission for one name only if the path has that name', async () => {
  const h = await withRules(writeRoles, { ...writeRoles, verbs: ['escalate'], resourceNames: ['e'] });
  const wanted = { apiVersion: 'rbac.authorization.k8s.io/v1', kind: 'Role', ...role('e', [everything]) };
  expect((await h.call('POST', roles, wanted, as('vera'))).status).toBe(403);
  const options = { ...as('vera'), headers: { 'content-type': 'application/apply-patch+yaml' } };
  expect((await h.call('PATCH', `${roles}/e?fieldManager=a`, wanted, options)).status).toBe(201);
});

it('caches the rules of a user, except for an oversized namespace name', () => {
  const resolver = new RuleResolver();
  const user = { name: 'u', uid: '', groups: [], extra: {} };
  const isCached = (namespace: string) =>
    resolver.grantsOf(user, namespace) === resolver.grantsOf(user, namespace);
  expect(['default', 'x'.repeat(100_000)].map(isCached)).toEqual([true, false]);
});

it('lets leader election accounts use leases in kube-system only', async () => {
  const h = await Harness.start();
  for (const account of ['kube-scheduler', 'kube-controller-manager', 'leader-election-controller']) {
    const user = as(`system:serviceaccount:kube-system:${account}`);
    const list = async (namespace: string): Promise<number> =>
      (await h.call('GET', `/apis/coordination.k8s.io/v1/namespaces/${namespace}/leases`, undefined, user))
        .status;
    expect([await list('kube-system'), await list('default')], account).toEqual([200, 403]);
  }
});
