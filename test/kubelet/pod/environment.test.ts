import { describe, expect, it } from 'vitest';

import type { ConfigMap, Secret } from '../../../src/api/types/core.ts';
import type { Container, EnvVar } from '../../../src/api/types/pod.ts';
import type { Service } from '../../../src/api/types/service.ts';
import {
  expandVariables,
  resolveEnvironment,
  serviceEnvironment,
} from '../../../src/kubelet/pod/environment.ts';
import { fieldOf } from '../../../src/kubelet/pod/fields.ts';
import { podOf } from '../objects.ts';

const metadata = { uid: 'u', resourceVersion: '1', creationTimestamp: '2026-11-23T00:00:00Z' };
const settings: ConfigMap = {
  apiVersion: 'v1',
  kind: 'ConfigMap',
  metadata: { ...metadata, name: 'settings', namespace: 'default' },
  data: { color: 'blue' },
};

const password: Secret = {
  apiVersion: 'v1',
  kind: 'Secret',
  metadata: { ...metadata, name: 'password', namespace: 'default' },
  data: { word: 'c2VzYW1l' },
};

function resolve(env: readonly EnvVar[], container: Partial<Container> = {}) {
  const pod = podOf({ container: { env, ...container } });
  return resolveEnvironment(pod.spec.containers[0]!, {
    pod,
    podIPs: ['127.20.0.2'],
    hostIP: '127.0.0.1',
    configMaps: new Map([['settings', settings]]),
    secrets: new Map([['password', password]]),
    capacity: { cpu: '4', memory: '1Gi' },
    services: { WEB_SERVICE_HOST: '127.97.0.1' },
  });
}

const field = (fieldPath: string): EnvVar => ({ name: 'X', valueFrom: { fieldRef: { fieldPath } } });
const key = (name: string, key: string, optional = false): EnvVar => ({
  name: 'X',
  valueFrom: { configMapKeyRef: { name, key, optional } },
});

