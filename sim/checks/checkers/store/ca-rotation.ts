import { mapOf, textOf } from '../../../../src/api/formats/json.ts';
import { decodeBase64 } from '../../../../src/base/base64.ts';
import { decodeUtf8, emptyBytes } from '../../../../src/base/bytes.ts';
import {
  decodeRotation,
  joinTokensRange,
  rotationKey,
  type Rotation,
} from '../../../../src/cluster/ca-rotation/rotation-records.ts';
import { decodeKeyring, keyringKey, type Keyring } from '../../../../src/cluster/encryption/keyring.ts';
import type { Event } from '../../../../src/mvcc/types.ts';
import { withoutSimulatedCipher } from '../../../cluster/credentials/simulated-ciphers.ts';
import type { FactType, Observation } from '../../../cluster/observations.ts';
import { FactChecker } from './fact-checker.ts';

type HostTrust = Extract<Observation, { type: 'trust-changed' }>;

const nodesPrefix = '/registry/minions/';

/**
 * Checks that servers and nodes accept each other's certificates throughout a CA rotation, also those that are down.
 * Checks that the old CA key never decrypts a new token, and that nothing of it is valid once the rotation is complete.
 */
export class CaRotation extends FactChecker {
  readonly name = 'ca-rotation';
  readonly factTypes: readonly FactType[] = ['revision-applied', 'trust-changed', 'server-removal-requested'];
  #rotation: Rotation | undefined;
  #keyring: Keyring | undefined;
  readonly #hosts = new Map<string, HostTrust>();
  /** The servers and nodes that the operator has given up. */
  readonly #abandoned = new Set<string>();
  readonly #nodes = new Set<string>();
  /** The nodes that were registered when the rotation started. */
  #expectedNodes = new Set<string>();
  /** The pin of the key that signed the token in each Secret. */
  readonly #tokenSigners = new Map<string, string>();
  /** The keys of the join tokens, each with the pin of the CA that was the only trusted one at its creation. */
  readonly #joinTokens = new Map<string, string | undefined>();

  protected check(fact: Observation): string | undefined {
    let message: string | undefined;
    if (fact.type === 'revision-applied')
      message = fact.events.map((event) => this.#changed(event)).find(Boolean);
    else if (fact.type === 'server-removal-requested') this.#abandoned.add(fact.host);
    else if (fact.type === 'trust-changed') {
      this.#hosts.set(fact.host, fact);
      message = this.#findRejection();
    }
    return message;
  }

  #members(): readonly HostTrust[] {
    return [...this.#hosts.values()].filter(
      ({ host, role }) => !this.#abandoned.has(host) && (role === 'server' || this.#expectedNodes.has(host)),
    );
  }

  #findRejection(): string | undefined {
    const members = this.#members();
    for (const { host, role, trusted } of members) {
      const rejected = members.find(
        (peer) =>
          [role, peer.role].includes('server') && peer.presented.some((pin) => !trusted.includes(pin)),
      );
      if (rejected !== undefined)
        return `${host} does not trust the CA of ${rejected.host} in the stage ${this.#rotation?.stage}`;
    }
    return undefined;
  }

  #changed({ type, kv: { key, value } }: Event): string | undefined {
    if (type === 'delete') {
      this.#tokenSigners.delete(key);
      this.#joinTokens.delete(key);
      for (const names of [this.#nodes, this.#expectedNodes]) names.delete(key.replace(nodesPrefix, ''));
    } else if (key === rotationKey) return this.#rotationChanged(decodeRotation(value));
    else if (key === keyringKey) return this.#keyringChanged(decodeKeyring(value));
    else if (key.startsWith(nodesPrefix)) this.#nodes.add(key.slice(nodesPrefix.length));
    else if (key.startsWith(joinTokensRange.key)) {
      const pin = this.#rotation?.stage === 'retire' ? this.#rotation.pin : undefined;
      this.#joinTokens.getOrInsert(key, pin);
    } else if (key.startsWith('/registry/secrets/')) return this.#secretChanged(key, value);
    return undefined;
  }

  #secretChanged(key: string, value: Uint8Array): string | undefined {
    const { token } = mapOf(mapOf(JSON.parse(withoutSimulatedCipher(decodeUtf8(value))))['data']);
    const [signed = '', signer = 'first'] = decodeUtf8(decodeBase64(textOf(token)) ?? emptyBytes)
      .split('~')
      .toReversed();
    if (!signed.startsWith('dock.')) return undefined;
    this.#tokenSigners.set(key, signer);
    const isExposed = signer === this.#rotation?.pin && (this.#keyring?.keyId ?? signer) !== signer;
    return isExposed ? `${key} has a token of the new key, but the old CA key decrypts it` : undefined;
  }

  #keyringChanged(keyring: Keyring): string | undefined {
    const previous = this.#keyring;
    this.#keyring = keyring;
    if (previous === undefined || previous.keyId === keyring.keyId) return undefined;
    if (previous.keys[0].name === keyring.keys[0].name)
      return 'Secrets are still written with a key that the old CA key has protected';
    const lacking = this.#members().find(
      ({ role, trusted }) => role === 'server' && !trusted.includes(keyring.keyId),
    );
    return lacking && `the keyring is wrapped with a key that ${lacking.host} does not have`;
  }

  #rotationChanged(rotation: Rotation): string | undefined {
    const { pin, skipped, isComplete } = rotation;
    if (pin !== this.#rotation?.pin) this.#expectedNodes = new Set(this.#nodes);
    this.#rotation = rotation;
    for (const name of this.#nodes) if (skipped.includes(`node ${name}`)) this.#abandoned.add(name);
    if (!isComplete) return undefined;
    this.exercised = true;
    const isSkipped = (key: string): boolean =>
      skipped.includes(key.replace('/registry/secrets/', 'Secret '));
    const remaining = [
      ...this.#members().flatMap(({ host, role, trusted }) =>
        role === 'server' && trusted.join() !== pin ? [host] : [],
      ),
      ...[...this.#tokenSigners, ...this.#joinTokens].flatMap(([key, own]) =>
        own === pin || isSkipped(key) ? [] : [key],
      ),
      ...((this.#keyring?.keyId ?? pin) === pin ? [] : ['the keyring']),
    ];
    return remaining.length === 0
      ? undefined
      : `the rotation is complete, but the old keys still apply to ${remaining.join(', ')}`;
  }
}
