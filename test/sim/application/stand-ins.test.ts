import { describe, expect, it } from 'vitest';

import { titleOf } from '../../../sim/manifests/manifest.ts';
import { ObjectCatalog } from '../../../sim/manifests/object-catalog.ts';
import { exportedNodeGroups } from '../../../sim/application/exported-nodes.ts';
import { planApplication } from '../../../sim/application/plan-application.ts';
import { parseCluster, parseSettings } from '../../../src/cli/commands/sim/test/options.ts';
import { service, workload } from './application-manifests.ts';

function load(
  items: object[],
  catalog = new ObjectCatalog({ readFile: () => '', directory: '' }, { hasStandIns: true }),
) {
  const { value, error } = catalog.add(items.map((item) => ({ item, locate: () => 'm.yaml:1' })));
  if (error) throw new Error(error[0].text);
  return {
    catalog,
    titles: value.map((one) => titleOf(one.object)),
    of: (kind) => value.find((one) => one.object.kind === kind),
  };
}
const object = (apiVersion, kind, name, rest = {}) => ({ apiVersion, kind, metadata: { name }, ...rest });
const reading = (ref, key = 'a') =>
  workload('web', { container: { env: [{ name: 'A', valueFrom: { [ref]: { name: 'settings', key } } }] } });
const exported = (one, metadata = {}) => ({
  ...one,
  metadata: { ...one.metadata, namespace: 'default', uid: 'u', ...metadata },
});
const ownedBy = (kind, name) => ({
  ownerReferences: [{ apiVersion: 'apps/v1', kind, name, uid: 'u', controller: true }],
});

describe('stand-ins', () => {
  it('supply a Secret, and the keys that a later version adds', () => {
    const { catalog, of } = load([reading('secretKeyRef')]);
    expect(of('Secret').isStandIn).toBe(true);
    expect(catalog.notes).toMatchObject([
      { type: 'stand-in', object: 'Secret settings', location: 'm.yaml:1' },
    ]);
    expect(Object.keys(load([reading('secretKeyRef', 'b')], catalog).of('Secret').object.stringData)).toEqual(
      ['a', 'b'],
    );
  });

  it('supply a ConfigMap, and a claim with its volume', () => {
    expect(load([reading('configMapKeyRef')]).titles).toEqual(['ConfigMap settings', 'Deployment web']);
    const volumes = [{ name: 'v', persistentVolumeClaim: { claimName: 'data' } }];
    expect(load([workload('web', { pod: { volumes } })]).titles).toEqual([
      'PersistentVolume default.data',
      'PersistentVolumeClaim data',
      'Deployment web',
    ]);
  });

  it('do not hide a misspelled group', () => {
    expect(() => load([object('networking.k8s.oi/v1', 'Ingress', 'web')])).toThrow('networking.k8s.oi');
  });

  it('skip a custom resource without a definition, and supply what it names', () => {
    const { catalog, titles } = load([
      reading('configMapKeyRef'),
      object('example.com/v1', 'Bundle', 'settings'),
    ]);
    expect(titles).toEqual(['ConfigMap settings', 'Deployment web']);
    expect(catalog.notes[0]).toMatchObject({ type: 'skipped', object: 'Bundle settings' });
  });

  it('supply accounts, runtime classes and readiness gates, and keep the original', () => {
    const web = workload('web', {
      pod: {
        serviceAccountName: 'cloud',
        runtimeClassName: 'gvisor',
        readinessGates: [{ conditionType: 'a.io/b' }],
      },
    });
    const { titles, of } = load([web]);
    expect(titles).toEqual(['ServiceAccount cloud', 'RuntimeClass gvisor', 'Deployment web']);
    expect(of('Deployment').object.spec.template.spec).not.toHaveProperty('readinessGates');
    expect(of('Deployment').original).toEqual(web);
  });

  it('ignore a label of a selector only if the pods may set it', () => {
    const rbac = 'rbac.authorization.k8s.io';
    const db = [
      workload('db'),
      service('db', { selector: { app: 'db', role: 'primary' } }),
      object(`${rbac}/v1`, 'Role', 'r', {
        rules: [{ apiGroups: [''], resources: ['pods'], verbs: ['patch'] }],
      }),
    ];
    const binding = object(`${rbac}/v1`, 'RoleBinding', 'r', {
      roleRef: { apiGroup: rbac, kind: 'Role', name: 'r' },
      subjects: [{ kind: 'ServiceAccount', name: 'default' }],
    });
    expect(load(db).of('Service').object.spec.selector).toEqual({ app: 'db', role: 'primary' });
    expect(load([...db, binding]).of('Service').object.spec.selector).toEqual({ app: 'db' });
  });
});

