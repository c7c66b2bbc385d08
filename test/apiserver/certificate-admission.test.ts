import { expect, it } from 'vitest';

import { certificateRequest } from '../controllers/certificates/requests.ts';
import { Harness } from './harness.ts';
import type { Json } from './harness.ts';

const requests = '/apis/certificates.k8s.io/v1/certificatesigningrequests';

async function requestFor(subject: string, signerName: string): Promise<Json> {
  const spec = { signerName, usages: ['client auth'], request: await certificateRequest(subject) };
  return { metadata: { name: 'r' }, spec };
}

it('takes no request to be a master, in whatever letters', async () => {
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
