/** For each field on a request's path that is called simulated, a scenario and a value that changes its result. */

import { deployment, object, served, service } from './application-objects.ts';

/**
 * The field is set in the first object of its kind, and in the first item of each list. Both runs apply that object with a
 * step, unless the field `isInitial`.
 */
interface Pair {
  readonly kind: string;
  readonly path: string;
  readonly value: unknown;
  readonly setup: Setup;
  readonly isInitial?: boolean;
}

interface Setup {
  readonly objects: readonly object[];
  readonly client?: object;
  readonly behaviours?: readonly object[];
  readonly agents?: unknown;
  /** Fields of its `spec` that the object gets from the step in both runs. */
  readonly before?: object;
  /** Follows the step that applies the object. */
  readonly step?: object;
}

const pairsOf = (kind: string, setup: Setup, values: object, isInitial = false): readonly Pair[] =>
  Object.entries(values).map(([path, value]) => ({ kind, path, value, setup, isInitial }));

const web = served('web');
const namedPort = service('web', { ports: [{ name: 'http', port: 80, targetPort: 80 }] });
const listens = [{ image: 'web', port: 80 }];
const outside = { via: 'ingress', controller: 'none' };
const onFirstNode = deployment('web', {}, { nodeName: 'agent-1' });
const { selector, template } = deployment('web').spec;
const onEachNode = object('apps/v1', 'DaemonSet', 'web', { spec: { selector, template } });
const callsDb = [{ image: 'web', 'depends-on': [{ service: 'db', for: 'requests' }] }];
const cutNodes = { cut: ['agent-1', 'agent-2'] };

const backend = (port) => ({ service: { name: 'web', port } });
const ingress = (spec) => object('networking.k8s.io/v1', 'Ingress', 'web', { spec });
const rules = (port) => [
  { host: 'shop.example', http: { paths: [{ path: '/', pathType: 'Prefix', backend: backend(port) }] } },
];
const routed = (spec, ...others) => ({
  objects: [deployment('web'), namedPort, ingress(spec), ...others],
  client: { ...outside, path: '/cart' },
});

const servicePairs = [
  ...pairsOf(
    'Service',
    { objects: web, behaviours: listens },
    {
      'spec.selector': { app: 'other' },
      'spec.ports.protocol': 'UDP',
      'spec.ports.targetPort': 81,
    },
  ),
  ...pairsOf('Service', routed({ rules: rules({ number: 80 }) }), { 'spec.ports.port': 81 }),
  ...pairsOf('Service', routed({ rules: rules({ name: 'http' }) }), { 'spec.ports.name': 'other' }),
  ...pairsOf(
    'Service',
    {
      objects: [deployment('web'), service('web', { type: 'LoadBalancer' })],
      client: { via: 'load-balancer' },
    },
    { 'spec.type': 'NodePort' },
  ),
  ...pairsOf(
    'Service',
    {
      objects: [service('db'), deployment('db', {}, { nodeName: 'agent-2' }), onFirstNode, service('web')],
      behaviours: callsDb,
      agents: 2,
    },
    { 'spec.internalTrafficPolicy': 'Local' },
  ),
  ...pairsOf(
    'Service',
    { objects: [onEachNode, service('web')], agents: 2, step: cutNodes },
    { 'spec.trafficDistribution': 'PreferSameNode' },
  ),
  ...pairsOf(
    'Service',
    {
      objects: [onFirstNode, service('web', { type: 'LoadBalancer' })],
      client: { via: 'load-balancer', 'health-check': '5s', delay: '0s' },
      agents: 2,
      step: { cut: ['outside', 'agent-2'] },
    },
    { 'spec.externalTrafficPolicy': 'Local' },
  ),
  ...pairsOf(
    'Service',
    {
      objects: served('web', { readinessProbe: { tcpSocket: { port: 80 }, periodSeconds: 1 } }),
      behaviours: [{ image: 'web', start: '3s' }],
      step: { scale: { deployment: 'web', replicas: 2 } },
    },
    { 'spec.publishNotReadyAddresses': true },
  ),
  ...pairsOf(
    'Service',
    { objects: served('web', {}, { replicas: 2 }), step: { scale: { deployment: 'web', replicas: 1 } } },
    { 'spec.clusterIP': 'None' },
    true,
  ),
  ...pairsOf(
    'Service',
    {
      objects: [service('db'), deployment('db'), ...served('real'), ...web],
      before: { type: 'ExternalName', externalName: 'real.default.svc' },
      behaviours: callsDb,
    },
    { 'spec.externalName': 'missing.default.svc' },
  ),
];

