import { describe, expect, it } from 'vitest';

import { parseScenario } from '../../../sim/scenario/parse-scenario.ts';
import { simulate } from '../../../sim/scenario/simulation.ts';
import { engine } from '../engine/engine.ts';

const object = (apiVersion, kind, name, fields = {}, namespace = undefined) => ({
  apiVersion,
  kind,
  metadata: { name, namespace },
  ...fields,
});
const deployment = (name, namespace = undefined, spec = {}) =>
  object(
    'apps/v1',
    'Deployment',
    name,
    {
      spec: {
        selector: { matchLabels: { app: name } },
        template: {
          metadata: { labels: { app: name } },
          spec: { containers: [{ name, image: name }], ...spec },
        },
      },
    },
    namespace,
  );
const served = (name, namespace = undefined, port = 443) => [
  deployment(name, namespace),
  object('v1', 'Service', name, { spec: { selector: { app: name }, ports: [{ port }] } }, namespace),
];
const denyAll = (namespace) =>
  object('networking.k8s.io/v1', 'NetworkPolicy', 'deny', { spec: { podSelector: {} } }, namespace);
const service = { name: 'gate', namespace: 'default' };
const webhook = object('admissionregistration.k8s.io/v1', 'ValidatingWebhookConfiguration', 'gate', {
  webhooks: [
    {
      name: 'gate.example.com',
      admissionReviewVersions: ['v1'],
      sideEffects: 'None',
      timeoutSeconds: 1,
      clientConfig: { service },
      rules: [{ apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['pods'] }],
    },
  ],
});
const dns = served('kube-dns', 'kube-system', 53);
const stop = (name, namespace = undefined) => ({ scale: { deployment: name, namespace, replicas: 0 } });

function parse(objects, steps, fields = {}) {
  const cluster = { servers: 1, agents: 1, 'control-plane': 'lean' };
  const timeline = steps.map((step) => ({ at: '+4s', ...step }));
  const raw = { name: 'test', cluster, objects, timeline, expect: {}, duration: '10s', ...fields };
  const parsed = parseScenario(JSON.stringify(raw), 'test.yaml', () => '');
  if (!parsed.ok) throw new Error(parsed.error.join('\n'));
  return parsed.value;
}

const run = (...parts) => simulate(parse(...parts), { seed: 1, engine });
const failureOf = async (...parts) => (await run(...parts)).violations[0]?.message;

