import { afterEach, beforeEach, expect, it } from 'vitest';

import { simulatedKeyRing } from '../../../sim/engine/core/simulated-key-ring.ts';
import type { Secret } from '../../../src/api/types/core.ts';
import { serviceAccountToken } from '../../../src/controllers/identity/service-account-token.ts';
import { meta } from '../builders.ts';
import { withContext, ControllerHarness } from '../controller-harness.ts';

let lab: ControllerHarness;
const stored = (): Secret | undefined => lab.server.get<Secret>('/api/v1/namespaces/default/secrets/key');

async function createTokenSecret(more: Readonly<Record<string, string>> = {}): Promise<void> {
  const metadata = meta('key', { annotations: { 'kubernetes.io/service-account.name': 'robot', ...more } });
  lab.server.put('/api/v1/secrets', {
    apiVersion: 'v1',
    kind: 'Secret',
    type: 'kubernetes.io/service-account-token',
    metadata,
  });
  await lab.advanceSeconds(2);
}

beforeEach(() => {
  lab = new ControllerHarness(
    withContext(serviceAccountToken, { tokenKeys: simulatedKeyRing, rootCa: 'authority' }),
  );
  lab.server.put('/api/v1/serviceaccounts', {
    apiVersion: 'v1',
    kind: 'ServiceAccount',
    metadata: meta('robot'),
  });
});

afterEach(() => lab.stop());

it("a Secret gets its account's token, and is deleted with the account", async () => {
  await createTokenSecret();
  const { token = '', ...others } = stored()?.data ?? {};
  expect(others).toEqual({ 'ca.crt': btoa('authority'), namespace: btoa('default') });
  expect(await simulatedKeyRing.verify(atob(token))).toMatchObject({
    sub: 'system:serviceaccount:default:robot',
    'kubernetes.io/serviceaccount/secret.name': 'key',
  });
  lab.server.remove('/api/v1/namespaces/default/serviceaccounts/robot');
  await lab.advanceSeconds(2);
  expect(stored()).toBeUndefined();
});

it('a Secret of a previous account with the same name is deleted', async () => {
  await createTokenSecret({ 'kubernetes.io/service-account.uid': 'earlier' });
  expect(stored()).toBeUndefined();
});
