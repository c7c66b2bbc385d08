/**
 * The CA of a test control plane. It encodes its three kinds of certificate itself (RFC 5280 §4.1), because loading the
 * library behind platform/os/crypto/pki.ts would be a fifth of the time until the first test.
 */

import { generateKeyPairSync, randomBytes, sign, type KeyObject } from 'node:crypto';

import { der } from '../../src/base/der.ts';
import type { Identity } from '../../src/platform/network.ts';

const dayMillis = 24 * 60 * 60 * 1000;
const validDays = 30;

const sequence = (...parts: readonly Uint8Array[]): Uint8Array => der(0x30, ...parts);
const oid = (hex: string): Uint8Array => der(0x06, Buffer.from(hex, 'hex'));
const yes = der(0x01, Buffer.of(0xff));
const extension = (id: string, value: Uint8Array): Uint8Array => sequence(oid(id), der(0x04, value));
const critical = (id: string, value: Uint8Array): Uint8Array => sequence(oid(id), yes, der(0x04, value));

const ids = {
  commonName: '550403',
  organization: '55040a',
  subjectKeyId: '551d0e',
  keyUsage: '551d0f',
  subjectAltName: '551d11',
  basicConstraints: '551d13',
  authorityKeyId: '551d23',
  extendedKeyUsage: '551d25',
  serverAuth: '2b06010505070301',
  clientAuth: '2b06010505070302',
  ecdsaWithSha256: '2a8648ce3d040302',
};
/** Bit strings of key usages. The first byte is the number of unused bits. */
const usages = { digitalSignature: Uint8Array.of(7, 0x80), keyCertSign: Uint8Array.of(2, 0x04) };

/** A certificate and its private key, in PEM. */
export interface IssuedCertificate {
  readonly cert: string;
  readonly key: string;
}

export class TestAuthority {
  readonly certificatePem: string;
  readonly #keys = generateKeys();
  readonly #keyId = randomBytes(20);
  readonly #name = nameOf({ user: 'drydock-test-ca', groups: [] });

  constructor() {
    this.certificatePem = this.#certify(this.#name, this.#keys.publicKey, [
      critical(ids.basicConstraints, sequence(yes)),
      critical(ids.keyUsage, der(0x03, usages.keyCertSign)),
      extension(ids.subjectKeyId, der(0x04, this.#keyId)),
    ]);
  }

  /** Returns a serving certificate for `localhost` and 127.0.0.1. */
  issueServer(): IssuedCertificate {
    const hosts = sequence(der(0x82, Buffer.from('localhost')), der(0x87, Buffer.of(127, 0, 0, 1)));
    const subject = { user: 'kube-apiserver', groups: [] };
    return this.#issue(subject, ids.serverAuth, [extension(ids.subjectAltName, hosts)]);
  }

  issueClient(subject: Identity): IssuedCertificate {
    return this.#issue(subject, ids.clientAuth, []);
  }

  #issue(subject: Identity, purpose: string, extensions: readonly Uint8Array[]): IssuedCertificate {
    const { publicKey, privateKey } = generateKeys();
    const cert = this.#certify(nameOf(subject), publicKey, [
      critical(ids.keyUsage, der(0x03, usages.digitalSignature)),
      extension(ids.extendedKeyUsage, sequence(oid(purpose))),
      extension(ids.authorityKeyId, sequence(der(0x80, this.#keyId))),
      ...extensions,
    ]);
    return { cert, key: pemOf(privateKey) };
  }

  #certify(subject: Uint8Array, publicKey: KeyObject, extensions: readonly Uint8Array[]): string {
    const algorithm = sequence(oid(ids.ecdsaWithSha256));
    const version3 = der(0xa0, der(0x02, Buffer.of(2)));
    const serialNumber = der(0x02, Buffer.of(1), randomBytes(15));
    const validity = sequence(timeOf(Date.now() - dayMillis), timeOf(Date.now() + validDays * dayMillis));
    const key = publicKey.export({ type: 'spki', format: 'der' });
    const head = [version3, serialNumber, algorithm, this.#name];
    const body = sequence(...head, validity, subject, key, der(0xa3, sequence(...extensions)));
    const signature = der(0x03, Buffer.of(0), sign('sha256', body, this.#keys.privateKey));
    const lines = Buffer.from(sequence(body, algorithm, signature))
      .toString('base64')
      .match(/.{1,64}/g)!;
    return `-----BEGIN CERTIFICATE-----\n${lines.join('\n')}\n-----END CERTIFICATE-----\n`;
  }
}

/** Returns a private key in PEM. It is an ECDSA key, because generating an RSA key can take half a second. */
export function generatePrivateKey(): string {
  return pemOf(generateKeys().privateKey);
}

function generateKeys(): { readonly publicKey: KeyObject; readonly privateKey: KeyObject } {
  return generateKeyPairSync('ec', { namedCurve: 'P-256' });
}

function pemOf(privateKey: KeyObject): string {
  return privateKey.export({ type: 'pkcs8', format: 'pem' }) as string;
}

function nameOf({ user, groups }: Identity): Uint8Array {
  const attribute = (id: string, text: string): Uint8Array =>
    der(0x31, sequence(oid(id), der(0x0c, Buffer.from(text))));
  return sequence(
    ...groups.map((group) => attribute(ids.organization, group)),
    attribute(ids.commonName, user),
  );
}

/** Returns a UTCTime, or from 2050 a GeneralizedTime. */
function timeOf(millis: number): Uint8Array {
  const text = new Date(millis).toISOString().replaceAll(/[-:T]|\.\d+/g, '');
  return text < '2050' ? der(0x17, Buffer.from(text.slice(2))) : der(0x18, Buffer.from(text));
}
