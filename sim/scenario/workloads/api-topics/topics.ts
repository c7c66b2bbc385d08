/** The features of the API that the `api` workload can race. To cover another, add a subject or a topic. */

import {
  core,
  namespace,
  tenantUser,
  topicsHost,
  webhookPort,
  type Choose,
  type Subject,
  type Topic,
} from './topic.ts';

const rbac = 'rbac.authorization.k8s.io';
const admission = 'admissionregistration.k8s.io/v1';
const cluster = { isClusterScoped: true, names: ['a'] } as const;
const left = { matchLabels: { side: 'left' } };

const maps: Subject = {
  type: 'v1 ConfigMap',
  generate: (choose) => ({ data: { [choose('x', 'y')]: choose('1', '2', '3') } }),
};
const accounts: Subject = { type: 'v1 ServiceAccount', names: ['a', 'default'], generate: () => ({}) };

/** A LimitRange for whole pods rejects every pod without a limit. */
const resourcesOf = (cpu: string) => ({ requests: { cpu }, limits: { cpu } });

/** No scheduler places these pods, so they cost little CPU time. */
const pods: Subject = {
  type: 'v1 Pod',
  names: ['a', 'b', 'c'],
  generate: (choose) => ({
    spec: {
      schedulerName: 'none',
      containers: [
        {
          name: 'main',
          image: choose('app:1', 'app:2'),
          resources: resourcesOf(choose('1', '1', '2')),
        },
      ],
      ...choose(
        {},
        {},
        {},
        { activeDeadlineSeconds: 600 },
        { runtimeClassName: 'a' },
        { resourceClaims: [{ name: 'device', resourceClaimTemplateName: 'a' }] },
      ),
    },
  }),
};

const role = (choose: Choose) => ({
  rules: [
    {
      apiGroups: ['', rbac],
      resources: choose(['configmaps'], ['*']),
      verbs: choose(['*'], ['get', 'list', 'watch'], ['get', 'create', 'update', 'patch']),
      ...choose({}, {}, { resourceNames: ['a'] }),
    },
  ],
});
const binding = (choose: Choose, kind: string, name: string) => ({
  roleRef: { apiGroup: rbac, kind, name },
  subjects: [
    choose(
      { kind: 'User', name: tenantUser },
      { kind: 'User', name: tenantUser },
      { kind: 'ServiceAccount', name: 'a', namespace },
    ),
  ],
});

const access: Topic = {
  subjects: [
    { type: `${rbac}/v1 Role`, names: ['a'], generate: role },
    {
      type: `${rbac}/v1 RoleBinding`,
      generate: (choose) => binding(choose, choose('Role', 'Role', 'ClusterRole'), 'a'),
    },
    { type: `${rbac}/v1 ClusterRole`, ...cluster, generate: role },
    {
      type: `${rbac}/v1 ClusterRole`,
      ...cluster,
      names: ['sum'],
      generate: () => ({ metadata: { labels: {} }, aggregationRule: { clusterRoleSelectors: [left] } }),
    },
    {
      type: `${rbac}/v1 ClusterRoleBinding`,
      ...cluster,
      generate: (choose) => binding(choose, 'ClusterRole', 'sum'),
    },
    maps,
  ],
  request: (choose) => {
    const reviews = '/apis/authorization.k8s.io/v1';
    const resourceAttributes = { namespace, verb: 'update', resource: 'configmaps' };
    const asTenant = {
      'impersonate-user': tenantUser,
      'impersonate-group': 'tenants',
      ...choose({}, { 'impersonate-uid': '1', 'impersonate-extra-scope': 'a' }),
    };
    return choose(
      ['GET', `${core}/configmaps`, undefined, asTenant],
      ['POST', `${reviews}/selfsubjectrulesreviews`, { spec: { namespace } }, asTenant],
      ['POST', `${reviews}/selfsubjectaccessreviews`, { spec: { resourceAttributes } }],
      [
        'POST',
        `${reviews}/namespaces/${namespace}/localsubjectaccessreviews`,
        { spec: { user: tenantUser, resourceAttributes } },
      ],
    );
  },
};

/** What the tenant does. It mostly uses ConfigMaps, which every role covers. */
export const tenantTopic: Topic = { subjects: [maps, maps, maps, maps, ...access.subjects.slice(0, 2)] };

