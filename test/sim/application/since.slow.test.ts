import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeEach, expect, it } from 'vitest';

import { blockedReleases } from '../../../sim/application/change/definitions.ts';
import { faultKinds } from '../../../sim/application/application.ts';
import { baselineText, parseBaseline } from '../../../sim/application/findings/baseline.ts';
import { renderMarkdown } from '../../../sim/application/runner/application-markdown.ts';
import { runApplicationTest } from '../../../sim/application/runner/application-test.ts';
import { renderTest } from '../../../sim/application/runner/application-text.ts';
import { releaseAnnotation } from '../../../sim/manifests/manifest.ts';
import { loadGroups } from '../../../src/cli/commands/sim/test/application.ts';
import { fileWith, load } from '../scenario/outage-examples.ts';
import { object, podSpec } from '../runner/repository-files.ts';

const env = [{ name: 'TOKEN', valueFrom: { secretKeyRef: { name: 'keys', key: 'token' } } }];
const web = (container = {}) =>
  object('apps/v1', 'Deployment', 'web', {
    spec: podSpec({ env, ports: [{ containerPort: 80 }], ...container }),
  });
const service = (targetPort = 80) =>
  object('v1', 'Service', 'web', { spec: { selector: { app: 'web' }, ports: [{ port: 80, targetPort }] } });
const sealed = (key = 'token') =>
  object('bitnami.com/v1alpha1', 'SealedSecret', 'keys', { spec: { encryptedData: { [key]: 'AA==' } } });
const external = (spec) => object('external-secrets.io/v1', 'ExternalSecret', 'keys', { spec });
const claim = (annotations) =>
  object(
    'v1',
    'PersistentVolumeClaim',
    'data',
    { spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } } },
    annotations,
  );
const release = (version, values = {}) =>
  object('helm.toolkit.fluxcd.io/v2', 'HelmRelease', 'db', {
    spec: {
      interval: '1m',
      values,
      chart: { spec: { chart: 'db', version, sourceRef: { kind: 'HelmRepository', name: 'charts' } } },
    },
  });
const policy = object('cilium.io/v2', 'CiliumNetworkPolicy', 'deny', { spec: { ingress: [{}] } });
const base = { web: web(), service: service(), secret: sealed() };

const git = (...words) =>
  execFileSync('git', ['-c', 'user.name=test', '-c', 'user.email=test@example.com', ...words], {
    stdio: 'pipe',
  });
const listOf = (changes) => Object.values({ ...base, ...changes }).filter(Boolean);
const write = (changes) =>
  writeFileSync(
    'app.yaml',
    listOf(changes)
      .map((one) => JSON.stringify(one))
      .join('\n---\n'),
  );
const plan = (flags = { since: 'HEAD' }) =>
  load('app.yaml', { faults: 'rollout', nodes: '1', zones: '1', ...flags }, loadGroups);
const run = async (test, gate = {}) =>
  (await runApplicationTest(test, { baseline: [], ...gate, jobs: 1, verify: 'never', onProgress() {} }))
    .report;
const errorsOf = ({ findings }) =>
  findings.filter((one) => one.severity === 'error' && !one.isAccepted).map(({ id }) => id);

function commit() {
  git('add', '.');
  git('commit', '-m', 'old');
}

function change(before, after, flags = {}) {
  write(before);
  commit();
  write({ ...before, ...after });
  return plan({ since: 'HEAD', ...flags });
}

beforeEach(() => {
  const [previous, root] = [process.cwd(), mkdtempSync(join(tmpdir(), 'since-'))];
  process.chdir(root);
  git('init');
  return () => {
    process.chdir(previous);
    rmSync(root, { recursive: true });
  };
});

