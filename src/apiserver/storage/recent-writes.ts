import type { ApiObject } from '../../api/types/meta.ts';
import { equalBytes } from '../../base/bytes.ts';
import type { Key } from '../../etcd/client/client.ts';

const writesMax = 1024;

/** The objects from which the latest values were encoded, so that readers in this process need not decode them. */
export class RecentWrites {
  readonly #byKey = new Map<Key, { readonly value: Uint8Array; readonly object: ApiObject }>();

  add(key: Key, value: Uint8Array, object: ApiObject): void {
    if (this.#byKey.size >= writesMax) this.#byKey.clear();
    this.#byKey.set(key, { value, object });
  }

  /** The object has no resourceVersion, and must not be modified. */
  find(key: Key, value: Uint8Array): ApiObject | undefined {
    const written = this.#byKey.get(key);
    return written !== undefined && equalBytes(written.value, value) ? written.object : undefined;
  }
}
