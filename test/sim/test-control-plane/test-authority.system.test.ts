import { createPrivateKey, X509Certificate } from 'node:crypto';
import { expect, it } from 'vitest';

import { TestAuthority } from '../../../sim/test-control-plane/test-authority.ts';

it.each([1, 100, 200, 400])('issues a valid certificate for a user name of %i characters', (length) => {
  const authority = new TestAuthority();
  const ca = new X509Certificate(authority.certificatePem);
  const user = 'u'.repeat(length);
  const { cert, key } = authority.issueClient({ user, groups: ['a', 'é'] });
  const issued = new X509Certificate(cert);
  expect(issued.subject).toBe(`O=a\nO=é\nCN=${user}`);
  expect([ca.ca, issued.ca]).toEqual([true, false]);
  expect(issued.checkIssued(ca) && issued.verify(ca.publicKey)).toBe(true);
  expect(issued.checkPrivateKey(createPrivateKey(key))).toBe(true);
});
