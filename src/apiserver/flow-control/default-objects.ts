import type { JsonMap } from '../../api/formats/json.ts';
import type { BootstrapObject } from '../bootstrap/bootstrap-objects.ts';

const metadataOf = (name: string) => ({ name, annotations: { 'apf.kubernetes.io/autoupdate-spec': 'true' } });
const place = (resource: string) =>
  ({ group: 'flowcontrol.apiserver.k8s.io', version: 'v1', resource }) as const;

/** Each row is the name, nominal concurrency shares, queues, hand size and lendable percent. */
const limitedLevels = [
  ['leader-election', 10, 16, 4, 0],
  ['node-high', 40, 64, 6, 25],
  ['system', 30, 64, 6, 33],
  ['workload-high', 40, 128, 6, 50],
  ['workload-low', 100, 128, 6, 90],
  ['global-default', 20, 128, 6, 50],
] as const;

const priorityLevels: Readonly<Record<string, JsonMap>> = {
  exempt: { type: 'Exempt', exempt: { nominalConcurrencyShares: 0, lendablePercent: 0 } },
  'catch-all': {
    type: 'Limited',
    limited: { nominalConcurrencyShares: 5, lendablePercent: 0, limitResponse: { type: 'Reject' } },
  },
  ...Object.fromEntries(
    limitedLevels.map(([name, nominalConcurrencyShares, queues, handSize, lendablePercent]) => {
      const queuing = { queues, handSize, queueLengthLimit: 50 };
      const limitResponse = { type: 'Queue', queuing };
      return [
        name,
        { type: 'Limited', limited: { nominalConcurrencyShares, lendablePercent, limitResponse } },
      ];
    }),
  ),
};

const everyResource = {
  verbs: ['*'],
  apiGroups: ['*'],
  resources: ['*'],
  clusterScope: true,
  namespaces: ['*'],
};
const everything = {
  resourceRules: [everyResource],
  nonResourceRules: [{ verbs: ['*'], nonResourceURLs: ['*'] }],
};
const leases = { apiGroups: ['coordination.k8s.io'], resources: ['leases'], namespaces: ['*'] };
const groups = (...names: readonly string[]) => names.map((name) => ({ kind: 'Group', group: { name } }));
const users = (...names: readonly string[]) => names.map((name) => ({ kind: 'User', user: { name } }));
const systemAccounts = { kind: 'ServiceAccount', serviceAccount: { namespace: 'kube-system', name: '*' } };
const allUsers = groups('system:unauthenticated', 'system:authenticated');

/**
 * Each row is the name, precedence, priority level, distinguisher, subjects and rules (all requests by
 * default).
 */
const schemas: readonly (readonly [
  string,
  number,
  string,
  string | undefined,
  readonly object[],
  object?,
])[] = [
  ['exempt', 1, 'exempt', undefined, groups('system:masters')],
  [
    'probes',
    2,
    'exempt',
    undefined,
    allUsers,
    { nonResourceRules: [{ verbs: ['get'], nonResourceURLs: ['/healthz', '/readyz', '/livez'] }] },
  ],
  [
    'system-leader-election',
    100,
    'leader-election',
    'ByUser',
    [...users('system:kube-controller-manager', 'system:kube-scheduler'), systemAccounts],
    { resourceRules: [{ verbs: ['get', 'create', 'update'], ...leases }] },
  ],
  [
    'system-node-high',
    400,
    'node-high',
    'ByUser',
    groups('system:nodes'),
    {
      resourceRules: [
        { ...everyResource, apiGroups: [''], resources: ['nodes', 'nodes/status'] },
        { verbs: ['*'], ...leases },
      ],
    },
  ],
  ['system-nodes', 500, 'system', 'ByUser', groups('system:nodes')],
  ['kube-controller-manager', 800, 'workload-high', 'ByNamespace', users('system:kube-controller-manager')],
  ['kube-scheduler', 800, 'workload-high', 'ByNamespace', users('system:kube-scheduler')],
  ['kube-system-service-accounts', 900, 'workload-high', 'ByNamespace', [systemAccounts]],
  ['service-accounts', 9_000, 'workload-low', 'ByUser', groups('system:serviceaccounts')],
  ['global-default', 9_900, 'global-default', 'ByUser', allUsers],
  ['catch-all', 10_000, 'catch-all', 'ByUser', allUsers],
];

/** The priority levels and flow schemas that every cluster has. */
export const flowControlObjects: readonly BootstrapObject[] = [
  ...Object.entries(priorityLevels).map(([name, spec]) => ({
    place: place('prioritylevelconfigurations'),
    metadata: metadataOf(name),
    fields: { spec },
  })),
  ...schemas.map(([name, matchingPrecedence, level, distinguisher, subjects, what = everything]) => ({
    place: place('flowschemas'),
    metadata: metadataOf(name),
    fields: {
      spec: {
        priorityLevelConfiguration: { name: level },
        matchingPrecedence,
        ...(distinguisher !== undefined && { distinguisherMethod: { type: distinguisher } }),
        rules: [{ subjects, ...what }],
      },
    },
  })),
];
