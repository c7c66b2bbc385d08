/**
 * src/host/backup saves, schedules, uploads and restores a server's snapshots, and recovers from lost quorum. This
 * file defines the trailer of a snapshot, which has the cluster's keys in encrypted form.
 *
 * A random key encrypts the contents with AES-256-GCM. The trailer has one encrypted copy of that key for each
 * token that unlocks the snapshot (scrypt), and one for the servers of the cluster (HKDF of the CA key). The
 * encryption also authenticates the rest of the file, so that a modified snapshot is not restored with the keys.
 */

import {
  createCipheriv,
  createDecipheriv,
  createPrivateKey,
  hkdfSync,
  randomBytes,
  scrypt,
} from 'node:crypto';

import { listOf, mapOf } from '../../api/formats/json.ts';
import { must } from '../../base/assert.ts';
import { bearerOf, type JoinToken } from '../../cluster/join/join-token.ts';
import type { ServerSettings, SharedSettings } from '../../cluster/settings.ts';
import {
  checkSnapshotVersion,
  SnapshotFileError,
  type SnapshotRecord,
} from '../../etcd/storage/snapshot-parser.ts';
import { keySetsOf, type RootKeys } from '../../cluster/ca-rotation/root-keys.ts';
import { migrateTrailer, snapshotFormat } from '../../migrations/snapshot.ts';
import { pinsOf } from '../pki/ca-pin.ts';

const cipher = 'aes-256-gcm';
const keyBytes = 32;
const nonceBytes = 12;
const tagBytes = 16;
const saltBytes = 16;
/** Needs 16 MiB. Generated tokens have 82 random bits, so the cost matters only for tokens that users chose. */
const scryptCost = { N: 2 ** 14, r: 8, p: 1 };

/** What a server needs, besides the store, to serve a cluster. Keys and certificates are PEM. */
export interface ClusterKeys extends RootKeys {
  readonly settings: SharedSettings & Pick<ServerSettings, 'volumesDirectory'>;
}

/** The unencrypted description of a snapshot. Binary fields are base64. */
interface Header {
  readonly format: number;
  /** The SHA-256 of the CA's public key, as in join tokens. */
  readonly pin: string;
  /** The pins of the CAs that rotations have replaced. */
  readonly previousPins: readonly string[];
  /** The snapshot's key, encrypted for the cluster's servers. */
  readonly serverSlot: string;
  /** The snapshot's key, encrypted for each token. */
  readonly tokenSlots: readonly { readonly id: string; readonly salt: string; readonly key: string }[];
}

export interface Trailer extends Header {
  /** The encrypted `SealedContents`. */
  readonly sealed: string;
}

/** The encrypted part of a snapshot. */
export interface SealedContents {
  readonly keys: ClusterKeys;
  /** The ID of the store's cluster. */
  readonly clusterId: string;
  /** The records that are omitted from the rest of the file, because they contain tokens. */
  readonly records: readonly SnapshotRecord[];
}

/** The input for the trailer of one snapshot. It can be sent to the store's thread. */
export interface Seal {
  readonly header: Header;
  readonly snapshotKey: Uint8Array;
  readonly keys: ClusterKeys;
}

/** Generates the key of a snapshot that each of `tokens` unlocks. */
export async function createSeal(
  keys: ClusterKeys,
  pin: string,
  tokens: readonly JoinToken[],
): Promise<Seal> {
  const snapshotKey = randomBytes(keyBytes);
  const tokenSlots = [];
  for (const token of tokens) {
    const salt = randomBytes(saltBytes).toString('base64');
    tokenSlots.push({ id: token.id, salt, key: encrypt(await keyOfToken(token, salt), snapshotKey, pin) });
  }
  const serverSlot = encrypt(keyOfServers(keys.authorityKey), snapshotKey, pin);
  const format = snapshotFormat.version;
  const previousPins = pinsOf(keys).slice(1);
  return { header: { format, previousPins, pin, serverSlot, tokenSlots }, snapshotKey, keys };
}

/** Returns the trailer of a snapshot whose body has the SHA-256 `bodyDigest`. */
export function encodeTrailer(
  { header, snapshotKey, keys }: Seal,
  { clusterId, records }: Omit<SealedContents, 'keys'>,
  bodyDigest: string,
): Buffer {
  const encoded = records.map((record) => ({
    ...record,
    content: Buffer.from(record.content).toString('base64'),
  }));
  const contents = Buffer.from(JSON.stringify({ keys, clusterId, records: encoded }));
  const trailer: Trailer = { ...header, sealed: encrypt(snapshotKey, contents, bodyDigest) };
  return Buffer.from(JSON.stringify(trailer));
}

