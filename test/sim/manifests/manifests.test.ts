import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { describe, expect, it, onTestFinished } from 'vitest';

import { defaultClassesFor } from '../../../sim/manifests/storage-classes.ts';
import { titleOf } from '../../../sim/manifests/manifest.ts';
import { ObjectCatalog } from '../../../sim/manifests/object-catalog.ts';
import type { ReadFile } from '../../../sim/manifests/read-files.ts';
import { fileReader } from '../../../sim/runner/rendering/manifest-files.ts';
import { rebaseManifests } from '../../../sim/runner/source.ts';
import { parseScenario } from '../../../sim/scenario/parse-scenario.ts';

function loadManifests(file: string, readFile: ReadFile) {
  const catalog = new ObjectCatalog({ readFile, directory: '' });
  const added = catalog.add([{ item: { file }, locate: () => '' }]);
  if (!added.ok) throw new Error(added.error[0]?.text);
  return { manifests: added.value, notices: catalog.notices };
}

const load = (...documents: readonly string[]) => loadManifests('m.yaml', () => documents.join('\n---\n'));
const titles = (...documents: readonly string[]) =>
  load(...documents).manifests.map(({ object }) => titleOf(object));

const configMap = (metadata: string, rest = '') =>
  `{apiVersion: v1, kind: ConfigMap, metadata: {${metadata}}, ${rest}}`;
const pod = (metadata: string, spec = '') =>
  `{apiVersion: v1, kind: Pod, metadata: {${metadata}}, spec: {containers: [{name: c, image: i}], ${spec}}}`;
const hook = (name: string, annotations: string) => configMap(`name: ${name}, annotations: {${annotations}}`);
const definition = `apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: widgets.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {plural: widgets, kind: Widget}
  versions:
    - name: v1
      served: true
      storage: true
      schema: {openAPIV3Schema: {type: object, properties: {spec: {type: object, properties: {size: {type: integer}}}}}}`;
const widget = (spec: string) =>
  `apiVersion: example.com/v1\nkind: Widget\nmetadata: {name: w}\nspec:\n  ${spec}`;

