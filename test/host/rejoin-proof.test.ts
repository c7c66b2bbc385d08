import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { expect, it } from 'vitest';

import { createRejoinProof, rejoinProofVerifier } from '../../src/host/pki/rejoin-proof.ts';
import { createAuthority, issueCertificate } from '../../src/platform/os/crypto/pki.ts';

it("accepts a rejoin proof only for its own request, key and cluster's CA", async () => {
  const directory = mkdtempSync(join(tmpdir(), 'drydock-rejoin-'));
  const [ca, otherCa] = await Promise.all(['a', 'b'].map((name) => createAuthority(join(directory, name))));
  rmSync(directory, { recursive: true });
  const subject = { commonName: 'system:node:n1', organizations: ['system:nodes'], hosts: [] };
  const [own, foreign] = await Promise.all([ca, otherCa].map((each) => issueCertificate(each, subject)));
  const verify = (proof) => rejoinProofVerifier(ca.certificatePem)(proof, Buffer.from('request'));
  expect(verify(createRejoinProof(own, 'request'))).toBe('system:node:n1');
  expect(verify(createRejoinProof(own, 'another request'))).toBeUndefined();
  expect(verify(createRejoinProof(foreign, 'request'))).toBeUndefined();
  expect(verify(createRejoinProof({ cert: own.cert, key: foreign.key }, 'request'))).toBeUndefined();
  expect(verify({ certificate: 'not PEM', signature: '!' })).toBeUndefined();
});
