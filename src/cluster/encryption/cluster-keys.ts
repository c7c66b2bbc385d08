import {
  withEncryption,
  type EncryptionRules,
  type EncryptionSource,
} from '../../apiserver/encryption/encrypting-client.ts';
import { registryPrefix } from '../../apiserver/encryption/stored-resources.ts';
import { ValueTransformer, type Provider } from '../../apiserver/encryption/transformer.ts';
import { must } from '../../base/assert.ts';
import { UserError } from '../../base/user-error.ts';
import { withOverrides } from '../../etcd/client/client.ts';
import type { Compare, EtcdClient, KeyValue, RequestOp } from '../../etcd/client/client.ts';
import { EtcdError } from '../../etcd/errors.ts';
import type { Ciphers } from '../../platform/credentials.ts';
import type { Platform } from '../../platform/platform.ts';
import {
  decodeKeyring,
  encodeKeyring,
  keyMismatchError,
  keyringKey,
  KeyWrapper,
  type KeyEncryptionKey,
  type Keyring,
} from './keyring.ts';

/** A read that still fails after these attempts ends the server's start. */
const firstRead = { attemptsMax: 20, retryMillis: 100 };

export interface EncryptionAdapters {
  readonly ciphers: Ciphers;
  /** Returns a key for each cluster CA whose key the server has. The first wraps a new keyring. */
  keyEncryptionKeys(): readonly KeyEncryptionKey[];
  /** The file from which that key is derived, for error messages. */
  readonly keyFile: string;
  /** Leaves a new cluster unencrypted, as the data of 0.1.0 is, so that a simulation can enable encryption. */
  readonly startsUnencrypted?: boolean;
  /** Records that the store needs the key, so that the next start can check it before it opens the store. */
  recordKeyId(id: string): void;
  /** Removes compacted data from the files of this server's store member. Rejects with EtcdError. */
  purgeStore(): Promise<void>;
}

/** The keyring as of one revision. Without encryption, there is no keyring and the revision is 0. */
export interface KeyringState {
  readonly keyring: Keyring | undefined;
  readonly revision: number;
}

/** Every API server creates this object when it first starts, and it cannot be deleted. */
const bootstrappedKey = `${registryPrefix}/namespaces/kube-system`;

/** One server's view of the cluster's keyring. All methods reject with EtcdError. */
export class ClusterKeys implements EncryptionSource {
  readonly remedy =
    'restore a snapshot, or save that key and then delete it with etcdctl through --etcd-socket';
  /** The store client for the API server, which encrypts and decrypts Secrets. */
  readonly client: EtcdClient;
  rules: EncryptionRules;
  state: KeyringState = { keyring: undefined, revision: 0 };
  readonly #platform: Platform;
  readonly #etcd: EtcdClient;
  readonly #adapters: EncryptionAdapters;
  readonly #failure = Promise.withResolvers<string>();
  #mayBeNewCluster = false;

