import { describe, expect, it } from 'vitest';

import { serviceLines } from '../../../../sim/checks/availability/service-text.ts';
import { deployment, object, parse, run, served, service } from '../../scenario/application-objects.ts';

const rule = (host, path, name) => ({
  host,
  http: { paths: [{ path, pathType: 'Prefix', backend: { service: { name, port: { number: 80 } } } }] },
});
const ingress = (name, spec = {}) =>
  object('networking.k8s.io/v1', 'Ingress', name, {
    spec: { rules: [rule('shop.example', '/', 'web')], ...spec },
  });
const gatewayApi = (kind, name, spec) => object('gateway.networking.k8s.io/v1', kind, name, { spec });
const gateway = [
  gatewayApi('Gateway', 'edge', {
    gatewayClassName: 'any',
    listeners: [{ name: 'a', port: 80, protocol: 'HTTP' }],
  }),
  gatewayApi('HTTPRoute', 'web', {
    parentRefs: [{ name: 'edge' }],
    rules: [{ backendRefs: [{ name: 'web', port: 80 }] }],
  }),
];
const web = served('web');
const routed = [...web, ingress('web')];
const traefik = [deployment('traefik'), service('traefik', { type: 'LoadBalancer' })];
const balanced = [deployment('web'), service('web', { type: 'LoadBalancer' })];
const patch = (kind, name, merge) => ({ patch: { [kind]: name, merge } });
const stop = (name) => ({ scale: { deployment: name, replicas: 0 } });

const runStep = (objects, step, client = {}, fields = {}) =>
  run({
    objects,
    workload: { service: [{ name: 'web', via: 'ingress', ...client }] },
    timeline: [{ at: '9s', ...step }],
    duration: '12s',
    expect: { bounds: { 'longest-outage': '1s' } },
    ...fields,
  });

