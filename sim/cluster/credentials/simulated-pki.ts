/**
 * Certificate requests and certificates with the structure of PKCS #10 and X.509, so that the API server and
 * the controllers parse and check them as usual. Their keys and signatures are empty.
 */

import { formatTime } from '../../../src/api/formats/time.ts';
import { must } from '../../../src/base/assert.ts';
import { decodeUtf8, encodeUtf8 } from '../../../src/base/bytes.ts';
import { der, derValues } from '../../../src/base/der.ts';
import { fnv1a64 } from '../../../src/base/hash.ts';
import { parseIpv4 } from '../../../src/base/ipv4.ts';
import type { NodeCertificateStore } from '../../../src/cluster/certificates/node-certificates.ts';
import type { RejoinProof, VerifyRejoinProof } from '../../../src/controllers/certificates/rejoin-proof.ts';
import type { SignCertificate } from '../../../src/platform/credentials.ts';

const tags = {
  integer: 0x02,
  octetString: 0x04,
  identifier: 0x06,
  utf8String: 0x0c,
  generalizedTime: 0x18,
  sequence: 0x30,
  set: 0x31,
  dnsName: 0x82,
  ipAddress: 0x87,
  attributes: 0xa0,
} as const;

const identifiers = {
  commonName: [0x55, 0x04, 0x03],
  organization: [0x55, 0x04, 0x0a],
  extensionRequest: [0x2a, 0x86, 0x48, 0x86, 0xf7, 0x0d, 0x01, 0x09, 0x0e],
  subjectAltName: [0x55, 0x1d, 0x11],
} as const;

const zero = der(tags.integer, Uint8Array.of(0));
const empty = sequence();

export const createSimulatedRequest: NodeCertificateStore['createRequest'] = (subject) => {
  const name = (type: keyof typeof identifiers, value: string): Uint8Array =>
    der(tags.set, typed(type, der(tags.utf8String, encodeUtf8(value))));
  const names = sequence(
    ...subject.organizations.map((organization) => name('organization', organization)),
    name('commonName', subject.commonName),
  );
  const hosts = subject.hosts.map((host) =>
    parseIpv4(host) === undefined
      ? der(tags.dnsName, encodeUtf8(host))
      : der(tags.ipAddress, Uint8Array.from(host.split('.'), Number)),
  );
  const extensions = sequence(typed('subjectAltName', der(tags.octetString, sequence(...hosts))));
  const attributes = der(tags.attributes, typed('extensionRequest', der(tags.set, extensions)));
  const request = sequence(sequence(zero, names, empty, attributes), empty, empty);
  return Promise.resolve({ request: pem('CERTIFICATE REQUEST', request), key: '' });
};

export const signSimulatedCertificate: SignCertificate = (request, { notBeforeMillis, notAfterMillis }) => {
  const [, subject] = derValues(derValues(derValues(request)[0]?.content)[0]?.content);
  const validity = sequence(time(notBeforeMillis), time(notAfterMillis));
  const fields = sequence(zero, empty, empty, validity, must(subject).whole, empty);
  return Promise.resolve(pem('CERTIFICATE', sequence(fields, empty, empty)));
};

/** Returns the proof with which `user` rejoins. A hash stands in for the signature. */
export function createSimulatedProof(user: string, request: string): RejoinProof {
  return { certificate: user, signature: fnv1a64(`${user} ${request}`).toString(16) };
}

export const verifySimulatedProof: VerifyRejoinProof = ({ certificate, signature }, request) =>
  createSimulatedProof(certificate, decodeUtf8(request)).signature === signature ? certificate : undefined;

function time(millis: number): Uint8Array {
  return der(tags.generalizedTime, encodeUtf8(formatTime(millis).replaceAll(/[-:T]/g, '')));
}

function typed(type: keyof typeof identifiers, value: Uint8Array): Uint8Array {
  return sequence(der(tags.identifier, Uint8Array.from(identifiers[type])), value);
}

function sequence(...values: readonly Uint8Array[]): Uint8Array {
  return der(tags.sequence, ...values);
}

function pem(type: string, bytes: Uint8Array): string {
  return `-----BEGIN ${type}-----\n${bytes.toBase64()}\n-----END ${type}-----\n`;
}