const missing = ['missing-reference/Deployment/default/web'];
it.each([
  ['a deleted Secret', {}, { secret: null }, missing],
  ['a renamed key', {}, { secret: sealed('other') }, missing],
  ['a key that is not fetched', {}, { secret: external({ data: [{ secretKey: 'other' }] }) }, missing],
  ['unknown keys', {}, { secret: external({ dataFrom: [{}] }) }, []],
  ['a Secret that an operator takes over', {}, { secret: object('example.com/v1', 'Vaulted', 'keys') }, []],
  [
    'a redirected reference',
    {},
    { web: web({ env: [], envFrom: [{ secretRef: { name: 'vault' } }] }) },
    missing,
  ],
  ['a Secret that was always elsewhere', { secret: null }, { web: web({ args: ['a'] }) }, []],
  [
    'a Service without pods',
    { other: object('v1', 'Pod', 'other', { spec: podSpec().template.spec }) },
    { web: null },
    ['no-pods/Service/default/web'],
  ],
  ['a removed application', {}, { web: null, service: null }, []],
  [
    'a Secret in Helm values',
    { web: null, db: release('1.0.0', { existingSecret: 'keys' }) },
    { secret: null },
    ['missing-reference/HelmRelease/default/db'],
  ],
])('checks %s, with --since and --from', async (_, before, after, errors) => {
  expect(errorsOf((await change(before, after)).rest)).toEqual(errors);
  if (errors.length > 0)
    expect(errorsOf((await plan({ from: fileWith(listOf(before)) })).rest)).toEqual(errors);
});

it.each([[{}], [{ secret: null }]])(
  'lists an outside object that a change starts to need in case %#',
  async (before) => {
    const { rest } = await change(before, { web: web({ envFrom: [{ secretRef: { name: 'vault' } }] }) });
    expect(rest.findings).toMatchObject([
      {
        cause: 'assumed-object',
        severity: 'warning',
        message: expect.stringContaining('Secret default/vault'),
      },
    ]);
  },
);

it('fails for the address of a deleted Service', async () => {
  const api = object('v1', 'Service', 'api', { spec: { selector: { app: 'api' }, ports: [{ port: 80 }] } });
  const caller = web({ env: [{ name: 'API_URL', value: 'http://api:80' }] });
  expect(errorsOf((await change({ api, web: caller }, { api: null })).rest)).toEqual(missing);
});

