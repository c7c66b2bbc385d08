import { expiryMillis } from '../../../src/api/certificates/certificate.ts';
import { must } from '../../../src/base/assert.ts';
import { encodeBase64 } from '../../../src/base/base64.ts';
import { encodeUtf8 } from '../../../src/base/bytes.ts';
import {
  nodeCertificates,
  type NodeCertificate,
  type NodeCertificateStore,
} from '../../../src/cluster/certificates/node-certificates.ts';
import { createSimulatedRequest } from './simulated-pki.ts';

/** A certificate is renewed this long before it expires: a fifth of its lifetime of a year. */
const renewalMillis = 73 * 24 * 3_600_000;

/** The certificates of a simulated node. They survive its restarts. */
export class SimulatedCertificates implements NodeCertificateStore {
  readonly createRequest = createSimulatedRequest;
  /** The wall-clock time at which each certificate that the node has is due for renewal. */
  readonly #dueAtMillis: Map<NodeCertificate, number>;

  /** A node that has joined before the run has certificates that outlast it. */
  constructor(hasJoined: boolean) {
    this.#dueAtMillis = new Map(hasJoined ? nodeCertificates.map((kind) => [kind, Infinity]) : []);
  }

  has(kind: NodeCertificate): boolean {
    return this.#dueAtMillis.has(kind);
  }

  save(kind: NodeCertificate, { cert }: { readonly cert: string }): void {
    const expiry = must(expiryMillis(encodeBase64(encodeUtf8(cert))), 'the issued certificate has no expiry');
    this.#dueAtMillis.set(kind, expiry - renewalMillis);
  }

  isDue(kind: NodeCertificate, nowMillis: number): boolean {
    return nowMillis >= (this.#dueAtMillis.get(kind) ?? -Infinity);
  }

  isLegacy(): boolean {
    return false;
  }

  /** Makes all certificates due for renewal. */
  age(): void {
    for (const kind of this.#dueAtMillis.keys()) this.#dueAtMillis.set(kind, -Infinity);
  }

  discard(): void {
    this.#dueAtMillis.clear();
  }
}