  /** Needs no quorum. @throws UserError if this server cannot unwrap the cluster's keys */
  static async open(
    platform: Platform,
    etcd: EtcdClient,
    adapters: EncryptionAdapters,
  ): Promise<ClusterKeys> {
    const keys = new ClusterKeys(platform, etcd, adapters);
    keys.#adopt(await keys.#readAtStart(keyringKey));
    keys.#mayBeNewCluster =
      adapters.startsUnencrypted !== true &&
      adapters.keyEncryptionKeys().length > 0 &&
      keys.state.keyring === undefined &&
      (await keys.#readAtStart(bootstrappedKey)) === undefined;
    return keys;
  }

  private constructor(platform: Platform, etcd: EtcdClient, adapters: EncryptionAdapters) {
    this.#platform = platform;
    this.#etcd = etcd;
    this.#adapters = adapters;
    this.rules = this.#rulesOf(['identity'], 0);
    const encrypting = withEncryption(etcd, this);
    this.client = withOverrides(encrypting, {
      txn: (request) =>
        this.#mayBeNewCluster
          ? this.#encryptNewCluster().then(() => encrypting.txn(request))
          : encrypting.txn(request),
    });
  }

  /** Resolves with the reason if the store turns out to have keys that this server cannot unwrap. */
  get failed(): Promise<string> {
    return this.#failure.promise;
  }

  /** Reads the keyring from the local member, which is recent enough for any response of that member (K1). */
  async refresh(): Promise<void> {
    const stored = await this.#readLocally(keyringKey);
    try {
      this.#adopt(stored);
    } catch (error) {
      if (!(error instanceof UserError)) throw error;
      this.#failure.resolve(error.message);
      throw new EtcdError('failed-precondition', error.message);
    }
  }

  /** Returns the cluster's current keyring, after a linearizable read. */
  async read(): Promise<KeyringState> {
    await this.#etcd.range({ key: keyringKey, keysOnly: true });
    await this.refresh();
    return this.state;
  }

  /** Starts a rotation, or enables encryption. Does nothing if the keyring has changed since `state`. */
  addKey(state: KeyringState): Promise<void> {
    const wrapper = must(
      this.#wrapperOf(state.keyring),
      'a server without the key encryption key cannot add a key',
    );
    return this.replace(state, wrapper.addKey(state.keyring, 'rewriting'));
  }

  /** Moves the keyring to `key`, which every server must have, and starts a rotation. A concurrent change prevents it. */
  async rewrap(key: KeyEncryptionKey): Promise<void> {
    const state = await this.read();
    const { keyring } = state;
    if (keyring !== undefined && keyring.keyId !== key.id)
      await this.replace(state, must(this.#wrapperOf(keyring)).rewrap(keyring, key));
  }

  /** Writes `keyring` together with `also`, unless the keyring has changed since `state`. */
  async replace(state: KeyringState, keyring: Keyring, also: readonly RequestOp[] = []): Promise<void> {
    await this.#write([unchangedSince(state.revision)], keyring, also);
  }

  /** Creates the keyring before the first object. A store that has objects needs `secrets-encrypt enable`. */
  async #encryptNewCluster(): Promise<void> {
    const isEmpty: Compare = { key: bootstrappedKey, target: 'mod', result: 'equal', modRevision: 0 };
    await this.#write(
      [unchangedSince(0), isEmpty],
      must(this.#wrapperOf(undefined)).addKey(undefined, 'initial'),
      [],
    );
    this.#mayBeNewCluster = false;
  }

  async #write(compare: readonly Compare[], keyring: Keyring, also: readonly RequestOp[]): Promise<void> {
    const put: RequestOp = { type: 'put', request: { key: keyringKey, value: encodeKeyring(keyring) } };
    await this.#etcd.txn({ compare, success: [put, ...also], failure: [] });
    await this.refresh();
  }

  async #readAtStart(key: string): Promise<KeyValue | undefined> {
    for (let attempt = 1; ; attempt++) {
      try {
        return await this.#readLocally(key);
      } catch (error) {
        if (!(error instanceof EtcdError) || attempt === firstRead.attemptsMax) throw error;
        await this.#platform.clock.sleep(firstRead.retryMillis);
      }
    }
  }

  async #readLocally(key: string): Promise<KeyValue | undefined> {
    return (await this.#etcd.range({ key, serializable: true })).kvs[0];
  }

  /** @throws UserError */
  #adopt(stored: KeyValue | undefined): void {
    if (stored === undefined || stored.modRevision <= this.state.revision) return;
    const keyring = decodeKeyring(stored.value);
    const [first, ...older] = this.#wrapperOf(keyring)?.unwrap(keyring) ?? [];
    if (first === undefined)
      throw keyMismatchError(
        this.#adapters.keyFile,
        this.#adapters.keyEncryptionKeys().length === 0 ? 'missing' : 'wrong',
      );
    if (this.state.keyring?.keyId !== keyring.keyId) this.#adapters.recordKeyId(keyring.keyId);
    this.state = { keyring, revision: stored.modRevision };
    this.rules = this.#rulesOf([first, ...older, 'identity'], stored.modRevision);
  }

  #wrapperOf(keyring: Keyring | undefined): KeyWrapper | undefined {
    const key = this.#adapters
      .keyEncryptionKeys()
      .find(({ id }) => keyring === undefined || id === keyring.keyId);
    return key && new KeyWrapper(this.#platform, this.#adapters.ciphers, key);
  }

  #rulesOf(providers: readonly [Provider, ...Provider[]], revision: number): EncryptionRules {
    const secrets = {
      transformer: new ValueTransformer(providers, this.#adapters.ciphers, this.#platform.random),
      guard: unchangedSince(revision),
    };
    return ([stored]) => (stored?.resource === 'secrets' && stored.group === '' ? secrets : undefined);
  }
}

function unchangedSince(modRevision: number): Compare {
  return { key: keyringKey, target: 'mod', result: 'equal', modRevision };
}