describe('a request from outside', () => {
  const secret = object('v1', 'Secret', 'certificate');
  const ingressClass = object('networking.k8s.io/v1', 'IngressClass', 'a', {
    spec: { controller: 'example.com/a' },
  });
  const fromNamespace = object('networking.k8s.io/v1', 'NetworkPolicy', 'p', {
    spec: {
      podSelector: { matchLabels: { app: 'web' } },
      ingress: [{ from: [{ namespaceSelector: { matchLabels: { name: 'ingress' } } }] }],
    },
  });
  const direct = { via: 'load-balancer' };

  it('avoids a node that is cut off, which is an effect of the cut', async () => {
    const report = await runStep(balanced, { cut: ['outside', 'agent-1'] }, direct, {
      cluster: { agents: 2 },
    });
    expect([report.services[0].failures, report.untested ?? []]).toEqual([0, []]);
  });

  it.each([
    [{ cut: ['outside', 'agent-2'] }],
    [{ crash: 'agent-2' }],
    [{ network: { between: ['outside', 'agent-2'], latency: '2s' } }],
  ])('uses a failed node until the health check notices it: %j', async (step) => {
    const objects = [deployment('web', {}, { nodeName: 'agent-1' }), balanced[1]];
    const fields = { cluster: { agents: 2 }, duration: '18s' };
    const { services, violations } = await runStep(
      objects,
      step,
      { ...direct, 'health-check': '4s' },
      fields,
    );
    expect(violations).toEqual([]);
    // Half of the 40 requests in those four seconds go to the node.
    expect(services[0].failures).toBeGreaterThan(10);
    expect(services[0].failures).toBeLessThan(30);
    expect(services[0].outages[0].cause).toContain('kept sending requests to agent-2');
  });

  const classed = (controller, args) => [
    ...web,
    deployment('edge', { args }),
    ingressClass,
    { ...ingressClass, metadata: { name: 'b' }, spec: { controller } },
    ingress('web', { ingressClassName: 'a' }),
  ];
  const toClassB = patch('ingress', 'web', { spec: { ingressClassName: 'b' } });
  const edge = { controller: 'Deployment/default/edge' };

  it.each([[[]], [['--ingress-class=a', '--controller-class=example.com/a']]])(
    'is served with another class of the same implementation: %j',
    async (args) => {
      const report = await runStep(classed('example.com/a', args), toClassB, edge);
      expect(report).toMatchObject({ verdict: 'passed', services: [{ failures: 0 }] });
    },
  );

  it.each([
    ['does not serve that class', classed('example.com/b'), toClassB, edge],
    ['does not serve that class', classed('example.com/a', ['--ingress-class=a']), toClassB, edge],
    ['has a rule for shop.example/', routed, { delete: { ingress: 'web' } }],
    [
      'has a rule for shop.example/',
      routed,
      patch('ingress', 'web', { spec: { rules: [rule('shop.exmaple', '/', 'web')] } }),
    ],
    [
      'has a rule for shop.example/',
      routed,
      patch('ingress', 'web', { spec: { rules: [rule('shop.example', '/a', 'web')] } }),
    ],
    [
      'of Service wbe, which does not exist',
      routed,
      patch('ingress', 'web', { spec: { rules: [rule('shop.example', '/', 'wbe')] } }),
    ],
    ['needs IngressClass b', routed, patch('ingress', 'web', { spec: { ingressClassName: 'b' } })],
    [
      'needs IngressClass a',
      [...web, ingressClass, ingress('web', { ingressClassName: 'a' })],
      { delete: { ingressclass: 'a' } },
    ],
    [
      'needs Secret certificate',
      [...web, secret, ingress('web', { tls: [{ secretName: 'certificate' }] })],
      { delete: { secret: 'certificate' } },
    ],
    ['needs Gateway edge', [...web, ...gateway], { delete: { gateway: 'edge' } }],
    ['the ingress controller traefik was down', [...routed, ...traefik], stop('traefik')],
    ['the ingress controller traefik was down', [...routed, traefik[0]], stop('traefik')],
    [
      'the ingress controller edge was down',
      [...routed, deployment('edge')],
      stop('edge'),
      { controller: 'Deployment/default/edge' },
    ],
    [
      'Service traefik no longer has a load balancer',
      [...routed, ...traefik],
      { delete: { service: 'traefik' } },
    ],
    ['from Deployment default/traefik', [...routed, ...traefik], { apply: fromNamespace }],
    ['could not reach its nodes', routed, { cut: 'outside' }],
    ['could not reach its nodes', balanced, { cut: 'agents' }, direct],
    [
      'no longer has a load balancer',
      balanced,
      patch('service', 'web', { spec: { type: 'ClusterIP' } }),
      direct,
    ],
    [
      'no longer has the port 80',
      balanced,
      patch('service', 'web', { spec: { ports: [{ port: 81, targetPort: 80 }] } }),
      direct,
    ],
  ])('fails without a hop (%#): %s', async (cause, objects, step, client = {}) => {
    const { violations } = await runStep(objects, step, client);
    expect(violations[0]).toMatchObject({
      checker: 'longest-outage',
      message: expect.stringContaining(cause),
    });
  });

  it('follows the longest path, and a switch to another version', async () => {
    const green = [deployment('green', { image: 'web:2' }), service('green')];
    const step = { apply: ingress('green', { rules: [rule('shop.example', '/cart', 'green')] }) };
    const timeline = [
      { at: '9s', ...step },
      { at: '12s', ...stop('web') },
    ];
    const report = await runStep([...routed, ...traefik, ...green], step, { path: '/cart/1' }, { timeline });
    expect(report).toMatchObject({ verdict: 'passed', services: [{ failures: 0 }] });
    expect(report.untested).toBeUndefined();
  });

  it.each([
    [
      'runs another image',
      [...routed, ...served('other')],
      patch('ingress', 'web', { spec: { rules: [rule('shop.example', '/', 'other')] } }),
    ],
    [
      'IngressClass b changed spec.controller',
      [
        ...web,
        ingressClass,
        { ...ingressClass, metadata: { name: 'b' }, spec: { controller: 'example.com/b' } },
        ingress('web', { ingressClassName: 'a' }),
      ],
      patch('ingress', 'web', { spec: { ingressClassName: 'b' } }),
    ],
    [
      'changed the annotation deny',
      routed,
      patch('ingress', 'web', { metadata: { annotations: { deny: 'all' } } }),
    ],
    [
      'b.example/ lost its route',
      [...routed, ingress('b', { rules: [rule('b.example', '/', 'web')] })],
      { delete: { ingress: 'b' } },
    ],
    [
      'no Ingress or route leads to',
      [...web, ingress('b', { rules: [rule('b.example', '/', 'wbe')] })],
      { cordon: 'agents' },
    ],
  ])('is a gap if the result is unknown: %s', async (gap, objects, step) => {
    expect((await runStep(objects, step)).untested).toEqual([expect.stringContaining(gap)]);
  });

  const slow = (hosts) => ({ network: { between: ['outside', hosts], latency: '300ms' } });
  const local = [deployment('web'), service('web', { type: 'LoadBalancer', externalTrafficPolicy: 'Local' })];
  const delay = (app) => ({
    apply: object('chaos-mesh.org/v1alpha1', 'NetworkChaos', 'slow', {
      spec: {
        action: 'delay',
        mode: 'all',
        selector: { labelSelectors: { app } },
        delay: { latency: '300ms' },
      },
    }),
  });
  const dns = [
    {
      ...deployment('dns', { ports: [{ containerPort: 53 }] }),
      metadata: { name: 'dns', namespace: 'kube-system' },
    },
    {
      ...service('dns', { ports: [{ port: 53 }] }),
      metadata: { name: 'kube-dns', namespace: 'kube-system' },
    },
  ];
  const slowDns = { apply: { ...delay('dns').apply, metadata: { name: 'slow', namespace: 'kube-system' } } };

  it.each([
    ['to a controller', [...routed, ...traefik], slow('agents')],
    ['to a load balancer, with a rate', balanced, slow('agents'), { ...direct, rate: 20 }],
    ['to the node of the pod', local, slow('agents'), direct],
    ['to one of the nodes', balanced, slow('agent-1'), direct],
    ['to the pod', routed, delay('web')],
    ['to DNS', [...routed, ...dns], slowDns, {}, [{ image: 'web', 'depends-on': [{ dns: true }] }]],
  ])('counts the delay once on the hop %s', async (_, objects, step, client = {}, behaviours = []) => {
    const fields = { cluster: { agents: 2 }, behaviours, expect: { bounds: { latency: '100ms' } } };
    const { violations, services } = await runStep(objects, step, client, fields);
    expect(violations).toMatchObject([{ checker: 'latency' }]);
    expect(services[0].latency.percentileMillis.p99).toBeCloseTo(600, -2);
  });

  it('counts the delay of an attempt that is refused', async () => {
    const behaviours = [{ image: 'web', fail: { readiness: { at: '10s', for: '200ms' } } }];
    const fields = { behaviours, expect: { bounds: { latency: '100ms' } } };
    const { services } = await runStep(routed, delay('web'), { retries: 1 }, fields);
    expect(services[0].latency.percentileMillis.max).toBeGreaterThan(1150);
  });

  it('says what it has assumed', async () => {
    const { notices } = await runStep(web, { cordon: 'agents' });
    expect(notices).toContainEqual(expect.stringContaining('assumed that an Ingress leads to default/web'));
    expect(notices).toContainEqual(expect.stringContaining('controller of default/web never fails'));
  });

  it('rejects a controller that does not exist', () => {
    const workload = { service: [{ name: 'web', via: 'ingress', controller: 'Deployment/default/wbe' }] };
    expect(parse({ objects: web, workload }).error[0]).toContain('creates no Deployment/default/wbe');
  });
});

