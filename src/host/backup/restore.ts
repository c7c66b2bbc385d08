/** Restores a cluster from a snapshot, on one of its servers or on an empty host. */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';

import { UserError } from '../../base/user-error.ts';
import type { JoinToken } from '../../cluster/join/join-token.ts';
import { revocationsFile } from '../../cluster/revocation/host-revocations.ts';
import { beginRestoreHold } from '../../cluster/revocation/restore-hold.ts';
import { emptyList } from '../../cluster/revocation/revocation-list.ts';
import { serverComponents } from '../../cluster/settings.ts';
import type { Store } from '../../mvcc/store.ts';
import { tlsFiles } from '../../platform/os/net/tls.ts';
import { isEnvironmentError } from '../environment-error.ts';
import { readTextIfExists, writeConfig } from '../files/config-file.ts';
import { pinOf, pinsOf } from '../pki/ca-pin.ts';
import { requireKeyOfKeyring } from '../pki/key-encryption-key.ts';
import { readCredential } from '../revocation/certificate-files.ts';
import { manifestsDirectory } from '../server/manifests.ts';
import { saveJoinedServer } from '../server/server-files.ts';
import type { ServerConfig } from '../supervisor/cluster-plan.ts';
import { readClusterKeys } from './cluster-keys.ts';
import { taintNodes, untaintOtherNodes } from './copy-nodes.ts';
import { writeNewStore } from '../../cluster/backup/new-store.ts';
import { finishReplacement, replaceServerData } from '../../cluster/backup/replace-data.ts';
import { guardStep } from '../../cluster/guard/guard.ts';
import { findRestoreRisk } from '../guard/restore-risk.ts';
import { readRecordedCluster } from './recorded-cluster.ts';
import { chooseRestoreTarget } from './restore-target.ts';
import { writeRestoreToken } from './restore-token.ts';
import {
  unlockWithCaKey,
  unlockWithToken,
  unseal,
  type ClusterKeys,
  type SealedContents,
} from './sealed-keys.ts';
import {
  decodeServerToken,
  encodeServerToken,
  readServerTokenFile,
  retainServerToken,
  serverTokenKey,
  writeServerTokenFile,
} from './server-token.ts';
import { SnapshotFacts } from './snapshot-facts.ts';
import { readEntries, verifySnapshot, withLabel, type VerifiedSnapshot } from './snapshot-reader.ts';
import { stoppedServerIn } from './stopped-server.ts';
import { LmdbBackends } from '../store/lmdb/lmdb-backend.ts';
import { makeDirectory } from '../files/atomic-file.ts';
import { removeTreeSync } from '../../platform/os/disk/remove-tree.ts';
import { alignRotation, isAtLeastAsRecent } from './restore-rotation.ts';
import { withVersion } from '../files/directory-format.ts';
import { localIdentity, type ServerOptions } from '../server/open-server.ts';
import { readServerConfig } from '../server/server-config.ts';

/** The objects from which agents learn the addresses of the servers. The API server creates them again. */
const serverEndpointKeys = [
  '/registry/services/endpoints/default/kubernetes',
  '/registry/endpointslices/default/kubernetes',
];

/** A token that derives from a shared secret has no pin. */
type GivenToken = Omit<JoinToken, 'pin'> & { readonly pin?: string };

export interface RestoreOptions {
  /** The name of the snapshot in errors. Defaults to its path. */
  readonly label?: string;
  /** A token that must unlock the snapshot. */
  readonly token?: GivenToken | undefined;
  /** The token in the configuration file. It may be an old join token, so it is required only if nothing else works. */
  readonly configuredToken?: GivenToken | undefined;
  /**
   * Makes the result take the place of the snapshot's cluster, even on a host that was not one of its servers. Accepts
   * the loss of the later writes that its stopped or silent servers hold.
   */
  readonly replace?: boolean | undefined;
  /** Overrides the guard, and allows a snapshot of another cluster than the one in the data directory. */
  readonly force?: boolean | undefined;
  /** The name and the addresses of the restored server. They default to those that it has or would get. */
  readonly server: Pick<ServerOptions, 'name' | 'advertiseAddress' | 'bindAddress' | 'port' | 'peerPort'>;
}

