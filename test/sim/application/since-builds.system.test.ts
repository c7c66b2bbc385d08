/** What `sim test --since` reports for parts that the tools reject, or that drydock cannot render. */

import { execFileSync } from 'node:child_process';
import { cpSync, rmSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { junitText } from '../../../sim/application/junit.ts';
import { sarifText } from '../../../sim/application/sarif.ts';
import { renderMarkdown } from '../../../sim/application/runner/application-markdown.ts';
import { runApplicationTest } from '../../../sim/application/runner/application-test.ts';
import { renderTest } from '../../../sim/application/runner/application-text.ts';
import { loadGroups } from '../../../src/cli/commands/sim/test/application.ts';
import { requires } from '../../requirements.ts';
import { findTool } from '../../tools.ts';
import { application, object, repoURL, repository, settings } from '../runner/repository-files.ts';
import { load } from '../scenario/outage-examples.ts';

/** Commits `before`, applies `after`, in which null deletes a file, and tests the directory `entry`. */
async function test(before, after, gate = {}) {
  const git = (...words) =>
    execFileSync('git', ['-c', 'user.name=test', '-c', 'user.email=test@example.com', ...words], {
      stdio: 'pipe',
    });
  const tools = ['helm', 'kubectl'].map((tool) => dirname(resolve(findTool(tool))));
  vi.stubEnv('PATH', [...tools, process.env['PATH']].join(':'));
  onTestFinished(() => void vi.unstubAllEnvs());
  const previous = process.cwd();
  process.chdir(repository(before));
  onTestFinished(() => process.chdir(previous));
  rmSync('.git', { recursive: true });
  for (const words of [['init'], ['add', '.'], ['commit', '-m', 'old']]) git(...words);
  const entries = Object.entries(after);
  const written = repository(Object.fromEntries(entries.filter(([, content]) => content !== null)));
  for (const [name, content] of entries)
    if (content === null) rmSync(name);
    else cpSync(`${written}/${name}`, name);
  const planned = await load('entry', { since: 'HEAD' }, loadGroups);
  return (
    await runApplicationTest(planned, { baseline: [], ...gate, jobs: 1, verify: 'never', onProgress() {} })
  ).report;
}

const errorsOf = ({ findings }) =>
  findings.filter((one) => one.severity === 'error' && !one.isAccepted).map(({ id }) => id);
const inNamespace = (one, namespace = 'default') => ({ ...one, metadata: { ...one.metadata, namespace } });
const sourceRef = { kind: 'GitRepository', name: 'flux-system' };
const flux = (name, spec = {}) =>
  object('kustomize.toolkit.fluxcd.io/v1', 'Kustomization', name, {
    spec: { interval: '1m', prune: true, path: name, sourceRef, ...spec },
  });
const release = (spec = {}, chart = { chart: 'shop', sourceRef }) =>
  inNamespace(
    object('helm.toolkit.fluxcd.io/v2', 'HelmRelease', 'shop', {
      spec: { interval: '1m', chart: { spec: chart }, ...spec },
    }),
  );
const claim = inNamespace(
  object('v1', 'PersistentVolumeClaim', 'data', {
    spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } },
  }),
);
const chart = (directory, fields = '') => ({
  [`${directory}/Chart.yaml`]: `apiVersion: v2\nname: shop\nversion: 1.0.0\n${fields}`,
  [`${directory}/templates/claim.yaml`]: claim,
});
const dependency = 'dependencies: [{name: cache, version: 1.0.0, repository: "https://charts.example"}]';
const kustomization = (directory, others = '') => ({
  [`${directory}/kustomization.yaml`]: `resources: [${others}claim.yaml, space.yaml]`,
  [`${directory}/claim.yaml`]: claim,
  [`${directory}/space.yaml`]: object('v1', 'Namespace', 'space'),
});
const other = { 'entry/other.yaml': inNamespace(settings('other')) };
const shop = {
  ...kustomization('shop'),
  'entry/flux.yaml': [flux('shop'), flux('user')],
  'user/a.yaml': inNamespace(settings('a'), 'space'),
};
const argo = (path) => ({ 'entry/shop.yaml': application('default', { path }) });
const nilPointer = '{{ .Values.web.replicas }}';
const secretValues = { valuesFrom: [{ kind: 'Secret', name: 'values' }] };

