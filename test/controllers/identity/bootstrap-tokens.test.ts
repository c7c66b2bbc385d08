import { compactVerify } from 'jose';
import { afterEach, expect, it } from 'vitest';

import type { ConfigMap } from '../../../src/api/types/core.ts';
import { bootstrapSigner } from '../../../src/controllers/identity/bootstrap-signer.ts';
import { tokenCleaner } from '../../../src/controllers/identity/token-cleaner.ts';
import { meta } from '../builders.ts';
import { ControllerHarness } from '../controller-harness.ts';

let lab: ControllerHarness;
afterEach(() => lab.stop());

const secret = '0123456789abcdef';

function token(id: string, more: Readonly<Record<string, string>>): void {
  const data = { 'token-id': id, 'token-secret': secret, 'usage-bootstrap-signing': 'true', ...more };
  lab.server.put('/api/v1/secrets', {
    apiVersion: 'v1',
    kind: 'Secret',
    type: 'bootstrap.kubernetes.io/token',
    metadata: meta(`bootstrap-token-${id}`, { namespace: 'kube-system' }),
    data: Object.fromEntries(Object.entries(data).map(([key, value]) => [key, btoa(value)])),
  });
}

it('cluster-info is signed with each signing token, until the token expires and is deleted', async () => {
  lab = new ControllerHarness(bootstrapSigner, tokenCleaner);
  const kubeconfig = 'clusters: []';
  lab.server.put('/api/v1/configmaps', {
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: meta('cluster-info', { namespace: 'kube-public' }),
    data: { kubeconfig, 'jws-kubeconfig-oldone': 'x' },
  });
  const expiration = new Date(lab.platform.clock.wallMillis() + 10_000).toISOString();
  token('always', {});
  token('brief1', { expiration });
  token('silent', { 'usage-bootstrap-signing': 'false' });
  const info = () =>
    lab.server.get<ConfigMap>('/api/v1/namespaces/kube-public/configmaps/cluster-info')?.data ?? {};
  await lab.advanceSeconds(3);
  expect(Object.keys(info()).toSorted()).toEqual([
    'jws-kubeconfig-always',
    'jws-kubeconfig-brief1',
    'kubeconfig',
  ]);
  const whole = info()['jws-kubeconfig-always']!.replace('..', `.${btoa(kubeconfig).replaceAll('=', '')}.`);
  const { protectedHeader } = await compactVerify(whole, new TextEncoder().encode(secret));
  expect(protectedHeader).toEqual({ alg: 'HS256', kid: 'always' });
  await lab.advanceSeconds(10);
  expect(lab.server.get('/api/v1/namespaces/kube-system/secrets/bootstrap-token-brief1')).toBeUndefined();
  expect(lab.server.get('/api/v1/namespaces/kube-system/secrets/bootstrap-token-silent')).toBeDefined();
  expect(Object.keys(info())).not.toContain('jws-kubeconfig-brief1');
});

it('a token that expires loses its signature even if it is not deleted', async () => {
  lab = new ControllerHarness(bootstrapSigner);
  const metadata = meta('cluster-info', { namespace: 'kube-public' });
  lab.server.put('/api/v1/configmaps', { kind: 'ConfigMap', metadata, data: { kubeconfig: 'a' } });
  token('brief1', { expiration: new Date(lab.platform.clock.wallMillis() + 5000).toISOString() });
  await lab.advanceSeconds(7);
  expect(lab.server.objects<ConfigMap>('/api/v1/configmaps')[0].data).toEqual({ kubeconfig: 'a' });
});
