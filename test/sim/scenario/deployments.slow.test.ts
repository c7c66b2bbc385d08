import { describe, expect, it } from 'vitest';

import { service, workload } from '../application/application-manifests.ts';
import { hook, jobWith, plain, rolloutFindings } from '../application/hook-charts.ts';

const app = (name, container = {}) => [
  workload(name, { container: { lifecycle: { preStop: { sleep: { seconds: 5 } } }, ...container } }),
  service(name),
];
const settings = (data) => plain('ConfigMap', 'settings', { data });
const secret = plain('Secret', 'password');
const withoutRuns = { seeds: [] };

describe('a hook', () => {
  it.each([
    ['an ordinary account', plain('ServiceAccount', 'a'), 'pre-install'],
    ['a hook with a later name', hook(secret, 'pre-install'), 'pre-install'],
    ['a deleted hook', hook(secret, 'pre-install', 0, 'hook-succeeded'), 'pre-upgrade'],
  ])('fails if it needs %s', async (_, needed, event) => {
    const message = expect.stringContaining(
      `${event} hook Job migrate needs ${needed.kind} ${needed.metadata.name}`,
    );
    expect(await rolloutFindings([needed, hook(jobWith(needed), event)])).toMatchObject([
      { cause: 'helm-hook', severity: 'error', line: 3, message },
    ]);
  });

  it('may need a Secret that no manifest defines', async () => {
    expect(await rolloutFindings([hook(jobWith(secret), 'pre-install,pre-upgrade')])).toMatchObject([
      { cause: 'assumed-object' },
    ]);
  });

  it('that waits for its own release is a warning, and an error once that is stated', async () => {
    const job = hook(jobWith(secret), 'pre-install');
    job.spec.template.spec.initContainers = [
      { name: 'wait', image: 'busybox', command: ['sh', '-c', 'until nc -z db 80; do sleep 1; done'] },
    ];
    expect(await rolloutFindings([job, ...app('db')], undefined, withoutRuns)).toMatchObject([
      { cause: 'assumed-object' },
      { cause: 'hook-dependency', severity: 'warning' },
    ]);
    const behaviours = [{ container: 'wait', 'depends-on': [{ service: 'db' }] }];
    expect(await rolloutFindings([job, ...app('db')], undefined, { behaviours })).toMatchObject([
      { cause: 'hook-dependency', severity: 'error', stall: 'start' },
      { cause: 'assumed-object' },
    ]);
  });

  it('cannot use the Secret of an ordinary ExternalSecret', async () => {
    const source = { ...secret, apiVersion: 'external-secrets.io/v1', kind: 'ExternalSecret' };
    const findings = (one) =>
      rolloutFindings([one, hook(jobWith(secret), 'pre-install')], undefined, withoutRuns);
    expect(await findings(source)).toMatchObject([{ cause: 'helm-hook', severity: 'warning' }]);
    expect(await findings(hook(source, 'pre-install', -1))).toEqual([]);
  });

  it('conflicts with the object that it has left behind', async () => {
    const old = [hook(secret, 'pre-install,pre-upgrade', 0, 'hook-failed'), ...app('web')];
    expect(await rolloutFindings(old, undefined, withoutRuns)).toMatchObject([
      { cause: 'helm-conflict', severity: 'warning' },
    ]);
    expect(await rolloutFindings([secret, ...app('web')], old, withoutRuns)).toMatchObject([
      { cause: 'helm-conflict', severity: 'error' },
    ]);
  });
});

describe('a changed ConfigMap', () => {
  const [api, apiService] = app('api', { envFrom: [{ configMapRef: { name: 'settings' } }] });

  it('leaves the pods with an address that is gone', async () => {
    const version = (name) => [
      settings({ STOCK_URL: `http://${name}` }),
      api,
      apiService,
      app('stock')[0],
      service(name, { selector: { app: 'stock' } }),
    ];
    const findings = await rolloutFindings(version('inventory'), version('stock'));
    expect(findings).toMatchObject([
      {
        cause: 'stale-address',
        message: expect.stringContaining('ConfigMap settings changed, but nothing restarts api'),
      },
    ]);
    expect(findings[0].outageMillis).toBeGreaterThan(60_000);
  });

  it.each([
    [{}, [{ cause: 'stale-config', severity: 'warning' }]],
    [{ 'reloader.stakater.com/auto': 'true' }, []],
  ])('with the annotations %j has the findings %j', async (annotations, expected) => {
    const version = (MODE) => [settings({ MODE }), { ...api, metadata: { name: 'api', annotations } }];
    expect(await rolloutFindings(version('b'), version('a'), withoutRuns)).toMatchObject(expected);
  });
});

it('checks the backends of Gateway API routes without their definitions', async () => {
  const gateway = (kind, name, spec, namespace) => ({
    apiVersion: 'gateway.networking.k8s.io/v1',
    kind,
    metadata: { name, namespace },
    spec,
  });
  const route = (kind, name, backend, namespace) =>
    gateway(
      kind,
      name,
      { parentRefs: [{ name: 'public' }], rules: [{ backendRefs: [{ name: 'web', port: 80, ...backend }] }] },
      namespace,
    );
  const findings = await rolloutFindings([
    ...app('web'),
    gateway('Gateway', 'public', {}),
    gateway('ReferenceGrant', 'edge', {
      from: [{ group: 'gateway.networking.k8s.io', kind: 'HTTPRoute', namespace: 'edge' }],
      to: [{ kind: 'Service' }],
    }),
    route('HTTPRoute', 'granted', { namespace: 'default' }, 'edge'),
    route('HTTPRoute', 'unused', { name: 'canary', weight: 0 }),
    route('GRPCRoute', 'denied', { namespace: 'default' }, 'edge'),
    route('HTTPRoute', 'port', { port: 8080 }),
    route('TCPRoute', 'name', { name: 'wbe' }),
    gateway('Gateway', 'private', { listeners: [{ name: 'a', port: 80, protocol: 'HTTP' }] }),
    ...['a', 'b'].map((sectionName) =>
      gateway('HTTPRoute', sectionName, {
        parentRefs: [{ name: 'private', sectionName }],
        rules: [{ backendRefs: [{ name: 'web', port: 80 }] }],
      }),
    ),
  ]);
  expect(findings.map(({ id }) => id).toSorted()).toEqual(
    ['GRPCRoute/edge/denied', 'HTTPRoute/default/b', 'HTTPRoute/default/port', 'TCPRoute/default/name'].map(
      (id) => `ingress-backend/${id}`,
    ),
  );
});