describe('a change', requires('helm', 'kubectl'), () => {
  it.each([
    ['Chart/default/entry', chart('entry'), { 'entry/templates/a.yaml': nilPointer }],
    ['Directory/default/entry', kustomization('entry'), { 'entry/space.yaml': null }],
    ['Chart/default/entry/shop', chart('entry/shop'), { 'entry/shop/templates/a.yaml': nilPointer }],
    ['File/default/entry/a.yaml', { 'entry/a.yaml': claim }, { 'entry/a.yaml': 'kind: [' }],
    ['Kustomization/default/shop', shop, { 'shop/claim.yaml': 'kind: A\nkind: B' }],
    ['Kustomization/default/shop', shop, { 'shop/claim.yaml': null }],
    [
      'Kustomization/default/shop',
      shop,
      { 'entry/flux.yaml': [flux('shop', { path: 'shpo' }), flux('user')] },
    ],
    [
      'Kustomization/default/shop',
      { ...shop, ...kustomization('shop', 'https://example.com/a.yaml, ') },
      { 'shop/claim.yaml': 'kind: [' },
    ],
    [
      'HelmRelease/default/shop',
      { ...chart('shop'), 'entry/a.yaml': release() },
      { 'shop/templates/a.yaml': nilPointer },
    ],
    [
      'HelmRelease/default/shop',
      { ...chart('shop'), 'entry/a.yaml': release(secretValues) },
      { 'shop/templates/a.yaml': '{{ end }}' },
    ],
    ['Application/default/default', { ...kustomization('shop'), ...argo('shop') }, argo('/shop')],
    ['Application/default/default', { ...kustomization('shop'), ...argo('shop') }, argo('shpo')],
    ['Application/default/default', { ...kustomization('shop'), ...argo('shop') }, argo('my shop')],
  ])(
    'that breaks the build of %s is the only error in every format, in case %#',
    async (subject, before, after) => {
      const report = await test(before, after, { failOn: 'error' });
      const id = `deploy-failure/${subject}`;
      expect([report.verdict, errorsOf(report), report.change.deleted]).toEqual(['failed', [id], []]);
      for (const text of [
        renderTest(report),
        renderMarkdown(report),
        junitText(report),
        sarifText(report, (uri, line) => ({ uri, line })),
      ])
        expect(text).toContain(id);
    },
  );

  const local = { ...chart('shop'), 'entry/a.yaml': release() };
  const remote = release(
    { valuesFrom: [{ kind: 'ConfigMap', name: 'values' }] },
    { chart: 'db', sourceRef: { kind: 'HelmRepository', name: 'charts' } },
  );
  const sources = [
    { repoURL: 'https://charts.example', chart: 'db', helm: { valueFiles: ['$own/values/db.yaml'] } },
    { repoURL, ref: 'own' },
  ];
  const required = (text) => ({
    'shop/templates/a.yaml': `{{ if not (${text}) }}{{ fail "missing" }}{{ end }}`,
  });

  it.each([
    [
      'shop/templates/a.yaml',
      { ...local, ...chart('shop', dependency) },
      { 'shop/templates/a.yaml': nilPointer },
    ],
    [
      'values/db.yaml',
      { 'entry/a.yaml': application('db', {}, { sources }), 'values/db.yaml': 'a: 1' },
      { 'values/db.yaml': 'a: 2' },
    ],
    [
      'ConfigMap default/values',
      { 'entry/a.yaml': remote, 'entry/b.yaml': settings('values', { 'values.yaml': 'a: 1' }) },
      { 'entry/b.yaml': settings('values', { 'values.yaml': 'a: 2' }) },
    ],
    [
      'lib/a.libsonnet',
      { ...argo('shop'), 'shop/a.jsonnet': "import '../lib/a.libsonnet'", 'lib/a.libsonnet': '1' },
      { 'lib/a.libsonnet': '2' },
    ],
    [
      'values/a.txt',
      { 'entry/helmfile.yaml': 'values: ["../values/{{ .Environment.Name }}.txt"]', 'values/a.txt': '1' },
      { 'values/a.txt': '2' },
    ],
    [
      'example.com/v2.0/a.yaml',
      { ...shop, ...kustomization('shop', 'https://example.com/v1.0/a.yaml, ') },
      kustomization('shop', 'https://example.com/v2.0/a.yaml, '),
    ],
    [
      'nil pointer',
      { ...local, 'entry/a.yaml': release(secretValues) },
      { 'shop/templates/a.yaml': nilPointer },
    ],
    ['missing', local, required('.Capabilities.APIVersions.Has "example.com/v1"')],
    ['missing', local, required('lookup "v1" "Secret" "default" "a"')],
    ['Git ignores it', { ...shop, '.gitignore': '*.env' }, kustomization('shop', 'a.env, ')],
  ])('that cannot be checked names %s, and is incomplete, in case %#', async (text, before, after) => {
    const report = await test({ ...other, ...before }, after);
    expect([report.outcome, errorsOf(report), report.change.deleted]).toEqual(['incomplete', [], []]);
    expect(report.untested.filter((one) => one.isGap && !one.isAccepted)).toMatchObject([
      { text: expect.stringContaining(text) },
    ]);
    for (const summary of [renderTest(report), renderMarkdown(report)]) expect(summary).toContain(text);
    expect((await test({ ...other, ...before }, after, { failOnGaps: 'all' })).verdict).toBe('failed');
  });

  it('of an unrelated file does not concern a part that cannot be rendered', async () => {
    const before = { ...other, ...local, ...chart('shop', dependency) };
    expect((await test(before, { 'README.md': 'new' }, { failOnGaps: 'all' })).outcome).toBe('passed');
  });

  it.each([[{}], [{ failOn: 'error' }]])('does not pass with %j if nothing can be rendered', async (gate) => {
    const report = await test(chart('entry', dependency), { 'README.md': 'new' }, gate);
    expect(report).toMatchObject({ verdict: 'failed', outcome: 'incomplete' });
    expect(renderTest(report)).toContain('--pull-charts');
  });
});
