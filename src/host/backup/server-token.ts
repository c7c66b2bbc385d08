/**
 * The server token: the join token that unlocks every snapshot of a cluster, also after it has expired.
 *
 * It is the token in the first server's `server-token` file. That server copies it to the store, encrypted with a
 * key that derives from the CA key. Every server then keeps its own `server-token` equal to the stored one.
 * A CA rotation replaces every server's file, and makes the stored token unreadable, so that it is copied again.
 */

import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';

import { decodeUtf8, encodeUtf8 } from '../../base/bytes.ts';
import { UserError } from '../../base/user-error.ts';
import { formatJoinToken, parseJoinToken, type JoinToken } from '../../cluster/join/join-token.ts';
import type { EtcdClient } from '../../etcd/client/client.ts';
import { removeDurably, writeFileAtomically } from '../files/atomic-file.ts';
import { readTextIfExists } from '../files/config-file.ts';
import { pinOf } from '../pki/ca-pin.ts';
import { tokenFiles } from '../server/join-instructions.ts';
import { decrypt, encrypt, keyOfServers, type ClusterKeys } from './sealed-keys.ts';

export const serverTokenKey = '/drydock/server-token';

type Authority = Pick<ClusterKeys, 'ca' | 'authorityKey'>;

/** Returns the value of `serverTokenKey` for `token`. */
export function encodeServerToken({ authorityKey }: Authority, token: JoinToken): Uint8Array {
  return encodeUtf8(encrypt(keyOfServers(authorityKey), encodeUtf8(formatJoinToken(token)), serverTokenKey));
}

/** Returns undefined if there is no value, or if a cluster with another CA wrote it. */
export function decodeServerToken(
  { authorityKey }: Authority,
  value: Uint8Array | undefined,
): JoinToken | undefined {
  const plain = value && decrypt(keyOfServers(authorityKey), decodeUtf8(value), serverTokenKey);
  return plain && parseJoinToken(plain.toString());
}

/** Returns the token in a server's `server-token` file, if it has a token of this cluster. */
export function readServerTokenFile(directory: string, { ca }: Authority): JoinToken | undefined {
  const token = readAnyServerToken(directory);
  return token?.pin === pinOf(ca) ? token : undefined;
}

function readAnyServerToken(directory: string): JoinToken | undefined {
  try {
    return parseJoinToken(readTextIfExists(join(directory, tokenFiles.server)) ?? '');
  } catch (error) {
    if (error instanceof UserError) return undefined;
    throw error;
  }
}

export function writeServerTokenFile(directory: string, token: JoinToken): void {
  retainServerToken(directory, token);
  writeFileAtomically(join(directory, tokenFiles.server), `${formatJoinToken(token)}\n`);
}

/** Copies the token in `server-token` to a file of its own before `next` replaces it, because snapshots need it. */
export function retainServerToken(directory: string, next?: JoinToken): void {
  const token = readAnyServerToken(directory);
  if (token === undefined || isDeepStrictEqual(token, next)) return;
  const name = `${tokenFiles.server}-${token.pin.slice(0, 8)}-${token.id}`;
  writeFileAtomically(join(directory, name), `${formatJoinToken(token)}\n`);
}

/** Sets aside the token that an uninstallation has kept, before a new server gets its own. */
export function setAsideServerToken(directory: string): void {
  retainServerToken(directory);
  removeDurably(join(directory, tokenFiles.server));
}

/** The server token, as one running server sees it. All methods reject with an EtcdError or a DiskError. */
export class ServerToken {
  readonly #store: EtcdClient;
  readonly #directory: string;
  readonly #authority: () => Authority;

  constructor(store: EtcdClient, directory: string, authority: () => Authority) {
    this.#store = store;
    this.#directory = directory;
    this.#authority = authority;
  }

  /** Returns the token from this server's data, which needs no quorum. */
  async readLocally(): Promise<JoinToken | undefined> {
    const { kvs } = await this.#store.range({ key: serverTokenKey, serializable: true });
    return decodeServerToken(this.#authority(), kvs[0]?.value) ?? this.#readFile();
  }

  /** Copies the stored token to the file, or the reverse if none is stored. Returns undefined if neither exists. */
  async synchronize(): Promise<JoinToken | undefined> {
    const [found] = (await this.#store.range({ key: serverTokenKey })).kvs;
    const [stored, local] = [decodeServerToken(this.#authority(), found?.value), this.#readFile()];
    if (stored !== undefined) {
      if (local === undefined || formatJoinToken(local) !== formatJoinToken(stored))
        writeServerTokenFile(this.#directory, stored);
      return stored;
    }
    if (local === undefined) return undefined;
    const { succeeded } = await this.#store.txn({
      compare: [
        { key: serverTokenKey, target: 'mod', result: 'equal', modRevision: found?.modRevision ?? 0 },
      ],
      success: [
        { type: 'put', request: { key: serverTokenKey, value: encodeServerToken(this.#authority(), local) } },
      ],
      failure: [],
    });
    return succeeded ? local : await this.synchronize();
  }

  async replace(token: JoinToken): Promise<void> {
    await this.#store.put({ key: serverTokenKey, value: encodeServerToken(this.#authority(), token) });
    writeServerTokenFile(this.#directory, token);
  }

  #readFile(): JoinToken | undefined {
    return readServerTokenFile(this.#directory, this.#authority());
  }
}