const tokens: Topic = {
  subjects: [
    accounts,
    {
      type: 'v1 Secret',
      generate: () => ({
        type: 'kubernetes.io/service-account-token',
        metadata: { annotations: { 'kubernetes.io/service-account.name': 'a' } },
      }),
    },
  ],
  request: (choose, { token }) =>
    choose(
      [
        'POST',
        `${core}/serviceaccounts/a/token`,
        { spec: choose({}, { boundObjectRef: { apiVersion: 'v1', kind: 'Secret', name: 'a' } }) },
      ],
      ['POST', '/apis/authentication.k8s.io/v1/tokenreviews', { spec: { token } }],
      ['POST', '/apis/authentication.k8s.io/v1/selfsubjectreviews', {}, { authorization: `Bearer ${token}` }],
    ),
};

const services: Topic = {
  subjects: [
    ...[
      ['a', 'b'],
      ['c', 'd', 'e'],
    ].map((names): Subject => ({
      type: 'v1 Service',
      names,
      generate: (choose) => ({
        spec: {
          ports: [{ name: 'http', port: choose(81, 82) }],
          ...choose(
            { clusterIP: choose('None', '10.96.0.12', '10.96.0.13', '10.97.0.2') },
            { type: 'ClusterIP', selector: choose(null, left.matchLabels) },
            { type: 'NodePort', ports: [{ name: 'http', port: 81, nodePort: choose(30_001, 30_002) }] },
            { type: 'NodePort', ports: [81, 82, 83, 84].map((port) => ({ name: `port-${port}`, port })) },
            { type: 'LoadBalancer', externalTrafficPolicy: choose('Local', 'Cluster') },
            { type: 'ExternalName', externalName: 'example.com' },
          ),
        },
      }),
    })),
    { type: 'v1 Service', names: ['manual'], generate: () => ({ spec: { ports: [{ port: 81 }] } }) },
    {
      type: 'v1 Endpoints',
      names: ['manual'],
      generate: (choose) => ({
        subsets: [
          {
            [choose('addresses', 'notReadyAddresses')]: [{ ip: choose('192.0.2.1', '192.0.2.2') }],
            ports: [{ port: choose(81, 82) }],
          },
        ],
      }),
    },
    {
      type: 'networking.k8s.io/v1 ServiceCIDR',
      ...cluster,
      generate: () => ({ spec: { cidrs: ['10.97.0.0/29'] } }),
    },
  ],
};

const quotas: Topic = {
  subjects: [
    {
      type: 'v1 ResourceQuota',
      generate: (choose) => ({
        spec: choose(
          { hard: { pods: choose('1', '2'), configmaps: choose('2', '3') } },
          { hard: { 'requests.cpu': choose('2', '3') }, scopes: ['NotTerminating'] },
        ),
      }),
    },
    pods,
    maps,
  ],
};

const podAdmission: Topic = {
  subjects: [
    {
      type: 'v1 LimitRange',
      names: ['a'],
      generate: (choose) => ({
        spec: {
          limits: [
            { type: choose('Container', 'Pod'), min: { cpu: '100m' }, max: { cpu: choose('1', '4') } },
          ],
        },
      }),
    },
    {
      type: 'node.k8s.io/v1 RuntimeClass',
      ...cluster,
      generate: () => ({
        handler: 'a',
        overhead: { podFixed: { cpu: '100m' } },
        scheduling: { nodeSelector: { runtime: 'a' } },
      }),
    },
    {
      type: 'resource.k8s.io/v1 ResourceClaimTemplate',
      names: ['a'],
      generate: () => ({
        spec: { spec: { devices: { requests: [{ name: 'a', exactly: { deviceClassName: 'a' } }] } } },
      }),
    },
    pods,
    pods,
  ],
  request: (choose) => {
    const [pod, metadata] = [`${core}/pods/a`, { name: 'a' }];
    const image = choose('app:1', 'app:2');
    const resources = resourcesOf(choose('1', '2'));
    const strategic = { 'content-type': 'application/strategic-merge-patch+json' };
    return choose(
      ['PATCH', `${pod}/ephemeralcontainers`, { spec: { ephemeralContainers: [{ name: 'debug', image }] } }],
      ['PATCH', `${pod}/resize`, { spec: { containers: [{ name: 'main', resources }] } }, strategic],
      [
        'POST',
        `${pod}/eviction?${choose('', 'dryRun=All')}`,
        { apiVersion: 'policy/v1', kind: 'Eviction', metadata },
      ],
      ['POST', `${pod}/binding?dryRun=All`, { metadata, target: { kind: 'Node', name: 'agent-1' } }],
    );
  },
};

/** Its deletion races with the creations of all other topics. */
export const tenantNamespace: Subject = {
  type: 'v1 Namespace',
  ...cluster,
  names: [namespace],
  generate: (choose) => ({
    metadata: {
      labels: {
        'pod-security.kubernetes.io/enforce': choose('privileged', 'baseline'),
        'pod-security.kubernetes.io/warn': 'restricted',
      },
    },
  }),
};

