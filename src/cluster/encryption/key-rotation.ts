import { isCompacted } from '../../apiserver/storage/etcd-failure.ts';
import type { EtcdClient, KeyValue } from '../../etcd/client/client.ts';
import { EtcdError } from '../../etcd/errors.ts';
import { transientMillisMax } from '../../platform/lasting-errors.ts';
import type { Platform } from '../../platform/platform.ts';
import type { ClusterKeys, EncryptionAdapters, KeyringState } from './cluster-keys.ts';
import { encryptionPrefix, type Keyring } from './keyring.ts';
import { secretPages } from './secret-pages.ts';
import { probeKey, readReports, reportsRange, writeReport, type ServerReport } from './server-reports.ts';
import { runStoreSteps } from '../store-steps.ts';

const retryMillis = 1000;
/** The delay after an error that needs the operator, such as a full disk. */
const problemRetryMillis = 5000;

/**
 * One server's part in enabling encryption and rotating keys. Once a key has been added, the server whose
 * member leads rewrites all Secrets and retires the old key. Then every server purges its own files.
 */
export class KeyRotation {
  readonly #platform: Platform;
  readonly #etcd: EtcdClient;
  readonly #keys: ClusterKeys;
  readonly #adapters: EncryptionAdapters;

  /** `etcd` is the store without encryption. */
  constructor(platform: Platform, etcd: EtcdClient, keys: ClusterKeys, adapters: EncryptionAdapters) {
    this.#platform = platform;
    this.#etcd = etcd;
    this.#keys = keys;
    this.#adapters = adapters;
  }

  /** Runs until `signal` aborts. */
  run(signal: AbortSignal): Promise<void> {
    const failure = 'failed to continue the rotation of Secret encryption keys, retrying';
    const steps = {
      name: 'encryption-keys',
      prefix: encryptionPrefix,
      failure,
      step: () => this.#step(signal),
    };
    return runStoreSteps(this.#platform, this.#etcd, steps, signal);
  }

  /** Does what the keyring requires of this server. Returns the delay until it must check again. */
  async #step(signal: AbortSignal): Promise<number> {
    const state = await this.#keys.read();
    const { keyring } = state;
    const { memberId, leader } = await this.#etcd.status();
    const previous = (await readReports(this.#etcd)).get(memberId) ?? {};
    const report = async (next: ServerReport): Promise<void> => {
      if (JSON.stringify(next) !== JSON.stringify(previous)) await writeReport(this.#etcd, memberId, next);
    };
    if (keyring === undefined) {
      const [probe] = (await this.#etcd.range({ key: probeKey })).kvs;
      if (probe !== undefined)
        await report({ probe: probe.modRevision, keyId: this.#adapters.keyEncryptionKeys()[0]?.id });
      return Infinity;
    }
    try {
      if (keyring.phase === 'rewriting') {
        if (leader === memberId) await this.#finishRotation(state, keyring, signal);
        else if (previous.problem !== undefined) await report({});
        // The leader may fail, which changes nothing in the store.
        return retryMillis;
      }
      if (keyring.phase === 'rewritten' && previous.purged !== keyring.generation) {
        // The previous keyring still has the retired key.
        await this.#compact(state.revision);
        await this.#adapters.purgeStore();
        await report({ purged: keyring.generation });
        this.#platform.logger.info("purged old Secrets and keys from the store's files");
      }
      return Infinity;
    } catch (error) {
      if (!(error instanceof EtcdError) || error.outcomeUnknown) throw error;
      if (error.message !== previous.problem) {
        const fields = { error: error.message };
        this.#platform.logger.error('failed to rotate the Secret encryption keys, retrying', fields);
      }
      this.#platform.lastingErrors?.publish({
        component: 'rotation',
        object: 'Secret encryption keys',
        cause: error.message,
        lifetimeMillis: problemRetryMillis + transientMillisMax,
      });
      await report({ problem: error.message });
      return problemRetryMillis;
    }
  }

  async #finishRotation(state: KeyringState, keyring: Keyring, signal: AbortSignal): Promise<void> {
    // One pass is enough, because concurrent writes use the new key (K2).
    for await (const page of secretPages(this.#keys.client)) {
      if (signal.aborted) return;
      await Promise.all(page.filter(({ isStale }) => isStale === true).map((kv) => this.#rewrite(kv)));
    }
    const { header } = await this.#etcd.range({ key: probeKey, keysOnly: true });
    await this.#compact(header.revision);
    const [key] = keyring.keys;
    await this.#keys.replace(state, { ...keyring, keys: [key], phase: 'rewritten' }, [
      { type: 'delete-range', request: reportsRange },
    ]);
    this.#platform.logger.info('rewrote all Secrets with the new encryption key', { key: key.name });
  }

  async #rewrite({ key, value, modRevision }: KeyValue): Promise<void> {
    await this.#keys.client.txn({
      compare: [{ key, target: 'mod', result: 'equal', modRevision }],
      success: [{ type: 'put', request: { key, value } }],
      failure: [],
    });
  }

  async #compact(revision: number): Promise<void> {
    try {
      await this.#etcd.compact(revision);
    } catch (error) {
      if (!(error instanceof EtcdError && isCompacted(error))) throw error;
    }
  }
}