describe('a change whose effect is not simulated', () => {
  const apiService = object('apiregistration.k8s.io/v1', 'APIService', 'v1.example.com', {
    spec: { group: 'example.com', version: 'v1', groupPriorityMinimum: 1, versionPriority: 1, service },
  });
  const config = (data, namespace = undefined) => object('v1', 'ConfigMap', 'config', { data }, namespace);
  const configured = [
    config({ a: '1' }),
    deployment('web', undefined, { volumes: [{ name: 'c', configMap: { name: 'config' } }] }),
  ];
  const widget = object('example.com/v1', 'Widget', 'a');
  const role = object('rbac.authorization.k8s.io/v1', 'Role', 'reader');
  const cni = [deployment('calico-node')];
  const caBundle = [{ op: 'add', path: '/webhooks/0/clientConfig/caBundle', value: 'YQ==' }];
  const podKill = object('chaos-mesh.org/v1alpha1', 'PodChaos', 'kill', {
    spec: { action: 'pod-kill', mode: 'all', selector: { labelSelectors: { app: 'calico-node' } } },
  });

  it.each([
    ['no Service of the manifests serves', [], { apply: webhook }],
    [
      'a caBundle is not verified',
      [...served('gate'), webhook],
      { patch: { validatingwebhookconfiguration: 'gate', json: caBundle } },
    ],
    ['the code of its API server', [], { apply: apiService }],
    ['APIService v1.example.com never calls it', [...served('gate'), apiService], stop('gate')],
    ['Configuration gate never calls it', [webhook], { apply: served('gate')[1] }],
    ['the pod network', cni, { delete: { deployment: 'calico-node' } }],
    ['the pod network', cni, { 'kill-containers': { pods: { app: 'calico-node' } } }],
    ['the pod network', cni, { chaos: podKill }],
    [
      'the pod network',
      [object('v1', 'Pod', 'calico-node', { spec: { containers: [{ name: 'c', image: 'calico-node' }] } })],
      { recreate: { pod: 'calico-node' } },
    ],
    ['the routing of Services', [], { apply: deployment('kube-proxy') }],
    ['no container looks up names', dns, stop('kube-dns', 'kube-system')],
    ['a Service kube-dns', [deployment('coredns')], stop('coredns')],
    ['no simulated component reads it', [], { apply: config({ Corefile: '' }, 'kube-system') }],
    [
      'no code that reads its values',
      configured,
      { patch: { configmap: 'config', merge: { data: { a: '2' } } } },
    ],
    ['does not run its controller', [], { apply: widget }],
    ['containers send no API requests', [role], { delete: { role: 'reader' } }],
  ])('is a gap (%#): %s', (reason, objects, step) => {
    expect(parse(objects, [step]).gaps.map(({ text }) => text)).toEqual([expect.stringContaining(reason)]);
  });

  it.each([
    [{ merge: { metadata: { labels: { 'example.com/role': null } } } }, 1],
    [{ json: [{ op: 'remove', path: '/metadata/labels/example.com~1role' }] }, 1],
    [{ merge: { metadata: { labels: { role: 'a' } } } }, 0],
  ])('includes a label only if a custom resource names it (%#)', (patch, count) => {
    const peer = { ...widget, spec: { selector: 'has(example.com/role)' } };
    expect(parse([peer], [{ patch: { node: 'agent-1', ...patch } }]).gaps).toHaveLength(count);
  });

  it.each([
    ['Local', 1],
    ['Cluster', 0],
  ])("includes a cordon only if a load balancer needs the pod's node: %s", (externalTrafficPolicy, count) => {
    const objects = served('web');
    Object.assign(objects[1].spec, { type: 'LoadBalancer', externalTrafficPolicy });
    const workload = { service: [{ name: 'web', via: 'load-balancer' }] };
    expect(parse(objects, [{ cordon: 'agents' }], { workload }).gaps).toHaveLength(count);
  });

  it('is a gap if a behaviour causes it', () => {
    const behaviours = [{ image: 'calico-node', exit: { at: '5s' } }];
    expect(parse(cni, [], { behaviours }).gaps.map(({ text }) => text)).toEqual([
      expect.stringContaining('the pod network'),
    ]);
  });

  it.each([
    ['an unchanged object', [widget], { apply: widget }, {}],
    ['a fault of a host', cni, { crash: 'agents' }, {}],
    ['a new key', configured, { apply: config({ a: '1', b: '2' }) }, {}],
    [
      'a stated consequence',
      configured,
      { apply: config({ a: '2' }) },
      { behaviours: [{ image: 'web', exit: { at: '5s' } }] },
    ],
    [
      'a measured add-on',
      served('traefik'),
      stop('traefik'),
      { workload: { service: [{ name: 'traefik' }] } },
    ],
    ['a served webhook', served('gate'), { apply: webhook }, {}],
  ])('does not include %s', (_, objects, step, fields) => {
    expect(parse(objects, [step], fields).gaps).toEqual([]);
  });
});

describe('a run that could hide its outage', () => {
  const web = served('web');
  const measured = (expected = {}, client = {}) => ({
    behaviours: [{ image: 'web', 'depends-on': [{ service: 'db', for: 'requests' }] }],
    workload: { service: [{ name: 'web', ...client }] },
    expect: { bounds: { 'longest-outage': '2s' }, ...expected },
  });
  const alias = (name) => ({
    patch: { service: 'db', merge: { spec: { type: 'ExternalName', externalName: `${name}.default.svc` } } },
  });

  it('follows an ExternalName within the cluster', async () => {
    const objects = [...web, ...served('db'), ...served('other')];
    expect(await failureOf(objects, [alias('missing')], measured())).toMatch(/ExternalName for missing/);
    expect(await failureOf(objects, [alias('other'), stop('db')], measured())).toBeUndefined();
  });

  it('keeps the first address of DNS', async () => {
    const moved = { ...dns[1], spec: { ...dns[1].spec, clusterIP: '10.96.0.53' } };
    const steps = [
      { delete: { service: 'kube-dns', namespace: 'kube-system' } },
      { at: '+0s', apply: moved },
    ];
    expect(await failureOf([...dns, ...web, ...served('db')], steps, measured())).toMatch(/resolve names/);
  });

  it('is incomplete after a late response, unless the scenario accepts that', async () => {
    const parts = [[...web, ...served('db')], [{ pause: { host: 'agents', for: '4s' } }]];
    const cluster = { servers: 1, agents: 2, 'control-plane': 'lean' };
    parts[1][0].pause.host = { pods: { app: 'web' } };
    const slow = (expected) => run(...parts, { cluster, ...measured(expected, { timeout: '30s' }) });
    expect((await slow({})).untested).toEqual([expect.stringContaining('late-responses')]);
    const { untested, differences } = await slow({ accept: ['late-responses', 'other'] });
    expect(untested).toBeUndefined();
    expect(differences.at(-1).text).toMatch(/^"other" in `accept` matches no gap/);
  });
});

