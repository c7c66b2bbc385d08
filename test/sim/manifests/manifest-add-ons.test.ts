import { expect, it } from 'vitest';

import { ObjectCatalog } from '../../../sim/manifests/object-catalog.ts';

const object = (apiVersion: string, kind: string, name: string, others = {}) => ({
  apiVersion,
  kind,
  metadata: { name },
  ...others,
});
const certificate = object('cert-manager.io/v1', 'Certificate', 'serving', { spec: { secretName: 'tls' } });
const monitor = object('monitoring.coreos.com/v1', 'ServiceMonitor', 'metrics');

function definition(group: string, kind: string, versions: string[]) {
  const plural = `${kind.toLowerCase()}s`;
  const schema = { openAPIV3Schema: { type: 'object' } };
  return object('apiextensions.k8s.io/v1', 'CustomResourceDefinition', `${plural}.${group}`, {
    spec: {
      group,
      scope: 'Namespaced',
      names: { kind, plural },
      versions: versions.map((name, i) => ({ name, served: true, storage: i === 0, schema })),
    },
  });
}

function load(items: object[], hasControllers = true) {
  const catalog = new ObjectCatalog({ readFile: () => '', directory: '' }, { hasControllers });
  const { value, error } = catalog.add(items.map((item) => ({ item, locate: () => 'm.yaml:1' })));
  const objects = value?.map((manifest) => manifest.object);
  return {
    objects,
    kinds: objects?.map(({ kind }) => kind),
    error: error?.[0].text,
    notices: catalog.notices,
  };
}

it('replaces a Certificate with its Secret and skips a ServiceMonitor, with notices', () => {
  const { objects, notices } = load([certificate, monitor]);
  expect(objects).toMatchObject([
    { kind: 'Secret', metadata: { name: 'tls' }, stringData: { 'tls.key': 'placeholder' } },
  ]);
  expect(notices).toEqual([
    expect.stringMatching(/Certificate serving is replaced by its Secret .* cert-manager/),
    expect.stringMatching(/ServiceMonitor metrics is skipped, .* Prometheus operator/),
  ]);
});

it('keeps a Secret or a definition that the manifests have', () => {
  expect(load([certificate, object('v1', 'Secret', 'tls')]).kinds).toEqual(['Secret']);
  expect(load([monitor, definition('monitoring.coreos.com', 'ServiceMonitor', ['v1'])]).kinds).toContain(
    'ServiceMonitor',
  );
});

it('rejects other undefined kinds only with a controller', () => {
  expect(load([object('example.com/v1', 'Widget', 'w')]).error).toContain('no CustomResourceDefinition');
  expect(load([certificate, object('example.com/v1', 'Widget', 'w')], false).kinds).toEqual(['Secret']);
});

it('skips a sample that repeats a name in another version', () => {
  const widgets = (...versions: string[]) =>
    load([
      definition('example.com', 'Widget', ['v1', 'v2']),
      ...versions.map((one) => object(`example.com/${one}`, 'Widget', 'w')),
    ]);
  expect(widgets('v1', 'v2')).toMatchObject({
    kinds: ['CustomResourceDefinition', 'Widget'],
    notices: [expect.stringContaining('also defined in example.com/v1')],
  });
  expect(widgets('v1', 'v1').error).toContain('defined twice');
});
