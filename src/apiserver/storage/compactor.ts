import { encodeUtf8 } from '../../base/bytes.ts';
import { defineLimit } from '../../base/limits.ts';
import type { EtcdClient } from '../../etcd/client/client.ts';
import { EtcdError } from '../../etcd/errors.ts';
import type { Platform } from '../../platform/platform.ts';
import { isCompacted } from './etcd-failure.ts';

/** Superseded revisions are retained for between one and two intervals. */
const intervalMillisDefault = defineLimit('apiserver.compaction-millis', 300_000, [2000, 15_000]);

/** The key through which servers agree on who compacts. kube-apiserver uses the same key. */
const compactRevisionKey = 'compact_rev_key';

/**
 * Compacts the store so that it does not grow without bound, like Kubernetes' etcd3 compactor. Every server
 * tries once per interval, and a comparison of the key's version lets only one succeed. It compacts up to the
 * revision that was current one interval ago, so continue tokens and watches of that age still work.
 */
export class Compactor {
  readonly #platform: Platform;
  readonly #etcd: EtcdClient;
  readonly #intervalMillis: number;
  /** The key's version as this server last saw it, and the store's revision at that time. */
  #seen = { version: 0, revision: 0 };

  constructor(platform: Platform, etcd: EtcdClient, intervalMillis = intervalMillisDefault.value) {
    this.#intervalMillis = intervalMillis;
    this.#platform = platform;
    this.#etcd = etcd;
  }

  /** Runs until `signal` aborts. Errors from etcd are logged. */
  async run(signal: AbortSignal): Promise<void> {
    const { clock, logger } = this.#platform;
    while (await clock.sleep(this.#intervalMillis, signal)) {
      try {
        await this.#tryOnce();
      } catch (error) {
        if (!(error instanceof EtcdError)) throw error;
        // A rotation of encryption keys compacts too.
        if (!isCompacted(error)) logger.warn('failed to compact etcd', { error: error.message });
      }
    }
  }

  async #tryOnce(): Promise<void> {
    const key = compactRevisionKey;
    const { version, revision } = this.#seen;
    const { succeeded, responses, header } = await this.#etcd.txn({
      compare: [{ key, target: 'version', result: 'equal', version }],
      success: [{ type: 'put', request: { key, value: encodeUtf8(String(revision)) } }],
      failure: [{ type: 'range', request: { key } }],
    });
    const [reply] = responses;
    if (!succeeded) {
      const newer = reply?.type === 'range' ? reply.response.kvs[0] : undefined;
      this.#seen = { version: newer?.version ?? 0, revision: header.revision };
      return;
    }
    this.#seen = { version: version + 1, revision: header.revision };
    if (revision > 0) await this.#etcd.compact(revision);
  }
}
