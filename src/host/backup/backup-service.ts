/** The backups of a running server: its scheduled snapshots, its server token, and the endpoints for both. */

import { randomUUID } from 'node:crypto';
import { createReadStream, openSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';

import { must } from '../../base/assert.ts';
import { UserError } from '../../base/user-error.ts';
import type { ApiClient } from '../../client/api-client.ts';
import { errorResponse, jsonResponse } from '../../cluster/join/join-service.ts';
import { formatJoinToken } from '../../cluster/join/join-token.ts';
import { runContained } from '../../platform/containment.ts';
import type { HttpResponse, HttpServerRequest } from '../../platform/http.ts';
import { tlsFiles } from '../../platform/os/net/tls.ts';
import type { Platform } from '../../platform/platform.ts';
import { aborted } from '../component.ts';
import { pinOf } from '../pki/ca-pin.ts';
import { tokenFiles } from '../server/join-instructions.ts';
import { createJoinToken, deleteJoinToken, tokenHoursDefault } from '../server/join-tokens.ts';
import type { StoreWorker } from '../store/store-worker.ts';
import type { ServerConfig } from '../supervisor/cluster-plan.ts';
import {
  backupStatusPath,
  quorumPath,
  serverTokenPath,
  snapshotPath,
  snapshotsPath,
  type BackupStatus,
} from './backup-api.ts';
import { readClusterKeys } from './cluster-keys.ts';
import { renewRestoreToken } from './restore-token.ts';
import { ServerToken } from './server-token.ts';
import { defaultSnapshotDirectory } from './snapshot-directory.ts';
import { isSnapshotFailure, SnapshotKeeper } from './snapshot-keeper.ts';
import { ownerOf } from '../../cluster/backup/snapshot-names.ts';
import type { SnapshotSettings } from './snapshot-settings.ts';
import { takeSnapshot, type SnapshotSource } from './snapshot-source.ts';
import { stageOf } from '../../cluster/ca-rotation/root-keys.ts';

/** The interval at which `server-token` follows a rotation on another server. */
const tokenPollMillis = 30_000;
const tokenRetryMillisFirst = 50;
const downloadPattern = /^snapshot-[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/;

export interface BackupOptions {
  readonly directory: string;
  readonly config: ServerConfig;
  readonly settings: SnapshotSettings;
  readonly client: ApiClient;
}

export class BackupService {
  readonly #platform: Platform;
  readonly #options: BackupOptions;
  readonly #directory: string;
  readonly #keeper: SnapshotKeeper;
  #attached: SnapshotSource | undefined;

  constructor(platform: Platform, options: BackupOptions) {
    const { directory, config, settings } = options;
    this.#platform = platform;
    this.#options = options;
    this.#directory = directory;
    // Names keep the pin of the first CA, so that retention continues across rotations.
    const firstCa =
      readClusterKeys(config)?.rotation?.previous.at(-1)?.ca ??
      readFileSync(join(config.pkiDirectory, tlsFiles.ca), 'utf8');
    this.#keeper = new SnapshotKeeper(platform, {
      ...settings,
      directory: settings.directory ?? defaultSnapshotDirectory(directory),
      // A copy may share the directory or the bucket of its original, whose snapshots it must not delete.
      owner: ownerOf(config.copyOf === undefined ? config.name : `${config.name}-copy`, pinOf(firstCa)),
      take: (path, allowsStale) => takeSnapshot(this.#source, path, allowsStale),
    });
  }

  /** Call this once the store is open, and thereby owns the data directory. */
  attach({ client: store, administration }: StoreWorker): void {
    const { directory, config, client } = this.#options;
    let last = readClusterKeys(config);
    // A CA rotation changes the files.
    const keys = last && (() => (last = readClusterKeys(config) ?? must(last)));
    const secrets = keys && { keys, serverToken: new ServerToken(store, directory, keys) };
    this.#attached = { platform: this.#platform, client, administration, secrets };
    // Remove the files of downloads that a crash interrupted.
    for (const name of readdirSync(directory).filter((each) => downloadPattern.test(each))) {
      rm(join(directory, name)).catch((error: Error) =>
        this.#platform.logger.warn('failed to delete a temporary snapshot', { problem: error.message }),
      );
    }
  }

  get #source(): SnapshotSource {
    return must(this.#attached, 'the API server starts after the store');
  }

  /** Runs the background tasks from when the API server is `listening` until `signal` aborts. */
  async run(listening: Promise<void>, signal: AbortSignal): Promise<void> {
    await Promise.race([listening, aborted(signal)]);
    if (signal.aborted) return;
    const tasks = Promise.all([
      runContained(this.#platform, 'scheduled-snapshots', (each) => this.#keeper.run(each), signal),
      runContained(this.#platform, 'server-token', (each) => this.#maintainTokens(each), signal),
    ]);
    // A call to a store that has stopped never returns. The next snapshot removes the file of an unfinished one.
    await Promise.race([tasks, aborted(signal)]);
  }

  /** Responds to a request for a path of backup-api.ts. Resolves with undefined for any other request. */
  async handle({ method, path }: HttpServerRequest): Promise<HttpResponse | undefined> {
    try {
      switch (`${method} ${path}`) {
        case `GET ${snapshotPath}`:
          return {
            status: 200,
            headers: { 'content-type': 'application/octet-stream' },
            body: await this.#download(),
          };
        case `GET ${snapshotsPath}`:
          return jsonResponse(200, await this.#keeper.list());
        case `POST ${snapshotsPath}`:
          return jsonResponse(200, await this.#keeper.saveOnDemand());
        case `GET ${backupStatusPath}`:
          return jsonResponse(200, await this.#status());
        case `GET ${quorumPath}`:
          return jsonResponse(200, await this.#source.administration.quorum());
        case `POST ${serverTokenPath}`:
          return jsonResponse(200, { token: await this.#rotateToken() });
        default:
          return undefined;
      }
    } catch (error) {
      if (!isSnapshotFailure(error)) throw error;
      return errorResponse(503, error.message);
    }
  }

  async #status(): Promise<BackupStatus> {
    const token = await this.#source.secrets?.serverToken.readLocally();
    return {
      server: this.#options.config.name,
      ...this.#keeper.status(),
      ...(token !== undefined && { serverTokenId: token.id }),
    };
  }

  /** Returns the contents of a temporary snapshot, whose space is freed when the client has read it or has left. */
  async #download(): Promise<AsyncIterable<Uint8Array>> {
    const path = join(this.#directory, `snapshot-${randomUUID()}`);
    try {
      await this.#keeper.exclusively(() => takeSnapshot(this.#source, path, true));
      const file = createReadStream(path, { fd: openSync(path, 'r') });
      const chunks = file[Symbol.asyncIterator]();
      // The stream's own iterator does not close the file if it ends before the first read.
      const close = async () => (file.destroy(), { done: true, value: undefined } as const);
      return { [Symbol.asyncIterator]: () => ({ next: () => chunks.next(), return: close }) };
    } finally {
      rmSync(path, { force: true });
    }
  }

  async #rotateToken(): Promise<string> {
    const { client, secrets } = this.#source;
    if (secrets === undefined) throw new UserError('this server does not have the key of the cluster CA');
    if (stageOf(secrets.keys()) !== 'retire')
      throw new UserError('a CA rotation is in progress: finish it with `drydock certs rotate-ca`');
    const previous = await secrets.serverToken.synchronize();
    const token = await createJoinToken(client, {
      ca: secrets.keys().ca,
      joiner: 'server',
      hours: tokenHoursDefault,
    });
    // Delete first, so that a repetition after a failure still knows the previous token.
    if (previous !== undefined) await deleteJoinToken(client, previous.id);
    await secrets.serverToken.replace(token);
    return formatJoinToken(token);
  }

  async #maintainTokens(signal: AbortSignal): Promise<void> {
    const { platform, client, secrets } = this.#source;
    if (secrets === undefined) return;
    // A new cluster has no token at first, and a server that has just started has no quorum.
    let delayMillis = tokenRetryMillisFirst;
    while (!signal.aborted) {
      try {
        const token = await secrets.serverToken.synchronize();
        await renewRestoreToken(client, this.#directory);
        platform.lastingErrors?.clear('server-token');
        if (token !== undefined) delayMillis = tokenPollMillis;
      } catch (error) {
        if (!isSnapshotFailure(error)) throw error;
        platform.lastingErrors?.publish({
          component: 'server-token',
          object: tokenFiles.server,
          cause: error.message,
        });
        if (delayMillis === tokenPollMillis && !signal.aborted)
          platform.logger.warn('failed to synchronize the server token, retrying', {
            problem: error.message,
          });
      }
      await platform.clock.sleep(delayMillis, signal);
      delayMillis = Math.min(delayMillis * 2, tokenPollMillis);
    }
    platform.lastingErrors?.clear('server-token');
  }
}
