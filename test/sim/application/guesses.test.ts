import { describe, expect, it } from 'vitest';

import { loadScenario } from '../../../sim/runner/source.ts';
import { causeFindings, findingOf } from '../../../sim/application/findings/run-findings.ts';
import { behavioursText } from '../../../sim/application/guesses/guess-text.ts';
import { ServiceSummary } from '../../../sim/application/service-summary.ts';
import { figuresText, findingLines } from '../../../sim/application/test-text.ts';
import { writeBehaviours } from '../../../src/cli/commands/sim/test/outputs.ts';
import { service, workload } from './application-manifests.ts';
import { fileWith, load } from '../scenario/outage-examples.ts';
import { generatedSourceOf } from '../../../sim/application/runner/source.ts';

async function planOf(objects, behaviours?: string, flags = {}) {
  const test = await load(fileWith(objects), { ...flags, behaviours: behaviours && fileWith(behaviours) });
  loadScenario(generatedSourceOf(test.source), 1);
  return test.plan;
}

const object = (kind, name, fields = {}) => ({ apiVersion: 'v1', kind, metadata: { name }, ...fields });
const web = (container, pod?) => workload('web', { container, pod });
const withEnv = (name, value) => web({ env: [{ name, value }] });
const stock = [workload('stock'), service('stock')];
const guessOf = ({ traits }, key) => traits.find(({ statement }) => key in statement)?.statement[key];
const notesOf = ({ assumptions }) =>
  assumptions.flatMap(({ topic, text }) => (topic === 'reference' ? text : []));
const findingsOf = (plan) => causeFindings(plan.doubts, undefined, plan);

describe('a guessed dependency', () => {
  it.each(['IMAGE_SERVICE_URL', 'BIOMETRICS_URL', 'PUBLIC_API', 'EXTERNAL_STOCK'])(
    'is read from %s',
    async (name) => {
      expect(guessOf(await planOf([withEnv(name, 'http://stock'), ...stock]), 'depends-on')).toEqual([
        { service: 'stock', for: 'requests', address: 'configured' },
      ]);
    },
  );

  it.each([
    ['GHOST', 'stock', 'does not look like an address'],
    ['EVENTS_ADDR', 'http://stock', 'notifications'],
    ['metricsUrl', 'http://stock', 'telemetry'],
    ['AGENT_INJECT_ADDR', 'http://stock', 'pass the address on'],
    ['HOST', 'stock,stock.default.svc', 'certificate'],
    ['URL', 'http://stock-0', 'one member'],
    ['URL', 'http://billing', 'no such Service'],
  ])('is not read from %s=%s, which is reported', async (name, value, reason) => {
    const member = service('stock-0', { selector: { 'statefulset.kubernetes.io/pod-name': 'stock-0' } });
    const plan = await planOf([
      withEnv(name, value),
      workload('stock', { kind: 'StatefulSet' }),
      service('stock'),
      member,
    ]);
    expect(guessOf(plan, 'depends-on').filter((one) => one.service)).toEqual([]);
    expect([notesOf(plan), plan.doubts]).toEqual([[expect.stringContaining(reason)], []]);
  });

  const config = object('ConfigMap', 'c', { data: { debug: 'no # stock:80', address: 'stock:80' } });
  const mounting = (name, source, mount = {}) =>
    workload(name, {
      container: { volumeMounts: [{ name: 'v', mountPath: '/v', ...mount }] },
      pod: { volumes: [{ name: 'v', ...source }] },
    });
  const only = (key) => ({ configMap: { name: 'c', items: [{ key, path: `etc/${key}` }] } });

  it.each([
    [only('debug'), {}, 0],
    [{ projected: { sources: [only('debug')] } }, {}, 0],
    [{ configMap: { name: 'c' } }, { subPath: 'debug' }, 0],
    [{ configMap: { name: 'c' } }, { subPath: 'address' }, 1],
    [only('address'), { subPath: 'etc' }, 1],
  ])('needs a file that the container can read: %j %j', async (source, mount, count) => {
    const plan = await planOf([mounting('web', source, mount), config, ...stock]);
    expect(plan.containers.flatMap(({ calls }) => calls)).toHaveLength(count);
  });

  it('is not read from a file that the Service also mounts', async () => {
    const plan = await planOf([
      mounting('web', only('address')),
      mounting('stock', only('address')),
      config,
      service('stock'),
    ]);
    expect([guessOf(plan, 'depends-on'), notesOf(plan)[0]]).toEqual([
      [],
      expect.stringContaining('same file'),
    ]);
  });

  it('covers both versions of an upgrade', async () => {
    const from = fileWith([withEnv('URL', 'http://old'), workload('old'), service('old')]);
    const plan = await planOf([withEnv('URL', 'http://stock'), ...stock], undefined, { from });
    expect(guessOf(plan, 'depends-on')).toMatchObject([{ service: 'stock' }, { service: 'old' }]);
  });

  it('does not excuse a policy that blocks other clients', async () => {
    const plan = await planOf([withEnv('URL', 'http://stock'), ...stock]);
    const severityFor = (from) =>
      findingOf(
        { reason: 'network-policy', objects: [], details: { from, to: 'Deployment default/stock' } },
        'error',
        plan,
      ).severity;
    expect(['Deployment default/web', 'ingress'].map(severityFor)).toEqual(['warning', 'error']);
  });
});

