/** Rejects revoked credentials, and ends the responses, streams and links that they have open. */

import type { Credential } from './network.ts';
import { StreamGate } from './stream-gate.ts';

export const revokedMessage = 'the credential has been revoked';

export class CredentialGate extends StreamGate<Credential> {
  /** Set while a process that has just started fetches the revocations that it missed. Requests wait for it. */
  catchingUp: Promise<void> | undefined;
  /** Returns why a credential that is not known to be revoked cannot be accepted yet, in a request for `path`. */
  whyHeld: ((credential: Credential, path?: string) => string | undefined) | undefined;
  #isRevoked: (credential: Credential) => boolean = () => false;
  /** The listeners' limits on connections and streams bound this set. */
  readonly #open = new Set<{ readonly credential: Credential; readonly close: () => void }>();

  isRevoked(credential: Credential): boolean {
    return this.#isRevoked(credential);
  }

  /** Replaces the rule, and closes everything that a credential which it matches has open. */
  enforce(isRevoked: (credential: Credential) => boolean): void {
    this.#isRevoked = isRevoked;
    for (const each of this.#open) if (isRevoked(each.credential) && this.#open.delete(each)) each.close();
  }

  track(credential: Credential, close: () => void): () => void {
    const entry = { credential, close };
    if (this.#isRevoked(credential)) close();
    else this.#open.add(entry);
    return () => void this.#open.delete(entry);
  }
}