export interface Restored {
  readonly config: ServerConfig;
  readonly records: number;
  /** The names of the other servers, whose data is now obsolete. */
  readonly otherServers: readonly string[];
  /** Where the previous store is now. Undefined if there was none. */
  readonly replaced: string | undefined;
  /** Whether a token was used. It lets servers join again. */
  readonly hasUsedToken: boolean;
  /** Whether the data directory had the keys of another cluster. */
  readonly hasReplacedCluster: boolean;
}

/** The server that is already in the data directory. Its keys are undefined if they were lost. */
interface Existing {
  readonly config: ServerConfig;
  readonly keys: ClusterKeys | undefined;
  /** The pins of its current and earlier CAs. */
  readonly pins: readonly string[] | undefined;
}

/**
 * Makes the stopped or new server in `directory` the only member of the cluster in the snapshot `path`. All input
 * is validated before anything changes.
 *
 * @throws UserError, DiskError
 */
export async function restoreServer(
  directory: string,
  path: string,
  options: RestoreOptions,
): Promise<Restored> {
  const { label = path } = options;
  // The certificates that this restore issues are later.
  const startMillis = Date.now();
  const facts = new SnapshotFacts();
  const snapshot = await verifySnapshot(path, { label, visit: (entry) => facts.visit(entry) });
  const stopped = stoppedServerIn(directory);
  await finishReplacement(stopped);
  const existing = readExisting(directory);
  const pins =
    snapshot.trailer === undefined
      ? facts.publishedPins()
      : [snapshot.trailer.pin, ...snapshot.trailer.previousPins];
  const isForeign = existing?.pins?.some((pin) => pins.includes(pin)) === false;
  if (isForeign && options.force !== true) throw foreignError(directory, label, pins, snapshot);
  if (snapshot.trailer === undefined && options.token?.pin !== undefined && !pins.includes(options.token.pin))
    throw new UserError(`wrong token: ${options.token.id} belongs to another cluster than ${label}`);
  const { sealed, token: usedToken } = await unlock(snapshot, isForeign ? undefined : existing?.keys, {
    ...options,
    label,
  });
  // A restore never takes a server back to keys that a rotation has replaced, or to their token.
  const keepsKeys =
    sealed === undefined || (existing?.keys !== undefined && isAtLeastAsRecent(existing.keys, sealed.keys));
  const keys = keepsKeys ? existing?.keys : sealed.keys;
  const token = keys !== undefined && usedToken?.pin === pinOf(keys.ca) ? usedToken : undefined;
  const isNewHost = sealed !== undefined && (existing === undefined || isForeign);
  const kept = isNewHost ? undefined : existing;
  const local = await configOf(directory, kept, keys, { ...options, label });
  const saved = {
    id: sealed?.clusterId,
    servers: facts.servers(),
    replacedIds: facts.replacedIds,
    entries: facts.accessEntries(),
    copyOf: sealed?.keys.settings.copyOf,
  };
  const own = kept && (await readRecordedCluster(directory, kept.config, saved));
  const target = chooseRestoreTarget(local, saved, own, options.replace === true);
  const config = { ...local, copyOf: target.copyOf };
  if (facts.keyring !== undefined) {
    if (keys === undefined) {
      throw new UserError(
        `cannot restore ${label}: its Secrets are encrypted, and neither it nor ${config.pkiDirectory} has the key. Copy pki from another server, or use a snapshot from \`drydock snapshot save\``,
      );
    }
    requireKeyOfKeyring(facts.keyring, keys);
  }
  await stopped.requireReplaceable([]);
  guardStep(
    {
      action: `restore on ${config.name}`,
      isForced: options.force === true,
      logger: stopped.platform.logger,
    },
    await findRestoreRisk(config, keys, target, options.replace === true),
  );
  // On a server of this cluster, the current token stays the server token, even if the snapshot has an earlier one.
  let serverToken = kept && keys && readServerTokenFile(directory, keys);

  const edit = (store: Store): void => {
    if (config.copyOf !== undefined) taintNodes(store);
    else if (saved.copyOf !== undefined) untaintOtherNodes(store, config.name);
    // Otherwise the agent of a copy could fail over to the original.
    if (config.copyOf !== undefined) for (const key of serverEndpointKeys) store.deleteRange({ key });
    // A host that was not a server of the cluster has not seen its revocations since the snapshot.
    else if (kept === undefined || kept.config.copyOf !== undefined)
      beginRestoreHold(store, Math.min(startMillis, ...issueTimesOf(kept?.config)));
    if (keys === undefined) return;
    alignRotation(stopped.platform, store, keys, config.name);
    const stored = store.range({ key: serverTokenKey });
    serverToken ??= decodeServerToken(keys, stored.ok ? stored.value.kvs[0]?.value : undefined) ?? token;
    if (serverToken !== undefined)
      store.put({ key: serverTokenKey, value: encodeServerToken(keys, serverToken) });
  };
  // Unlike the disk, this names --data-dir in its errors.
  makeDirectory(directory);
  const { records, replaced } = await replaceServerData(stopped, async (staging) => {
    if (keys !== undefined && (local !== kept?.config || !keepsKeys)) {
      await saveJoinedServer(staging, { ...config, pkiDirectory: join(staging, 'pki') }, keys);
      // The operator's manifests stay.
      if (existsSync(join(directory, manifestsDirectory))) removeTreeSync(join(staging, manifestsDirectory));
    }
    const versioned = withVersion('server', config);
    const result = await writeNewStore(stopped.platform, new LmdbBackends(), staging, versioned, {
      batches: readEntries(snapshot, sealed?.records),
      replacedClusters: target.replacedIds,
      formerPeers: [...target.servers, ...target.formerServers].map(({ peerAddress }) => peerAddress),
      edit,
    });
    if (serverToken !== undefined) {
      retainServerToken(directory, serverToken);
      writeServerTokenFile(staging, serverToken);
    }
    // The server merges its revocations into the restored store, unless they are those of another cluster.
    if (isForeign && isNewHost) writeConfig(join(staging, revocationsFile), { list: emptyList });
    if (token !== undefined) writeRestoreToken(staging, token);
    return result;
  });
  return {
    config,
    records,
    otherServers: [...new Set(target.servers.map(({ name }) => name))].toSorted(),
    replaced,
    hasUsedToken: token !== undefined,
    hasReplacedCluster: isForeign && isNewHost,
  };
}