describe('an auxiliary Service', () => {
  const webhook = (failurePolicy) =>
    object('ValidatingWebhookConfiguration', 'check', {
      apiVersion: 'admissionregistration.k8s.io/v1',
      webhooks: [
        {
          name: 'check.example.com',
          failurePolicy,
          sideEffects: 'None',
          admissionReviewVersions: ['v1'],
          clientConfig: { service: { name: 'web', namespace: 'default', port: 80 } },
        },
      ],
    });
  const container = { args: ['--leader-elect'] };
  const elected = web(container);

  it.each([
    ['an optional webhook', true, [web({}), webhook('Ignore')]],
    ['a controller with a leader', true, [elected]],
    ['a required webhook', false, [elected, webhook(undefined)]],
    ['a data store', false, [workload('web', { kind: 'StatefulSet', container })]],
    ['a server', false, [web({})]],
    ['an ingress controller', false, [elected], { type: 'LoadBalancer' }],
    ['a controller in --service', false, [elected], {}, { service: ['web'] }],
  ])('is that of %s: %s', async (_, isAuxiliary, objects, spec?, flags?) => {
    const plan = await planOf([...objects, service('web', spec)], undefined, flags);
    expect(plan.auxiliary).toEqual(isAuxiliary ? ['default/web'] : []);
  });
});

