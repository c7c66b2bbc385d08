import { symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';

import { workloadsOf } from '../../../sim/manifests/workloads.ts';
import { matchesGlob } from '../../../sim/runner/rendering/repository/checkout.ts';
import { inOrder } from '../../../sim/runner/rendering/repository/release-order.ts';
import { substitute } from '../../../sim/runner/rendering/repository/substitute.ts';
import { blockedWaves } from '../../../sim/application/input-checks/sync-waves.ts';
import { satisfies } from '../../../sim/runner/rendering/repository/chart-store.ts';
import { application, loadFrom, object, podSpec, repository, repoURL, settings } from './repository-files.ts';

const load = (...objects) => loadFrom(repository({ 'cluster/all.yaml': objects }));
const having = (text) => expect.stringContaining(text);
const wave = (number) => ({ 'argocd.argoproj.io/sync-wave': String(number) });
const job = (name, annotations, container = {}) =>
  object(
    'batch/v1',
    'Job',
    name,
    { spec: { template: { spec: { ...podSpec(container).template.spec, restartPolicy: 'Never' } } } },
    annotations,
  );

describe('Argo CD', () => {
  it('orders applications, phases and waves, also in a copy of the objects', () => {
    const root = repository({
      'cluster/apps.yaml': [application('b', { path: 'b' }, {}, wave(1)), application('a', { path: 'a' })],
      'a/all.yaml': [
        job('post', { 'argocd.argoproj.io/hook': 'PostSync' }),
        settings('late', {}, wave(1)),
        job('sync', { 'argocd.argoproj.io/hook': 'Sync' }),
        settings('plain'),
        job('never', { 'argocd.argoproj.io/hook': 'SyncFail' }),
      ],
      'b/all.yaml': [settings('plain'), job('pre', { 'helm.sh/hook': 'pre-upgrade' })],
    });
    const { names, catalog } = loadFrom(root);
    expect(names).toEqual(['a/plain', 'a/sync', 'a/late', 'a/post', 'b/pre', 'b/plain']);
    expect(loadFrom(root, { apiVersion: 'v1', kind: 'List', items: catalog.sources[0] }).names).toEqual(
      names,
    );
  });

  it('runs a hook after the other application that supplies it', () => {
    const hook = { 'argocd.argoproj.io/hook': 'PreSync' };
    const root = repository({
      'cluster/apps.yaml': [
        application('a', { path: 'a' }),
        application('b', { path: 'b' }, { destination: { namespace: 'a' } }),
      ],
      'a/all.yaml': job('needs', hook, { envFrom: [{ configMapRef: { name: 'shared' } }] }),
      'b/all.yaml': [settings('shared'), job('other', hook)],
    });
    expect(loadFrom(root).names).toEqual(['a/other', 'a/shared', 'a/needs']);
  });

  it.each([
    [0, []],
    [1, ['helm-hook']],
  ])('reports for a needed ConfigMap in wave %i: %j', (number, reasons) => {
    const { manifests } = load(
      job('j', undefined, { envFrom: [{ configMapRef: { name: 'c' } }] }),
      settings('c', {}, wave(number)),
    );
    expect([...blockedWaves(manifests, workloadsOf(manifests))].map(({ reason }) => reason)).toEqual(reasons);
  });

  it('generates applications from lists and directories, and reports other generators', () => {
    const { metadata, spec } = application('{{path.basename}}', { path: '{{ path }}' });
    const generators = [
      { git: { repoURL, directories: [{ path: 'apps/*' }, { path: 'apps/old', exclude: true }] } },
      { list: { elements: [{ path: 'apps/old', 'path.basename': 'listed' }] } },
      { clusters: {} },
    ];
    const { names, gaps } = loadFrom(
      repository({
        'cluster/set.yaml': object('argoproj.io/v1alpha1', 'ApplicationSet', 'set', {
          spec: { generators, template: { metadata, spec } },
        }),
        'apps/new/a.yaml': settings('a'),
        'apps/new/deeper/b.yaml': settings('b'),
        'apps/old/c.yaml': settings('c'),
      }),
    );
    expect(names).toEqual(['new/a', 'listed/c']);
    expect(gaps).toEqual({ set: having('`clusters`') });
  });

  it('keeps the other parts if one is invalid, elsewhere or a cycle', () => {
    const root = repository({
      'cluster/apps.yaml': [
        application('good', { path: 'good' }, { sourceHydrator: {} }),
        application('twice', { path: 'twice' }, { destination: { namespace: 'good' } }),
        application('self', { path: 'cluster' }, { destination: {} }),
        application('other', { path: 'good', repoURL: 'https://example.com/other' }),
        application('up', { path: '../outside' }),
        application('link', { path: 'link' }),
        application('plugin', { path: 'good', plugin: {} }),
        application('chart', { chart: 'db', targetRevision: '1.x', repoURL: 'example.com/charts' }),
      ],
      'good/all.yaml': [
        settings('a'),
        settings('b'),
        object('apps/v1', 'Deployment', 'invalid', { spec: { ...podSpec(), replicas: 'x' } }),
      ],
      'cluster/unused/Chart.yaml': 'name: unused',
      'good/broken.yaml': 'kind: [',
      'twice/all.yaml': [settings('a'), settings('b', { differs: 'x' })],
      '../outside/c.yaml': settings('c'),
    });
    symlinkSync('../outside', join(root, 'link'));
    const { names, gaps, catalog } = loadFrom(root);
    expect(names).toEqual(['good/a', 'good/b']);
    expect(catalog.sources[0]).toHaveLength(2);
    expect(gaps).toEqual({
      'cluster/unused': having('nothing that was rendered'),
      'good/spec.sourceHydrator': having('does not follow'),
      other: having('another repository'),
      up: having('has no path'),
      link: having('outside the repository'),
      plugin: having('no plugin'),
      chart: having('helm pull oci://example.com/charts/db --version 1.x --destination DIR'),
      invalid: having('spec.replicas'),
      b: having('also by Application default/good'),
      'good/broken.yaml': having('broken.yaml:'),
    });
  });
});

describe('translations', () => {
  it('scale a Rollout with a referenced template to the minimum of its ScaledObject', () => {
    const { manifests, gaps, notices } = load(
      object('apps/v1', 'Deployment', 'web', { spec: { ...podSpec(), replicas: 0 } }),
      object('argoproj.io/v1alpha1', 'Rollout', 'web', {
        spec: { workloadRef: { name: 'web' }, strategy: { canary: { maxSurge: 2 } } },
      }),
      object('keda.sh/v1alpha1', 'ScaledObject', 'web', {
        spec: {
          scaleTargetRef: { kind: 'Rollout', name: 'web' },
          minReplicaCount: 3,
          triggers: [{ type: 'kafka' }],
        },
      }),
    );
    expect(workloadsOf(manifests)).toMatchObject([
      { replicas: 3, manifest: { translatedFrom: { kind: 'Rollout' } } },
    ]);
    expect(manifests[0].object.spec.strategy).toEqual({ rollingUpdate: { maxSurge: 2 } });
    expect(gaps).toEqual({});
    expect(notices).toContain('without its steps');
  });

  it.each([
    object('external-secrets.io/v1', 'ExternalSecret', 'source', { spec: { target: { name: 'db' } } }),
    object('bitnami.com/v1alpha1', 'SealedSecret', 'db'),
    object('v1', 'Secret', 'db', { data: { password: 'ENC[AES256_GCM,data:x]' }, sops: {} }),
  ])('give the Secret of a $kind the keys that pods need', (source) => {
    const env = [{ name: 'P', valueFrom: { secretKeyRef: { name: 'db', key: 'password' } } }];
    expect(load(source, job('j', undefined, { env })).manifests).toMatchObject([
      { sources: [source], object: { stringData: { password: 'placeholder' } } },
      {},
    ]);
  });

  it('list only the custom resources that deploy pods', () => {
    const { gaps } = load(
      object('postgresql.cnpg.io/v1', 'Cluster', 'known'),
      object('example.com/v1', 'Fleet', 'templated', { spec: podSpec() }),
      object('helm.toolkit.fluxcd.io/v2', 'Helmrelease', 'misspelled'),
      object('example.com/v1', 'Cluster', 'other'),
    );
    expect(Object.keys(gaps)).toEqual(['known', 'templated', 'misspelled']);
  });
});

it.each([
  ['${A:position} ${A:1:length} ${B:?x}', 'a.b.c a.b.c x'],
  ['${A} $A $${A}', 'a.b.c $A ${A}'],
  ['${B}${B:=x}${B:-${A}}', 'xa.b.c'],
  ['${A/./-} ${A//./-} ${A:2:1} ${A^} ${#A}', 'a-b.c a-b-c b A.b.c 5'],
  ['${A#*.} ${A##*.} ${A%.*} ${A%%.*}', 'b.c c a.b a'],
])('substitutes %s', (text, expected) => {
  expect(substitute(text, (name) => (name === 'A' ? 'a.b.c' : ''))).toBe(expected);
});

it.each([
  ['1.2.3', 'v1.2.3', '1.2.4'],
  ['1.x', '1.9.0', '2.0.0'],
  ['', '1.0.0', '1.0.0-rc.1'],
  ['>= 1.2, <2', '1.2.0', '2.0.0'],
  ['~1.2.3', '1.2.9', '1.3.0'],
  ['^0.2.3', '0.2.9', '0.3.0'],
  ['>=1.0.0-0', '1.2.0-rc.1', '0.9.0'],
  ['1.x, != 1.2.3', '1.2', '1.2.3'],
  ['1 - 2 || 4', '2.5.0', '3.0.0'],
])('the range "%s" has %s, but not %s', (range, inside, outside) => {
  expect([satisfies(inside, range), satisfies(outside, range)]).toEqual([true, false]);
});

it.each([
  ['*.yaml', 'a/.b/c.yaml', 'c.json'],
  ['{*.yml,env/*}', 'env/a/b.yaml', 'a.yaml'],
  ['{config.yaml}', 'config.yaml', 'a.yaml'],
  ['app-[a-c]?', 'app-b1', 'app-d1'],
])('the pattern %s matches %s, but not %s', (glob, inside, outside) => {
  expect([matchesGlob(inside, glob), matchesGlob(outside, glob)]).toEqual([true, false]);
});

const unit = (kind, name, spec, parent = undefined) => ({
  parent,
  documents: [{ object: settings(name) }],
  deployer: { subject: { kind, namespace: 'flux', name }, spec },
});

it.each([
  [{}, {}, undefined],
  [{ wait: true }, {}, 'Kustomization flux/base,HelmRelease flux/db'],
  [{ wait: true }, { install: { disableWait: true } }, 'Kustomization flux/base'],
  [{ healthChecks: [{ kind: 'HelmRelease', name: 'db' }] }, {}, 'HelmRelease flux/db'],
  [{ healthChecks: [{ kind: 'Deployment', namespace: 'a', name: 'b' }] }, {}, 'Deployment a/b'],
])('an indirect dependent of a Kustomization %j with a HelmRelease %j awaits %s', (spec, helm, expected) => {
  const base = unit('Kustomization', 'base', spec);
  const apps = unit('Kustomization', 'apps', { dependsOn: [{ name: 'middle' }] });
  const ordered = inOrder({}, [
    apps,
    unit('HelmRelease', 'web', {}, apps),
    unit('Kustomization', 'middle', { dependsOn: [{ name: 'base' }] }),
    base,
    unit('HelmRelease', 'db', helm, base),
  ]);
  const { name, annotations } = ordered.at(-1).documents[0].object.metadata;
  expect([name, annotations?.['drydock.dev/awaits']]).toEqual(['web', expected]);
});

it.each([
  [{}, undefined],
  [{ 'resource.customizations.health.argoproj.io_Application': 'return hs' }, 'Application default/a'],
])('with the settings %j, an Application of a later wave awaits %s', (data, expected) => {
  const { manifests } = loadFrom(
    repository({
      'cluster/apps.yaml': [application('b', { path: 'b' }, {}, wave(1)), application('a', { path: 'a' })],
      'a/all.yaml': settings('argocd-cm', data),
      'b/all.yaml': settings('late'),
    }),
  );
  expect(manifests.at(-1).object.metadata.annotations['drydock.dev/awaits']).toBe(expected);
});
