import { describe, expect, it } from 'vitest';

import { inputCauses } from '../../../sim/application/input-checks/input-causes.ts';
import { objectionTo } from '../../../sim/application/remedies/harm.ts';
import { service, workload } from './application-manifests.ts';
import { fileWith, load } from '../scenario/outage-examples.ts';

const planOf = async (objects, flags = {}) => (await load(fileWith(objects), flags)).plan;
const summary = (causes) => causes.map(({ reason, severity }) => `${reason} ${severity}`).join();
const doubtsOf = async (objects, flags?) => summary((await planOf(objects, flags)).doubts);
const object = (kind, name, fields = {}, apiVersion = 'v1') => ({
  apiVersion,
  kind,
  metadata: { name },
  ...fields,
});
const web = (container = {}, pod = {}) => workload('web', { container, pod });
const env = (values) => ({ env: Object.entries(values).map(([name, value]) => ({ name, value })) });
const reading = (name) => web({ envFrom: [{ configMapRef: { name } }] });
const mounting = (claimName) => ({ volumes: [{ name: 'v', persistentVolumeClaim: { claimName } }] });
const claim = (fields = {}) =>
  object('PersistentVolumeClaim', 'data', {
    spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } }, ...fields },
  });
const ingress = (name) =>
  object(
    'Ingress',
    'in',
    { spec: { defaultBackend: { service: { name, port: { number: 80 } } } } },
    'networking.k8s.io/v1',
  );
const autoscaler = (kind, name) =>
  object(
    'HorizontalPodAutoscaler',
    'a',
    { spec: { maxReplicas: 2, scaleTargetRef: { apiVersion: 'apps/v1', kind, name } } },
    'autoscaling/v2',
  );
const budget = (name, matchLabels) =>
  object(
    'PodDisruptionBudget',
    name,
    { spec: { maxUnavailable: 1, selector: { matchLabels } } },
    'policy/v1',
  );

describe('an object that the input lacks', () => {
  it.each([
    ['missing-reference', [reading('platform')]],
    ['missing-reference', [web({}, mounting('data'))]],
    ['missing-reference', [web(), claim({ volumeName: 'nas' })]],
    ['missing-reference', [web(), claim({ storageClassName: 'fast' })]],
    ['missing-reference', [web({}, { priorityClassName: 'high' })]],
    ['ingress-backend', [web(), service('web'), ingress('login')]],
    ['autoscaler', [web(), autoscaler('Deployment', 'login')]],
    ['no-pods', [web(), service('login')]],
    ['unschedulable', [web({}, { nodeName: 'nas' })]],
    ['unschedulable', [web({}, { schedulerName: 'batch' })]],
    [
      'unschedulable',
      [
        web(
          {},
          {
            affinity: {
              podAffinity: {
                requiredDuringSchedulingIgnoredDuringExecution: [
                  { topologyKey: 'zone', labelSelector: { matchLabels: { app: 'cache' } } },
                ],
              },
            },
          },
        ),
      ],
    ],
  ])('is assumed, or is the error %s in a complete input (%#)', async (cause, objects) => {
    const { doubts, manifests } = await planOf(objects);
    expect(summary(doubts)).toBe('assumed-object warning');
    expect(summary(inputCauses(manifests, { foreign: [], isComplete: true }))).toBe(`${cause} error`);
  });

  it.each([
    ['missing-reference error', [reading('settings'), object('ConfigMap', 'setings')]],
    [
      'missing-reference error',
      [
        { ...reading('env'), metadata: { name: 'web', namespace: 'shop' } },
        object('ConfigMap', '', { metadata: { name: 'env', namespace: 'other' } }),
      ],
    ],
    ['assumed-object warning', [web({}, { nodeSelector: { 'kubernetes.io/hostname': 'nas' } })]],
    ['assumed-object warning', [web({}, { schedulerName: 'batch' })]],
    ['', [web({}, { nodeName: 'nas' }), object('Node', 'nas')]],
    ['mismatched-reference warning', [reading('shard-1'), object('ConfigMap', 'shard-2')]],
    ['ingress-backend error', [web(), service('web'), ingress('web-svc')]],
    ['autoscaler error', [web(), autoscaler('StatefulSet', 'web')]],
    ['', [reading('roots'), object('Bundle', 'roots', {}, 'example.com/v1')]],
    [
      '',
      [
        web({}, mounting('data-db-0')),
        workload('db', { kind: 'StatefulSet', spec: { volumeClaimTemplates: [claim()] } }),
      ],
    ],
  ])('is "%s" with the evidence of case %#', async (expected, objects) => {
    expect(await doubtsOf(objects)).toBe(expected);
  });
});