describe('manifests', () => {
  it('may be a compressed watch of a newer cluster', () => {
    const directory = mkdtempSync(join(tmpdir(), 'drydock-watch-'));
    onTestFinished(() => rmSync(directory, { recursive: true }));
    const event = (type: string, name: string) =>
      JSON.stringify({
        type,
        object: {
          apiVersion: 'v1',
          kind: 'ConfigMap',
          metadata: { name, uid: name },
          data: { type },
          future: 1,
        },
      });
    const events = [event('ADDED', 'a'), event('ADDED', 'b'), event('MODIFIED', 'a'), event('DELETED', 'b')];
    writeFileSync(join(directory, 'watch.json.gz'), gzipSync(events.join('\n')));
    const { manifests, notices } = loadManifests('.', fileReader(directory));
    expect(manifests).toMatchObject([{ object: { metadata: { name: 'a' }, data: { type: 'MODIFIED' } } }]);
    expect(JSON.stringify(notices)).toContain('ConfigMap future');
  });

  it('are ordered by their dependencies, with the namespaces that they use', () => {
    const documents = [
      widget('size: 1'),
      '# empty',
      pod('name: p, namespace: "n"'),
      configMap('name: c'),
      definition,
    ];
    expect(titles(...documents)).toEqual([
      'Namespace n',
      'CustomResourceDefinition widgets.example.com',
      'ConfigMap c',
      'Pod p',
      'Widget w',
    ]);
    expect(load(...documents).notices).toEqual([
      'm.yaml:1: Widget w is stored, but no controller acts on it',
      'm.yaml:9: namespace n is created, because no manifest defines it',
    ]);
  });

  it('lose the data sources of their claims, with a notice', () => {
    const loaded = load(`apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: copy}
spec:
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: 1Gi}}
  dataSource: {kind: PersistentVolumeClaim, name: original}`);
    expect(loaded.notices).toEqual([expect.stringContaining('copy gets empty volumes')]);
    expect(loaded.manifests[0].object.spec).not.toHaveProperty('dataSource');
  });

  it('put an owner before its dependent', () => {
    const owned = configMap('name: c, ownerReferences: [{apiVersion: v1, kind: Pod, name: p}]');
    expect(titles(owned, pod('name: p'))).toEqual(['Pod p', 'ConfigMap c']);
  });

  it('run install hooks by phase and weight, and skip the others', () => {
    const documents = [
      hook('after', 'helm.sh/hook: post-install'),
      configMap('name: plain'),
      hook('b', 'helm.sh/hook: "pre-install, pre-upgrade", helm.sh/hook-weight: "-1"'),
      hook('a', 'helm.sh/hook: pre-install'),
      hook('t1', 'helm.sh/hook: test'),
      hook('t2', 'helm.sh/hook: test'),
    ];
    expect(titles(...documents)).toEqual(['b', 'a', 'plain', 'after'].map((name) => `ConfigMap ${name}`));
    expect(load(...documents).notices).toEqual([
      'm.yaml:9: ConfigMap t1 is skipped, because `helm install` does not run test hooks (also t2)',
    ]);
  });

  it('lose a hook that also has an unknown event, as in Helm', () => {
    expect(titles(configMap('name: plain'), hook('a', 'helm.sh/hook: "pre-install,pre-update"'))).toEqual([
      'ConfigMap plain',
    ]);
  });

  it.each(['storageclass', 'storageclass.beta'])(
    'get no second default class beside one marked by %s',
    (prefix) => {
      const metadata = `name: own, annotations: {${prefix}.kubernetes.io/is-default-class: "true"}`;
      const { manifests } = load(
        `{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {${metadata}}, provisioner: p}`,
      );
      expect(defaultClassesFor(manifests).map(({ object }) => object.metadata.name)).toEqual(['local-path']);
    },
  );

  it('are read as kubectl reads them', () => {
    const { manifests, notices } = load(`apiVersion: v1
kind: Pod
metadata: {name: p, resourceVersion: "7", annotations: null, labels: {a: x, a: "y", b: null}}
spec:
  containers: [&c {name: c, image: i, env: null}, {<<: *c, name: d}]
  volumes: [{name: v, downwardAPI: {defaultMode: 0644}}]`);
    expect(manifests[0]?.object).toEqual({
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name: 'p', labels: { a: 'y', b: '' } },
      spec: {
        containers: [
          { name: 'c', image: 'i' },
          { name: 'd', image: 'i' },
        ],
        volumes: [{ name: 'v', downwardAPI: { defaultMode: 420 } }],
      },
    });
    expect(notices).toEqual(['m.yaml:3: a key is repeated, so only its last value applies']);
  });

  it('do not let webhooks and extension API servers block the cluster', () => {
    const { manifests, notices } = load(
      `{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingWebhookConfiguration, metadata: {name: v}, webhooks: [
        {name: a.b.c, sideEffects: None, admissionReviewVersions: [v1], clientConfig: {service: {name: s, namespace: "n"}},
         rules: [{apiGroups: ['*'], apiVersions: ['*'], operations: ['*'], resources: ['*']}]}]}`,
      `{apiVersion: apiregistration.k8s.io/v1, kind: APIService, metadata: {name: v1.a.b}, spec: {group: a.b, version: v1,
        groupPriorityMinimum: 1, versionPriority: 1, service: {name: s, namespace: "n"}}}`,
    );
    expect(manifests).toMatchObject([{ object: { webhooks: [{ rules: [] }] } }]);
    expect(notices).toEqual([
      expect.stringContaining('without rules'),
      expect.stringContaining('v1.a.b is skipped'),
    ]);
  });

  it('get a placeholder for a missing Secret only if the application could create it', () => {
    const user = pod(
      'name: p',
      'volumes: [{name: v, secret: {secretName: tls, items: [{key: crt, path: crt}]}}]',
    );
    const role = `{apiVersion: rbac.authorization.k8s.io/v1, kind: Role, metadata: {name: r},
      rules: [{apiGroups: [''], resources: [secrets], verbs: [create]}]}`;
    expect(titles(user)).toEqual(['Pod p']);
    expect(load(user, role).manifests[0]?.object).toMatchObject({
      kind: 'Secret',
      stringData: { crt: 'placeholder' },
    });
  });

  it.each([
    [
      [widget('size: 1').replace('Widget', 'Gadget'), definition],
      'm.yaml:2: Gadget w: no CustomResourceDefinition defines this kind in example.com',
    ],
    [[widget('sise: 1'), definition], 'm.yaml:5: Widget w: unknown field spec.sise'],
    [[widget('size: big'), definition], 'm.yaml:5: Widget w: spec.size: Invalid value'],
    [
      ['{apiVersion: policy/v1beta1, kind: PodDisruptionBudget, metadata: {name: b}}'],
      'write apiVersion: policy/v1. If this is the output of `helm template`, test the chart itself',
    ],
    [['name: {{ .Values.name }}\nkind: a: b'], 'use the output of `helm template`'],
  ])('are rejected with their line: %#', (documents, message) => {
    expect(() => load(...documents)).toThrow(message);
  });

  it('are read from a directory recursively, in sorted order', () => {
    const directory = mkdtempSync(join(tmpdir(), 'manifests-'));
    onTestFinished(() => rmSync(directory, { recursive: true }));
    for (const name of ['a', '.git']) mkdirSync(join(directory, name));
    symlinkSync(directory, join(directory, 'a/loop'));
    const files = { 'c.yaml': 'c', 'a/z.yml': 'a', '.git/d.yaml': 'd', 'e.md': 'e' };
    for (const [file, name] of Object.entries(files))
      writeFileSync(join(directory, file), configMap(`name: ${name}`));
    writeFileSync(join(directory, 'b.json'), `\uFEFF${configMap('name: b')}`, 'utf16le');
    const { manifests } = loadManifests('.', fileReader(directory));
    expect(manifests.map(({ location }) => location)).toEqual(['./a/z.yml:1', './b.json:1', './c.yaml:1']);
  });

  it('keep their meaning when the scenario moves', () => {
    const paths = (file: string) => ({
      objects: [{ file, namespace: 'n' }],
      timeline: [{ at: '1s', apply: { file } }],
      workload: { service: [{ name: 'a', rate: { file } }, { name: 'b', rate: 5 }, { name: 'c' }] },
    });
    const rest = { name: 'a', cluster: {}, expect: {}, duration: '1s' };
    expect(rebaseManifests({ ...rest, ...paths('m') }, '/a/b', '/a')).toEqual({ ...rest, ...paths('b/m') });
  });
});

