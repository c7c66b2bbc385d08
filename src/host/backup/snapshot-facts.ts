import { mapOf, textOf, type JsonMap } from '../../api/formats/json.ts';
import { decodeUtf8, emptyBytes } from '../../base/bytes.ts';
import { keyringKey } from '../../cluster/encryption/keyring.ts';
import { knownServerOf, type KnownServer } from '../../cluster/guard/replacement-risk.ts';
import { parseObject } from '../../cluster/revocation/revocation-list.ts';
import { memberPrefix, type ClusterMember } from '../../etcd/membership/membership.ts';
import type { SnapshotEntry } from '../../etcd/storage/snapshot-parser.ts';
import { decodeKey, decodeKeyValue } from '../../mvcc/key-value-codec.ts';
import { pinOf } from '../pki/ca-pin.ts';
import { accessConfigMap, parseAccessEntries, type ApiAccess } from '../server/api-access/api-access.ts';

/** The prefix under which `markReplaced` stores IDs. */
const replacedPrefix = 'replaced/';
const clusterInfoKey = '/registry/configmaps/kube-public/cluster-info';
const rootCaKey = '/registry/configmaps/kube-system/kube-root-ca.crt';
const accessKey = `/registry/configmaps/${accessConfigMap.namespace}/${accessConfigMap.name}`;
const keysOfInterest = new Set([clusterInfoKey, rootCaKey, accessKey, keyringKey]);

/** Collects what a restore must know about a snapshot before it changes anything. */
export class SnapshotFacts {
  /** The newest value of each key of interest. */
  readonly #values = new Map<string, Uint8Array>();
  readonly #members: Uint8Array[] = [];
  /** The IDs of the stores that the snapshot's store has replaced. */
  readonly replacedIds = new Set<string>();

  visit(entry: SnapshotEntry): void {
    if ('name' in entry && entry.name.startsWith(memberPrefix))
      this.#members.push(new Uint8Array(entry.content));
    if ('name' in entry && entry.name.startsWith(replacedPrefix))
      this.replacedIds.add(entry.name.slice(replacedPrefix.length));
    if ('name' in entry || !keysOfInterest.has(decodeKey(entry.content))) return;
    const { key, value, version } = decodeKeyValue(entry.content, entry.main);
    if (version === 0) this.#values.delete(key);
    else this.#values.set(key, new Uint8Array(value));
  }

  /** The encrypted keys of the Secrets. Undefined if their encryption is off. */
  get keyring(): Uint8Array | undefined {
    return this.#values.get(keyringKey);
  }

  /** Returns the voters and learners at the time of the snapshot. Call it only after the snapshot was verified. */
  servers(): readonly KnownServer[] {
    return this.#members.flatMap((bytes) => knownServerOf(JSON.parse(decodeUtf8(bytes)) as ClusterMember));
  }

  /** Returns the ports, names and virtual IPs that the servers published. */
  accessEntries(): ApiAccess['entries'] {
    return parseAccessEntries(this.#dataOf(accessKey));
  }

  /** Returns the pins of the CA that the cluster published. They identify the cluster of a snapshot without keys. */
  publishedPins(): readonly string[] {
    const dataOf = (key: string, field: string): string => textOf(this.#dataOf(key)[field]);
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

  /** Returns the data of a ConfigMap. It is empty if the object is missing, or if Kubernetes stored it as protobuf. */
  #dataOf(key: string): JsonMap {
    return mapOf(parseObject(this.#values.get(key) ?? emptyBytes)['data']);
  }
}
