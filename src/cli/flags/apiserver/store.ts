import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';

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
import { removeTreeSync } from '../../../platform/os/disk/remove-tree.ts';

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

export async function openStore(platform: Platform, flags: ApiServerFlags): Promise<BackingStore> {
  // Normalize the prefix as kube-apiserver does: one leading slash and no trailing slash.
  const prefix = `/${String(flags['etcd-prefix']).replace(/^\/+|\/+$/g, '')}`;
  if (prefix === '/') throw usageError('invalid --etcd-prefix: the prefix must not be empty');
  const encryption = loadEncryption(platform, flags);
  const store = await openUnprefixedStore(platform, flags);
  // Encryption sees the keys as they are stored, because AES-GCM authenticates them.
  const client = withEncryption(store.client, encryption, prefix);
  return {
    client: prefix === registryPrefix ? client : withRemappedPrefix(client, registryPrefix, prefix),
    failed: store.failed,
    stop: () => store.stop(),
  };
}

async function openUnprefixedStore(platform: Platform, flags: ApiServerFlags): Promise<BackingStore> {
  const urls = readUrls('etcd-servers', String(flags['etcd-servers'] ?? ''));
  if (urls.length === 0) return startEmbeddedStore(platform, flags['data-dir']);
  if (flags['data-dir'] !== undefined)
    throw usageError('--data-dir and --etcd-servers are mutually exclusive');
  if (urls.some(({ secure }) => secure !== urls[0]!.secure)) {
    throw usageError('invalid --etcd-servers: all URLs must use the same scheme, http or https');
  }
  const client = new GrpcEtcdClient(platform, {
    endpoints: urls.map(({ address }) => address),
    tls: urls[0]!.secure ? readStoreTls(flags) : 'none',
  });
  return { client, failed: new Promise(() => {}), stop: async () => client.close() };
}

/**
 * Starts a single member on a worker thread. Without `dataDirectory`, it uses a temporary directory that
 * `stop` removes.
 */
async function startEmbeddedStore(
  platform: Platform,
  dataDirectory: string | boolean | undefined,
): Promise<BackingStore> {
  const { logger } = platform;
  const temporary =
    dataDirectory === undefined ? mkdtempSync(join(tmpdir(), 'drydock-apiserver-')) : undefined;
  const directory = temporary ?? resolve(String(dataDirectory));
  if (temporary === undefined)
    logger.info('--etcd-servers is not set, using an embedded store', { directory });
  else
    logger.warn('neither --etcd-servers nor --data-dir is set, all data will be lost on exit', { directory });
  const name = 'apiserver';
  const peerAddress = { host: '127.0.0.1', port: 0 };
  const store = await startStoreWorker({
    hostname: name,
    member: {
      name,
      cluster: { token: 'apiserver', members: [{ name, peerAddress }] },
      dataDirectory: directory,
      reclaimsSpace: true,
    },
  });
  return {
    client: store.client,
    failed: store.failed,
    async stop() {
      await store.stop();
      if (temporary !== undefined) removeTreeSync(temporary);
    },
  };
}
