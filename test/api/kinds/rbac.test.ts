import { describe } from 'vitest';

import { clusterRoles } from '../../../src/api/kinds/clusterroles.ts';
import { clusterRoleBindings, roleBindings } from '../../../src/api/kinds/rolebindings.ts';
import { roles } from '../../../src/api/kinds/roles.ts';
import { testKind } from './kind-cases.ts';

const get = { verbs: ['get'], apiGroups: [''], resources: ['pods'] };
const view = { kind: 'ClusterRole', name: 'view' };
const group = 'rbac.authorization.k8s.io';

describe('roles', () => {
  testKind(roles, {
    accepts: [{}, { rules: [get] }, { metadata: { name: 'system:Any thing' }, rules: [] }],
    rejects: [
      [{ metadata: { name: 'a/b%' } }, 'metadata.name: Invalid value: "a/b%": may not contain \'/\'', '...'],
      [
        { rules: [{ ...get, verbs: [] }] },
        'rules[0].verbs: Required value: verbs must contain at least one value',
      ],
      [
        { rules: [get, { verbs: ['get'], nonResourceURLs: ['/x'], resources: ['pods'] }] },
        'rules[1].nonResourceURLs: Invalid value: ["/x"]: namespaced rules cannot apply to non-resource URLs',
        'rules[1].nonResourceURLs: Invalid value: ["/x"]: rules cannot apply to both regular resources and non-resource URLs',
      ],
    ],
    defaults: [[{}, { rules: null }]],
    rows: [[{}, ['x', '2026-01-01T00:00:00Z']]],
  });
  testKind(clusterRoles, {
    accepts: [{ rules: [{ verbs: ['get'], nonResourceURLs: ['/x'] }] }],
    rejects: [
      [
        { aggregationRule: {} },
        'aggregationRule.clusterRoleSelectors: Required value: at least one clusterRoleSelector required if aggregationRule is non-nil',
      ],
      [
        { aggregationRule: { clusterRoleSelectors: [{ matchExpressions: [{ key: 'a', operator: 'In' }] }] } },
        "aggregationRule.clusterRoleSelectors[0].matchExpressions[0].values: Required value: must be specified when `operator` is 'In' or 'NotIn'",
        'aggregationRule.clusterRoleSelectors[0]: Invalid value: null: invalid label selector.',
      ],
    ],
  });
});

describe('bindings', () => {
  testKind(roleBindings, {
    accepts: [{ roleRef: { kind: 'Role', name: 'r' }, subjects: [{ kind: 'ServiceAccount', name: 'a' }] }],
    rejects: [
      [
        { roleRef: view, subjects: [{ kind: 'ServiceAccount', name: 'A', apiGroup: 'x' }] },
        'subjects[0].name: Invalid value: "A": a lowercase RFC 1123 subdomain ...',
        'subjects[0].apiGroup: Unsupported value: "x": supported values: ""',
      ],
      [
        { roleRef: view, subjects: [{ kind: 'Group', apiGroup: 'x' }] },
        'subjects[0].name: Required value',
        `subjects[0].apiGroup: Unsupported value: "x": supported values: "${group}"`,
      ],
    ],
    changes: [
      [{ roleRef: view }, { roleRef: view, subjects: [{ kind: 'User', name: 'u' }] }],
      [
        { roleRef: view },
        { roleRef: { ...view, name: 'edit' } },
        `roleRef: Invalid value: {"APIGroup":"${group}","Kind":"ClusterRole","Name":"edit"}: cannot change roleRef`,
      ],
    ],
    defaults: [
      [
        {
          roleRef: view,
          subjects: [
            { kind: 'User', name: 'u' },
            { kind: 'ServiceAccount', name: 's' },
          ],
        },
        {
          roleRef: { ...view, apiGroup: group },
          subjects: [
            { kind: 'User', name: 'u', apiGroup: group },
            { kind: 'ServiceAccount', name: 's' },
          ],
        },
      ],
    ],
  });
  testKind(clusterRoleBindings, {
    rejects: [
      [
        { roleRef: { kind: 'Role', name: 'r' } },
        'roleRef.kind: Unsupported value: "Role": supported values: "ClusterRole"',
      ],
      [
        { roleRef: view, subjects: [{ kind: 'ServiceAccount', name: 's' }] },
        'subjects[0].namespace: Required value',
      ],
    ],
    rows: [
      [
        {
          roleRef: view,
          subjects: [
            { kind: 'User', name: 'a' },
            { kind: 'User', name: 'b' },
            { kind: 'ServiceAccount', name: 's', namespace: 'n' },
          ],
        },
        ['x', 'ClusterRole/view', '60s', 'a, b', '', 'n/s'],
      ],
    ],
  });
});