describe('a route of the Gateway API', () => {
  const to = (name, weight) => ({ name, port: 80, weight });
  const plain = { backendRefs: [to('web')] };
  const route = (rules, parent = {}) =>
    gatewayApi('HTTPRoute', 'web', { parentRefs: [{ name: 'edge', ...parent }], rules });
  const objects = [...web, service('canary'), ...gateway];
  const expected = { bounds: { availability: '99%' } };

  it('draws backends by weight', async () => {
    const step = { apply: route([{ backendRefs: [to('web', 2), to('canary', 1), to('missing', 1)] }]) };
    const { services, violations } = await runStep(objects, step, { every: '10ms' });
    const { failures, outages } = services[0];
    expect(violations).toEqual([]);
    expect(failures / ((Math.max(...outages.map((one) => one.endMillis)) - 9000) / 10)).toBeCloseTo(0.5, 0.8);
    expect(outages.map(({ cause }) => cause).join()).toContain('sends 25% of the requests to Service canary');
  });

  it.each([
    ['no listener of a Gateway accepts', route([plain], { sectionName: 'b' })],
    ['times out after 100 ms', route([{ ...plain, timeouts: { request: '100ms' } }])],
  ])('fails requests: %s', async (cause, apply) => {
    const behaviours = [{ image: 'web', serve: { wait: '300ms' } }];
    const { violations } = await runStep(objects, { apply }, {}, { behaviours, expect: expected });
    expect(violations[0].message).toContain(cause);
  });

  const group = 'gateway.networking.k8s.io';
  const inShared = (one) => ({ ...one, metadata: { ...one.metadata, namespace: 'shared' } });
  const grant = (from, to) =>
    inShared(
      gatewayApi('ReferenceGrant', 'g', {
        from: [{ group, namespace: 'default', ...from }],
        to: [{ group: '', ...to }],
      }),
    );
  const http = { name: 'a', port: 80, protocol: 'HTTP' };
  const https = {
    ...http,
    protocol: 'HTTPS',
    tls: { certificateRefs: [{ name: 'tls', namespace: 'shared' }] },
  };
  const edge = (...listeners) => gatewayApi('Gateway', 'edge', { gatewayClassName: 'any', listeners });
  const secured = [
    edge(https),
    inShared(object('v1', 'Secret', 'tls')),
    grant({ kind: 'Gateway' }, { kind: 'Secret' }),
  ];
  const ofSecret = 'no ReferenceGrant allows Gateway edge to use Secret tls';
  const onlyA = gatewayApi('HTTPRoute', 'web', {
    parentRefs: [{ name: 'edge', sectionName: 'a' }],
    hostnames: ['shop.example'],
    rules: [plain],
  });
  const kinds = [{ group: 'example.com', kind: 'HTTPRoute' }];

  it.each([
    [ofSecret, secured, grant({ kind: 'Gateway', namespace: 'other' }, { kind: 'Secret' })],
    [ofSecret, secured, grant({ kind: 'Gateway', group: 'example.com' }, { kind: 'Secret' })],
    [ofSecret, secured, grant({ kind: 'Gateway' }, { kind: 'Secret', group: 'example.com' })],
    ['no listener of a Gateway accepts', [edge(http)], route([plain], { group: 'example.com' })],
    ['no listener of a Gateway accepts', [edge(http)], edge({ ...http, allowedRoutes: { kinds } })],
    ['conflict on port 80', [edge(http)], edge(http, { ...http, name: 'b', protocol: 'TCP' })],
    [
      'the more specific one has no rule',
      [edge(http)],
      edge(http, { ...http, name: 'b', hostname: '*.example' }),
    ],
    [
      undefined,
      [edge(http)],
      edge(http, { ...http, name: 'b', protocol: 'UDP' }, { ...http, name: 'c', hostname: 'b.example' }),
    ],
  ])('follows a change of a reference or a listener: %s (%#)', async (cause, given, apply) => {
    const all = [object('v1', 'Namespace', 'shared'), ...web, ...given, onlyA];
    const { violations, services } = await runStep(all, { apply });
    expect(services[0].status).toBe('measured');
    expect(violations.map(({ message }) => message)).toEqual(cause ? [expect.stringContaining(cause)] : []);
  });

  it('has a gap for an unread field only in the rule that the client uses', async () => {
    const other = { matches: [{ path: { value: '/old' } }], filters: [{ type: 'RequestRedirect' }] };
    const { untested } = await runStep(objects, {
      apply: route([other, { ...plain, retry: { attempts: 1 } }]),
    });
    expect(untested).toEqual([expect.stringContaining('HTTPRoute default/web changed spec.rules.retry')]);
  });
});