describe('the manifests alone', () => {
  const template = { spec: { restartPolicy: 'Never', containers: [{ name: 'a', image: 'a' }] } };
  const job = (ttlSecondsAfterFinished?) =>
    object('Job', 'schema', { spec: { template, ttlSecondsAfterFinished } }, 'batch/v1');
  const waiting = (script) =>
    web({}, { initContainers: [{ name: 'a', image: 'a', command: ['sh', '-c', script] }] });
  const wait = 'kubectl wait --for=condition=complete job/schema';
  const settings = { WEB_LOG: 'info', WEB_MODE: 'fast' };

  it.each([
    ['unused-budget error', [web(), budget('a', { app: 'web', tier: 'front' })]],
    ['unused-budget error', [web(), budget('web-pdb', { app: 'nginx' })]],
    ['unused-budget warning', [web(), budget('cache', { app: 'redis' })]],
    ['', [web(), budget('a', { app: 'web' })]],
    ['deleted-job error', [waiting(wait), job(600)]],
    ['deleted-job error', [waiting('wait_for.sh job-wr schema'), job(0)]],
    ['', [waiting(wait), job()]],
    ['', [waiting(`${wait} || true`), job(600)]],
    ['', [waiting(`${wait}-2`), job(600)]],
    ['service-link warning', [web(env(settings)), service('web')]],
    ['', [web(env({ ...settings, WEB_PORT: '80' })), service('web')]],
    ['', [web(env(settings), { enableServiceLinks: false }), service('web')]],
    ['helm-conflict warning', [web({ env: [{ name: 'A' }, { name: 'A' }] })]],
    ['helm-conflict warning', [web({ ports: [{ containerPort: 80 }, { containerPort: 80 }] })]],
  ])('show "%s" in case %#', async (expected, objects) => {
    expect(await doubtsOf(objects)).toBe(expected);
  });

  it.each([
    ['postgres', 'password', 'regenerated-secret error'],
    ['web', 'password', 'regenerated-secret warning'],
    ['postgres', 'tls.key', ''],
  ])('show for %s with a random %s: "%s"', async (image, key, expected) => {
    const variable = { name: 'POSTGRES_PASSWORD', valueFrom: { secretKeyRef: { name: 'db', key } } };
    const { manifests } = await planOf([
      web({ image, env: [variable] }, mounting('data')),
      claim(),
      object('Secret', 'db'),
    ]);
    const rendered = manifests.map((one) =>
      one.object.kind === 'Secret' ? { ...one, randomKeys: [key] } : one,
    );
    expect(summary(inputCauses(rendered, { foreign: [] }))).toBe(expected);
  });
});

it.each([
  ['memory-limit', [web({ args: ['-Xmx1g'], resources: { limits: { memory: '1Gi' } } })], { memory: '1Mi' }],
  ['target-port', [web(), service('web', { ports: [{ port: 81 }] })], { port: [80, 81] }],
])('reports a guessed %s, and lets the pods serve in the runs', async (cause, objects, behaviour) => {
  const { doubts, application } = await planOf(objects);
  expect(summary(doubts)).toBe(`${cause} warning`);
  expect(application.settings.behaviours).toMatchObject([behaviour]);
});

it.each([
  ['nothing', 0, 80, []],
  ['a caller', 1, 80, [workload('caller', { container: env({ HOST: 'web' }) })]],
  ['a caller, with a placeholder port', 0, 1, [workload('caller', { container: env({ HOST: 'web' }) })]],
  ['an Ingress', 1, 80, [ingress('web')]],
  ['--service', 1, 80, [], { service: ['web'] }],
])('gives a headless Service that is named by %s %d clients', async (_, count, port, others, flags?) => {
  const plan = await planOf(
    [web(), service('web', { clusterIP: 'None', ports: [{ port }] }), ...others],
    flags,
  );
  expect(plan.application.services).toHaveLength(count);
  expect(plan.untested).toEqual([]);
});

it.each([
  ['configmap.reloader.stakater.com/reload', 'banner', false],
  ['configmap.reloader.stakater.com/reload', 'banner, settings', true],
  ['secret.reloader.stakater.com/auto', 'true', false],
  ['reloader.stakater.com/search', 'true', false],
  ['reloader.stakater.com/auto', 'true', true],
])('restarts pods with %s: %s for a changed ConfigMap: %s', async (key, value, isRestarted) => {
  const version = (MODE) => [
    { ...reading('settings'), metadata: { name: 'web', annotations: { [key]: value } } },
    object('ConfigMap', 'settings', { data: { MODE } }),
  ];
  const { doubts, assumptions } = await planOf(version('new'), { from: fileWith(version('old')) });
  expect(summary(doubts)).toBe(isRestarted ? '' : 'stale-config warning');
  expect(assumptions.some(({ text }) => text.startsWith('Reloader'))).toBe(isRestarted);
});

it('suggests the nearest of the similar hosts', async () => {
  const services = ['new-kv-headless', 'new-kv-primary'].map((name) =>
    service(name, { selector: { app: 'kv' } }),
  );
  const { doubts } = await planOf([web(env({ HOST: 'old-kv-primary' })), workload('kv'), ...services]);
  expect(doubts).toMatchObject([{ remedy: 'use the name new-kv-primary' }]);
});

it('does not patch the replicas that a ScaledObject sets', async () => {
  const spec = { scaleTargetRef: { name: 'web' }, minReplicaCount: 1, triggers: [{ type: 'cron' }] };
  const plan = await planOf([web(), object('ScaledObject', 'web', { spec }, 'keda.sh/v1alpha1')]);
  const culprit = { kind: 'Deployment', namespace: 'default', name: 'web' };
  expect(objectionTo({ risk: 'adds-pod' }, { cause: 'single-replica', culprit }, plan)).toContain(
    'minimum of ScaledObject web',
  );
});

it('lets every node use a local volume whose own node is unknown', async () => {
  const matchExpressions = [{ key: 'kubernetes.io/hostname', operator: 'In', values: ['nas'] }];
  const spec = {
    accessModes: ['ReadWriteOnce'],
    capacity: { storage: '1Gi' },
    local: { path: '/data' },
    nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions }] } },
  };
  const { manifests } = await planOf([
    web({}, mounting('data')),
    claim({ volumeName: 'disk' }),
    object('PersistentVolume', 'disk', { spec }),
  ]);
  expect(
    JSON.stringify(manifests.find((one) => one.object.kind === 'PersistentVolume').object),
  ).not.toContain('nas');
});