describe('environment of a container', () => {
  it('expands references to earlier variables only', () => {
    const env = [
      { name: 'A', value: '1' },
      { name: 'B', value: '$(A)-$(C)-$(WEB_SERVICE_HOST)' },
      { name: 'C', value: '3' },
    ];
    expect(resolve(env)).toMatchObject({ ok: true, value: { A: '1', B: '1-$(C)-127.97.0.1', C: '3' } });
  });

  it.each([
    ['$(A)', '1'],
    ['$$(A)', '$(A)'],
    ['$$$(A)', '$1'],
    ['$(UNKNOWN)', '$(UNKNOWN)'],
    ['$A and $', '$A and $'],
    ['$(toString)', '$(toString)'],
  ])('%s is %s', (text, expected) => {
    expect(expandVariables(text, { A: '1' })).toBe(expected);
  });

  it.each([
    ['metadata.name', 'web'],
    ['metadata.namespace', 'default'],
    ['metadata.uid', 'u1'],
    ['spec.nodeName', 'node-1'],
    ['status.podIP', '127.20.0.2'],
    ['status.hostIP', '127.0.0.1'],
  ])('field %s', (path, expected) => {
    expect(resolve([field(path)])).toMatchObject({ ok: true, value: { X: expected } });
  });

  it.each([
    [key('settings', 'color'), { ok: true, value: { X: 'blue' } }],
    [key('nope', 'color'), { ok: false, error: 'configmap "nope" not found' }],
    [key('settings', 'size'), { ok: false, error: "couldn't find key size in ConfigMap default/settings" }],
    [
      key('settings', 'valueOf'),
      { ok: false, error: "couldn't find key valueOf in ConfigMap default/settings" },
    ],
    [field('spec.bogus'), { ok: false, error: 'unsupported fieldPath: spec.bogus' }],
  ])('%j', (variable, expected) => {
    expect(resolve([variable])).toMatchObject(expected);
  });

  it('imports whole ConfigMaps and Secrets, and single keys', () => {
    const envFrom = [
      { configMapRef: { name: 'settings' }, prefix: 'MY_' },
      { secretRef: { name: 'password' } },
      { secretRef: { name: 'none', optional: true } },
    ];
    const env = [{ name: 'X', valueFrom: { secretKeyRef: { name: 'password', key: 'word' } } }];
    expect(resolve(env, { envFrom })).toMatchObject({
      ok: true,
      value: { MY_color: 'blue', word: 'sesame', X: 'sesame' },
    });
    const missing = resolve([], { envFrom: [{ secretRef: { name: 'none' } }] });
    expect(missing).toEqual({ ok: false, error: 'secret "none" not found' });
  });

  it.each([
    ['limits.cpu', '1', '2'],
    ['limits.memory', '1Mi', '1024'],
    ['requests.cpu', '1m', '500'],
  ])('%s in units of %s is %s', (resource, divisor, expected) => {
    const resources = { limits: { cpu: '1500m' }, requests: { cpu: '500m' } };
    const variable = { name: 'X', valueFrom: { resourceFieldRef: { resource, divisor } } };
    expect(resolve([variable], { resources })).toMatchObject({ ok: true, value: { X: expected } });
  });

  it('does not mistake an Object.prototype property for a label', () => {
    const pod = podOf({});
    const source = { pod: { ...pod, metadata: { ...pod.metadata, labels: {} } }, podIPs: [], hostIP: '' };
    expect(fieldOf("metadata.labels['constructor']", source)).toEqual({ ok: true, value: '' });
  });

  it('omits optional variables that are missing', () => {
    expect(resolve([key('nope', 'color', true)])).toEqual({
      ok: true,
      value: { WEB_SERVICE_HOST: '127.97.0.1' },
    });
  });

  it('includes the Services of the pod’s namespace and the API server', () => {
    const service = (namespace: string, name: string, clusterIP: string): Service => ({
      apiVersion: 'v1',
      kind: 'Service',
      metadata: { ...metadata, name, namespace },
      spec: { clusterIP, ports: [{ name: 'http-alt', port: 8080 }] },
    });
    const services = [
      service('default', 'my-web', '127.96.0.10'),
      service('default', 'kubernetes', '127.96.0.1'),
      service('other', 'db', '127.96.0.11'),
      service('default', 'headless', 'None'),
    ];
    const mapped = (clusterIP: string): string => clusterIP.replace('127.96', '127.97');
    const api = {
      KUBERNETES_PORT: 'tcp://127.97.0.1:8080',
      KUBERNETES_PORT_8080_TCP: 'tcp://127.97.0.1:8080',
      KUBERNETES_PORT_8080_TCP_ADDR: '127.97.0.1',
      KUBERNETES_PORT_8080_TCP_PORT: '8080',
      KUBERNETES_PORT_8080_TCP_PROTO: 'tcp',
      KUBERNETES_SERVICE_HOST: '127.97.0.1',
      KUBERNETES_SERVICE_PORT: '8080',
      KUBERNETES_SERVICE_PORT_HTTP_ALT: '8080',
    };
    expect(serviceEnvironment(podOf(), services, mapped)).toEqual({
      ...api,
      MY_WEB_PORT: 'tcp://127.97.0.10:8080',
      MY_WEB_PORT_8080_TCP: 'tcp://127.97.0.10:8080',
      MY_WEB_PORT_8080_TCP_ADDR: '127.97.0.10',
      MY_WEB_PORT_8080_TCP_PORT: '8080',
      MY_WEB_PORT_8080_TCP_PROTO: 'tcp',
      MY_WEB_SERVICE_HOST: '127.97.0.10',
      MY_WEB_SERVICE_PORT: '8080',
      MY_WEB_SERVICE_PORT_HTTP_ALT: '8080',
    });
    expect(serviceEnvironment(podOf({ spec: { enableServiceLinks: false } }), services, mapped)).toEqual(api);
  });
});