describe('the path of a client', () => {
  const annotated = (one, annotations) => ({ ...one, metadata: { ...one.metadata, annotations } });
  const autoscaler = (name) =>
    object('autoscaling/v2', 'HorizontalPodAutoscaler', name, {
      spec: {
        scaleTargetRef: { apiVersion: 'apps/v1', kind: 'Deployment', name },
        maxReplicas: 2,
        metrics: [
          {
            type: 'Pods',
            pods: { metric: { name: 'q' }, target: { type: 'AverageValue', averageValue: '1' } },
          },
        ],
      },
    });

  it('has a gap for each unread field, also of a dependency, and none for other objects', async () => {
    const sticky = (name) => [
      deployment(name),
      service(name, { sessionAffinity: 'ClientIP' }),
      autoscaler(name),
    ];
    const annotations = {
      'edge.test/canary': 'true',
      'edge.test/body-size': '1m',
      'meta.helm.sh/release-name': 'a',
    };
    const objects = [...web, annotated(ingress('web'), annotations), ...sticky('db'), ...sticky('other')];
    const from = [{ ipBlock: { cidr: '192.0.2.0/24' } }];
    const apply = object('networking.k8s.io/v1', 'NetworkPolicy', 'p', {
      spec: { podSelector: { matchLabels: { app: 'web' } }, ingress: [{ from }] },
    });
    const behaviours = [{ image: 'web', serve: { cpu: '1ms' }, 'depends-on': [{ service: 'db' }] }];
    const { untested } = await runStep(objects, { apply }, { rate: 5 }, { behaviours });
    expect(untested.map((gap) => gap.split(',')[0]).toSorted()).toEqual([
      'HorizontalPodAutoscaler default/db sets spec.metrics.pods',
      'Ingress default/web sets the annotation edge.test/canary',
      'NetworkPolicy default/p changed spec.ingress.from.ipBlock.cidr',
      'Service default/db sets spec.sessionAffinity',
    ]);
  });

  it.each([
    [stop('edge'), ['the state of Deployment/default/edge did not affect']],
    [{ cordon: 'agents' }, []],
  ])('has a gap if an unrecognized controller can matter (%#)', async (step, gaps) => {
    const objects = [...routed, deployment('edge'), service('edge', { type: 'LoadBalancer' })];
    expect((await runStep(objects, step)).untested ?? []).toEqual(
      gaps.map((gap) => expect.stringContaining(gap)),
    );
  });

  it("follows the controller's Service to another controller", async () => {
    const controller = (name) => [
      deployment(name, { args: [`--ingress-class=${name}`] }),
      object('networking.k8s.io/v1', 'IngressClass', name, { spec: { controller: `example.com/${name}` } }),
    ];
    const objects = [
      ...web,
      ...['old', 'new'].flatMap(controller),
      service('old', { type: 'LoadBalancer' }),
      ingress('web', { ingressClassName: 'old' }),
    ];
    const timeline = [
      { at: '9s', ...patch('ingress', 'web', { spec: { ingressClassName: 'new' } }) },
      { at: '+0s', ...patch('service', 'old', { spec: { selector: { app: 'new' } } }) },
      { at: '+1s', delete: { deployment: 'old' } },
    ];
    const report = await runStep(objects, {}, { controller: 'Deployment/default/old' }, { timeline });
    expect([report.violations, report.untested]).toEqual([[], undefined]);
  });

  it('avoids the failed node of a Local Service from the health check until its pod is ready', async () => {
    const on = (nodeName) => ({ ...deployment('web', {}, { nodeName }), metadata: { name: nodeName } });
    const objects = [
      on('agent-1'),
      on('agent-2'),
      service('web', { type: 'LoadBalancer', externalTrafficPolicy: 'Local' }),
    ];
    const client = { via: 'load-balancer', 'health-check': '2s' };
    const timeline = [
      { at: '9s', crash: 'agent-2' },
      { at: '12s', restart: 'agent-2' },
    ];
    const { services } = await runStep(objects, {}, client, { cluster: { agents: 2 }, timeline });
    expect(services[0].failures).toBe(10);
  });
});

