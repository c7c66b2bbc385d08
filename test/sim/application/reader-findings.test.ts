import { expect, it } from 'vitest';

import { parseBaseline } from '../../../sim/application/findings/baseline.ts';
import { missingObjects } from '../../../sim/application/input-checks/missing-objects.ts';
import { readerFindings } from '../../../sim/application/input-checks/reader-findings.ts';
import { classifyGaps } from '../../../sim/search/fail-on.ts';
import { immutablePolicyOf } from '../../../sim/manifests/releases.ts';
import { application, loadFrom, object, podSpec, repository, settings } from '../runner/repository-files.ts';

const deploy = (spec, ...others) =>
  loadFrom(
    repository({
      'cluster/app.yaml': application('shop', { path: 'app' }, spec),
      'app/all.yaml': [settings('a'), ...others],
    }),
  );
const syncing = (option) => deploy({ syncPolicy: { syncOptions: [option] } });
const causesOf = (current, old = undefined, isComplete = false) =>
  readerFindings(current.catalog.report, old?.catalog.report, isComplete).map(({ cause }) => cause);

it('assumes a namespace, unless the input is complete or the change deletes it', () => {
  const [absent, created] = [deploy({}), syncing('CreateNamespace=true')];
  expect(causesOf(created)).toEqual([]);
  expect(causesOf(absent, created)).toEqual(['assumed-object']);
  expect(causesOf(absent, undefined, true)).toEqual(['missing-reference']);
  expect(causesOf(absent, deploy({}, object('v1', 'Namespace', 'shop')))).toEqual(['missing-reference']);
});

it('has a finding for a misspelled field, and a minor gap for an unknown one', () => {
  const { found, catalog } = deploy({
    syncPolcy: {},
    newer: true,
    syncPolicy: { managedNamespaceMetadata: {} },
  });
  expect(found['invalid-object/Application/default/shop']).toContain('spec.syncPolcy');
  expect(catalog.unsimulated).toMatchObject([{ name: 'shop/spec.newer', isMinor: true }]);
  expect(classifyGaps([{ id: 'a', isMinor: true }])).toEqual({
    hasGap: true,
    hasMajorGap: false,
    hasEssentialGap: false,
  });
});

it('creates an object again only if its own deployer forces that', () => {
  const { manifests } = deploy(
    {},
    settings('b', {}, { 'argocd.argoproj.io/sync-options': 'Force=true,Replace=true' }),
    settings('c', {}, { 'kustomize.toolkit.fluxcd.io/force': 'enabled' }),
  );
  expect(manifests.map(immutablePolicyOf)).toEqual([undefined, 'recreate', undefined]);
  expect(syncing('Force=true').manifests.map(immutablePolicyOf)).toEqual(['recreate']);
});

it('requires the Services of a Rollout', () => {
  const spec = { ...podSpec(), strategy: { blueGreen: { activeService: 'active' } } };
  const { manifests } = deploy({}, object('argoproj.io/v1alpha1', 'Rollout', 'web', { spec }));
  expect([...missingObjects(manifests, [], true)]).toMatchObject([{ reason: 'missing-reference' }]);
});

it.each([
  ['cluster/helmfile.yaml.gotmpl', 'releases: []', 'helmfile template'],
  ['cluster/secret.yaml', '\0GITCRYPT\0x', 'encrypted'],
  ['cluster/broken.yaml', 'kind: [', 'broken.yaml:'],
])('has a gap for %s, and reads the other files', (file, text, reason) => {
  const { names, gaps } = loadFrom(repository({ [file]: text, 'cluster/a.yaml': settings('a') }));
  expect([names, gaps]).toEqual([['/a'], { [file]: expect.stringContaining(reason) }]);
});

it.each([
  ['https://example.com/v1.2.0-rc.1/app-1.2.0.yaml', 'https://example.com/*/app-*.yaml'],
  ['https://example.com/a/0a1b2c3d/release-1.24/b.yaml', 'https://example.com/a/*/release-*/b.yaml'],
  ['github.com/a/b//config?ref=main', 'github.com/a/b//config'],
])('accepts the remote resource %s in all versions', (url, stable) => {
  const [old, id] = [url, stable].map((one) => `untested/Resource/default/${one}`);
  expect(parseBaseline(JSON.stringify({ accepted: [{ id: old }, { id }] })).value).toEqual([{ id }, { id }]);
});