describe('other guesses', () => {
  const hook = (...command) => ({ lifecycle: { preStop: { exec: { command } } } });

  it.each([
    [{ args: ['lameduck 1500ms'] }, '1.5s'],
    [{ args: ['--web.requestAcceptGraceTimeout=7'] }, '7s'],
    [{ args: ['--shutdown-delay-duration=1m'], ...hook('sleep', '5') }, '25s'],
    [{ args: ['--shutdown-delay=0s', '--shutdown-timeout=9s'] }, undefined],
    [hook('proxy', 'drain'), '10s'],
    [hook('nginx', '-s', 'quit'), undefined],
    [hook('sleep', '1'), undefined],
  ])('read the stop delay of %j', async (container, stop) => {
    expect(guessOf(await planOf([web(container)]), 'stop')).toBe(stop);
  });

  it.each([
    ['-Xmx512m', 'heap'],
    ['-Xmx400m', undefined],
    ['-Xmx1g -Xmx256m', undefined],
    ['-Xmx256m -Xmx1073741824', 'heap'],
    ['--tag=a-Xmx1g', undefined],
    ['--max-old-space-size=1024', 'heap'],
    ['--maxmemory 1gb', 'heap'],
  ])('compare %s with a limit of 512Mi', async (text, memory) => {
    const plan = await planOf([web({ args: text.split(' '), resources: { limits: { memory: '512Mi' } } })]);
    expect(guessOf(plan, 'memory')).toBe(memory);
  });

  it.each([
    ['export --table=skills', false],
    ['export --mode kill --shutdown-timeout=1', false],
    ['export; pkill envoy', true],
    ['export && curl -X POST localhost:15000/quitquitquit', true],
  ])('decide whether `%s` stops a proxy', async (script, stops) => {
    const containers = [
      { name: 'task', image: 'envoy-report', command: ['sh', '-c', script] },
      { name: 'proxy', image: 'envoyproxy/envoy:v1' },
    ];
    const { traits } = await planOf([
      object('Pod', 'task', { spec: { restartPolicy: 'Never', containers } }),
    ]);
    expect(traits.map(({ container, statement }) => [container, statement.exit !== 'never'])).toEqual([
      ['proxy', stops],
    ]);
  });

  it.each([
    [{ spec: { strategy: { type: 'Recreate' } } }, 'manifest'],
    [{ container: { args: ['--leader-elect=false'] } }, 'manifest'],
    [{ container: { args: ['--disable-leader-election=false'] } }, undefined],
    [{ container: { image: 'redis:7' } }, 'inferred'],
    [{ container: { env: [{ name: 'APP_DB_TYPE', value: 'h2' }] } }, 'inferred'],
    [{ container: { env: [{ name: 'FILE_STORAGE', value: 'local' }] } }, 'inferred'],
    [{ container: { env: [{ name: 'FILE_STORAGE', value: 's3' }] } }, undefined],
    [{ container: { command: ['./entrypoint-beat.sh'] } }, 'inferred'],
    [{ container: { command: ['heartbeat'] } }, undefined],
    [{ container: { image: 'redis-exporter' } }, undefined],
  ])('decide whether %j is a singleton', async (options, basis) => {
    expect((await planOf([workload('web', options)])).traits[0]?.basis).toBe(basis);
  });
});

it.each([
  [['widgets/status'], true],
  [['widgets/status', 'leases'], undefined],
  [['secrets'], undefined],
  [['*'], true, 'example.com'],
  [['gadgets/status'], true, 'elsewhere.io'],
  [['ingresses/status'], undefined, 'networking.k8s.io'],
])(
  'guesses whether a controller that updates %j is a singleton',
  async (resources, singleton, group = '*') => {
    const apiVersion = 'rbac.authorization.k8s.io/v1';
    const plan = await planOf([
      web({}, { serviceAccountName: 'web' }),
      object('CustomResourceDefinition', 'widgets.example.com', {
        apiVersion: 'apiextensions.k8s.io/v1',
        spec: {
          group: 'example.com',
          scope: 'Namespaced',
          names: { kind: 'Widget', plural: 'widgets' },
          versions: [
            { name: 'v1', served: true, storage: true, schema: { openAPIV3Schema: { type: 'object' } } },
          ],
        },
      }),
      object('Role', 'r', { apiVersion, rules: [{ apiGroups: [group], verbs: ['update'], resources }] }),
      object('RoleBinding', 'b', {
        apiVersion,
        roleRef: { kind: 'Role', name: 'r' },
        subjects: [{ kind: 'ServiceAccount', name: 'web' }],
      }),
    ]);
    expect(guessOf(plan, 'singleton')).toBe(singleton);
  },
);

it.each([
  ['web', true],
  ['$(POD_IP)', undefined],
])('guesses whether a pod that advertises %s is a singleton', async (host, singleton) => {
  expect(guessOf(await planOf([withEnv('REGISTRY_HOST_NAME', host), service('web')]), 'singleton')).toBe(
    singleton,
  );
});

it.each([
  ['metrics', [80]],
  ['push', undefined],
])('guesses whether a port with the URL /%s is only for metrics', async (path, metrics) => {
  const ports = [{ name: 'http-metrics', port: 80 }];
  const plan = await planOf([
    withEnv('URL', `http://stock:80/${path}`),
    workload('stock'),
    service('stock', { ports }),
  ]);
  expect(guessOf(plan, 'metrics')).toEqual(metrics);
});

