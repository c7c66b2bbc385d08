import { resolve } from 'node:path';

import { withEncryption } from '../../../apiserver/encryption/encrypting-client.ts';
import { registryPrefix } from '../../../apiserver/encryption/stored-resources.ts';
import type { EtcdClient } from '../../../etcd/client/client.ts';
import { GrpcEtcdClient } from '../../../etcd/client/grpc-client.ts';
import { withRemappedPrefix } from '../../../etcd/client/remapped-prefix.ts';
import type { Platform } from '../../../platform/platform.ts';
import { readStoreTls } from './tls.ts';
import { readUrls } from '../etcd/flags.ts';
import { startStoreWorker } from '../../../host/store/store-worker.ts';
import { usageError } from '../../../host/options.ts';
import { loadEncryption } from './encryption.ts';
import type { ApiServerFlags } from './flag-table.ts';

/** The store behind an API server: an external etcd or an embedded member. */
export interface BackingStore {
  readonly client: EtcdClient;
  /**
   * Resolves with the cause if the embedded store fails. Never resolves for an external store, which is
   * retried.
   */
  readonly failed: Promise<string>;
  stop(): Promise<void>;
}

export async function openStore(
  platform: Platform,
  location: StoreLocation,
  flags: ApiServerFlags,
): Promise<BackingStore> {
  // Normalize the prefix as kube-apiserver does: one leading slash and no trailing slash.
  const prefix = `/${String(flags['etcd-prefix']).replace(/^\/+|\/+$/g, '')}`;
  if (prefix === '/') throw usageError('invalid --etcd-prefix: the prefix must not be empty');
  const encryption = loadEncryption(platform, flags);
  const store = await openUnprefixedStore(platform, location);
  // Encryption sees the keys as they are stored, because AES-GCM authenticates them.
  const client = withEncryption(store.client, encryption, prefix);
  return {
    client: prefix === registryPrefix ? client : withRemappedPrefix(client, registryPrefix, prefix),
    failed: store.failed,
    stop: () => store.stop(),
  };
}

/** The store that the flags select: the directory of an embedded one, or the options of a client of etcd. */
export type StoreLocation = string | ConstructorParameters<typeof GrpcEtcdClient>[1];

/** @throws UserError */
export function readStoreLocation(flags: ApiServerFlags): StoreLocation {
  const urls = readUrls('etcd-servers', String(flags['etcd-servers'] ?? ''));
  const directory = String(flags['data-dir'] ?? '');
  if (urls.length === 0 && directory === '')
    throw usageError('the API server needs a store: set --etcd-servers, or --data-dir for an embedded one');
  if (urls.length > 0 && directory !== '')
    throw usageError('--data-dir and --etcd-servers are mutually exclusive');
  const isSecure = urls[0]?.secure === true;
  if (urls.some(({ secure }) => secure !== isSecure))
    throw usageError('invalid --etcd-servers: all URLs must use the same scheme, http or https');
  const unused = (['etcd-cafile', 'etcd-certfile', 'etcd-keyfile'] as const).find((flag) => flags[flag]);
  if (!isSecure && unused !== undefined)
    throw usageError(`--${unused} requires https URLs in --etcd-servers: use them, or remove the flag`);
  if (urls.length === 0) return resolve(directory);
  return { endpoints: urls.map(({ address }) => address), tls: isSecure ? readStoreTls(flags) : 'none' };
}

async function openUnprefixedStore(platform: Platform, location: StoreLocation): Promise<BackingStore> {
  if (typeof location === 'string') return startEmbeddedStore(platform, location);
  const client = new GrpcEtcdClient(platform, location);
  return { client, failed: new Promise(() => {}), stop: async () => client.close() };
}

/** Starts a single member on a worker thread. */
function startEmbeddedStore({ logger }: Platform, directory: string): Promise<BackingStore> {
  logger.info('using an embedded store', { directory });
  const name = 'apiserver';
  const peerAddress = { host: '127.0.0.1', port: 0 };
  return startStoreWorker({
    hostname: name,
    member: {
      name,
      cluster: { token: 'apiserver', members: [{ name, peerAddress }] },
      dataDirectory: directory,
      reclaimsSpace: true,
    },
  });
}