function gadgetDefinition(choose: Choose) {
  const stored = choose('v1', 'v2');
  const replicas = { type: 'integer', default: 1 };
  const spec = {
    type: 'object',
    properties: {
      replicas,
      tags: { type: 'array', items: { type: 'string' }, 'x-kubernetes-list-type': 'set' },
    },
    'x-kubernetes-validations': [{ rule: choose('self.replicas < 3', 'self.replicas >= oldSelf.replicas') }],
  };
  const versions = ['v1', 'v2'].map((name) => ({
    name,
    served: true,
    storage: name === stored,
    schema: {
      openAPIV3Schema: {
        type: 'object',
        properties: { spec, status: { type: 'object', properties: { replicas } } },
      },
    },
    subresources: {
      status: {},
      scale: { specReplicasPath: '.spec.replicas', statusReplicasPath: '.status.replicas' },
    },
  }));
  const webhook = {
    conversionReviewVersions: ['v1'],
    clientConfig: { url: `https://${topicsHost}:${webhookPort}/convert` },
  };
  const conversion = choose({ strategy: 'None' }, { strategy: 'Webhook', webhook });
  return {
    spec: {
      group: 'example.org',
      scope: 'Namespaced',
      names: { plural: 'gadgets', kind: 'Gadget' },
      versions,
      conversion,
    },
  };
}

const customResources: Topic = {
  subjects: [
    {
      type: 'apiextensions.k8s.io/v1 CustomResourceDefinition',
      ...cluster,
      names: ['gadgets.example.org'],
      generate: gadgetDefinition,
    },
    ...['v1', 'v2', 'v1', 'v2'].map((version): Subject => ({
      type: `example.org/${version} Gadget`,
      // Each version creates another object first.
      names: version === 'v1' ? ['a', 'b'] : ['b', 'a'],
      generate: (choose) => ({ spec: { replicas: choose(1, 2, 3), tags: [choose('x', 'y')] } }),
    })),
  ],
  request: (choose) => {
    const path = `/apis/example.org/${choose('v1', 'v2')}`;
    const size = { replicas: choose(1, 2, 3) };
    return choose(
      [
        'PATCH',
        `${path}/namespaces/${namespace}/gadgets/a/${choose('status', 'scale')}`,
        { spec: size, status: size },
      ],
      ['GET', choose(path, `/openapi/v3${path}`)],
    );
  },
};

const policies: Topic = {
  subjects: [
    ...['Validating', 'Mutating'].flatMap((phase): readonly Subject[] => [
      {
        type: `${admission} ${phase}AdmissionPolicy`,
        ...cluster,
        generate: (choose) => ({
          spec: {
            failurePolicy: choose('Fail', 'Ignore'),
            paramKind: { apiVersion: 'v1', kind: 'ConfigMap' },
            matchConstraints: {
              namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': namespace } },
              resourceRules: [
                {
                  apiGroups: [''],
                  apiVersions: ['v1'],
                  resources: ['configmaps'],
                  operations: ['CREATE', 'UPDATE'],
                },
              ],
            },
            matchConditions: [{ name: 'only-b', expression: "object.metadata.name == 'b'" }],
            variables: [{ name: 'x', expression: 'params.data.x' }],
            ...(phase === 'Validating'
              ? {
                  validations: [
                    { expression: "variables.x == '1'", messageExpression: "'x is ' + variables.x" },
                  ],
                }
              : {
                  reinvocationPolicy: 'IfNeeded',
                  mutations: [
                    choose(
                      {
                        patchType: 'JSONPatch',
                        jsonPatch: {
                          expression: "[JSONPatch{op: 'add', path: '/data/z', value: variables.x}]",
                        },
                      },
                      {
                        patchType: 'ApplyConfiguration',
                        applyConfiguration: { expression: "Object{data: {'z': string(variables.x)}}" },
                      },
                    ),
                  ],
                }),
          },
        }),
      },
      {
        type: `${admission} ${phase}AdmissionPolicyBinding`,
        ...cluster,
        isTemporary: true,
        generate: (choose) => ({
          spec: {
            policyName: 'a',
            paramRef: { ...choose({ name: 'a' }, { selector: left }), parameterNotFoundAction: 'Allow' },
            ...(phase === 'Validating' && { validationActions: [choose('Deny', 'Warn', 'Audit')] }),
          },
        }),
      },
    ]),
    maps,
  ],
  request: (choose) => ['PATCH', `${core}/configmaps/b`, maps.generate(choose)],
};