it('starts with deletions, and fails for a claim unless it is kept', async () => {
  const report = await run(await change({ claim: claim() }, { claim: null, web: null, service: null }));
  expect(errorsOf(report)).toEqual(['deleted-data/PersistentVolumeClaim/default/data']);
  expect(renderTest(report)).toMatch(/^The change deletes:\n {2}PersistentVolumeClaim default\/data\n/);
  expect(renderMarkdown(report)).toMatch(/- Deployment default\/web\n\n### Errors\n\n- deleted-data/);
  const kept = await change({ claim: claim({ 'helm.sh/resource-policy': 'keep' }) }, { claim: null });
  expect(errorsOf(kept.rest)).toEqual([]);
});

it.each([
  ['modifies HelmRelease default/db', { db: release('2.0.0') }],
  ['adds CiliumNetworkPolicy default/deny', { policy }],
])('is incomplete without a run if the change %s', async (text, after) => {
  const report = await run(await change({ db: release('1.0.0') }, after));
  expect(report).toMatchObject({ outcome: 'incomplete', verdict: 'failed', seeds: 0 });
  expect(renderTest(report)).toContain(text);
});

it.each([
  [1, undefined],
  [2, 'rollout'],
])('accepts old errors in %i runs with --faults %s', async (seeds, faults) => {
  const report = await run(await change({}, { web: web({ args: ['--verbose'] }) }, { faults }));
  expect(report).toMatchObject({ outcome: 'passed', seeds });
  expect(report.findings[0]).toMatchObject({ severity: 'error', isExisting: true });
});

it('fails for a port that answered before', async () => {
  expect(errorsOf(await run(await change({}, { service: service(81) })))).toContain(
    'target-port/Service/default/web',
  );
});

it('tests the repair of a version that does not start', async () => {
  const report = await run(await change({ secret: object('v1', 'Secret', 'keys') }, { secret: sealed() }));
  expect(report.coverage.tested).toEqual(['Deployment/default/web']);
});

it('runs no filter of the old revision, and follows no link out of it', async () => {
  symlinkSync(fileWith([claim()]), 'app.yaml');
  writeFileSync('.gitattributes', '* filter=mark');
  commit();
  git('config', 'filter.mark.smudge', `touch ${process.cwd()}/ran`);
  rmSync('app.yaml');
  write({});
  expect((await plan()).rest.change.deleted).toEqual([]);
  expect(existsSync('ran')).toBe(false);
});

it('prints a command that fetches the revision into a shallow clone', async () => {
  await change({}, {});
  git('branch', 'target');
  git('clone', '--depth=1', `file://${process.cwd()}`, 'clone');
  process.chdir('clone');
  const { message } = await plan({ since: 'origin/target' }).catch((error) => error);
  git(.../`git (.*)`/.exec(message)[1].split(' '));
  expect((await plan({ since: 'origin/target' })).groups).toEqual([]);
});

function withPod(fields, container = {}) {
  const deployment = web(container);
  Object.assign(deployment.spec.template.spec, fields);
  return deployment;
}
const mounting = (...names) =>
  withPod(
    { volumes: names.map((name) => ({ name, persistentVolumeClaim: { claimName: 'data' } })) },
    { volumeMounts: names.map((name) => ({ name, mountPath: `/${name}` })) },
  );
const serving = (...ports) =>
  withPod({
    containers: ports.map((containerPort) => ({
      name: `c${containerPort}`,
      image: 'web:1',
      ports: [{ name: 'http', containerPort }],
    })),
  });
const allowing = (matchLabels) => ({
  policy: object('networking.k8s.io/v1', 'NetworkPolicy', 'in', {
    spec: { podSelector: {}, ingress: [{ from: [{ namespaceSelector: {}, podSelector: { matchLabels } }] }] },
  }),
});
const moved = (container = {}) => ({
  web: web({ ports: [{ containerPort: 81 }], ...container }),
  service: service(81),
});

it.each([
  ['clients', allowing({ app: 'traefik' }), allowing({ app: 'traefik', team: 'shop' })],
  ['', allowing({ app: 'traefik', team: 'shop' }), allowing({ app: 'traefik' })],
  ['clients', {}, allowing({ app: 'traefik' })],
  ['port-81', {}, moved()],
  [
    'port-80',
    {},
    { service: { ...service(), spec: { ...service().spec, ports: [{ port: 81, targetPort: 80 }] } } },
  ],
  ['', {}, moved({ image: 'web:2' })],
  ['', {}, moved({ args: ['--port=81'] })],
  ['', {}, moved({ readinessProbe: { tcpSocket: { port: 81 } } })],
])('plans the major gap "%s" in case %#', async (expected, before, after) => {
  const { untested } = (await change(before, after)).rest;
  expect(untested.flatMap(({ id, isMinor }) => (isMinor ? [] : id.split('/').at(-1))).join()).toBe(expected);
});

it.each([
  ['repeated-claim', { web: mounting('a', 'b') }],
  ['repeated-port-name', { web: serving(80, 81), service: service('http') }],
])('plans a warning for a new %s', async (reason, after) => {
  const { groups } = await change({}, after);
  expect(groups[0].plan.value.doubts).toContainEqual(
    expect.objectContaining({ reason, severity: 'warning' }),
  );
});

it('plans no assumption about an object that an error names', async () => {
  const { groups } = await change({ web: mounting('a') }, { secret: null });
  expect(groups[0].plan.value.doubts.map(({ cause }) => cause)).toEqual([
    expect.stringContaining('refers to PersistentVolumeClaim data, which'),
  ]);
});

it('plans the old version with the claim that it lacked', async () => {
  const { groups } = await change({ web: mounting('a') }, { claim: claim() });
  expect(groups[0].plan.value.application.previous.objects[0]).toMatchObject(claim());
});

it.each([
  [1, true, 'Kustomization a/b', 0],
  [0, false, 'Kustomization a/b', 0],
  [0, true, 'Kustomization a/c', 0],
  [0, true, 'Kustomization a/b', 2],
])('plans %i blocked releases in case %#', (count, isRendered, parent, oldCount) => {
  const items = [
    ['helm.toolkit.fluxcd.io/v2', 'HelmRelease', 'Kustomization a/b'],
    ['db.io/v1', 'Database', parent],
    ...(isRendered ? [['apiextensions.k8s.io/v1', 'CustomResourceDefinition', 'HelmRelease db']] : []),
  ].map(([apiVersion, kind, owner]) => [
    `${kind} db`,
    {
      kind,
      name: 'db',
      isRendered,
      object: object(apiVersion, kind, 'db', { spec: { group: 'db.io' } }, { [releaseAnnotation]: owner }),
    },
  ]);
  expect([
    ...blockedReleases({ now: new Map(items), before: new Map(items.slice(0, oldCount)) }),
  ]).toHaveLength(count);
});

it.each([
  [[], { imag: 'a', args: ['a'] }],
  [['invalid-object/Deployment/default/web'], { comand: ['a'] }],
])('plans the errors %j for an object that was already invalid', async (errors, container) => {
  const { rest } = await change({ web: web({ imag: 'a' }) }, { web: web(container) });
  expect(errorsOf(rest)).toEqual(errors);
});

const withSpec = (fields, container = {}) => ({
  ...web(container),
  spec: { ...web(container).spec, ...fields },
});
const labelled = (labels) =>
  withSpec({ template: { ...web().spec.template, metadata: { labels: { app: 'web', ...labels } } } });
const budget = (matchLabels) =>
  object('policy/v1', 'PodDisruptionBudget', 'web', {
    spec: { maxUnavailable: 1, selector: { matchLabels } },
  });
const keeping = (container) => ({
  ...withSpec({ updateStrategy: { type: 'OnDelete' } }, container),
  kind: 'StatefulSet',
});
const requesting = web({ resources: { requests: { cpu: '200m' } } });
const api = {
  api: object('v1', 'Service', 'api', { spec: { selector: { app: 'web' }, ports: [{ port: 80 }] } }),
};

it.each([
  ['an image', {}, { web: web({ image: 'registry.example/web:2' }) }, []],
  ['a request', {}, { web: requesting }, []],
  ['a label', {}, { web: labelled({ team: 'shop' }) }, []],
  ['a deleted claim', { claim: claim() }, { claim: null }, []],
  ['a budget', {}, { budget: budget({ app: 'web' }) }, ['drain', 'spot']],
  ['a deleted budget', { budget: budget({ app: 'web' }) }, { budget: null }, ['drain', 'spot']],
  [
    'a grace period',
    {},
    { web: withPod({ terminationGracePeriodSeconds: 5 }) },
    ['rollout', 'drain', 'spot'],
  ],
  [
    'replicas',
    { web: withSpec({ replicas: 3 }) },
    { web: withSpec({ replicas: 2 }) },
    ['node-loss', 'zone-loss', 'drain', 'placement', 'spot', 'chaos'],
  ],
  [
    'a selected label',
    { budget: budget({ tier: 'a' }), web: labelled({ tier: 'a' }) },
    { web: labelled({}) },
    faultKinds,
  ],
  ['an image that is always pulled', {}, { web: web({ image: 'web:latest' }) }, faultKinds],
  [
    'a dependency',
    api,
    { web: web({ env: [...env, { name: 'API_URL', value: 'http://api:80' }] }) },
    faultKinds,
  ],
  ['pods that an upgrade keeps', { web: keeping({}) }, { web: keeping({ args: ['a'] }) }, faultKinds],
  ['an unlisted field', {}, { web: withPod({ hostPID: true }) }, faultKinds],
  [
    'a key that only has the name of a listed field',
    {
      web: withPod({
        volumes: [{ name: 'a', csi: { driver: 'a', volumeAttributes: { securityContext: '1' } } }],
      }),
    },
    {
      web: withPod({
        volumes: [{ name: 'a', csi: { driver: 'a', volumeAttributes: { securityContext: '2' } } }],
      }),
    },
    faultKinds,
  ],
  ['a new workload', { web: null }, { web: web() }, faultKinds],
])('selects the faults for %s', async (_, before, after, faults) => {
  const { groups } = await change(before, after, { faults: undefined, nodes: undefined, zones: undefined });
  expect(new Set(groups[0].change.faults)).toEqual(new Set(faults));
});

it.each([{ nodes: '2' }, { nodeCapacity: 'cpu=1' }])(
  'selects all faults for a request with %j',
  async (flags) => {
    const { groups } = await change(
      {},
      { web: requesting },
      { faults: undefined, nodes: undefined, ...flags },
    );
    expect(new Set(groups[0].change.faults)).toEqual(new Set(faultKinds));
  },
);

const route = (host, timeout) =>
  object('networking.istio.io/v1', 'VirtualService', 'web', {
    spec: { http: [{ timeout, route: [{ destination: { host } }] }] },
  });

async function accept(test) {
  const { findings, untested } = await run(test);
  const text = baselineText(findings, [], untested, test.acceptance.digestOf);
  writeFileSync('accepted.yaml', text);
  return parseBaseline(text).value;
}

it('fails for a route, and accepts only that change of it', async () => {
  const test = await change({ route: route('web', '1s') }, { route: route('web', '2s') });
  expect(await run(test)).toMatchObject({ verdict: 'failed', outcome: 'incomplete' });
  expect((await run(test, { failOnGaps: 'major' })).verdict).toBe('failed');
  const gate = { failOnGaps: 'major', baseline: await accept(test) };
  expect((await run(test, gate)).verdict).toBe('passed');
  const id = 'untested/VirtualService/default/web';
  const rejected = { verdict: 'failed', unusedBaseline: [id] };
  expect(await run(test, { ...gate, baseline: [{ id }] })).toMatchObject(rejected);
  expect(
    await run(await change({ route: route('web', '2s') }, { route: route('wbe', '2s') }), gate),
  ).toMatchObject(rejected);
});

it.each([
  ['passed', 'app.kubernetes.io/version', {}],
  [
    'incomplete',
    'app.kubernetes.io/version',
    { selector: { matchLabels: { 'app.kubernetes.io/version': '1' } } },
  ],
  ['passed', 'app', { podMetadata: { labels: { app: 'a' } } }],
])('has %s for the label %s of a custom resource, beside one with %j', async (outcome, key, spec) => {
  const filter = (value) => ({
    apiVersion: 'example.com/v1',
    kind: 'Filter',
    metadata: { name: 'a', labels: { [key]: value } },
  });
  const chain = object('example.com/v1', 'Chain', 'b', { spec });
  const test = await change({ filter: filter('1'), chain }, { filter: filter('2') });
  expect((await run(test)).outcome).toBe(outcome);
});

it('omits only checksums in annotations from the digest of a change', async () => {
  const filter = (checksum, annotation) =>
    object('example.com/v1', 'Filter', 'web', { spec: { checksum } }, { 'checksum/secret': annotation });
  const digestOf = async (...values) =>
    (await change({ filter: filter('old', 'old') }, { filter: filter(...values) })).acceptance.digestOf(
      'untested/Filter/default/web',
    );
  const digest = await digestOf('a', '1');
  git('commit', '-am', 'new');
  expect(await digestOf('a', '2')).toBe(digest);
  git('commit', '-am', 'new');
  expect(await digestOf('b', '2')).not.toBe(digest);
});

it.each([{}, { group: 'web' }])('has a gap for a route only if it has changed (%j)', async (flags) => {
  const before = { route: route('web', '1s') };
  const after = { web: web({ image: 'web:2' }) };
  const gate = { failOnGaps: 'all' };
  expect((await run(await change(before, after, flags), gate)).outcome).toBe('passed');
  write({ ...after, route: route('web', '2s') });
  const { verdict, untested } = await run(await plan({ since: 'HEAD', ...flags }), gate);
  expect([verdict, ...untested.flatMap(({ id }) => id ?? [])]).toEqual([
    'failed',
    'untested/VirtualService/default/web',
  ]);
});

it('accepts the deletion of a claim once', async () => {
  const deletion = () =>
    change({ claim: claim(), web: null, service: null }, { claim: null }, { baseline: 'accepted.yaml' });
  const baseline = await accept(await deletion());
  expect(errorsOf(await run(await plan({ since: 'HEAD', baseline: 'accepted.yaml' }), { baseline }))).toEqual(
    [],
  );
  expect(errorsOf(await run(await deletion(), { baseline }))).toEqual([
    'deleted-data/PersistentVolumeClaim/default/data',
  ]);
});

it.each([
  ['1.35', '192.0.2.7/24', 'Egress', 'warning'],
  ['1.35', '192.0.002.0/24', 'Egress', 'warning'],
  ['1.35', '::ffff:192.0.2.0/120', 'Egress', 'warning'],
  ['1.35', '192.0.2.7/24', 'Outgress', 'error'],
  ['1.35', '192.0.2.0/33', 'Egress', 'error'],
  ['1.36', '192.0.2.7/24', 'Egress', 'error'],
  [undefined, '192.0.2.7/24', 'Egress', 'error'],
])('validates for Kubernetes %s a policy for %s with %s', async (kubeVersion, cidr, type, severity) => {
  const spec = { podSelector: {}, policyTypes: [type], egress: [{ to: [{ ipBlock: { cidr } }] }] };
  const { rest, current } = await change(
    {},
    { out: object('networking.k8s.io/v1', 'NetworkPolicy', 'out', { spec }) },
    { kubeVersion },
  );
  expect(rest.findings).toMatchObject([{ cause: 'invalid-object', severity }]);
  expect(current.manifests.some((one) => one.object.kind === 'NetworkPolicy')).toBe(severity === 'warning');
  if (severity === 'warning') expect(rest.findings[0].message).toContain('Kubernetes 1.36');
});

it.each([
  ['1.24', 'warning'],
  ['1.25', 'error'],
])('reports a removed API version for Kubernetes %s as %s', async (kubeVersion, severity) => {
  const { rest } = await change(
    {},
    { budget: { ...budget({ app: 'web' }), apiVersion: 'policy/v1beta1' } },
    { kubeVersion },
  );
  expect(rest.findings).toMatchObject([{ cause: 'invalid-object', severity }]);
});

it('needs only the files of a partial clone that it reads', async () => {
  mkdirSync('docs');
  for (const image of ['web:1', 'web:2']) {
    for (const file of ['docs/page.md', 'README.md']) writeFileSync(file, image + file);
    write({ web: web({ image }) });
    commit();
  }
  git('config', 'uploadpack.allowFilter', 'true');
  git('clone', '--filter=blob:none', '--sparse', `file://${process.cwd()}`, 'clone');
  process.chdir('clone');
  expect((await plan()).groups).toEqual([]);
  const { message } = await plan({ since: 'HEAD^' }).catch((error) => error);
  expect(message).toContain('lacks that version of app.yaml');
  execFileSync('sh', ['-c', /`(git .*)`/.exec(message)[1]]);
  expect((await plan({ since: 'HEAD^' })).groups).toHaveLength(1);
});

it('reads a large file of the old revision on demand', async () => {
  const large = object('v1', 'ConfigMap', 'large', { data: { text: 'a'.repeat(300_000) } });
  const { rest } = await change({ large, claim: claim() }, { claim: null });
  expect(rest.change.deleted).toEqual(['PersistentVolumeClaim default/data']);
});