describe('a client with a rate', () => {
  const behaviours = [{ image: 'web', serve: { wait: '100ms', workers: 1, queue: 30 } }];
  const runClient = (client, duration = '10s') =>
    run({
      objects: web,
      behaviours,
      duration,
      workload: { service: [{ name: 'web', rate: 40, ...client }] },
    });

  it('has its own bounds, and blames the timeouts of a retry storm', async () => {
    const rate = [{ 'per-second': 6 }, { at: '9s', 'per-second': 30 }, { at: '10s', 'per-second': 6 }];
    const client = { rate, retries: 3, bounds: { 'longest-outage': '2s' } };
    const { violations, services } = await runClient(client, '25s');
    expect(violations[0].message).toContain('longer than 2.0 s: web did not respond in time');
    expect(serviceLines(services).join()).toMatch(
      /load: \d\d attempts for \d requests per second; a response took up to 3.1\d s, and the timeout is 1.00 s/,
    );
  });

  it('has one attempt for each request without retries', async () => {
    const [{ latency, requests }] = (await runClient({ timeout: '30s' })).services;
    expect(latency.attempts).toBe(requests);
  });

  it('keeps its bounds with a remedy', () => {
    const workload = { service: [{ name: 'web', bounds: { availability: '99%' } }] };
    const remedy = { workload: { service: [{ name: 'web', bounds: { availability: '1%' } }] } };
    expect(parse({ objects: web, workload, remedy }).error[0]).toContain('cannot change the `bounds`');
  });
});