/** The addresses of the first pod of each node. */
const [firstIp, secondIp] = ['10.244.0.2', '10.244.1.2'];
const sliced = (endpoints, spec = {}, workload = onFirstNode) => [
  workload,
  service('web', { selector: { app: 'none' }, ...spec }),
  object(
    'discovery.k8s.io/v1',
    'EndpointSlice',
    'web',
    { addressType: 'IPv4', endpoints, ports: [{ name: '', port: 80 }] },
    { labels: { 'kubernetes.io/service-name': 'web' } },
  ),
];
const hinted = (key, names) => ({
  objects: sliced(
    [firstIp, secondIp].map((ip, i) => ({ addresses: [ip], hints: { [key]: [{ name: names[i] }] } })),
    {},
    onEachNode,
  ),
  agents: [{ zone: 'a' }, { zone: 'b' }],
  step: cutNodes,
});
const slicePairs = [
  ...pairsOf(
    'EndpointSlice',
    {
      objects: sliced([{ addresses: [firstIp], nodeName: 'agent-1' }], { internalTrafficPolicy: 'Local' }),
      behaviours: listens,
    },
    {
      'endpoints.addresses': ['10.244.0.99'],
      'endpoints.nodeName': 'agent-9',
      'endpoints.conditions.ready': false,
      'ports.name': 'other',
      'ports.protocol': 'UDP',
      'ports.port': 81,
    },
  ),
  ...pairsOf(
    'EndpointSlice',
    {
      objects: sliced([
        { addresses: [firstIp], conditions: { ready: false, serving: true, terminating: true } },
      ]),
    },
    { 'endpoints.conditions.serving': false, 'endpoints.conditions.terminating': false },
  ),
  ...pairsOf('EndpointSlice', hinted('forZones', ['a', 'b']), { 'endpoints.hints.forZones.name': 'b' }),
  ...pairsOf('EndpointSlice', hinted('forNodes', ['agent-1', 'agent-2']), {
    'endpoints.hints.forNodes.name': 'agent-2',
  }),
];

const secret = object('v1', 'Secret', 'tls');
const ingressClass = object('networking.k8s.io/v1', 'IngressClass', 'a', {
  spec: { controller: 'example.com/a' },
});
const backendPairs = (path, specOf) => [
  ...pairsOf('Ingress', routed(specOf({ number: 80 })), {
    [`${path}.service.name`]: 'missing',
    [`${path}.service.port.number`]: 81,
  }),
  ...pairsOf('Ingress', routed(specOf({ name: 'http' })), { [`${path}.service.port.name`]: 'other' }),
];
const plainRules = rules({ number: 80 });
const ingressPairs = [
  ...pairsOf(
    'Ingress',
    routed({ ingressClassName: 'a', rules: plainRules, tls: [{ secretName: 'tls' }] }, ingressClass, secret),
    {
      'spec.ingressClassName': 'missing',
      'spec.tls.secretName': 'missing',
      'spec.rules.host': 'other.example',
      'spec.rules.http.paths.path': '/other',
      'spec.rules.http.paths.pathType': 'Exact',
    },
  ),
  ...pairsOf(
    'Ingress',
    routed({ rules: plainRules, tls: [{ hosts: ['other.example'], secretName: 'missing' }] }),
    { 'spec.tls.hosts': ['shop.example'] },
  ),
  ...backendPairs('spec.rules.http.paths.backend', (port) => ({ rules: rules(port) })),
  ...backendPairs('spec.defaultBackend', (port) => ({ defaultBackend: backend(port) })),
];

