import { once } from 'node:events';
import {
  chmodSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { Worker } from 'node:worker_threads';
import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';

import { ObjectCatalog } from '../../../sim/manifests/object-catalog.ts';
import { fileReader } from '../../../sim/runner/rendering/manifest-files.ts';
import { requires } from '../../requirements.ts';
import { findTool } from '../../tools.ts';
import { execFileSync } from 'node:child_process';
import { inTemplates } from '../../../sim/runner/rendering/chart-sources.ts';
import { gatewayDefinitionOf } from '../../../sim/manifests/gateway-api.ts';
import { helmConflicts } from '../../../sim/application/release-checks.ts';
import { application, loadFrom, object, podSpec, repository, repoURL, settings } from './repository-files.ts';

/** Loads an item with only `tool` on the PATH. */
function load(files: Record<string, string>, item: object, tool?: string) {
  const directory = mkdtempSync(join(tmpdir(), 'render-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  for (const [file, text] of Object.entries(files)) {
    mkdirSync(dirname(join(directory, file)), { recursive: true });
    writeFileSync(join(directory, file), text);
  }
  if (tool !== undefined) symlinkSync(resolve(findTool(tool)), join(directory, tool));
  vi.stubEnv('PATH', directory);
  const catalog = new ObjectCatalog({ readFile: fileReader(directory), directory: '' });
  const { value, error } = catalog.add([{ item, locate: () => '' }]);
  vi.unstubAllEnvs();
  return { directory, manifests: value, error: error?.[0].text, notices: catalog.notices };
}

const configMap = (name, value) =>
  `apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: ${name}\ndata:\n  a: "${value}"\n`;
const chart = (value) => ({
  'c/Chart.yaml': '{apiVersion: v2, name: shop, version: 1.0.0}',
  'c/templates/map.yaml': `{{- if true }}\n${configMap('{{ .Release.Name }}', value)}{{- end }}`,
  'a, b.yaml': '{a: 1, b: 1}',
});
const overlay = {
  'base/kustomization.yaml': 'resources: [maps.yaml]',
  'base/maps.yaml': `${configMap('web', 1)}---\n${configMap('web-2', 2)}`,
  'prod/kustomization.yaml':
    '{namePrefix: prod-, resources: [../base], secretGenerator: [{name: s, literals: [a=b]}]}',
};

describe('a chart', requires('helm'), () => {
  it('is rendered with its values, and traced to its templates', () => {
    const {
      manifests: [map],
      notices,
    } = load(
      chart('{{ .Values.a }}{{ .Values.b }}'),
      { file: 'c', values: ['a, b.yaml'], set: ['b=2'], release: 'r' },
      'helm',
    );
    expect(map).toMatchObject({
      renderedBy: 'helm',
      location: 'c/templates/map.yaml:3',
      object: { metadata: { name: 'r' }, data: { a: '12' } },
    });
    expect(map.locate(['data', 'a'])).toBe('c/templates/map.yaml:7');
    expect(notices).toEqual([]);
  });

  it.each([
    ['templates', 1],
    ['crds', 0],
  ])('with the definition of its resource in %s has %i conflicts', (directory, count) => {
    const files = {
      ...chart(1),
      [`c/${directory}/definition.yaml`]: JSON.stringify(gatewayDefinitionOf('Gateway')),
      'c/templates/gateway.yaml':
        'apiVersion: gateway.networking.k8s.io/v1\nkind: Gateway\nmetadata: {name: g}',
    };
    expect([...helmConflicts(load(files, { file: 'c' }, 'helm').manifests, [])]).toHaveLength(count);
  });

  it('sees only the API versions that are served', () => {
    const budget = (version) =>
      load(
        {
          ...chart(1),
          'c/templates/monitor.yaml': 'apiVersion: example.com/v1\nkind: Monitor\nmetadata: {name: m}',
          'c/templates/map.yaml': `apiVersion: policy/${version}\nkind: PodDisruptionBudget\nmetadata: {name: b}\nspec: {minAvailable: 1}`,
        },
        { file: 'c' },
        'helm',
      );
    expect(
      budget('{{ .Capabilities.APIVersions.Has "policy/v1beta1" | ternary "v1beta1" "v1" }}'),
    ).toMatchObject({ error: undefined, manifests: [{ object: { apiVersion: 'policy/v1' } }] });
    expect(budget('v1beta1').error).toContain('there is no PodDisruptionBudget in policy/v1beta1');
  });

  it('is traced to a helper, also if it is packaged or its output is piped', () => {
    const { directory, manifests } = load(
      {
        'c/Chart.yaml': 'apiVersion: v2\nname: shop\nversion: 1.0.0',
        'c/templates/map.yaml': '{{ include "map" . }}',
        'c/templates/_map.tpl': `{{ define "other" }}\n${configMap('o', 1)}{{ end }}{{ define "map" }}\n${configMap('m', 1)}{{ end }}`,
      },
      { file: 'c' },
      'helm',
    );
    const helm = (...words) => execFileSync(resolve(findTool('helm')), words, { cwd: directory });
    const lineOf = ([map]) => map.locate(['data', 'a']);
    expect(lineOf(manifests)).toBe('c/templates/_map.tpl:14');
    helm('package', 'c');
    const [archive, file] = ['shop-1.0.0.tgz', 'out.yaml'].map((name) => join(directory, name));
    expect(lineOf(load({}, { file: archive }, 'helm').manifests)).toBe(`${archive}/templates/_map.tpl:14`);
    writeFileSync(file, helm('template', 'c'));
    const output = load({}, { file }).manifests;
    const cwd = process.cwd();
    onTestFinished(() => process.chdir(cwd));
    process.chdir(directory);
    expect(lineOf(inTemplates(output, file, true))).toBe('c/templates/_map.tpl:14');
    process.chdir('c/templates');
    expect(lineOf(inTemplates(output, file, true))).toBe('shop/templates/map.yaml:1');
    expect(lineOf(inTemplates(output, file, false))).toBe(`${file}:8`);
  });

  it('is rendered as an upgrade, or with a notice as an installation', () => {
    const upgrade = (value) => load(chart(value), { file: 'c', upgrade: true }, 'helm');
    expect(upgrade('{{ .Release.IsUpgrade }}')).toMatchObject({
      manifests: [{ object: { data: { a: 'true' } } }],
      notices: [],
    });
    expect(upgrade('{{ if .Release.IsUpgrade }}{{ fail "no password" }}{{ end }}new')).toMatchObject({
      manifests: [{ object: { data: { a: 'new' } } }],
      notices: [expect.stringContaining('as for an installation')],
    });
  });

  it("reports random values and Helm's errors", () => {
    expect(load(chart('{{ uuidv4 }}'), { file: 'c' }, 'helm').notices).toEqual([
      expect.stringContaining('random values'),
    ]);
    expect(load(chart('{{ fail "set a host" }}'), { file: 'c' }, 'helm').error).toContain('set a host');
  });
});

describe('a kustomization', requires('kubectl'), () => {
  it('is built, and traced to its resources', () => {
    const { manifests } = load(overlay, { file: 'prod/kustomization.yaml' }, 'kubectl');
    expect(manifests.map(({ location }) => location)).toEqual([
      'prod/kustomization.yaml:1',
      'base/maps.yaml:1',
      'base/maps.yaml:8',
    ]);
    expect(manifests[2].object.metadata).toEqual({ name: 'prod-web-2' });
    expect(manifests[2].locate(['data', 'a'])).toBe('base/maps.yaml:13');
  });
});

it.each([
  [{ file: 'c' }, 'helm is not on the PATH; install it'],
  [{ file: 'prod' }, 'kubectl is not on the PATH; install it'],
  [{ file: 'c', values: ['no.yaml'] }, 'cannot read the values file no.yaml'],
  [{ file: 'prod', set: ['a=1'] }, 'prod is not a chart'],
  [{ file: '.' }, 'base/ in it is a chart or a kustomization'],
])('rejects %j with a remedy', (item, message) => {
  expect(load({ ...chart(1), ...overlay }, item).error).toContain(message);
});

describe('a repository', requires('helm', 'kubectl'), () => {
  beforeEach(() => {
    vi.stubEnv('PATH', ['helm', 'kubectl'].map((tool) => dirname(resolve(findTool(tool)))).join(':'));
    return () => vi.unstubAllEnvs();
  });
  const sourceRef = { kind: 'GitRepository', name: 'flux-system' };
  const flux = (name, spec) =>
    object('kustomize.toolkit.fluxcd.io/v1', 'Kustomization', name, {
      spec: { sourceRef, path: `./${name}`, ...spec },
    });
  const shop = (directory, value = '{{ .Values.a }} {{ .Values.b }} {{ .Values.c }}') => ({
    [`${directory}/Chart.yaml`]: 'apiVersion: v2\nname: shop\nversion: 1.0.0',
    [`${directory}/templates/map.yaml`]: configMap('{{ .Release.Name }}', value),
  });
  const adding = (kind, path, value) => [
    { target: { kind }, patch: JSON.stringify([{ op: 'add', path, value }]) },
  ];
  const withCharts = { file: 'cluster', charts: '../charts' };

  it('is rendered as Flux does', () => {
    const spec = {
      chart: { spec: { chart: 'shop', version: '1.x', sourceRef: { kind: 'HelmRepository', name: 'r' } } },
      valuesFrom: [{ kind: 'ConfigMap', name: 'values' }],
      values: { a: '${A}' },
      postRenderers: [{ kustomize: { patches: adding('ConfigMap', '/data/post', 'x') } }],
    };
    const root = repository({
      ...shop('../charts/shop'),
      'cluster/flux-system/kustomization.yaml': 'resources: [sync.yaml]',
      'cluster/flux-system/sync.yaml': flux('cluster', {
        patches: adding('Kustomization', '/spec/commonMetadata', { labels: { by: 'flux' } }),
      }),
      'cluster/all.yaml': [
        flux('apps', {
          dependsOn: [{ name: 'base' }],
          targetNamespace: 'shop',
          components: ['../extra'],
          patches: adding('HelmRelease', '/spec/values/c', 'patched'),
          postBuild: { substituteFrom: [{ kind: 'ConfigMap', name: 'variables' }] },
        }),
        flux('base'),
      ],
      'base/variables.yaml': settings('variables', { A: 'substituted' }),
      'apps/web.yaml': object('helm.toolkit.fluxcd.io/v2', 'HelmRelease', 'web', { spec }),
      'extra/kustomization.yaml': '{kind: Component, resources: [values.yaml]}',
      'extra/values.yaml': settings('values', { 'values.yaml': '{a: lost, b: referenced}' }),
    });
    const before = readdirSync(root, { recursive: true });
    const { names, manifests, gaps } = loadFrom(root, withCharts);
    expect(gaps).toEqual({});
    expect(names).toEqual(['/variables', 'shop/values', 'shop/web']);
    expect(manifests[0].object.metadata.labels).toEqual({ by: 'flux' });
    expect(manifests[2].object.data).toEqual({ a: 'substituted referenced patched', post: 'x' });
    expect(manifests[2].location).toMatch(/^apps\/web.yaml:/);
    expect(readdirSync(root, { recursive: true })).toEqual(before);
  });

  it('does not blame an object for the placeholder of a variable', () => {
    const root = repository({
      'cluster/all.yaml': flux('apps', {
        postBuild: { substituteFrom: [{ kind: 'Secret', name: 'outside' }] },
      }),
      'apps/a.yaml': object('v1', 'Secret', 'a', { data: { key: '${TLS_KEY}' } }),
      'apps/b.yaml': object('v1', 'Secret', 'b', { data: { key: 'not base64' } }),
    });
    const { gaps, found } = loadFrom(root, undefined, {}, { reportsInvalid: true });
    expect(Object.keys(gaps)).toEqual(['a']);
    expect(Object.keys(found).filter((id) => id.includes('/Secret/'))).toEqual([
      'invalid-object/Secret/default/b',
    ]);
  });

  it('shows a chart the given version and its kinds', () => {
    const has = '{{ .Capabilities.APIVersions.Has `resource.k8s.io/v1/DeviceTaintRule` }}';
    const root = repository(shop('shop', `{{ .Capabilities.KubeVersion }} ${has}`));
    const { manifests } = loadFrom(root, { file: 'shop', kubeVersion: '1.37' });
    expect(manifests[0].object.data.a).toBe('v1.37.0 true');
  });

  const required = { interval: '1m', prune: true };
  const release = (name, spec = {}, version = 'v2') =>
    object(`helm.toolkit.fluxcd.io/${version}`, 'HelmRelease', name, {
      spec: { interval: '1m', chart: { spec: { chart: name, sourceRef } }, ...spec },
    });

  it.each([
    [{}, [], ['v']],
    [{ optional: true }, [], ['v']],
    [{}, [object('v1', 'Secret', 'v', { stringData: { 'values.yaml': 'ENC[AES256_GCM,data:a]' } })], ['v']],
    [{ valuesKey: 'a', targetPath: 'replicas' }, [], ['v']],
    [{ valuesKey: 'a', targetPath: 'auth.password' }, [], []],
    [{ optional: true }, [object('v1', 'Secret', 'v', { stringData: { other: 'a' } })], []],
    [{}, [object('v1', 'Secret', 'v', { stringData: { 'values.yaml': 'a: 1' } })], []],
  ])('has a gap for unknown values of a Secret, in case %#', (fields, secrets, names) => {
    const valuesFrom = [{ kind: 'Secret', name: 'v', ...fields }];
    const files = { 'cluster/all.yaml': [release('shop', { valuesFrom }), ...secrets], ...shop('shop') };
    expect(Object.keys(loadFrom(repository(files)).gaps)).toEqual(names);
  });

  it.each([
    ['a directory', 'shop', sourceRef, 'shop/'],
    ['an archive', 'shop', { kind: 'HelmRepository', name: 'r' }, ''],
  ])('replaces the values of a chart in %s with its valuesFiles', (_, chart, source, prefix) => {
    const valuesFiles = [`${prefix}first.yaml`, `${prefix}second.yaml`];
    const root = repository({
      'cluster/all.yaml': release('shop', { chart: { spec: { chart, sourceRef: source, valuesFiles } } }),
      ...shop('shop', '{{ .Values.a }}-{{ .Values.b }}-{{ .Values.c }}'),
      'shop/values.yaml': '{a: own, b: own, c: own}',
      'shop/first.yaml': '{a: first, b: first}',
      'shop/second.yaml': '{b: second}',
      '../charts/README': '',
    });
    execFileSync('helm', ['package', '--destination=../charts', 'shop'], { cwd: root });
    expect(loadFrom(root, withCharts).manifests[0].object.data.a).toBe('first-second-');
  });

  it.each([
    [{ condition: 'cache.enabled' }, {}, []],
    [{ condition: 'cache.enabled' }, { cache: { enabled: true } }, ['shop']],
    [{ condition: 'unset.enabled' }, {}, ['shop']],
    [{ tags: ['extra'] }, { tags: { extra: false } }, []],
    [{}, {}, ['shop']],
  ])('needs a dependency with %j and the values %j only if that is enabled', (fields, values, names) => {
    const dependency = {
      name: 'redis',
      alias: 'cache',
      version: '4.x',
      repository: 'https://example.com',
      ...fields,
    };
    const { gaps, manifests } = loadFrom(
      repository({
        'cluster/all.yaml': release('shop', { values }),
        ...shop('shop'),
        'shop/Chart.yaml': { apiVersion: 'v2', name: 'shop', version: '1.0.0', dependencies: [dependency] },
        'shop/values.yaml': 'cache: {enabled: false}',
      }),
    );
    expect(gaps).toEqual(
      Object.fromEntries(names.map((name) => [name, expect.stringContaining('helm pull redis')])),
    );
    expect(manifests).toHaveLength(1 - names.length);
  });

  it('has a gap for the default of a variable whose value is unknown', () => {
    const postBuild = { substituteFrom: [{ kind: 'Secret', name: 'outside' }] };
    const { catalog } = loadFrom(
      repository({
        'cluster/all.yaml': flux('apps', { postBuild }),
        'apps/a.yaml': settings('a', { a: 'x${SIZE:=1}', b: 'x${SIZE:=1}', c: 'x${API_TOKEN:=1}' }),
      }),
    );
    expect(catalog.unsimulated).toMatchObject([{ name: 'apps/SIZE', isMinor: true }]);
  });

  it('has a finding where its version of Flux fails', () => {
    const files = {
      'cluster/all.yaml': [
        flux('app', { ...required, dependsOn: [{ name: 'bases' }], postBuild: { substitute: { A: 'a' } } }),
        flux('base', { interval: '1m', targetNamespace: 'absent' }),
        release('shop', { value: {} }, 'v2beta1'),
      ],
      ...shop('shop'),
      'app/map.yaml': settings('a', { a: 'x${B}' }),
      'app/values.yaml': 'replicas: 1',
      '.sourceignore': '/base/*\n*.yml',
      'base/.sourceignore': '!kept.yaml',
      'base/kept.yaml': settings('kept'),
      'base/nested/values.yaml': 'replicas: 1',
      'app/ignored.yml': settings('ignored'),
    };
    const { found, names } = loadFrom(repository(files));
    expect(names).toEqual(['/a', 'absent/kept', 'default/shop']);
    expect(found).toEqual({
      'deploy-failure/Kustomization/default/app': expect.stringMatching(
        /values.yaml.*\{B\} is not set.*no namespace/,
      ),
      'missing-reference/Kustomization/default/app': expect.stringContaining('base is similar'),
      'invalid-object/Kustomization/default/base': 'spec.prune is required',
      'assumed-object/Kustomization/default/base': expect.stringContaining('Namespace absent'),
      'invalid-object/HelmRelease/default/shop': expect.stringMatching(/spec.value;.*has removed/),
    });
    const spec = podSpec({ image: 'ghcr.io/fluxcd/kustomize-controller:v1.4.0' });
    const older = {
      ...files,
      'cluster/flux.yaml': object('apps/v1', 'Deployment', 'kustomize-controller', { spec }),
    };
    expect(JSON.stringify(loadFrom(repository(older)).found)).not.toMatch(/is not set|has removed/);
  });

  it('gives a HelmRelease the APIs of later releases, literal values and patched hooks', () => {
    const { manifests, gaps } = loadFrom(
      repository({
        'cluster/all.yaml': [
          release('shop', {
            valuesFrom: [{ kind: 'ConfigMap', name: 'v', valuesKey: 'a', targetPath: 'a', literal: true }],
            postRenderers: [{ kustomize: { patches: adding('ConfigMap', '/data/post', 'x') } }],
          }),
          release('api'),
          settings('v', { a: '{a,b}' }),
        ],
        ...shop(
          'shop',
          '{{ if not (.Capabilities.APIVersions.Has "gateway.networking.k8s.io/v1/Gateway") }}{{ fail "no" }}{{ end }}{{ .Values.a }}',
        ),
        'shop/templates/hook.yaml': settings('hook', { a: 'hook' }, { 'helm.sh/hook': 'pre-install' }),
        ...shop('api'),
        'api/crds/api.yaml': gatewayDefinitionOf('Gateway'),
      }),
    );
    expect(gaps).toEqual({});
    expect(manifests.slice(-2).map((one) => one.object.data)).toEqual([
      { a: 'hook', post: 'x' },
      { a: '{a,b}', post: 'x' },
    ]);
  });

  it('is tested without its remote and encrypted files', () => {
    const { manifests, gaps } = loadFrom(
      repository({
        'cluster/kustomization.yaml': {
          resources: ['a.yaml', 'secret.yaml', 'http://127.0.0.1:1/v1.2.3/all.yaml'],
          patches: [{ path: 'patch.yaml' }],
        },
        'cluster/a.yaml': settings('a'),
        'cluster/secret.yaml': '\0GITCRYPT\0x',
        'cluster/patch.yaml': [settings('remote', { a: 'x' }), settings('a', { a: 'patched' })],
      }),
    );
    expect(manifests.map((one) => one.object.data)).toEqual([{ a: 'patched' }]);
    expect(Object.keys(gaps)).toEqual(['cluster/secret.yaml', 'http://127.0.0.1:1/*/all.yaml', 'cluster']);
  });

  it("has Argo CD's patterns of values files, and its template functions", () => {
    const helm = {
      valueFiles: ['env/z.yaml', 'env/**/*.yaml'],
      valuesObject: { c: '{{ slugify 8 .name }} {{ .name | slugify 8 false }}' },
    };
    const spec = {
      goTemplate: true,
      generators: [{ list: { elements: [{ name: 'Web_EU_west' }] } }],
      template: application('{{ .name | normalize }}', { path: 'shop', helm }),
    };
    const { manifests } = loadFrom(
      repository({
        'cluster/set.yaml': object('argoproj.io/v1alpha1', 'ApplicationSet', 'set', { spec }),
        ...shop('shop'),
        'shop/env/eu/a.yaml': 'a: matched',
        'shop/env/z.yaml': '{a: lost, b: named}',
      }),
    );
    expect(manifests[0].object).toMatchObject({
      metadata: { name: 'web-eu-west' },
      data: { a: 'matched named web-eu web-eu-w' },
    });
  });

  it('is rendered as Argo CD does', () => {
    const helm = {
      valueFiles: ['$own/values.yaml'],
      valuesObject: { b: '{{ .name | upper }}' },
      parameters: [{ name: 'c', value: 'x,y' }],
    };
    const sources = [
      { repoURL: 'https://example.com', chart: 'shop', helm },
      { repoURL, ref: 'own' },
      { repoURL, path: 'web', kustomize: { images: ['web=host:5000/web:2'] } },
    ];
    const spec = {
      goTemplate: true,
      generators: [{ list: { elements: [{ name: 'eu' }] } }],
      template: application('{{ .name }}', {}, { sources }),
    };
    const { names, manifests } = loadFrom(
      repository({
        ...shop('../charts/shop'),
        'cluster/set.yaml': object('argoproj.io/v1alpha1', 'ApplicationSet', 'set', { spec }),
        'values.yaml': '{a: file, b: lost}',
        'web/kustomization.yaml': '{resources: [web.yaml], patches: [{path: patch.yaml}]}',
        'web/web.yaml': object('apps/v1', 'Deployment', 'web', { spec: podSpec() }),
        'web/patch.yaml': object('apps/v1', 'Deployment', 'web', { spec: { replicas: 2 } }),
      }),
      withCharts,
    );
    expect(names).toEqual(['eu/eu', 'eu/web']);
    expect(manifests[0].object.data.a).toBe('file EU x,y');
    expect(manifests[1].object.spec.template.spec.containers[0].image).toBe('host:5000/web:2');
    expect(manifests[1].locate(['spec', 'replicas'])).toMatch(/^web\/patch.yaml:/);
  });

  it('uses the network only to pull charts on request', async () => {
    const served = repository({ ...shop('shop'), 'patch.yaml': settings('leaked') });
    const requests = new Int32Array(new SharedArrayBuffer(4));
    // Rendering blocks this thread.
    const server = new Worker(
      `const { workerData: { served, requests }, parentPort } = require('node:worker_threads');
      const server = require('node:http').createServer(({ url }, response) => {
        Atomics.add(requests, 0, 1);
        require('node:fs').readFile(served + url, (error, data) => response.writeHead(error ? 404 : 200).end(data));
      }).listen(0, '127.0.0.1', () => parentPort.postMessage(server.address().port));`,
      { eval: true, workerData: { served, requests } },
    );
    onTestFinished(() => server.terminate());
    const url = `http://127.0.0.1:${(await once(server, 'message'))[0]}`;
    vi.stubEnv('HELM_CACHE_HOME', join(served, 'cache'));
    for (const words of ['package shop', 'repo index .'])
      execFileSync('helm', words.split(' '), { cwd: served });
    const root = repository({
      'cluster/all.yaml': ['inflated', 'umbrella', 'patched', 'outside', 'inline'].map((path) =>
        application(path, { path }),
      ),
      'inflated/kustomization.yaml': {
        resources: [`${url}/base.yaml`],
        generators: ['plugin.yaml'],
        helmCharts: [
          { name: 'shop', repo: url, version: '1.0.0', releaseName: 'web', valuesInline: { a: 1 } },
        ],
      },
      'inflated/plugin.yaml': object('example.com/v1', 'Generator', 'plugin'),
      'umbrella/Chart.yaml': {
        apiVersion: 'v2',
        name: 'u',
        version: '1.0.0',
        dependencies: [{ name: 'shop', alias: 's', version: '^1', repository: url }],
      },
      'umbrella/values.yaml': 'b: 1\ns:\n  a: 2',
      'umbrella/values.schema.json': JSON.stringify({ $ref: `${url}/schema.json` }),
      'patched/kustomization.yaml': 'transformers: [patch.yaml]',
      'patched/patch.yaml': object('builtin', 'PatchTransformer', 'p', { path: `${url}/patch.yaml` }),
      'outside/kustomization.yaml': 'configMapGenerator: [{name: c, files: [../../private]}]',
      'inline/kustomization.yaml': { patchesStrategicMerge: [`{${'/..'.repeat(20)}${served}/patch.yaml`] },
      '../private': 'x',
    });
    expect(loadFrom(root, withCharts).gaps).toEqual({
      [`${url}/base.yaml`]: expect.stringContaining('is remote'),
      plugin: expect.stringContaining('no plugin'),
      web: expect.stringContaining(`helm pull shop --repo ${url} --version 1.0.0`),
      umbrella: expect.stringContaining('helm pull shop'),
      patched: expect.stringContaining('is remote'),
      inline: expect.stringContaining('.text-'),
      outside: expect.stringContaining('outside the repository'),
    });
    expect(requests[0]).toBe(0);
    const { manifests } = loadFrom(root, withCharts, { pullCharts: true });
    expect(manifests.map((one) => [one.object.data.a.trim(), one.location])).toEqual([
      ['1', 'inflated/kustomization.yaml:1'],
      ['2', 'umbrella/values.yaml:2'],
    ]);
    // One request is for the index, and one for the chart.
    expect(requests[0]).toBe(2);
  });

  it('without an entry point has its outermost parts tested, and their alternatives as gaps', () => {
    const { names, gaps } = loadFrom(
      repository({
        ...overlay,
        ...shop('one'),
        ...shop('two'),
        'base/nested/kustomization.yaml': 'resources: [map.yaml]',
        'base/nested/map.yaml': settings('nested'),
        'prod/kustomization.yaml': 'resources: [../base]',
        'test/kustomization.yaml': { resources: ['../base'], patches: adding('ConfigMap', '/data/b', 'x') },
      }),
      { file: '.' },
    );
    expect(names.toSorted()).toEqual(['/nested', '/one', '/two', '/web', '/web-2']);
    expect(gaps).toEqual({ test: expect.stringMatching(/^prod also .*`drydock sim test test`/) });
  });

  it('shows where replicas are patched, and whether Argo CD resets them', () => {
    const ignoreDifferences = [{ kind: 'Deployment', jsonPointers: ['/spec/replicas'] }];
    const syncPolicy = { syncOptions: ['RespectIgnoreDifferences=true'] };
    const { manifests, notices } = loadFrom(
      repository({
        'cluster/all.yaml': [
          application('a', { path: 'web' }, { ignoreDifferences }),
          application('b', { path: 'web' }, { ignoreDifferences, syncPolicy }),
        ],
        'web/web.yaml': object('apps/v1', 'Deployment', 'web', { spec: podSpec() }),
        'web/kustomization.yaml': `resources: [web.yaml]
patches:
- target:
    name: web
  patch: |
    - op: add
      path: /spec/replicas
      value: 3`,
      }),
    );
    expect(manifests[0].locate(['spec', 'replicas'])).toBe('web/kustomization.yaml:7');
    expect(manifests.map((one) => one.object.metadata.annotations['drydock.dev/keeps-replicas'])).toEqual([
      undefined,
      'true',
    ]);
    expect(notices).toContain('resets replicas');
  });

  it('may have a base above the named path if Git does not mark its root', () => {
    const root = repository({
      'cluster/kustomization.yaml': 'resources: [../../base]',
      '../base/kustomization.yaml': 'resources: [map.yaml]',
      '../base/map.yaml': settings('outside'),
    });
    rmSync(join(root, '.git'), { recursive: true });
    expect(loadFrom(root).names).toEqual(['/outside']);
  });

  it.each([
    ['$dynamicRef', 'shop'],
    [String.raw`$r\u0065f`, 'shop'],
    ['$ref', 'long'.repeat(40)],
  ])('does not let Helm load the schema in %s', (key, directory) => {
    const root = repository({ ...shop(directory), '../schema.json': 'false' });
    writeFileSync(
      join(root, directory, 'values.schema.json'),
      `{"${key}": "file://${dirname(root)}/schema.json"}`,
    );
    execFileSync('tar', ['czf', 'shop.tgz', directory], { cwd: root, env: {} });
    expect(loadFrom(root, { file: 'shop.tgz' }).notices).toContain('the values are not validated');
  });

  it.runIf(process.platform === 'linux')('limits the memory of Helm', () => {
    const root = repository(shop('cluster', '{{ repeat 3300000000 "x" | len }}'));
    expect(() => loadFrom(root)).toThrow('needs more than 3072 MiB');
  });

  it('has its built-in plugins run', () => {
    const root = repository({
      'cluster/kustomization.yaml': 'generators: [map.yaml]',
      'cluster/map.yaml': object('builtin', 'ConfigMapGenerator', 'c', { files: ['a'] }),
      'cluster/a': 'text',
    });
    expect(loadFrom(root).manifests).toMatchObject([
      { object: { data: { a: 'text' } }, location: 'cluster/kustomization.yaml:1' },
    ]);
  });

  it('is rendered by a kubectl that lacks buildMetadata', () => {
    const root = repository({
      ...overlay,
      kubectl: `#!/bin/sh
read -r text < "$3/kustomization.yaml"
case $text in *buildMetadata*) echo 'unknown field "buildMetadata"' >&2; exit 1;; esac
exec '${resolve(findTool('kubectl'))}' "$@"`,
    });
    chmodSync(join(root, 'kubectl'), 0o755);
    vi.stubEnv('PATH', root);
    expect(loadFrom(root, { file: 'prod' }).manifests.at(-1).location).toBe('prod/kustomization.yaml:1');
  });

  it('keeps a rendering until its input changes', () => {
    const root = repository(shop('cluster', '{{ uuidv4 }}'));
    const render = () => loadFrom(root, undefined, { cache: join(root, 'cache') }).manifests[0];
    const first = render();
    expect(first.randomKeys).toEqual(['a']);
    expect(render().object).toEqual(first.object);
    const [entry] = readdirSync(join(root, 'cache/renderings'));
    expect(readFileSync(join(root, 'cache/renderings', entry), 'latin1')).not.toContain(first.object.data.a);
    writeFileSync(
      join(root, 'cluster/templates/map.yaml'),
      configMap('kept', '{{ if .Release.IsInstall }}{{ uuidv4 }}{{ end }}'),
    );
    expect(render().randomKeys).toBeUndefined();
  });
});