describe('the cause of an outage', () => {
  const measured = {
    workload: { service: [{ name: 'web' }] },
    expect: { bounds: { 'longest-outage': '2s' } },
  };

  it('is a taint that a step has set', async () => {
    const taint = {
      patch: { node: 'agent-1', merge: { spec: { taints: [{ key: 'a', effect: 'NoExecute' }] } } },
    };
    expect(await failureOf(served('web'), [taint], measured)).toMatch(/the NoExecute taint a evicted/);
  });

  it('includes the probe that kills each replacement', async () => {
    const livenessProbe = { tcpSocket: { port: 443 }, periodSeconds: 1, failureThreshold: 1 };
    const containers = [{ name: 'web', image: 'web:2', livenessProbe, readinessProbe: livenessProbe }];
    const objects = served('web');
    objects[0].spec.strategy = { type: 'Recreate' };
    const step = { patch: { deployment: 'web', merge: { spec: { template: { spec: { containers } } } } } };
    const behaviours = [{ image: 'web:2', start: '20s' }];
    expect(await failureOf(objects, [step], { ...measured, behaviours })).toMatch(
      /Recreate.*liveness probe killed/,
    );
  });
});

describe('DNS pods', () => {
  const objects = [...dns, ...served('web'), ...served('db')];
  const calling = (behaviour) => ({
    behaviours: [{ image: 'web', ...behaviour }],
    workload: { service: [{ name: 'web' }] },
    expect: { bounds: { 'longest-outage': '2s' } },
  });
  const lazy = { 'depends-on': [{ service: 'db', for: 'requests' }] };

  it.each([
    [/kube-dns/, { 'depends-on': [{ service: 'db' }] }, stop('kube-dns', 'kube-system')],
    [/kube-dns was deleted/, lazy, { delete: { service: 'kube-dns', namespace: 'kube-system' } }],
    [/NetworkPolicy deny .* port 53/, lazy, { apply: denyAll('kube-system') }],
  ])('fail the calls of a Service: %s', async (cause, behaviour, step) => {
    expect(await failureOf(objects, [step], calling(behaviour))).toMatch(cause);
  });

  it('do not fail the calls that `sim test` has guessed', async () => {
    const guessed = calling({ ...lazy, guessed: ['depends-on'] });
    expect(await failureOf(objects, [stop('kube-dns', 'kube-system')], guessed)).toBeUndefined();
  });
});

describe('a webhook that a step applies', () => {
  const create = { apply: deployment('web') };
  const running = {
    expect: { finally: [{ 'pods-running': { count: 1, labels: { app: 'web' } } }], within: '5s' },
  };

  it.each([{ apply: denyAll('default') }, { network: { host: 'agents', latency: '600ms' } }])(
    'times out (%#)',
    async (fault) => {
      expect(await failureOf(served('gate'), [{ apply: webhook }, fault, create], running)).toMatch(
        /context deadline exceeded/,
      );
    },
  );

  it('is a gap if it has never responded', async () => {
    const { untested } = await run([served('gate')[1]], [{ apply: webhook }, create], running);
    expect(untested).toEqual([expect.stringContaining('default/gate never responded')]);
  });
});

describe('certificates', () => {
  const ready = {
    expect: { finally: [{ cel: "nodes.all(n, n.hasCondition('Ready'))" }], within: '10s' },
    duration: '25s',
  };
  const jump = (by) => ({ clock: { host: ['servers', 'agents'], jump: by } });
  const expire = { 'expire-certificates': { host: 'servers', repair: false } };
  const create = { apply: deployment('web'), timeout: '5s' };

  it('of an agent expire after a year, until it rejoins', async () => {
    expect(await failureOf([], [jump('9600h')], ready)).toMatch(/Ready/);
    expect(await failureOf([], [jump('9600h'), { rejoin: 'agents' }], ready)).toBeUndefined();
  });

  it('are a fault for the built-in checkers while they are invalid', async () => {
    const steps = [{ 'expire-certificates': { host: 'agents', repair: false } }, stop('web')];
    expect(await failureOf([deployment('web')], steps, { duration: '40s' })).toBeUndefined();
  });

  it('of a server are rejected until they are renewed', async () => {
    expect(await failureOf([], [expire, create], ready)).toMatch(/certificate of server-1 has expired/);
    expect(await failureOf([], [expire, { renew: 'servers' }, create], ready)).toBeUndefined();
  });
});