describe('a guessed quorum', () => {
  const planWith = (replicas, limit) =>
    planOf([
      workload('stock', { kind: 'StatefulSet', replicas, container: { image: 'etcd' } }),
      service('stock'),
      object('PodDisruptionBudget', 'stock', { apiVersion: 'policy/v1', spec: { ...limit, selector: {} } }),
    ]);

  it.each([
    [5, { minAvailable: '51%' }, 3],
    [3, { minAvailable: 1 }, undefined],
    [4, { maxUnavailable: 1 }, undefined],
  ])('of %d pods with the budget %j is %s', async (replicas, limit, quorum) => {
    expect(guessOf(await planWith(replicas, limit), 'quorum')).toBe(quorum);
  });

  it('does not excuse the loss of all pods', async () => {
    const plan = await planWith(3, { minAvailable: 2 });
    const culprit = { kind: 'StatefulSet', namespace: 'default', name: 'stock' };
    const severityWith = (available) =>
      findingOf({ reason: 'quorum', culprit, objects: [], details: { available } }, 'error', plan).severity;
    expect([1, 0].map(severityWith)).toEqual(['warning', 'error']);
  });
});

describe('a finding without a run', () => {
  const server = { name: 'a', image: 'a', ports: [{ containerPort: 80 }] };
  const elsewhere = { ports: [{ containerPort: 9200 }] };

  it.each([
    ['unknown-host', [withEnv('URL', 'http://shop-stock.default.svc.cluster.local'), ...stock]],
    ['unknown-host', [withEnv('DB_HOST', 'stcok'), ...stock]],
    ['probe-port', [web({ ...elsewhere, args: ['--listen=:9200'] })]],
    ['port-clash', [web({}, { initContainers: [{ ...server, restartPolicy: 'Always' }] })]],
    ['port-clash', [web({}, { containers: [server, { name: 'b', image: 'b', args: ['--listen=:80'] }] })]],
  ])('is a warning of %s until its line confirms it', async (cause, objects) => {
    const [finding] = findingsOf(await planOf(objects));
    expect(finding).toMatchObject({ cause, severity: 'warning', basis: 'inferred' });
    const lines = findingLines(finding).filter((line) => line.startsWith('  - '));
    expect(findingsOf(await planOf(objects, lines.join('\n')))).toMatchObject([
      { cause, severity: 'error', basis: 'static' },
    ]);
  });

  const secretUser = web({ envFrom: [{ secretRef: { name: 'shop-payments' } }] });

  it.each([
    [['probe-port'], [web(elsewhere)]],
    [[], [web({ ...elsewhere, args: ['--metrics-bind-address=:9200'] })]],
    [[], [web({ ...elsewhere, args: ['--listen=:9200', '--health=:80'] })]],
    [[], [web({}, { initContainers: [server] })]],
    [['mismatched-reference'], [web({}, { serviceAccountName: 'orders' }), object('ServiceAccount', 'web')]],
    [['assumed-object'], [web({}, { serviceAccountName: 'orders' })]],
    [['mismatched-reference'], [secretUser, object('Secret', 'blue-payments')]],
    [['assumed-object'], [secretUser, object('Secret', 'shop-tls')]],
  ])('is %j in case %#', async (causes, objects) => {
    expect(findingsOf(await planOf(objects)).map(({ cause }) => cause)).toEqual(causes);
  });
});

