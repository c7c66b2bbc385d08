import { expect, it } from 'vitest';

import { unreadGaps } from '../../../sim/application/findings/unread-gaps.ts';
import {
  pathFields,
  simulatedFields,
  simulatedKinds,
} from '../../../sim/scenario/model-gaps/simulated-fields.ts';
import { parseScenario } from '../../../sim/scenario/parse-scenario.ts';
import { builtinResources } from '../../../src/api/meta/resources.ts';
import { structNamed } from '../../../src/api/schema/library.ts';

const object = (apiVersion, kind, name, fields) => ({ apiVersion, kind, metadata: { name }, ...fields });
const container = {
  name: 'web',
  image: 'web:1',
  ports: [{ containerPort: 80 }],
  env: [
    { name: 'DB_HOST', value: 'db' },
    { name: 'TOKEN', valueFrom: { secretKeyRef: { name: 'token', key: 'a' } } },
  ],
  readinessProbe: { httpGet: { path: '/', port: 80 } },
};
const deployment = (name, spec) =>
  object('apps/v1', 'Deployment', name, {
    spec: {
      selector: { matchLabels: { app: name } },
      template: { metadata: { labels: { app: name } }, spec },
    },
  });
const service = (name) =>
  object('v1', 'Service', name, { spec: { selector: { app: name }, ports: [{ port: 80 }] } });
const web = deployment('web', {
  containers: [container],
  imagePullSecrets: [{ name: 'registry' }],
  volumes: [{ name: 'files', nfs: { server: 'nfs.default.svc', path: '/' } }],
});
const objects = [
  web,
  service('web'),
  deployment('nfs', { containers: [{ name: 'nfs', image: 'nfs' }] }),
  service('nfs'),
  object('v1', 'Secret', 'token', { stringData: { a: '1', b: '2' } }),
  object('v1', 'Secret', 'registry', {}),
];
const template = (changes) => ({ patch: { deployment: 'web', strategic: { spec: { template: changes } } } });
const pod = (spec) => template({ spec });
const main = (fields) => pod({ containers: [{ name: 'web', ...fields }] });
const init = (script) =>
  pod({ initContainers: [{ name: 'init', image: 'sh', command: ['sh', '-c', script] }] });
const token = (name, key) => main({ env: [{ name: 'TOKEN', valueFrom: { secretKeyRef: { name, key } } }] });
const policy = (spec) => ({
  apply: object('networking.k8s.io/v1', 'NetworkPolicy', 'p', { spec: { podSelector: {}, ...spec } }),
});

function gapsOf(step, fields = {}) {
  const raw = {
    name: 'test',
    cluster: { servers: 1, agents: 1 },
    objects,
    workload: { service: [{ name: 'web' }] },
    timeline: [{ at: '5s', ...step }],
    expect: {},
    duration: '10s',
    ...fields,
  };
  const parsed = parseScenario(raw, 'test.yaml', () => '');
  if (!parsed.ok) throw new Error(parsed.error.join('\n'));
  return parsed.value.gaps.map(({ text }) => text);
}

it('lists only kinds and fields that the API has', () => {
  expect(builtinResources.map(({ kind }) => kind)).toEqual(expect.arrayContaining([...simulatedKinds]));
  for (const [name, fields] of Object.entries(simulatedFields))
    expect([...structNamed(`v1.${name}`).byName.keys()]).toEqual(expect.arrayContaining([...fields]));
});