/** Gives components few seats, so that their writes queue or are rejected. */
const flowControl: Topic = {
  subjects: [
    {
      type: 'flowcontrol.apiserver.k8s.io/v1 PriorityLevelConfiguration',
      ...cluster,
      generate: (choose) => ({
        spec: {
          type: 'Limited',
          limited: {
            nominalConcurrencyShares: 1,
            lendablePercent: choose(0, 70),
            borrowingLimitPercent: choose(0, 100),
            limitResponse: choose(
              { type: 'Reject' },
              {
                type: 'Queue',
                queuing: { queues: choose(1, 4), handSize: 1, queueLengthLimit: choose(1, 5) },
              },
            ),
          },
        },
      }),
    },
    {
      type: 'flowcontrol.apiserver.k8s.io/v1 FlowSchema',
      ...cluster,
      isTemporary: true,
      generate: (choose) => ({
        spec: {
          matchingPrecedence: 300,
          priorityLevelConfiguration: { name: 'a' },
          distinguisherMethod: { type: choose('ByUser', 'ByNamespace') },
          rules: [
            {
              subjects: [
                {
                  kind: 'Group',
                  group: { name: choose('system:nodes', 'system:serviceaccounts', 'system:authenticated') },
                },
              ],
              resourceRules: [
                {
                  verbs: ['create', 'update', 'patch', 'delete'],
                  apiGroups: ['*'],
                  resources: ['*'],
                  namespaces: ['default', namespace],
                },
              ],
            },
          ],
        },
      }),
    },
  ],
};

/** Classes, and the objects that default to them or keep them from being deleted. */
const classes: Topic = {
  subjects: [
    {
      type: 'networking.k8s.io/v1 IngressClass',
      isClusterScoped: true,
      generate: (choose) => ({
        metadata: { annotations: { 'ingressclass.kubernetes.io/is-default-class': choose('true', 'false') } },
        spec: { controller: 'example.org/ingress' },
      }),
    },
    {
      type: 'networking.k8s.io/v1 Ingress',
      generate: (choose) => ({
        spec: { defaultBackend: { service: { name: 'a', port: { number: choose(81, 82) } } } },
      }),
    },
    {
      type: 'storage.k8s.io/v1 VolumeAttributesClass',
      ...cluster,
      generate: () => ({ driverName: 'example.org', parameters: { tier: 'fast' } }),
    },
    {
      type: 'v1 PersistentVolumeClaim',
      generate: () => ({
        spec: {
          storageClassName: 'absent',
          volumeAttributesClassName: 'a',
          accessModes: ['ReadWriteOnce'],
          resources: { requests: { storage: '1Gi' } },
        },
      }),
    },
  ],
};

/** Reads what an operator reads, from pods and kubelets that may be starting or stopping. */
const monitoring: Topic = {
  subjects: [],
  request: (choose, { pod, continueToken }) => [
    'GET',
    choose(
      `/api/v1/namespaces/default/pods?fieldSelector=status.phase=Running&limit=4&continue=${choose('', continueToken)}`,
      `/api/v1/namespaces/default/pods/${pod}/log?container=main&${choose('follow=true', 'previous=true', 'tailLines=1', 'sinceSeconds=2&timestamps=true', 'limitBytes=10', 'sinceTime=2026-01-01T00:00:05Z', 'stream=Stdout')}`,
      `/api/v1/namespaces/default/pods/${pod}:8080/proxy/`,
      `/api/v1/nodes/agent-1/proxy/${choose('pods', 'runningpods', 'configz', 'stats/summary', 'healthz', 'logs/')}`,
      `/api/v1/namespaces/default/services/${pod.split('-')[0]}:${choose('80', 'http')}/proxy/`,
      `/api/v1/nodes/agent-1/proxy/metrics${choose('', '/resource', '/cadvisor', '/probes')}`,
      choose(
        '/apis/metrics.k8s.io/v1beta1/nodes',
        '/api/v1/componentstatuses',
        '/readyz?verbose',
        '/livez?exclude=etcd',
      ),
      choose(
        '/apis',
        '/version',
        '/openapi/v3',
        '/openapi/v3/api/v1?hash=stale',
        '/.well-known/openid-configuration',
        '/openid/v1/jwks',
      ),
      `/metrics?component=${choose('kube-apiserver', 'kube-scheduler', 'kube-controller-manager')}`,
    ),
  ],
};

export const topics = {
  access,
  tokens,
  services,
  quotas,
  'pod-admission': podAdmission,
  namespaces: { subjects: [tenantNamespace, maps, maps, accounts, accounts, pods] },
  'custom-resources': customResources,
  policies,
  'flow-control': flowControl,
  classes,
  monitoring,
} satisfies Record<string, Topic>;

export type TopicName = keyof typeof topics;