describe('a container that contradicts itself', () => {
  const get = (path, port = 80, fields = {}) => ({ httpGet: { path, port }, ...fields });
  const late = { readinessProbe: get('/', 80, { initialDelaySeconds: 75 }), livenessProbe: get('/') };
  const checking = (script) => ({
    env: [{ name: 'DB', value: 'db.example.com' }],
    livenessProbe: { exec: { command: ['sh', '-c', script] } },
  });
  const requesting = (requests) => ({ resources: { requests } });
  const twoPorts = { ports: [{ containerPort: 80 }, { containerPort: 90 }], readinessProbe: get('/a/b', 81) };

  it.each([
    ['probe-kills-start', late],
    ['probe-kills-start', { ...late, startupProbe: get('/') }],
    ['', { ...late, startupProbe: get('/', 80, { failureThreshold: 30 }) }],
    ['', { ...late, livenessProbe: get('/', 80, { initialDelaySeconds: 60 }) }],
    ['', { ...late, ...checking('pgrep java') }],
    ['liveness-dependency', checking('curl localhost && pg_isready -h "$DB"')],
    ['liveness-dependency', checking('wget -q http://stock/health')],
    ['', checking('curl -H "Host: $DB" http://127.0.0.1/')],
    ['', checking('nc -z $DB 5432 || true')],
    ['resource-unit', requesting({ cpu: 500, memory: '1Gi' })],
    ['resource-unit', requesting({ cpu: '250m', memory: '512Gi' })],
    ['resource-unit', requesting({ memory: '512m' })],
    ['resource-unit', { resources: { limits: { cpu: '100' } } }],
    ['', requesting({ cpu: 120, memory: '900Gi' })],
    ['', requesting({ cpu: 0, memory: 0 })],
    ['probe-port', { ...twoPorts, livenessProbe: get('/live', 90) }],
    ['probe-port', { ...twoPorts, args: ['serve'], livenessProbe: get('/a/c', 90) }],
    ['', { ...twoPorts, args: ['serve'], livenessProbe: get('/metrics', 90) }],
    ['', { ...twoPorts, livenessProbe: get('/a/c', 81) }],
  ])('has the warning "%s" in case %#', async (cause, container) => {
    expect(findingsOf(await planOf([web(container), ...stock]))).toMatchObject(
      cause === '' ? [] : [{ cause, severity: 'warning' }],
    );
  });

  it('leaves a stated start to the runs', async () => {
    const [{ guess }] = findingsOf(await planOf([web(late)]));
    expect(guess.confirmation).toContain('start: 75s');
    expect((await planOf([web(late)], guess.confirmation)).doubts).toEqual([]);
  });

  it('exits because of a confirmed probe port', async () => {
    const culprit = { kind: 'Deployment', namespace: 'default', name: 'web' };
    const causeWith = async (port) =>
      findingOf(
        { reason: 'container-exit', culprit, objects: [] },
        'error',
        await planOf([web({ livenessProbe: get('/') })], `- {image: web, port: ${port}}`),
      ).cause;
    expect([await causeWith(81), await causeWith(80)]).toEqual(['probe-port', 'container-exit']);
  });

  it.each([
    ['/readyz', 'readiness'],
    ['/api/health', 'requests'],
    ['/stats', 'requests'],
  ])('with both probes on %s needs its dependency for %s', async (path, use) => {
    const env = [{ name: 'URL', value: 'http://stock' }];
    const plan = await planOf([web({ env, readinessProbe: get(path), livenessProbe: get(path) }), ...stock]);
    expect(guessOf(plan, 'depends-on')).toMatchObject([{ for: use }]);
    expect(plan.assumptions.some(({ text }) => text.includes('both probes'))).toBe(use === 'requests');
  });
});

describe('a pull secret', () => {
  const secret = object('Secret', 'login', {
    type: 'kubernetes.io/dockerconfigjson',
    data: { '.dockerconfigjson': btoa('{"auths": {"https://r.example/v1/": {}}}') },
  });
  const image = 'r.example/shop/web:1';
  const listing = (name) => ({ imagePullSecrets: [{ name }] });

  it.each([
    [['pull-secret'], [web({ image })]],
    [[], [web({ image }, listing('login'))]],
    [['assumed-object'], [web({ image }, listing('outside'))]],
    [[], [web({ image }), object('ServiceAccount', 'default', listing('login'))]],
    [[], [web({ image: 'other.example/web' })]],
    [[], [web({ image }), workload('b', { container: { image: 'r.example/b/b' }, pod: listing('login') })]],
    [['pull-secret'], [web({ image }), workload('b', { container: { image }, pod: listing('login') })]],
  ])('causes %j in case %#', async (causes, objects) => {
    expect(findingsOf(await planOf([...objects, secret])).map(({ cause }) => cause)).toEqual(causes);
  });
});