/** A copy that replaces its original keeps its certificates, which must not count as earlier than the restore. */
function issueTimesOf(config: ServerConfig | undefined): readonly number[] {
  if (config === undefined) return [];
  const directories = ['.', 'admin', ...serverComponents].map((name) => join(config.pkiDirectory, name));
  return directories.flatMap((each) => readCredential(each)?.issuedAtMillis ?? []);
}

function readExisting(directory: string): Existing | undefined {
  const config = readServerConfig(directory);
  if (config === undefined) return undefined;
  const ca = readTextIfExists(join(config.pkiDirectory, tlsFiles.ca));
  try {
    const keys = readClusterKeys(config);
    if (keys !== undefined) return { config, keys, pins: pinsOf(keys) };
    return { config, keys, pins: ca === undefined ? undefined : [pinOf(ca)] };
  } catch (error) {
    if (isEnvironmentError(error)) throw error;
    throw new UserError(
      `the CA in ${config.pkiDirectory} is corrupt: move that directory away, and restore with --token`,
      { cause: error },
    );
  }
}

function foreignError(
  directory: string,
  label: string,
  pins: readonly string[],
  { trailer }: VerifiedSnapshot,
): UserError {
  const problem =
    pins.length === 0 ? 'is not a snapshot of a `drydock server`' : 'is a snapshot of another cluster';
  const remedy =
    trailer === undefined
      ? 'to restore its objects under the keys of this cluster, add --force'
      : "to replace this cluster with it, add --force and that cluster's --token";
  return new UserError(
    `cannot restore into ${directory}: ${label} ${problem}. Choose another snapshot, or, ${remedy}`,
  );
}

