import { KeyObject, subtle, X509Certificate } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterAll, expect, it } from 'vitest';

import { expiryMillis } from '../../src/api/certificates/certificate.ts';
import { readRequest, requestBytes } from '../../src/api/certificates/request.ts';
import { must } from '../../src/base/assert.ts';
import { certificateSignerOf } from '../../src/platform/os/crypto/certificate-signer.ts';
import {
  authorityOf,
  createAuthority,
  createSelfSigned,
  generateAuthority,
  issueCertificate,
  requestCertificate,
} from '../../src/platform/os/crypto/pki.ts';
import { certificateRequest } from '../controllers/certificates/requests.ts';
import { propertyRuns } from '../thorough.ts';

const directory = mkdtempSync(join(tmpdir(), 'drydock-signer-'));
afterAll(() => rmSync(directory, { recursive: true, force: true }));

it('issues a certificate for the requested subject with the given validity and usages', async () => {
  const authority = await createAuthority(directory);
  const request = await certificateRequest('CN=system:node:n1, O=system:nodes', [
    { type: 'dns', value: 'n1' },
    { type: 'ip', value: '10.0.0.7' },
    { type: 'id', value: '1.2.3' },
  ]);
  const bytes = must(requestBytes(request));
  expect(readRequest(bytes)).toEqual({
    commonName: 'system:node:n1',
    organizations: ['system:nodes'],
    dnsNames: ['n1'],
    emailAddresses: [],
    uris: [],
    ipAddresses: ['10.0.0.7'],
  });
  const terms = { usages: ['digital signature', 'server auth'], notBeforeMillis: Date.parse('2026-01-01') };
  const sign = certificateSignerOf(authority);
  const pem = await sign(bytes, { ...terms, notAfterMillis: Date.parse('2026-03-01') });
  const certificate = new X509Certificate(pem);
  expect(certificate.verify(new X509Certificate(authority.certificatePem).publicKey)).toBe(true);
  expect(certificate.ca).toBe(false);
  expect(certificate.subject.split('\n').toSorted()).toEqual(['CN=system:node:n1', 'O=system:nodes']);
  expect(certificate.subjectAltName).toBe('DNS:n1, IP Address:10.0.0.7');
  expect(certificate.keyUsage).toEqual(['1.3.6.1.5.5.7.3.1']);
  expect(certificate.validFrom).toBe('Jan  1 00:00:00 2026 GMT');
  expect(expiryMillis(btoa(pem))).toBe(Date.parse('2026-03-01'));
  // A certificate never outlives its CA.
  const long = await sign(bytes, { ...terms, notAfterMillis: Date.parse('2090-01-01') });
  expect(expiryMillis(btoa(long))).toBe(authority.certificate.notAfter.getTime());
});

it('signs with an RSA CA such as kubeadm creates', async () => {
  const { X509CertificateGenerator } = await import('@peculiar/x509');
  const algorithm = {
    name: 'RSASSA-PKCS1-v1_5',
    hash: 'SHA-256',
    modulusLength: 2048,
    publicExponent: Uint8Array.of(1, 0, 1),
  };
  const keys = await subtle.generateKey(algorithm, true, ['sign', 'verify']);
  const own = await X509CertificateGenerator.createSelfSigned({ name: 'CN=kubernetes', keys });
  const keyPem = KeyObject.from(keys.privateKey).export({ type: 'pkcs1', format: 'pem' }).toString();
  const sign = certificateSignerOf(await authorityOf(own.toString('pem'), keyPem));
  const request = must(requestBytes(await certificateRequest('CN=kim', [])));
  const pem = await sign(request, { usages: ['client auth'], notBeforeMillis: 0, notAfterMillis: 1000 });
  expect(new X509Certificate(pem).verify(KeyObject.from(keys.publicKey))).toBe(true);
});

it('certifies exactly the requested user, groups and hosts, as OpenSSL reads them', async () => {
  const { cert, key } = await generateAuthority('ca');
  const authority = await authorityOf(cert, key);
  const names = fc.string({ unit: fc.constantFrom(...'aé:#""\\,+='), minLength: 1, maxLength: 6 });
  const subjects = fc.record({
    commonName: names,
    organizations: fc.array(names, { maxLength: 2 }),
    holder: fc.option(names, { nil: undefined }),
    hosts: fc.tuple(fc.domain(), fc.ipV4(), fc.ipV6()),
  });
  await fc.assert(
    fc.property(subjects, async (subject) => {
      const { commonName, organizations, holder, hosts } = subject;
      const request = requestBytes(btoa((await requestCertificate(subject)).request));
      expect(readRequest(request)).toMatchObject({ commonName, organizations });
      const terms = { usages: [], notBeforeMillis: 0, notAfterMillis: 1000, holder };
      for (const [pem, unit] of [
        [await certificateSignerOf(authority)(request, terms), holder],
        [(await issueCertificate(authority, subject)).cert, holder],
        [(await createSelfSigned({ ...subject, days: 1 })).cert, undefined],
      ]) {
        const certificate = new X509Certificate(pem);
        const { CN, O = [], OU } = certificate.toLegacyObject().subject;
        expect([CN, [O].flat(), OU, certificate.ca]).toEqual([commonName, organizations, unit, false]);
        expect(hosts.map((host, i) => certificate[i === 0 ? 'checkHost' : 'checkIP'](host))).toEqual(hosts);
        expect(certificate.subjectAltName.split(', ')).toHaveLength(hosts.length);
      }
    }),
    { numRuns: propertyRuns(15), endOnFailure: true },
  );
});
