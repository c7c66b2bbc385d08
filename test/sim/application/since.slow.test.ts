import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeEach, expect, it } from 'vitest';

import { blockedReleases } from '../../../sim/application/change/definitions.ts';
import { renderMarkdown } from '../../../sim/runner/application/application-markdown.ts';
import { runApplicationTest } from '../../../sim/runner/application/application-test.ts';
import { renderTest } from '../../../sim/runner/application/application-text.ts';
import { releaseAnnotation } from '../../../sim/manifests/manifest.ts';
import { loadGroups } from '../../../src/cli/commands/sim/test-application.ts';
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
const run = async (test) =>
  (await runApplicationTest(test, { baseline: [], jobs: 1, verify: 'never', onProgress() {} })).report;
const errorsOf = ({ findings }) =>
  findings.filter((one) => one.severity === 'error' && !one.isAccepted).map(({ id }) => id);

function commit() {
  git('add', '.');
  git('commit', '-m', 'old');
}

function change(before, after) {
  write(before);
  commit();
  write({ ...before, ...after });
  return plan();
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

it('fails for the first Secret that the input lacks, and for the address of a deleted Service', async () => {
  const added = await change({}, { web: web({ envFrom: [{ secretRef: { name: 'vault' } }] }) });
  expect(errorsOf(added.rest)).toEqual(missing);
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
  ['passed', 'modifies HelmRelease default/db', { db: release('2.0.0') }],
  ['incomplete', 'adds CiliumNetworkPolicy default/deny', { policy }],
])('is %s without a run if the change %s', async (outcome, text, after) => {
  const report = await run(await change({ db: release('1.0.0') }, after));
  expect(report).toMatchObject({ outcome, seeds: 0 });
  expect(renderTest(report)).toContain(text);
});

it.each([
  [1, { image: 'web:2' }],
  [2, { args: ['--verbose'] }],
])('accepts old errors in %i runs for %j', async (seeds, container) => {
  const report = await run(await change({}, { web: web(container) }));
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
  ['repeated-claim', {}, { web: mounting('a', 'b') }],
  ['', { web: mounting('a', 'b') }, { web: mounting('a', 'c') }],
  ['repeated-port-name', {}, { web: serving(80, 81), service: service('http') }],
  ['', {}, { web: serving(80, 81) }],
  ['clients', allowing({ app: 'traefik' }), allowing({ app: 'traefik', team: 'shop' })],
  ['', allowing({ app: 'traefik', team: 'shop' }), allowing({ app: 'traefik' })],
  ['clients', {}, allowing({ app: 'traefik' })],
  ['port-81', {}, moved()],
  ['', {}, moved({ image: 'web:2' })],
  ['', {}, moved({ args: ['--port=81'] })],
  ['', {}, moved({ readinessProbe: { tcpSocket: { port: 81 } } })],
])('plans the major gap "%s" in case %#', async (expected, before, after) => {
  const { untested } = (await change(before, after)).rest;
  expect(untested.flatMap(({ id, isMinor }) => (isMinor ? [] : id.split('/').at(-1))).join()).toBe(expected);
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
  [1, false, 'Kustomization a/b', 0],
  [0, true, 'Kustomization a/c', 0],
  [0, false, 'Kustomization a/b', 1],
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