describe('a step', () => {
  const statefulSet = `{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: db}, spec: {selector: {matchLabels: {app: db}},
    template: {metadata: {labels: {app: db}}, spec: {containers: [{name: c, image: i}]}}}}`;
  function errorsOf(...steps: readonly string[]): readonly string[] {
    const text = `name: a
cluster: {servers: 1, agents: [{zone: a, labels: {disk: ssd}}]}
objects: [{file: m.yaml}]
timeline: [${steps.map((step) => `{at: +1s, ${step}}`).join(', ')}]
expect: {}
duration: 1s`;
    const parsed = parseScenario(text, 's.yaml', () =>
      [statefulSet, definition, widget('size: 1')].join('\n---\n'),
    );
    return parsed.ok ? [] : parsed.error;
  }

  it('can refer to what earlier steps apply or patch', () => {
    const uses = [
      'evict: {pods: {app: db, v: "2"}}',
      'crash: {pod: p}',
      'cut: {nodes: {disk: ssd, rack: r}}',
    ];
    const changes = [
      'patch: {sts: db, merge: {spec: {template: {metadata: {labels: {v: "2"}}}}}}',
      `apply: ${pod('name: p')}`,
      'patch: {node: agent-1, json: [{op: add, path: /metadata/labels/rack, value: r}]}',
    ];
    expect(errorsOf(...changes, ...uses)).toEqual([]);
    expect(errorsOf(...uses, ...changes)).toHaveLength(3);
    expect(errorsOf('delete: {namespace: default, cascade: orphan}')).toEqual([]);
  });

  it.each([
    ['crash: {zone: b}', 'there is no zone b; use a'],
    ['crash: {zone: a, pod: db-0}', 'exactly one of zone, nodes, pod and pods'],
    ['kill: {host: {pod: db-x}}', 'nothing in `objects` creates a pod db-x'],
    ['kill: {pod: db-0}', '`kill-containers: {pod: db-0}` for the pods, or `kill: {host: {pod: db-0}}`'],
    ['terminate: [agent-1, {pod: db-0}]', 'write `delete: {pod: db-0}` for the pods'],
    ['kill-containers: {pod: db-0, container: d}', 'the pods have no container d; use c'],
    ['scale: {statefullset: db, replicas: 1}', 'did you mean statefulset?'],
    ['scale: {widget: w, replicas: 1}', 'has no scale subresource'],
    ['delete: {statefulset: db, widget: w}', 'names 2 objects'],
    ['patch: {widget: w, strategic: {}}', 'use merge or json'],
    ['patch: {statefulset: db, merge: {spec: {replica: 1}}}', 'unknown field spec.replica'],
    ['rollout: {restart: {widget: w}}', 'expected one of Deployment, StatefulSet, DaemonSet'],
    ['drain: leader', 'only agents are nodes'],
    ['crash: leader, timeout: 1s', 'only applies to steps that use the API'],
  ])('%s is rejected', (step, message) => {
    expect(errorsOf(step)).toEqual([expect.stringContaining(message)]);
  });
});

it('reports settings that have no effect', () => {
  const text = `name: a
cluster: {servers: 1, agents: 1, spares: 1}
expect: {finally: [{pods-running: {count: 0, labels: {app: typo}}}]}
duration: 1s`;
  expect(parseScenario(text, 's.yaml', () => '').value.notices).toEqual([
    expect.stringMatching(/^s.yaml:2: cluster.spares has no effect/),
    expect.stringMatching(/^s.yaml:3: expect.finally\[0\] has no effect: no pod/),
  ]);
});

it.each([
  [pod('name: p'), 'test them with `drydock sim test m.yaml`'],
  [`${pod('name: p')}\n---\n${pod('name: q')}`, 'manifests, not a scenario'],
  ['{apiVersion: chaos-mesh.org/v1alpha1, kind: PodChaos}', 'a Chaos Mesh experiment, not a scenario'],
])('recognizes objects that are given as a scenario: %#', (text, message) => {
  expect(parseScenario(text, 'm.yaml', () => '').error).toEqual([expect.stringContaining(message)]);
});

it('reads the durations of a scenario as Kubernetes does', () => {
  const text =
    '{name: a, cluster: {store: 1}, expect: {}, duration: 1h1m30s, timeline: [{at: +1s500ms, heal: all}]}';
  expect(parseScenario(text, 's.yaml', () => '').value).toMatchObject({
    durationMillis: 3_690_000,
    timeline: [{ trigger: { millis: 1500 } }],
  });
});
