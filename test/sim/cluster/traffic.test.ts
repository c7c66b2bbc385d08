import { describe, expect, it } from 'vitest';

import { EndpointLag } from '../../../sim/checks/availability/endpoint-lag.ts';
import { ClusterState } from '../../../sim/cluster/cluster-state.ts';
import { settingsOf } from '../../../sim/cluster/containers/container-settings.ts';
import { findReferences } from '../../../sim/cluster/traffic/dependencies.ts';
import { connectionDenial, dnsDenial } from '../../../sim/cluster/traffic/network-policies.ts';
import { service } from '../application/application-manifests.ts';

function podOf(app: string, container: object = {}, spec: object = {}) {
  const containers = [
    { name: app, image: app, ports: [{ name: 'http', containerPort: 8080 }], ...container },
  ];
  return { metadata: { uid: app, namespace: 'default', labels: { app } }, spec: { containers, ...spec } };
}

describe('the dependencies that a container reveals', () => {
  const services = [
    ['db', 'default'],
    ['cache', 'shared'],
    ['web', 'default'],
  ].map(([name, namespace]) => ({
    ...service(name, { clusterIP: 'None' }),
    metadata: { name, namespace },
  }));
  const configs = {
    ConfigMap: { data: { conf: '# http://cache.shared\nproxy_pass http://db:80;' } },
    Secret: { data: { URL: btoa('pg://u:p@db/x') } },
  };
  function callsOf(container: object, spec?: object) {
    const pod = podOf('web', container, spec);
    const [main] = pod.spec.containers;
    return findReferences(
      pod,
      main,
      settingsOf(pod, main, (kind, _, name) => name && configs[kind]),
      (name) => services.filter(({ metadata }) => metadata.name === name),
    ).filter(({ ignored }) => ignored === undefined);
  }

  it.each([
    ['DB_HOST', 'db', [{ service: 'db', for: 'requests', source: 'env DB_HOST' }]],
    ['DSN', 'postgres://cache:secret@db:5432/web', [{ service: 'db', port: 5432 }]],
    ['BOTH', 'db-0.db:1,cache.shared.svc.cluster.local', [{ service: 'db' }, { namespace: 'shared' }]],
    ['CACHE_ADDR', 'cache:6379', [{ service: 'cache', namespace: 'default' }]],
    ['API', 'https://db.example.com/v1', [{ isExternal: true }]],
    ['DB_USER', 'db', []],
    ['OTEL_ENDPOINT', 'db:4317', []],
    ['SELF', 'http://web', []],
    [
      'PEERS',
      'a=http://web-0.web:1,b=http://web-1.web:1,c=http://web-2.web:1',
      [{ peers: 2 }, { peers: 2 }, { peers: 2 }],
    ],
  ])('are read from %s=%s', (name, value, calls) => {
    expect(callsOf({ env: [{ name, value }], readinessProbe: { httpGet: { port: 80 } } })).toMatchObject(
      calls,
    );
  });

  it('are read from arguments, Secrets and mounted ConfigMaps', () => {
    expect(callsOf({ args: ['--user', 'cache', '--host', 'db'] })).toMatchObject([{ service: 'db' }]);
    expect(callsOf({ envFrom: [{ secretRef: { name: 's' } }] })).toMatchObject([{ source: 'env URL' }]);
    expect(
      callsOf({ volumeMounts: [{ name: 'v' }] }, { volumes: [{ name: 'v', configMap: { name: 'c' } }] }),
    ).toMatchObject([{ service: 'db', source: 'ConfigMap c' }]);
  });
});

describe('NetworkPolicies', () => {
  const [web, db] = [podOf('web'), podOf('db')];
  const app = (name: string) => ({ podSelector: { matchLabels: { app: name } } });
  function stateWith(type: string, rule: object | undefined) {
    const state = new ClusterState();
    const spec = { policyTypes: [type], [type.toLowerCase()]: rule && [rule] };
    state.applyObject(
      {
        apiVersion: 'networking.k8s.io/v1',
        kind: 'NetworkPolicy',
        metadata: { namespace: 'default', name: 'p' },
        spec,
      },
      false,
      1,
    );
    return state;
  }

  it.each([
    [undefined, []],
    [{ ports: [{ port: 80 }] }, []],
    [{ ports: [{ port: 'http' }] }, ['web', 'proxy', 'ingress', 'load-balancer']],
    [{ from: [app('web')], ports: [{ port: 8000, endPort: 9000 }] }, ['web', 'proxy']],
    [{ from: [app('other')] }, ['proxy']],
    [{ from: [{ namespaceSelector: { matchLabels: { team: 'edge' } } }] }, ['proxy', 'ingress']],
  ])('with the ingress rule %j admit %j', (rule, admitted) => {
    const state = stateWith('Ingress', rule);
    const clients = ['web', 'proxy', 'ingress', 'load-balancer'];
    expect(clients.filter((one) => !connectionDenial(one === 'web' ? web : one, db, 8080, state))).toEqual(
      admitted,
    );
  });

  it.each([
    [{ to: [app('db')] }, false],
    [{ ports: [{ port: 53 }] }, false],
    [{ to: [{ namespaceSelector: {} }], ports: [{ port: 53, protocol: 'UDP' }] }, true],
  ])('with the egress rule %j allow DNS: %s', (rule, isAllowed) => {
    expect(dnsDenial(web, stateWith('Egress', rule)) === undefined).toBe(isAllowed);
  });
});

describe('a load balancer', () => {
  it('removes and adds endpoints after their own delays', () => {
    const [old, added] = [
      { ip: 'a', port: 1 },
      { ip: 'b', port: 1 },
    ];
    const lag = new EndpointLag(10);
    lag.update([old], 0, () => 0);
    lag.update([added], 100, () => 30);
    expect([109, 110, 130].map((millis) => lag.view(millis))).toEqual([[old], [], [added]]);
    expect([109, 110].map((millis) => lag.stale(millis))).toEqual([[old], []]);
  });
});
