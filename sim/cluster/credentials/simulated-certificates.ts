import { expiryMillis } from '../../../src/api/certificates/certificate.ts';
import { must } from '../../../src/base/assert.ts';
import { encodeUtf8 } from '../../../src/base/bytes.ts';
import {
  nodeCertificates,
  type NodeCertificate,
  type NodeCertificateStore,
} from '../../../src/cluster/certificates/node-certificates.ts';
import { worldStartMillis } from '../../engine/core/clock.ts';
import { createSimulatedRequest } from './simulated-pki.ts';

const dayMillis = 24 * 3_600_000;
/** No certificate is valid before the cluster's CA was created. */
const caCreatedMillis = worldStartMillis - 30 * dayMillis;
const firstExpiryMillis = worldStartMillis + 365 * dayMillis;
/** A certificate is renewed this long before it expires: a fifth of its lifetime of a year. */
const renewalMillis = 73 * dayMillis;

/** If the CA can be rotated, a certificate starts with a line of this text and the pin of its CA. */
export const issuerLabel = 'issuer ';

interface HeldCertificate {
  readonly issuer?: string | undefined;
  /** Wall-clock times. */
  readonly dueAtMillis: number;
  readonly expiryMillis: number;
}

/** The certificates of a simulated node. They survive its restarts. */
export class SimulatedCertificates implements NodeCertificateStore {
  readonly #held: Map<NodeCertificate, HeldCertificate>;
  /** The hosts of the serving certificate, and those of the last request for one. */
  #hosts: readonly string[];
  #requestedHosts: readonly string[] = [];

  /** A node that has joined before the run has certificates for `address` that last a year. */
  constructor(hasJoined: boolean, address: string) {
    const first = { dueAtMillis: firstExpiryMillis - renewalMillis, expiryMillis: firstExpiryMillis };
    this.#held = new Map(hasJoined ? nodeCertificates.map((kind) => [kind, first]) : []);
    this.#hosts = [address];
  }

  readonly createRequest: NodeCertificateStore['createRequest'] = (subject) => {
    if (subject.hosts.length > 0) this.#requestedHosts = subject.hosts;
    return createSimulatedRequest(subject);
  };

  has(kind: NodeCertificate): boolean {
    return this.#held.has(kind);
  }

  save(kind: NodeCertificate, { cert }: { readonly cert: string }): void {
    const expiry = must(expiryMillis(encodeUtf8(cert).toBase64()), 'the issued certificate has no expiry');
    const issuer = cert.startsWith(issuerLabel)
      ? cert.slice(issuerLabel.length, cert.indexOf('\n'))
      : undefined;
    this.#held.set(kind, { issuer, dueAtMillis: expiry - renewalMillis, expiryMillis: expiry });
    if (kind === 'serving') this.#hosts = this.#requestedHosts;
  }

  isDue(kind: NodeCertificate, nowMillis: number): boolean {
    return nowMillis >= (this.#held.get(kind)?.dueAtMillis ?? -Infinity);
  }

  expiryMillis(kind: NodeCertificate): number | undefined {
    return this.#held.get(kind)?.expiryMillis;
  }

  isValid(kind: NodeCertificate, nowMillis: number): boolean {
    return nowMillis >= caCreatedMillis && nowMillis < (this.expiryMillis(kind) ?? Infinity);
  }

  issuerOf(kind: NodeCertificate): string | undefined {
    return this.#held.get(kind)?.issuer;
  }

  serves(address: string): boolean {
    return this.#hosts.includes(address);
  }

  isLegacy(): boolean {
    return false;
  }

  /** Makes all certificates due for renewal. */
  age(): void {
    for (const [kind, held] of this.#held) this.#held.set(kind, { ...held, dueAtMillis: -Infinity });
  }

  expire(atMillis = 0): void {
    for (const [kind, held] of this.#held)
      this.#held.set(kind, { ...held, dueAtMillis: 0, expiryMillis: atMillis });
  }

  discard(): void {
    this.#held.clear();
  }
}
