import { expect, it } from 'vitest';

import { certificateRequest } from '../../controllers/certificates/requests.ts';
import { Harness } from '../harness.ts';
import type { Json } from '../harness.ts';
import { settle } from '../test-platform.ts';

const requests = '/apis/certificates.k8s.io/v1/certificatesigningrequests';

async function requestFor(subject: string, signerName: string): Promise<Json> {
  const spec = { signerName, usages: ['client auth'], request: await certificateRequest(subject) };
  return { metadata: { name: 'r' }, spec };
}

it('rejects a CSR for system:masters in any string encoding', async () => {
  const h = await Harness.start();
  const bmpString = `#1e1c${Buffer.from('system:masters', 'utf16le').swap16().toString('hex')}`;
  const status = async (group: string) => {
    const request = await requestFor(`CN=eve, O=${group}`, 'kubernetes.io/kube-apiserver-client');
    return (await h.call('POST', requests, request)).status;
  };
  expect(await status('system:masters')).toBe(403);
  expect(await status(bmpString)).toBe(403);
  expect(await status('crew')).toBe(201);
});

it('requires the sign permission to write a condition', async () => {
  const h = await Harness.start();
  const rbac = '/apis/rbac.authorization.k8s.io/v1';
  const rules = [{ apiGroups: ['*'], resources: ['certificatesigningrequests/status'], verbs: ['patch'] }];
  await h.must('POST', `${rbac}/clusterroles`, { metadata: { name: 'u' }, rules });
  await h.must('POST', `${rbac}/clusterrolebindings`, {
    metadata: { name: 'u' },
    roleRef: { kind: 'ClusterRole', name: 'u' },
    subjects: [{ kind: 'User', name: 'u' }],
  });
  await h.must('POST', requests, await requestFor('CN=eve', 'example.com/signer'));
  await settle();
  const options = {
    identity: { user: 'u', groups: [] },
    headers: { 'content-type': 'application/merge-patch+json' },
  };
  const status = { conditions: [{ type: 'Checked', status: 'True' }] };
  const { json } = await h.call('PATCH', `${requests}/r/status`, { status }, options);
  expect(json['message']).toContain('user not permitted to sign requests');
});

it('lets a node request kubelet certificates only for its own name', async () => {
  const h = await Harness.start();
  const identity = { user: 'system:node:n1', groups: ['system:nodes'] };
  const requestAs = async (name: string, signer: string) => {
    const request = await requestFor(`O=system:nodes, CN=${name}`, `kubernetes.io/${signer}`);
    return h.call('POST', `${requests}?dryRun=All`, request, { identity });
  };
  for (const signer of ['kubelet-serving', 'kube-apiserver-client-kubelet']) {
    expect((await requestAs('system:node:n1', signer)).status).toBe(201);
    expect((await requestAs('system:node:n2', signer)).json['message']).toContain(
      'can only create a node CSR with CN=system:node:n1',
    );
  }
  expect((await requestAs('system:kube-proxy', 'kube-apiserver-client')).status).toBe(201);
});