/** Decrypts the snapshot's keys, if it has any. Returns the token that was used. @throws UserError */
async function unlock(
  { trailer, bodyDigest }: VerifiedSnapshot,
  localKeys: ClusterKeys | undefined,
  { label, token: required, configuredToken }: RestoreOptions & { readonly label: string },
): Promise<{ readonly sealed?: SealedContents; readonly token?: JoinToken }> {
  if (trailer === undefined) return {};
  const open = (key: Uint8Array) => withLabel(label, async () => unseal(trailer, key, bodyDigest));
  const given = required ?? configuredToken;
  const isOtherCluster = given?.pin !== undefined && given.pin !== trailer.pin;
  if (given !== undefined && !isOtherCluster) {
    const token = { ...given, pin: trailer.pin };
    const key = await unlockWithToken(trailer, token);
    if (key !== undefined) return { sealed: await open(key), token };
  }
  // The token of a later CA cannot unlock the snapshot, but a server with that CA has the earlier keys.
  const isLaterToken = isOtherCluster && localKeys !== undefined && given.pin === pinOf(localKeys.ca);
  const key =
    required === undefined || isLaterToken ? localKeys && unlockWithCaKey(trailer, localKeys) : undefined;
  if (key !== undefined) return { sealed: await open(key) };
  const ids = trailer.tokenSlots.map(({ id }) => `${id}.…`).join(' or ');
  const remedy =
    ids === ''
      ? 'no token unlocks this snapshot, so restore it without a token on a server of its cluster'
      : `specify the server token (${ids}) with --token or --token-file; each server has it in the file server-token. After a CA rotation, restore a later snapshot first, and then this one`;
  if (given === undefined) throw new UserError(`the keys in ${label} are encrypted: ${remedy}`);
  const problem = isOtherCluster ? 'belongs to another cluster than' : 'does not unlock';
  throw new UserError(`wrong token: ${given.id} ${problem} ${label}: ${remedy}`);
}

/** Returns the restored server's configuration, which is `kept.config` itself if its identity does not change. */
async function configOf(
  directory: string,
  kept: Existing | undefined,
  keys: ClusterKeys | undefined,
  { label, server }: RestoreOptions & { readonly label: string },
): Promise<ServerConfig> {
  const current = kept && identityOf(kept.config);
  if (kept !== undefined && isDeepStrictEqual(current, { ...current, ...server })) return kept.config;
  if (keys === undefined) {
    throw new UserError(
      `cannot restore into ${directory}: ${label} does not contain the cluster's keys, because etcdctl or an earlier release saved it. Restore it on a server of its cluster, or first copy server.json and pki from one`,
    );
  }
  const { self, local } = await localIdentity(directory, { ...current, ...server });
  return { ...kept?.config, ...local, ...keys.settings, clusterToken: '', members: [self] };
}

function identityOf({ name, apiListen, bindHost, members }: ServerConfig): RestoreOptions['server'] {
  const peerPort = members.find((member) => member.name === name)?.peerAddress.port;
  return {
    name,
    advertiseAddress: apiListen.host,
    port: apiListen.port,
    ...(bindHost !== undefined && { bindAddress: bindHost }),
    ...(peerPort !== undefined && { peerPort }),
  };
}
