import { writeFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';

import { objectionTo } from '../../../sim/application/remedies/harm.ts';
import { lifecycles } from '../../../sim/manifests/api-lifecycle.ts';
import { ObjectCatalog } from '../../../sim/manifests/object-catalog.ts';
import { loadScenario } from '../../../sim/runner/source.ts';
import { loadGroups } from '../../../src/cli/commands/sim/test/application.ts';
import { service, workload } from './application-manifests.ts';
import { fileWith, load } from '../scenario/outage-examples.ts';
import { object } from '../runner/repository-files.ts';
import { generatedSourceOf } from '../../../sim/application/runner/source.ts';

async function read(objects, flags = {}) {
  const { groups, rest, source } = await load(fileWith(objects), flags, loadGroups);
  const plans = groups.map(({ plan }) => plan.value);
  for (const { application } of plans) loadScenario(generatedSourceOf({ ...source, application }), 1);
  return {
    ids: [...rest.findings, ...rest.untested].flatMap(({ id }) => id?.replace(/\/.*\//, ' ') ?? []).join(),
    text: JSON.stringify(rest),
    doubts: plans
      .flatMap(({ doubts }) => doubts.map(({ reason, severity }) => `${reason} ${severity}`))
      .join(),
    clients: plans.flatMap(({ application }) => application.services.map(({ name }) => name)).join(),
  };
}
const web = (container = {}, pod = {}) => workload('web', { container, pod });
const withSpec = (one, fields) => ({ ...one, spec: { ...one.spec, ...fields } });
const probe = (protocol) => web({ readinessProbe: { httpGet: { port: 80, protocol } } });
const taintRule = (spec) => object('resource.k8s.io/v1', 'DeviceTaintRule', 'a', { spec });

describe('what a later Kubernetes has added', () => {
  it.each([
    ['httpGet.protocol needs Kubernetes 1.37', '', [probe('HTTP2')]],
    ['limits.swap needs Kubernetes 1.38', '', [web({ resources: { limits: { swap: '1Gi' } } })]],
    ['resource.k8s.io/v1 needs Kubernetes 1.37', 'untested a', [web(), taintRule({ taint: { key: 'a' } })]],
    [
      'OCI needs',
      'untested web',
      [web({ securityContext: { seccompProfile: { type: 'OCI', oci: { ref: 'a' } } } })],
    ],
    [
      'Recreate needs',
      'untested web',
      [{ ...withSpec(web(), { updateStrategy: { type: 'Recreate' } }), kind: 'StatefulSet' }],
    ],
  ])('stops nothing: %s', async (text, ids, objects) => {
    expect(await read([...objects, service('web')])).toMatchObject({
      ids,
      clients: 'web',
      text: expect.stringContaining(text),
    });
  });

  it('is invalid only before its version', async () => {
    expect((await read([probe('HTTP2')], { kubeVersion: '1.37' })).ids).toBe('');
    expect((await read([probe('HTTP2')], { kubeVersion: '1.36' })).ids).toContain('invalid-object');
    await expect(read([web()], { kubeVersion: 'latest' })).rejects.toThrow('invalid --kube-version');
  });
});

describe('--kube-version', () => {
  const severityOf = (apiVersion, kind, minor) => {
    const catalog = new ObjectCatalog(
      { readFile: () => JSON.stringify(object(apiVersion, kind, 'a')), directory: '' },
      { hasStandIns: true, reportsInvalid: true },
    );
    catalog.add([{ item: { file: 'a.yaml', kubeVersion: `1.${minor}` }, locate: () => '' }]);
    const found = catalog.report.findings.find(({ message }) => /Kubernetes 1\./.test(message));
    return found && (found.severity ?? 'error');
  };

  it.each([
    ['node.k8s.io/v1beta1', 'RuntimeClass', 24, 'warning'],
    ['node.k8s.io/v1beta1', 'RuntimeClass', 25, 'error'],
    ['storage.k8s.io/v1beta1', 'CSIStorageCapacity', 26, 'warning'],
    ['storage.k8s.io/v1beta1', 'StorageClass', 22, 'error'],
    ['apiregistration.k8s.io/v1beta1', 'APIService', 21, 'warning'],
    ['autoscaling/v2beta2', 'HorizontalPodAutoscaler', 25, 'warning'],
    ['policy/v1beta1', 'PodSecurityPolicy', 24, 'warning'],
    ['resource.k8s.io/v1', 'DeviceClass', 33, 'error'],
    ['resource.k8s.io/v1', 'DeviceClass', 34, undefined],
    ['admissionregistration.k8s.io/v1', 'MutatingAdmissionPolicyBinding', 33, 'error'],
  ])('finds in %s %s with 1.%i: %s', (apiVersion, kind, minor, severity) => {
    expect(severityOf(apiVersion, kind, minor)).toBe(severity);
  });

  it('rejects each kind exactly outside its lifetime', () => {
    for (const { apiVersion, kind, introduced, removed } of lifecycles) {
      const minors = [introduced - 1, introduced, removed - 1, removed].filter(
        (one) => one >= 0 && one < Infinity,
      );
      const rejected = minors.filter((minor) => severityOf(apiVersion, kind, minor) === 'error');
      expect(rejected, `${apiVersion} ${kind}`).toEqual(
        minors.filter((one) => one < introduced || one >= removed),
      );
    }
  });
});

describe('an invalid object', () => {
  const secret = (key) => object('v1', 'Secret', 'a', { data: { key } });
  const others = [workload('web-2'), service('web-2')];

  it.each([
    ['invalid-object web,untested web', [web({ comand: [] }), service('web')]],
    ['invalid-object web,untested web', [probe('TCP')]],
    ['invalid-object web,untested web', [web({}, { containers: 'web' })]],
    ['invalid-object a', [taintRule({ tiant: {} })]],
    ['invalid-object a', [secret('not base64')]],
    ['invalid-object a', [object('policy/v1beta1', 'PodDisruptionBudget', 'a')]],
    ['invalid-object a', [object('networking.k8s.io/v1', 'Ingress', 'a')]],
    ['untested a', [secret('${KEY}')]],
    ['untested a', [secret('YQ=='), secret('Yg==')]],
    ['untested a', [object('admissionregistration.k8s.io/v1beta1', 'MutatingAdmissionPolicy', 'a')]],
  ])('is reported as %s, and the rest is tested (%#)', async (ids, objects) => {
    expect(await read([...objects, ...others])).toMatchObject({ ids, clients: 'web-2', doubts: '' });
  });

  it('is not hidden by --service', async () => {
    expect((await read([secret('?'), ...others], { service: ['web-2'] })).ids).toBe('invalid-object a');
  });
});

it.each([
  ['web', { routes: [{ kind: 'Rule', services: [{ name: 'web', port: 80 }] }] }],
  ['web', { route: [{ destination: { host: 'web.default.svc.cluster.local', port: { number: 80 } } }] }],
  ['web', { service: 'http://web.default:80' }],
  ['web', { to: { kind: 'Service', name: 'web' } }],
  ['', { services: [{ name: 'web', namespace: 'other', port: 80 }] }],
  ['', { services: [{ name: 'web', port: 81 }] }],
  ['', { host: 'web' }],
])('gives clients to the headless Service "%s" behind the foreign route %j', async (clients, spec) => {
  const route = object('example.com/v1', 'Route', 'other', { spec });
  const headless = withSpec(service('web'), { clusterIP: 'None' });
  expect(await read([workload('other'), web(), headless, route])).toMatchObject({ clients });
});

it.each([
  ['# Source: shop/templates/web.yaml', expect.stringContaining("chart's values")],
  ['# Plain', undefined],
])('patches replicas only outside a chart: %s', async (comment, advice) => {
  const file = fileWith([]);
  writeFileSync(file, `---\n${comment}\n${JSON.stringify(web())}\n`);
  const { plan } = await load(file);
  const culprit = { kind: 'Deployment', namespace: 'default', name: 'web' };
  expect(objectionTo({ risk: 'adds-pod' }, { cause: 'single-replica', culprit }, plan)).toEqual(advice);
});

describe('the egress of a controller', () => {
  const policy = (...egress) =>
    object('networking.k8s.io/v1', 'NetworkPolicy', 'p', { spec: { policyTypes: ['Egress'], egress } });
  const manager = web({ args: ['--leader-elect'] });
  const group = 'rbac.authorization.k8s.io';
  const watcher = [
    web({}, { serviceAccountName: 'a' }),
    object('v1', 'ServiceAccount', 'a'),
    object(`${group}/v1`, 'Role', 'a', {
      rules: [{ apiGroups: [''], resources: ['pods'], verbs: ['watch'] }],
    }),
    object(`${group}/v1`, 'RoleBinding', 'a', {
      roleRef: { apiGroup: group, kind: 'Role', name: 'a' },
      subjects: [{ kind: 'ServiceAccount', name: 'a' }],
    }),
  ];
  const cilium = object('cilium.io/v2', 'CiliumNetworkPolicy', 'c', { spec: { egress: [{}] } });

  it.each([
    ['api-blocked error', [manager, policy()]],
    ['api-blocked error', [manager, policy({ ports: [{ port: 53 }] }, { to: [{ podSelector: {} }] })]],
    ['api-blocked warning', [...watcher, policy()]],
    ['', [manager, policy({ to: [], ports: [] })]],
    ['', [manager, policy({ to: [{ ipBlock: { cidr: '10.0.0.1/32' } }], ports: [{ port: 6443 }] })]],
    ['', [manager, policy(), cilium]],
    ['', [web({ args: ['--leader-elect=false'] }), policy()]],
  ])('gives "%s" (%#)', async (doubts, objects) => expect(await read(objects)).toMatchObject({ doubts }));
});
