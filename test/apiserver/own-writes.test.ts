import { describe, expect, it } from 'vitest';

import { Harness } from './harness.ts';

const policies = '/apis/admissionregistration.k8s.io/v1/validatingadmissionpolicies';
const bindings = '/apis/admissionregistration.k8s.io/v1/validatingadmissionpolicybindings';
const definitions = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
const apiServices = '/apis/apiregistration.k8s.io/v1/apiservices';

const boats = {
  metadata: { name: 'boats.example.com' },
  spec: {
    group: 'example.com',
    scope: 'Cluster',
    names: { plural: 'boats', kind: 'Boat' },
    versions: [{ name: 'v1', served: true, storage: true, schema: { openAPIV3Schema: { type: 'object' } } }],
  },
};

/** Runs `work` while admission rejects all writes except the test's own, as an unavailable webhook would. */
async function whileRejected(harness: Harness, work: () => Promise<unknown>): Promise<void> {
  const resourceRules = [{ apiGroups: ['*'], apiVersions: ['*'], operations: ['*'], resources: ['*/*'] }];
  const metadata = { name: 'closed' };
  const validations = [{ expression: "request.userInfo.username == 'admin'" }];
  await harness.must('POST', policies, {
    metadata,
    spec: { matchConstraints: { resourceRules }, validations },
  });
  await harness.must('POST', bindings, {
    metadata,
    spec: { policyName: 'closed', validationActions: ['Deny'] },
  });
  await work();
  await harness.platform.clock.advance(12_000);
  await harness.must('DELETE', `${bindings}/closed`);
  await harness.platform.clock.advance(12_000);
}

describe('a server whose own writes are rejected keeps running and retries them', () => {
  it('establishes a definition', async () => {
    const harness = await Harness.start({ announces: true });
    await whileRejected(harness, () => harness.must('POST', definitions, boats));
    expect((await harness.get(`${definitions}/boats.example.com`)).text).toContain('InitialNamesAccepted');
  });

  it('removes a definition with its objects', async () => {
    const harness = await Harness.start();
    await harness.must('POST', definitions, boats);
    await harness.platform.clock.advance(1000);
    await harness.must('POST', '/apis/example.com/v1/boats', {
      apiVersion: 'example.com/v1',
      kind: 'Boat',
      metadata: { name: 'a' },
    });
    await whileRejected(harness, () => harness.must('DELETE', `${definitions}/boats.example.com`));
    expect((await harness.get(`${definitions}/boats.example.com`)).status).toBe(404);
  });

  it('writes the status of an APIService', async () => {
    const harness = await Harness.start();
    const service = { namespace: 'default', name: 'none' };
    const spec = { group: 'a.io', version: 'v1', groupPriorityMinimum: 1, versionPriority: 1, service };
    await whileRejected(harness, () =>
      harness.must('POST', apiServices, { metadata: { name: 'v1.a.io' }, spec }),
    );
    expect((await harness.get(`${apiServices}/v1.a.io`)).text).toContain('ServiceNotFound');
  });

  it('creates missing bootstrap objects', async () => {
    const harness = await Harness.start();
    const role = '/apis/rbac.authorization.k8s.io/v1/clusterroles/view';
    await whileRejected(harness, async () => {
      await harness.must('DELETE', role);
      await Harness.start({ etcd: harness.etcd, platform: harness.platform, announces: true });
    });
    await harness.must('GET', role);
  });
});
