/**
 * The keys and CAs of simulated hosts in a scenario that rotates the CA. Every key is named after the pin of its CA.
 * The simulated network has no TLS, so hosts report what they trust and present, and `ca-rotation` compares that.
 */

import { assert, must } from '../../../src/base/assert.ts';
import { encodeUtf8 } from '../../../src/base/bytes.ts';
import { certificateBlocks } from '../../../src/base/pem.ts';
import type { NodeTrustStore } from '../../../src/cluster/ca-rotation/node-rotation.ts';
import {
  caBundleOf,
  trustedSetsOf,
  type KeySet,
  type RootKeys,
} from '../../../src/cluster/ca-rotation/root-keys.ts';
import { ServerKeys } from '../../../src/cluster/ca-rotation/server-keys.ts';
import { nodeCertificates } from '../../../src/cluster/certificates/node-certificates.ts';
import type { KeyRing, SignCertificate } from '../../../src/platform/credentials.ts';
import type { Platform } from '../../../src/platform/platform.ts';
import { differences } from '../differences.ts';
import type { FactSink } from '../observations.ts';
import { simulatedPinOf as pinOf } from './join-command.ts';
import { issuerLabel, type SimulatedCertificates } from './simulated-certificates.ts';

/** A power cut may fall before a write is durable, or between that and the report. */
const writeMillisMax = 200;

async function writeSlowly({ clock, random }: Platform, write: () => void): Promise<void> {
  await clock.sleep(random.integer(writeMillisMax));
  write();
  await clock.sleep(random.integer(writeMillisMax));
}

function keySetOf(ca: string): KeySet {
  return { ca, authorityKey: pinOf(ca), tokenKey: pinOf(ca) };
}

/** The key files of a server. They survive its restarts. */
export class SimulatedRootKeys {
  stored: RootKeys = keySetOf(differences.rootCa.value);
  readonly #facts: FactSink | undefined;
  #transportKey: string | undefined;

  constructor(facts: FactSink | undefined) {
    this.#facts = facts;
  }

  readonly signCertificate: SignCertificate = async (request, terms) =>
    `${issuerLabel}${pinOf(caBundleOf(this.stored))}\n${await differences.certificates.value(request, terms)}`;

  open(platform: Platform): Promise<ServerKeys> {
    const { hostname: host, random } = platform;
    const save = (keys: RootKeys): void => {
      this.stored = keys;
      const trusted = trustedSetsOf(keys).map(({ ca }) => pinOf(ca));
      this.#facts?.emit({
        type: 'trust-changed',
        host,
        role: 'server',
        trusted,
        presented: trusted.slice(0, 1),
      });
    };
    save(this.stored);
    return ServerKeys.open(this.stored, {
      generate: async () =>
        keySetOf(differences.rootCa.value.replace('\n', `\n${random.bytes(8).toHex()}\n`)),
      pinOf,
      keyEncryptionKeyOf: ({ authorityKey }) => ({ id: authorityKey, secret: encodeUtf8(authorityKey) }),
      openTokenKeys: async (sets) => keyRingOf(sets.map(({ tokenKey }) => tokenKey)),
      install: (keys) => writeSlowly(platform, () => save(keys)),
      readDerivedCas: () => ({
        kubeletServing: caBundleOf(this.stored),
        frontProxy: caBundleOf(this.stored),
      }),
      ensureTransportKey: async (probe) => {
        await writeSlowly(platform, () => (this.#transportKey = `${host}/${probe}`));
        return must(this.#transportKey);
      },
      seal: async (set, transportKey) => JSON.stringify([transportKey, set]),
      unseal: async (sealed) => {
        const [transportKey, set] = JSON.parse(sealed) as [string, KeySet];
        assert(
          transportKey === this.#transportKey,
          'the new keys were sealed for a transport key that is gone',
        );
        return set;
      },
    });
  }
}

/** A token's header names its key before a `~`, except for the first key, which servers without root keys share. */
function keyRingOf(names: readonly string[]): KeyRing {
  const ring = differences.tokenKeys.value;
  const first = pinOf(differences.rootCa.value);
  return {
    publicKeys: names.map((kid) => ({ kid })),
    sign: async (claims) => (names[0] === first ? '' : `${names[0]}~`) + (await ring.sign(claims)),
    async verify(token) {
      const [signed = '', name = first] = token.split('~').toReversed();
      return names.includes(name) ? ring.verify(signed) : undefined;
    },
  };
}

/** The CA bundle of a node. It survives restarts. */
export class SimulatedNodeTrust {
  bundle: string = differences.rootCa.value;
  readonly #certificates: Pick<SimulatedCertificates, 'issuerOf'>;
  readonly #facts: FactSink | undefined;

  constructor(certificates: Pick<SimulatedCertificates, 'issuerOf'>, facts: FactSink | undefined) {
    this.#certificates = certificates;
    this.#facts = facts;
  }

  open(platform: Platform): NodeTrustStore {
    const pinsIn = (bundle: string): readonly string[] => certificateBlocks(bundle).map(pinOf);
    const issuerOf = (kind: (typeof nodeCertificates)[number]): string =>
      this.#certificates.issuerOf(kind) ?? pinOf(differences.rootCa.value);
    const save = (bundle: string): void => {
      this.bundle = bundle;
      const [trusted, presented] = [pinsIn(bundle), nodeCertificates.map(issuerOf)];
      this.#facts?.emit({ type: 'trust-changed', host: platform.hostname, role: 'node', trusted, presented });
    };
    save(this.bundle);
    return {
      trust: (bundle) => writeSlowly(platform, () => save(bundle)),
      isIssuedBy: (kind, issuers) => pinsIn(issuers).includes(issuerOf(kind)),
    };
  }
}