/** The fields of the Gateway API's definitions in the experimental channel, by the path of their struct. */
const routeFields = (spec, rule) => ({
  spec: `parentRefs rules useDefaultGateways ${spec}`,
  'spec.parentRefs': 'group kind name namespace port sectionName',
  'spec.rules': `backendRefs name ${rule}`,
  'spec.rules.backendRefs': `group kind name namespace port weight ${rule && 'filters'}`,
});
const gatewayFields = {
  Gateway: {
    spec: 'addresses allowedListeners defaultScope gatewayClassName infrastructure listeners tls',
    'spec.listeners': 'allowedRoutes hostname name port protocol tls',
    'spec.listeners.allowedRoutes': 'kinds namespaces',
    'spec.listeners.allowedRoutes.kinds': 'group kind',
    'spec.listeners.allowedRoutes.namespaces': 'from selector',
    'spec.listeners.tls': 'certificateRefs mode options',
    'spec.listeners.tls.certificateRefs': 'group kind name namespace',
  },
  HTTPRoute: {
    ...routeFields('hostnames', 'filters matches retry sessionPersistence timeouts'),
    'spec.rules.matches': 'headers method path queryParams',
    'spec.rules.matches.headers': 'name type value',
    'spec.rules.matches.path': 'type value',
    'spec.rules.matches.queryParams': 'name type value',
    'spec.rules.timeouts': 'backendRequest request',
  },
  GRPCRoute: {
    ...routeFields('hostnames', 'filters matches sessionPersistence'),
    'spec.rules.matches': 'headers method',
    'spec.rules.matches.headers': 'name type value',
    'spec.rules.matches.method': 'method service type',
  },
  TLSRoute: routeFields('hostnames', ''),
  TCPRoute: routeFields('', ''),
  UDPRoute: routeFields('', ''),
};
const groupVersions = {
  Service: 'v1',
  EndpointSlice: 'discovery.k8s.io/v1',
  HorizontalPodAutoscaler: 'autoscaling/v2',
  PodDisruptionBudget: 'policy/v1',
};
const namesIn = (...texts) => texts.join(' ').replaceAll(/=\S*/g, '').trim().split(/\s+/);

/** Returns the fields of a struct in a kind's schema. It is empty for a scalar and a label selector. */
function schemaFields(kind, path) {
  if (kind in gatewayFields) {
    const text = path === '' ? 'apiVersion kind metadata spec status' : gatewayFields[kind][path];
    return text === undefined ? [] : namesIn(text);
  }
  let struct = structNamed(`${groupVersions[kind] ?? 'networking.k8s.io/v1'}.${kind}`);
  for (const name of path.split('.').filter(Boolean)) {
    const { type } = struct.byName.get(name);
    struct = (type.element ?? type).struct;
  }
  return struct === undefined || struct.name.endsWith('LabelSelector') ? [] : [...struct.byName.keys()];
}

it('classifies every field of the kinds on the path of a request', () => {
  const unread = [];
  for (const [kind, structs] of Object.entries(pathFields)) {
    const paths = [''];
    for (const path of paths) {
      const fields = schemaFields(kind, path);
      const listed = namesIn(...Object.values(structs[path]));
      const pathOf = (field) => (path === '' ? field : `${path}.${field}`);
      expect(fields, `${kind} ${path}`).toEqual(expect.arrayContaining(listed));
      unread.push(
        ...fields.filter((field) => !listed.includes(field)).map((field) => `${kind} ${pathOf(field)}`),
      );
      const read = structs[path].simulated === undefined ? [] : namesIn(structs[path].simulated);
      paths.push(...read.map(pathOf).filter((child) => schemaFields(kind, child).length > 0));
    }
    expect(paths.toSorted()).toEqual(Object.keys(structs).toSorted());
  }
  expect(unread.toSorted()).toEqual([
    'GRPCRoute spec.rules.backendRefs.filters',
    'GRPCRoute spec.rules.filters',
    'GRPCRoute spec.rules.sessionPersistence',
    'Gateway spec.infrastructure',
    'Gateway spec.listeners.tls.options',
    'Gateway spec.tls',
    'HTTPRoute spec.rules.backendRefs.filters',
    'HTTPRoute spec.rules.filters',
    'HTTPRoute spec.rules.retry',
    'HTTPRoute spec.rules.sessionPersistence',
    'HorizontalPodAutoscaler spec.metrics.external',
    'HorizontalPodAutoscaler spec.metrics.object',
    'HorizontalPodAutoscaler spec.metrics.pods',
    'Ingress spec.defaultBackend.resource',
    'Ingress spec.rules.http.paths.backend.resource',
    'IngressClass spec.parameters',
  ]);
});