describe('a pass that would mean nothing', () => {
  const client = { via: 'proxy' };
  const objects = [
    ...served('web', { env: [{ name: 'DATABASE_URL', value: 'postgres://db:80/shop' }] }),
    ...served('db'),
  ];

  it.each([
    [undefined, 1],
    [[{ dns: true }], 1],
    [[{ service: 'db', for: 'nothing' }], 0],
    [[], 0],
  ])('is a gap if a Service that the manifests name goes down (%#)', async (listed, count) => {
    const behaviours = listed && [{ image: 'web', 'depends-on': listed }];
    const { untested = [], verdict } = await runStep(objects, stop('db'), client, { behaviours });
    expect(verdict).toBe('passed');
    expect(untested.filter((gap) => gap.includes('names Service default/db'))).toHaveLength(count);
  });

  it.each([
    [undefined, 'default/api names Service default/db'],
    [
      [{ image: 'api', 'depends-on': [{ service: 'db', for: 'requests' }] }],
      'default/web names Service default/api',
    ],
  ])('is a gap if that Service is two calls away (%#)', async (behaviours, gap) => {
    const data = { 'proxy.conf': 'server { listen 80; location / { proxy_pass http://api:80; } }' };
    const chain = [
      object('v1', 'ConfigMap', 'proxy', { data }),
      ...served(
        'web',
        { volumeMounts: [{ name: 'proxy', mountPath: '/conf' }] },
        { volumes: [{ name: 'proxy', configMap: { name: 'proxy' } }] },
      ),
      ...served('api', { env: [{ name: 'DATABASE_URL', value: 'postgres://db:80/shop' }] }),
      ...served('db'),
    ];
    const { untested } = await runStep(chain, { at: '10s', ...stop('db') }, client, { behaviours });
    expect(untested).toEqual([expect.stringContaining(gap)]);
  });

  it('is a gap if an add-on loses its last pod without a step that names it', async () => {
    const on = (pool) => ({ nodeSelector: { pool } });
    const cluster = { agents: [{ labels: { pool: 'a' } }, { labels: { pool: 'b' } }] };
    const withAddOn = [...served('web', {}, on('a')), deployment('istiod', {}, on('b'))];
    const { untested } = await runStep(withAddOn, { drain: 'agent-2' }, client, { cluster });
    expect(untested).toEqual([expect.stringContaining('Deployment istiod lost its last pod')]);
  });

  it.each(['pods.exists(p, p.isServing())', 'containers.exists(c, c.ready)'])(
    'fails with paused pods: %s',
    async (cel) => {
      const timeline = [{ at: '7s', pause: { host: 'agents', for: '2s' } }];
      const { violations } = await run({ objects: web, timeline, expect: { always: [{ cel }] } });
      expect(violations).toMatchObject([{ checker: 'always[0]', atMillis: expect.closeTo(7100, -2.5) }]);
    },
  );
});