/** Returns undefined for a snapshot without keys. @throws SnapshotFileError */
export function decodeTrailer(bytes: Uint8Array): Trailer | undefined {
  if (bytes.length === 0) return undefined;
  let value: unknown;
  try {
    value = JSON.parse(Buffer.from(bytes).toString());
  } catch {
    value = undefined;
  }
  const trailer = migrateTrailer(mapOf(value));
  const { format, pin, serverSlot, sealed, tokenSlots, previousPins } = trailer;
  if (typeof format === 'number') checkSnapshotVersion(format);
  const slotFields = listOf(tokenSlots).flatMap((slot) =>
    ['id', 'salt', 'key'].map((name) => mapOf(slot)[name]),
  );
  if (
    !Array.isArray(tokenSlots) ||
    !Array.isArray(previousPins) ||
    [pin, serverSlot, sealed, ...slotFields].some((one) => typeof one !== 'string')
  )
    throw new SnapshotFileError('malformed snapshot: the description of its keys is invalid');
  return trailer as unknown as Trailer;
}

/** Returns the snapshot's key, or undefined if `token` does not unlock it. */
export async function unlockWithToken(trailer: Trailer, token: JoinToken): Promise<Uint8Array | undefined> {
  const slot = trailer.tokenSlots.find(({ id }) => id === token.id);
  return slot && decrypt(await keyOfToken(token, slot.salt), slot.key, trailer.pin);
}

/** Returns the snapshot's key, or undefined if neither the current nor an earlier CA key in `keys` unlocks it. */
export function unlockWithCaKey(trailer: Trailer, keys: RootKeys): Uint8Array | undefined {
  return keySetsOf(keys)
    .map(({ authorityKey }) => decrypt(keyOfServers(authorityKey), trailer.serverSlot, trailer.pin))
    .find((key) => key !== undefined);
}

/** Decrypts a trailer. @throws SnapshotFileError if the trailer or the body was modified */
export function unseal(trailer: Trailer, snapshotKey: Uint8Array, bodyDigest: string): SealedContents {
  const plain = decrypt(snapshotKey, trailer.sealed, bodyDigest);
  if (plain === undefined)
    throw new SnapshotFileError('the snapshot was modified after it was saved: use another snapshot');
  const { records, ...rest } = JSON.parse(plain.toString()) as Omit<SealedContents, 'records'> & {
    readonly records: readonly (Omit<SnapshotRecord, 'content'> & { readonly content: string })[];
  };
  return {
    ...rest,
    records: records.map((one) => ({ ...one, content: Buffer.from(one.content, 'base64') })),
  };
}

/** Derives the key that all servers of a cluster share, for snapshots and for the stored server token. */
export function keyOfServers(authorityKey: string): Uint8Array {
  const secret = Buffer.from(must(createPrivateKey(authorityKey).export({ format: 'jwk' }).d), 'base64url');
  return new Uint8Array(hkdfSync('sha256', secret, '', 'drydock-snapshot-key', keyBytes));
}

function keyOfToken(token: JoinToken, salt: string): Promise<Uint8Array> {
  return new Promise((resolve, reject) => {
    scrypt(bearerOf(token), Buffer.from(salt, 'base64'), keyBytes, scryptCost, (error, key) =>
      error === null ? resolve(key) : reject(error),
    );
  });
}

/** Returns the nonce, the ciphertext and the tag, in base64. `context` is authenticated, but not included. */
export function encrypt(key: Uint8Array, plain: Uint8Array, context: string): string {
  const nonce = randomBytes(nonceBytes);
  const encryption = createCipheriv(cipher, key, nonce).setAAD(Buffer.from(context));
  const ciphertext = Buffer.concat([encryption.update(plain), encryption.final()]);
  return Buffer.concat([nonce, ciphertext, encryption.getAuthTag()]).toString('base64');
}

/** Reverses `encrypt`. Returns undefined if the key, the text or the context differs. */
export function decrypt(key: Uint8Array, text: string, context: string): Buffer | undefined {
  const bytes = Buffer.from(text, 'base64');
  if (bytes.length < nonceBytes + tagBytes) return undefined;
  const decryption = createDecipheriv(cipher, key, bytes.subarray(0, nonceBytes))
    .setAAD(Buffer.from(context))
    .setAuthTag(bytes.subarray(-tagBytes));
  const plain = decryption.update(bytes.subarray(nonceBytes, -tagBytes));
  try {
    return Buffer.concat([plain, decryption.final()]);
  } catch {
    return undefined;
  }
}