it('gives sim test one gap for each object with unread fields on the path of a client', () => {
  const annotations = {
    'edge.test/canary': 'true',
    'edge.test/body-size': '1m',
    'edge.test/check-interval': '9',
    'helm.sh/hook-weight': '1',
  };
  const ingress = (name) => ({
    ...object('networking.k8s.io/v1', 'Ingress', name, {
      spec: { defaultBackend: { service: { name, port: { number: 80 } } } },
    }),
    metadata: { name, annotations },
  });
  const foreign = object('example.com/v1', 'NetworkPolicy', 'p', { spec: { order: 1 } });
  const inside = { ...service('db'), metadata: { name: 'db', annotations } };
  const manifests = [ingress('web'), ingress('other'), foreign, inside].map((one) => ({
    object: { ...one, metadata: { ...one.metadata, namespace: 'default' } },
    resource: { namespaced: true },
  }));
  expect(unreadGaps(manifests, [{ name: 'web', via: 'ingress' }, { name: 'db' }], false)).toMatchObject([
    {
      id: 'untested/Ingress/default/web',
      subject: expect.stringMatching(/edge.test\/canary, the annotation edge.test\/check-interval, which/),
    },
  ]);
});

it.each([
  ['args of container web', main({ args: ['--wrong'] })],
  ['env DB_HOST', main({ env: [{ name: 'DB_HOST', value: 'other' }] })],
  ['env POOL', main({ env: [{ name: 'POOL', value: '0' }] })],
  ['env TOKEN', token('token', 'b')],
  ['image name', main({ image: 'wbe:1' })],
  ['memory limit', main({ resources: { limits: { memory: '8Mi' } } })],
  ['readinessProbe request', main({ readinessProbe: { httpGet: { path: '/wrong' } } })],
  ['livenessProbe request', main({ livenessProbe: { httpGet: { path: '/new', port: 80 } } })],
  ['postStart hook', main({ lifecycle: { postStart: { exec: { command: ['bash'] } } } })],
  ['port of container', main({ readinessProbe: { httpGet: { port: 81 } } })],
  ['hostAliases', pod({ hostAliases: [{ ip: '10.0.0.1', hostnames: ['db'] }] })],
  ['volume host', pod({ volumes: [{ name: 'host', hostPath: { path: '/missing' } }] })],
  ['command of container init', init('until nc -z cache 1; do sleep 1; done')],
  ['sidecar.istio.io/inject', template({ metadata: { annotations: { 'sidecar.istio.io/inject': 'true' } } })],
  [
    'command of container c',
    { apply: deployment('c', { containers: [{ name: 'c', image: 'c', args: ['hog'] }] }) },
  ],
  ['externalIPs', { patch: { service: 'web', merge: { spec: { externalIPs: ['192.0.2.1'] } } } }],
  ['this kind', { apply: object('node.k8s.io/v1', 'RuntimeClass', 'a', { handler: 'a' }) }],
  ['Secret registry', { delete: { secret: 'registry' } }],
  ['serves a volume', { scale: { deployment: 'nfs', replicas: 0 } }],
  ['has no labels', policy({ ingress: [{ from: [{ podSelector: { matchLabels: { app: 'a' } } }] }] })],
  ['send no requests', policy({ policyTypes: ['Egress'] })],
])('finds the gap "%s"', (text, step) => {
  expect(gapsOf(step)).toEqual([expect.stringContaining(text)]);
});

it.each([
  ['an unchanged object', { apply: web }],
  ['an ordinary rollout', main({ image: 'web:2', env: [{ name: 'APP_VERSION', value: '2' }] })],
  ['a new probe', main({ livenessProbe: { tcpSocket: { port: 80 } }, readinessProbe: { periodSeconds: 1 } })],
  ['resources', main({ resources: { limits: { memory: '1Gi' } } })],
  ['a missing Secret', token('missing', 'a')],
  ['a command that is followed', init('sleep 5; exit 1')],
  ['a policy that admits every pod', policy({ ingress: [{ from: [{ podSelector: {} }] }] })],
  ['a denied step', { ...main({ args: ['a'] }), expect: 'denied' }],
  [
    'a stated consequence',
    main({ image: 'web:2', args: ['a'] }),
    { behaviours: [{ image: 'web:2', start: '9s' }] },
  ],
])('finds no gap in %s', (_, step, fields = {}) => {
  expect(gapsOf(step, fields)).toEqual([]);
});

it('finds a new target port for pods that state no port', () => {
  const step = { patch: { service: 'nfs', merge: { spec: { ports: [{ port: 80, targetPort: 81 }] } } } };
  const named = (fields) => gapsOf(step, fields).filter((gap) => gap.includes('targetPort'));
  expect(named({})).toHaveLength(1);
  expect(named({ behaviours: [{ image: 'nfs', port: 80 }] })).toEqual([]);
});
