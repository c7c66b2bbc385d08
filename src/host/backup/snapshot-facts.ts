import { mapOf, textOf } from '../../api/formats/json.ts';
import { decodeUtf8 } from '../../base/bytes.ts';
import { keyringKey } from '../../cluster/encryption/keyring.ts';
import type { SnapshotEntry } from '../../etcd/storage/snapshot-parser.ts';
import { decodeKey, decodeKeyValue } from '../../mvcc/key-value-codec.ts';
import { pinOf } from '../pki/ca-pin.ts';

const clusterInfoKey = '/registry/configmaps/kube-public/cluster-info';
const rootCaKey = '/registry/configmaps/kube-system/kube-root-ca.crt';
const keysOfInterest = new Set([clusterInfoKey, rootCaKey, keyringKey]);

/** Collects what a restore must know about a snapshot before it changes anything. */
export class SnapshotFacts {
  /** The newest value of each key of interest. */
  readonly #values = new Map<string, Uint8Array>();

  visit(entry: SnapshotEntry): void {
    if ('name' in entry || !keysOfInterest.has(decodeKey(entry.content))) return;
    const { key, value, version } = decodeKeyValue(entry.content, entry.main);
    if (version === 0) this.#values.delete(key);
    else this.#values.set(key, new Uint8Array(value));
  }

  /** The encrypted keys of the Secrets. Undefined if their encryption is off. */
  get keyring(): Uint8Array | undefined {
    return this.#values.get(keyringKey);
  }

  /** Returns the pins of the CA that the cluster published. They identify the cluster of a snapshot without keys. */
  publishedPins(): readonly string[] {
    const dataOf = (key: string, field: string): string =>
      textOf(mapOf(mapOf(JSON.parse(decodeUtf8(this.#values.get(key) ?? new Uint8Array())))['data'])[field]);
    const readers = [
      () => dataOf(rootCaKey, 'ca.crt'),
      () =>
        atob(
          /certificate-authority-data: "?([\w+/=]+)/.exec(dataOf(clusterInfoKey, 'kubeconfig'))?.[1] ?? '',
        ),
    ];
    return readers.flatMap((read) => {
      try {
        return [pinOf(read())];
      } catch {
        // The ConfigMap is missing, or a user has changed it.
        return [];
      }
    });
  }
}