describe('an export', () => {
  it('loses what its cluster created and assigned', () => {
    const { titles, of } = load([
      exported(workload('web', { replicas: 7 }), ownedBy('Operator', 'absent')),
      exported(workload('web-1', { kind: 'ReplicaSet' }), ownedBy('Deployment', 'web')),
      exported(object('v1', 'Pod', 'web-2-a'), ownedBy('ReplicaSet', 'web-2')),
      exported(service('web', { clusterIP: '172.20.0.9', clusterIPs: ['172.20.0.9'] })),
      exported(service('kubernetes')),
      exported(object('v1', 'Endpoints', 'web')),
      exported(
        object('autoscaling/v2', 'HorizontalPodAutoscaler', 'web', {
          spec: {
            maxReplicas: 9,
            scaleTargetRef: { apiVersion: 'apps/v1', kind: 'Deployment', name: 'web' },
          },
        }),
      ),
      exported(
        object('v1', 'PersistentVolumeClaim', 'data', {
          spec: {
            volumeName: 'pvc-1',
            accessModes: ['ReadWriteOnce'],
            resources: { requests: { storage: '1Gi' } },
          },
        }),
      ),
    ]);
    expect(titles).toEqual([
      'Deployment web',
      'Service web',
      'HorizontalPodAutoscaler web',
      'PersistentVolumeClaim data',
    ]);
    expect(of('Service').object.spec).toEqual(service('web').spec);
    expect(of('Deployment').object.metadata).not.toHaveProperty('ownerReferences');
    expect([of('Deployment').object.spec.replicas, of('Deployment').original.spec.replicas]).toEqual([
      undefined,
      7,
    ]);
    expect(of('PersistentVolumeClaim').object.spec).not.toHaveProperty('volumeName');
  });

  it('gives its nodes to the agents', () => {
    const taint = { key: 'gpu', effect: 'NoSchedule' };
    const node = object('v1', 'Node', 'ip-1', {
      spec: { taints: [taint, { key: 'node.kubernetes.io/unschedulable', effect: 'NoSchedule' }] },
      status: { allocatable: { cpu: '1930m', 'attachable-volumes-aws-ebs': '25' } },
    });
    const hostname = { 'kubernetes.io/hostname': 'host-1' };
    const { catalog, titles, of } = load([
      exported(node, { labels: { ...hostname, 'topology.kubernetes.io/zone': 'eu-1a', pool: 'x' } }),
      workload('web', { pod: { nodeSelector: hostname } }),
    ]);
    expect(titles).toEqual(['Deployment web']);
    expect(of('Deployment').object.spec.template.spec.nodeSelector).toEqual({
      'kubernetes.io/hostname': 'agent-1',
    });
    expect(exportedNodeGroups(catalog.nodes, {})).toEqual([
      { count: 1, zone: 'eu-1a', labels: { pool: 'x' }, taints: [taint], capacity: { cpu: '1930m' } },
    ]);
  });
});

describe('the plan of a test', () => {
  function planOf(objects: object[], old?: object[]) {
    const { catalog } = load(objects);
    const from = old && { manifests: load(old).catalog.versions, objects: old };
    const settings = { ...parseSettings({}), behaviours: [] };
    return planApplication(catalog.versions, objects, {
      settings,
      cluster: parseCluster({}),
      services: [],
      input: catalog,
      from,
    }).value;
  }

  it('has the exported nodes and the experiments', () => {
    const kill = object('chaos-mesh.org/v1alpha1', 'PodChaos', 'x', {
      spec: { action: 'pod-kill', mode: 'one', selector: {} },
    });
    expect(planOf([workload('web'), object('v1', 'Node', 'ip-1'), kill]).application).toMatchObject({
      nodeGroups: [{ count: 1 }],
      experiments: [kill],
    });
  });

  it('deletes a Secret that the new version drops, unless a custom resource takes it over', () => {
    const web = reading('secretKeyRef');
    const removed = (...others) =>
      planOf([web, ...others], [web, object('v1', 'Secret', 'settings')]).application.previous.removed;
    expect(removed()).toEqual([{ secret: 'settings' }]);
    expect(removed(object('external-secrets.io/v1', 'ExternalSecret', 'settings'))).toEqual([]);
  });

  it('leaves out a Service only if a skipped resource may run its pods', () => {
    const untested = (spec) =>
      planOf([
        workload('web'),
        service('web', { selector: { app: 'db' } }),
        object('example.com/v1', 'Thing', 'db', { spec }),
      ]).untested;
    expect(untested({ replicas: 2 })).toMatchObject([{ service: 'default/web' }]);
    expect(untested({ interval: '1m' })).toEqual([]);
  });
});