it('shows no availability for a Service whose outages do not count', async () => {
  const plan = await planOf([web({}), service('web', { ports: [{ name: 'metrics', port: 80 }] })]);
  const summary = new ServiceSummary('default/web', plan, {});
  summary.addMeasurement({ role: 'metrics', requests: 9, failures: 5, outages: [] }, [], { seed: 1 });
  expect(figuresText(summary.result())).toBe('temporary outages are not counted for a metrics Service');
});

describe('a behaviours file', () => {
  const voters = (image) => [
    workload('stock', { kind: 'StatefulSet', replicas: 3, container: { image } }),
    service('stock', {
      ports: [
        { name: 'api', port: 80 },
        { name: 'metrics', port: 9100 },
      ],
    }),
    object('PodDisruptionBudget', 'stock', {
      apiVersion: 'policy/v1',
      spec: { maxUnavailable: 1, selector: { matchLabels: { app: 'stock' } } },
    }),
  ];
  const objects = [
    web({ image: 'redis', env: [{ name: 'URL', value: 'http://u:hunter2@stock' }] }),
    ...voters('etcd'),
  ];
  const guessedKeys = ({ traits }) =>
    traits.flatMap(({ basis, statement }) => (basis === 'inferred' ? Object.keys(statement) : []));

  it('reads back without a guess, and plans the same test', async () => {
    const plan = await planOf(objects);
    const text = behavioursText(plan, []);
    const confirmed = await planOf(objects, text);
    expect(guessedKeys(plan).toSorted()).toEqual(['depends-on', 'metrics', 'port', 'quorum', 'singleton']);
    expect(guessedKeys(confirmed)).toEqual([]);
    expect(confirmed.application).toMatchObject({
      services: plan.application.services,
      exposure: plan.application.exposure,
    });
    expect(text).toContain('env URL');
    expect(text).not.toContain('hunter2');
    expect(() => writeBehaviours(fileWith('- {image: a}'), text)).toThrow('would overwrite');
  });

  it('has no quorum for a program without a leader', async () => {
    expect(guessOf(await planOf(voters('prom/alertmanager')), 'quorum')).toBeUndefined();
    expect(guessOf(await planOf(voters('valkey')), 'quorum')).toBeUndefined();
  });

  it('can have CR as its line end', async () => {
    const plan = await planOf([web({})], '# Slow.\r- image: web\r  start: 9s\r');
    expect(plan.containers[0].stated.start).toBe('9s');
  });

  it('cannot deny what a manifest enforces', async () => {
    const plan = await planOf(
      [web({ args: ['--leader-elect=false'] })],
      '- {workload: Deployment/default/web, singleton: false}',
    );
    expect(guessOf(plan, 'singleton')).toBe(true);
  });

  it('can deny each guess, and keeps the other keys', async () => {
    const plan = await planOf(
      objects,
      `
- {image: redis, start: 9s}
- {workload: Deployment/default/web, depends-on: [], singleton: false}
- {workload: StatefulSet/*/stock, quorum: 1, metrics: [], port: []}`,
    );
    expect(guessedKeys(plan)).toEqual([]);
    expect(plan.containers.find(({ container }) => container.name === 'web')).toMatchObject({
      calls: [],
      stated: { start: '9s' },
    });
    expect(plan.application.services[0].quorum).toBeUndefined();
    expect(notesOf(plan)).toEqual([expect.stringContaining('does not list it')]);
  });

  it.each([
    ['- {workload: Deployment/default/wbe}', 'did you mean Deployment/default/web?'],
    ['- {workload: web}', 'KIND/NAMESPACE/NAME'],
    ['- {image: etcd, quorum: 2}', 'describes a whole workload'],
    ['- {image: redis, depends-on: [{container: proxy}]}', 'no other container proxy'],
    [
      '- {workload: "*/*/web", port: 1}\n- {workload: "*/*/web", port: 2}',
      ':2: behaviours[1].port never applies',
    ],
  ])('rejects %s', async (text, message) => {
    await expect(planOf(objects, text)).rejects.toThrow(message);
  });
});