const group = 'gateway.networking.k8s.io';
const protocols = {
  HTTPRoute: 'HTTPS',
  GRPCRoute: 'HTTPS',
  TLSRoute: 'TLS',
  TCPRoute: 'TCP',
  UDPRoute: 'UDP',
};
function behindGateway(kind, { listener = {}, rule = {}, ...setup } = {}): Setup {
  const protocol = protocols[kind];
  const listeners = [{ name: 'a', port: 443, protocol, ...listener }];
  const spec = {
    parentRefs: [{ name: 'edge', sectionName: 'a', port: 443 }],
    ...(!['TCP', 'UDP'].includes(protocol) && { hostnames: ['shop.example'] }),
    rules: [{ backendRefs: [{ name: 'web', port: 80 }], ...rule }],
  };
  const gateway = object(`${group}/v1`, 'Gateway', 'edge', { spec: { gatewayClassName: 'any', listeners } });
  return {
    objects: [...web, secret, gateway, object(`${group}/v1`, kind, 'web', { spec })],
    client: outside,
    ...setup,
  };
}
const inNamespace = (name) => ({ matchLabels: { 'kubernetes.io/metadata.name': name } });
const allowing = (from, name) => ({
  allowedRoutes: { kinds: [{ kind: 'HTTPRoute' }], namespaces: { from, selector: inNamespace(name) } },
});
const valueMatch = [{ name: 'a', value: '1' }];
const gatewayPairs = [
  ...pairsOf(
    'Gateway',
    behindGateway('HTTPRoute', {
      listener: { ...allowing('Selector', 'default'), tls: { certificateRefs: [{ name: 'tls' }] } },
    }),
    {
      'spec.listeners.name': 'b',
      'spec.listeners.hostname': 'other.example',
      'spec.listeners.port': 8443,
      'spec.listeners.allowedRoutes.kinds.group': 'example.com',
      'spec.listeners.allowedRoutes.kinds.kind': 'GRPCRoute',
      'spec.listeners.allowedRoutes.namespaces.selector': inNamespace('other'),
      'spec.listeners.tls.certificateRefs.name': 'missing',
    },
  ),
  ...pairsOf('Gateway', behindGateway('HTTPRoute', { listener: allowing('All', 'other') }), {
    'spec.listeners.allowedRoutes.namespaces.from': 'Selector',
  }),
  ...Object.entries(protocols).flatMap(([kind, protocol]) =>
    pairsOf(kind, behindGateway(kind), {
      ...(!['TCP', 'UDP'].includes(protocol) && { 'spec.hostnames': ['other.example'] }),
      'spec.parentRefs.group': 'example.com',
      'spec.parentRefs.name': 'missing',
      'spec.parentRefs.namespace': 'other',
      'spec.parentRefs.port': 8443,
      'spec.parentRefs.sectionName': 'b',
      'spec.rules.backendRefs.name': 'missing',
      'spec.rules.backendRefs.namespace': 'other',
      'spec.rules.backendRefs.port': 81,
      'spec.rules.backendRefs.weight': 0,
    }),
  ),
  ...pairsOf(
    'HTTPRoute',
    behindGateway('HTTPRoute', {
      rule: { matches: [{ path: { value: '/' }, headers: valueMatch, queryParams: valueMatch }] },
      client: { ...outside, path: '/cart' },
      behaviours: [{ image: 'web', serve: { wait: '50ms' } }],
    }),
    {
      'spec.rules.matches.path.type': 'Exact',
      'spec.rules.matches.path.value': '/other',
      'spec.rules.matches.method': 'POST',
      'spec.rules.matches.headers.name': 'b',
      'spec.rules.matches.headers.value': '2',
      'spec.rules.matches.queryParams.name': 'b',
      'spec.rules.matches.queryParams.value': '2',
      'spec.rules.timeouts.request': '10ms',
      'spec.rules.timeouts.backendRequest': '10ms',
    },
  ),
  ...pairsOf(
    'GRPCRoute',
    behindGateway('GRPCRoute', {
      rule: { matches: [{ method: { service: 'Cart', method: 'Add' }, headers: valueMatch }] },
    }),
    {
      'spec.rules.matches.method.service': 'Other',
      'spec.rules.matches.method.method': 'Other',
      'spec.rules.matches.headers.name': 'b',
      'spec.rules.matches.headers.value': '2',
    },
  ),
];

const app = (name) => ({ matchLabels: { app: name } });
const guarded = (name, spec) => ({
  objects: [
    ...web,
    ...served('db'),
    object('networking.k8s.io/v1', 'NetworkPolicy', 'p', { spec: { podSelector: app(name), ...spec } }),
  ],
  behaviours: callsDb,
});
const ports = [{ protocol: 'TCP', port: 70, endPort: 90 }];
const dns = { ports: [{ protocol: 'UDP', port: 53 }] };
const rulePairs = (setup, rule, peers) =>
  pairsOf('NetworkPolicy', setup, {
    [`${rule}.ports.protocol`]: 'UDP',
    [`${rule}.ports.port`]: 85,
    [`${rule}.ports.endPort`]: 75,
    [`${rule}.${peers}.podSelector`]: app('other'),
    [`${rule}.${peers}.namespaceSelector`]: inNamespace('other'),
  });
const policyPairs = [
  ...rulePairs(
    guarded('db', { ingress: [{ ports, from: [{ podSelector: app('web') }] }] }),
    'spec.ingress',
    'from',
  ),
  ...rulePairs(
    guarded('web', { policyTypes: ['Egress'], egress: [{ ports, to: [{ podSelector: app('db') }] }, dns] }),
    'spec.egress',
    'to',
  ),
  ...pairsOf('NetworkPolicy', guarded('db', { policyTypes: ['Egress'] }), {
    'spec.podSelector': app('web'),
    'spec.policyTypes': ['Ingress'],
  }),
  ...pairsOf(
    'NetworkPolicy',
    guarded('web', { policyTypes: ['Egress'], egress: [{ to: [{ ipBlock: { cidr: '0.0.0.0/0' } }] }, dns] }),
    {
      'spec.egress.to.ipBlock.cidr': '192.0.2.0/24',
      'spec.egress.to.ipBlock.except': ['10.0.0.0/8'],
    },
  ),
];

export const pairs: readonly Pair[] = [
  ...servicePairs,
  ...slicePairs,
  ...ingressPairs,
  ...gatewayPairs,
  ...policyPairs,
];
