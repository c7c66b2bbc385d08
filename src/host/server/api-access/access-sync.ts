import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';

import { ApiError, isApiError } from '../../../api/meta/status.ts';
import { eitherSignal } from '../../../base/either-signal.ts';
import { UserError } from '../../../base/user-error.ts';
import type { ApiClient } from '../../../client/api-client.ts';
import { tryHttpGet } from '../../../client/http-get.ts';
import { configMaps } from '../../../client/resources.ts';
import { runTogether } from '../../../client/run-together.ts';
import { createInformer } from '../../../client/shared-informer.ts';
import { membersPath, type ListedMember } from '../../../cluster/join/join-service.ts';
import { PollFailures } from '../../../cluster/poll-failures.ts';
import { addressOf } from '../../../etcd/membership/cluster.ts';
import { runContained } from '../../../platform/containment.ts';
import { DiskError, NetworkError } from '../../../platform/errors.ts';
import { causeOf } from '../../../platform/lasting-errors.ts';
import { ConsoleLogger } from '../../../platform/os/console-logger.ts';
import { tlsFiles } from '../../../platform/os/net/tls.ts';
import type { Platform } from '../../../platform/platform.ts';
import { Wakeup } from '../../../platform/wakeup.ts';
import { aborted } from '../../component.ts';
import { loadCertificate } from '../../pki/certificates.ts';
import { readClusterCa } from '../../pki/derived-cas.ts';
import { isDue } from '../../pki/node-certificate-files.ts';
import type { ServerConfig } from '../../supervisor/cluster-plan.ts';
import { ensureServerCertificates, writeServerKubeconfig } from '../server-files.ts';
import {
  accessConfigMap as configMap,
  inheritedEntries,
  parseAccessEntries,
  readApiAccess,
  sharedNamesOf,
  virtualIpOf,
  writeApiAccess,
  type AccessEntry,
  type ApiAccess,
} from './api-access.ts';
import { chooseFront, probeName } from './front.ts';
import { VirtualIpSet } from './virtual-ip-set.ts';
import { locateForServer, locateVirtualIp } from './virtual-ip.ts';

/** Changes of the membership and of DNS records cause no event. */
const resyncMillis = 10_000;
/** How long a shutdown waits for the virtual IP to be handed over. Without a quorum, that cannot succeed. */
const releaseMillisMax = 1000;
const membersMillisMax = 3000;

export interface ApiAccessOptions {
  readonly tlsSan: readonly string[];
  readonly virtualIp?: string;
}

/** What the running server provides. */
export interface AccessAdapters {
  /** Runs the server until `signal` aborts. */
  readonly serve: (signal: AbortSignal) => Promise<void>;
  readonly client: ApiClient;
  /** Aborts when the server must give up the virtual IP, but keep running. */
  readonly handover: AbortSignal;
  /** Resolves once the API server listens. */
  readonly listening: Promise<void>;
  /** Makes the API server present the certificate that is now on disk. */
  readonly reloadCertificate: () => Promise<void>;
}

/** Keeps a server's certificate, kubeconfig and virtual IP in line with the settings of all servers. */
export class AccessSync {
  readonly #directory: string;
  readonly #config: ServerConfig;
  readonly #own: AccessEntry;
  /** The settings at this server's previous start. Only those may be withdrawn from the entry with its name. */
  readonly #previous: AccessEntry;
  #access: ApiAccess;
  #isSaved = true;
  #isFrontShared = false;
  #lastWarning = '';
  #virtualIps: VirtualIpSet | undefined;

  constructor(directory: string, config: ServerConfig, { tlsSan, virtualIp }: ApiAccessOptions) {
    this.#directory = directory;
    this.#config = config;
    this.#own = { port: config.apiListen.port, tlsSan, ...(virtualIp !== undefined && { virtualIp }) };
    this.#access = readApiAccess(directory, config);
    this.#previous = this.#access.entries[config.name] ?? this.#own;
  }

  virtualIps(platform: Platform): VirtualIpSet {
    const server = {
      directory: this.#directory,
      config: this.#config,
      access: () => this.#access,
      readCa: () => this.#readCa(),
    };
    return (this.#virtualIps ??= new VirtualIpSet(platform, server));
  }

  /**
   * Applies the server's own settings, and renews certificates that are due. Call it before the certificates are loaded.
   *
   * @throws UserError
   */
  async prepare(): Promise<void> {
    const config = this.#config;
    // Report a damaged certificate before anything is derived from it.
    loadCertificate(config.name, config.pkiDirectory);
    await this.#save(this.#access);
    // A server without the CA key keeps working with the certificates that it has. `run` logs what it lacks.
    if (readClusterCa(config.pkiDirectory) === undefined) return;
    const isForced = isDue(config.pkiDirectory, 'client', Date.now());
    await ensureServerCertificates(this.#directory, config, isForced).catch((error: unknown) => {
      if (!(error instanceof DiskError)) throw error;
      new ConsoleLogger().warn('failed to reissue the server certificate, retrying', {
        problem: error.message,
      });
    });
  }

  /** Runs the server and this synchronization. The server stops last, because a lease is released through its API. */
  async run(platform: Platform, adapters: AccessAdapters, signal: AbortSignal): Promise<void> {
    const applied = new Wakeup(platform.clock);
    const stopServer = new AbortController();
    const followVirtualIp = async (each: AbortSignal): Promise<void> => {
      const stop = (): void => stopServer.abort();
      const stopLater = (): void => void setTimeout(stop, releaseMillisMax).unref();
      each.addEventListener('abort', stopLater, { once: true });
      try {
        const holding = eitherSignal(each, adapters.handover);
        // The copy on disk may be outdated.
        await applied.wait(Infinity, holding);
        await this.virtualIps(platform).run(adapters, applied, holding);
        await aborted(each);
      } finally {
        stop();
      }
    };
    await runTogether(
      [
        () => adapters.serve(stopServer.signal),
        (each) => this.#synchronize(platform, adapters, applied, each),
        followVirtualIp,
      ],
      signal,
    );
  }

  /** Applies the settings of all servers whenever they change, and then notifies `applied`. */
  async #synchronize(
    platform: Platform,
    adapters: AccessAdapters,
    applied: Wakeup,
    signal: AbortSignal,
  ): Promise<void> {
    const { clock, logger } = platform;
    const { client } = adapters;
    const changed = new Wakeup(clock);
    void adapters.listening.then(() => changed.notify());
    await changed.wait(Infinity, signal);
    const informer = createInformer(client, platform, configMaps, {
      namespace: configMap.namespace,
      fieldSelector: `metadata.name=${configMap.name}`,
    });
    const notify = (): void => changed.notify();
    informer.addHandler({ added: notify, updated: notify, deleted: notify });
    const failures = new PollFailures(platform, 'members', 'failed to list the servers, retrying');
    const reconcile = async (stopping: AbortSignal): Promise<void> => {
      if (!(await informer.waitForSync(stopping))) return;
      while (!stopping.aborted) {
        try {
          const update = async (access: ApiAccess): Promise<void> => {
            await this.#save(access);
            if (await ensureServerCertificates(this.#directory, this.#config)) {
              await adapters.reloadCertificate();
              logger.info('reissued the server certificate, because its names changed');
            }
            this.#checkVirtualIp(platform);
            applied.notify();
          };
          const published = informer.lister.list()[0]?.data;
          // Without the ConfigMap, keep the known entries until the other servers have published theirs again.
          const entries = published === undefined ? this.#access.entries : parseAccessEntries(published);
          const members = (await this.#fetchMembers(platform, failures)) ?? this.#access.members;
          const inherited = inheritedEntries(entries, this.#config.name, [this.#own, this.#previous]);
          await update({ ...this.#access, entries: { ...entries, ...inherited }, members });
          if (!isDeepStrictEqual(parseAccessEntries(published ?? {})[this.#config.name], this.#own))
            await this.#publish(client, { ...inherited, [this.#config.name]: this.#own });
          for (const key of Object.keys(inherited))
            logger.info('kept the API names of an earlier server of this name', {
              configMap: configMap.name,
              key,
            });
          await update(await this.#withProbedFront());
          platform.lastingErrors?.clear('apiserver', 'names of the API');
        } catch (error) {
          if (![ApiError, NetworkError, DiskError, UserError].some((type) => error instanceof type))
            throw error;
          this.#warn(platform, 'failed to update the names of the API, retrying', (error as Error).message);
          platform.lastingErrors?.publish({
            component: 'apiserver',
            object: 'names of the API',
            cause: causeOf(error),
          });
        }
        await changed.wait(resyncMillis, stopping);
      }
    };
    await runTogether(
      [(each) => informer.run(each), (each) => runContained(platform, 'api-access', reconcile, each)],
      signal,
    );
  }

  /** Saves `found` with this server's own settings, and updates the kubeconfig. The next call repeats a failed write. */
  async #save(found: ApiAccess): Promise<void> {
    const { members } = found;
    const entries = { ...found.entries, [this.#config.name]: this.#own };
    const names = sharedNamesOf({ entries, members });
    const virtualIp = virtualIpOf({ entries, members });
    const isOnSubnet = virtualIp !== undefined && typeof locateVirtualIp(virtualIp) !== 'string';
    const shared = isOnSubnet ? virtualIp : names.find((name) => name === found.front);
    const front = this.#isCopy ? undefined : shared;
    if (front !== found.front) this.#isFrontShared = false;
    const access = { entries, members, ...(front !== undefined && { front }) };
    // Compare with the file, because it may have been damaged since the last call.
    const isCurrent =
      this.#isSaved && isDeepStrictEqual(access, readApiAccess(this.#directory, this.#config));
    this.#access = access;
    if (isCurrent) return;
    try {
      // The kubeconfig is written first, so that a crash in between repeats both.
      await writeServerKubeconfig(this.#directory, this.#config, access).finally(() =>
        writeApiAccess(this.#directory, access),
      );
      this.#isSaved = true;
    } catch (error) {
      if (!(error instanceof DiskError || error instanceof UserError)) throw error;
      if (this.#isSaved)
        new ConsoleLogger().warn('failed to save the names of the API, retrying', { problem: error.message });
      this.#isSaved = false;
    }
  }

  /** Returns the servers that have joined completely, or undefined if the store has no quorum. */
  async #fetchMembers(platform: Platform, failures: PollFailures): Promise<ApiAccess['members'] | undefined> {
    const options = { tls: 'mutual', timeoutMillis: membersMillisMax } as const;
    const response = await tryHttpGet(platform, this.#config.apiListen, membersPath, options);
    if (response?.status !== 200) {
      failures.failed(response === undefined ? 'no response' : `status ${response.status}`);
      return undefined;
    }
    failures.succeeded();
    return (JSON.parse(response.text) as readonly ListedMember[]).flatMap(({ name, peerUrl, votes }) => {
      const host = addressOf(peerUrl)?.host;
      return votes && host !== undefined ? [{ name, host }] : [];
    });
  }

  async #publish(client: ApiClient, entries: ApiAccess['entries']): Promise<void> {
    const object = {
      apiVersion: 'v1',
      kind: 'ConfigMap',
      metadata: configMap,
      data: Object.fromEntries(Object.entries(entries).map(([key, entry]) => [key, JSON.stringify(entry)])),
    } as const;
    const { namespace } = configMap;
    const resource = client.resource(configMaps);
    await resource
      .patch(configMap.name, object, { type: 'merge', namespace })
      .catch(async (error: unknown) => {
        if (!isApiError(error, 'NotFound')) throw error;
        await resource.create(object, namespace);
      });
  }

  async #withProbedFront(): Promise<ApiAccess> {
    const access = this.#access;
    const names = sharedNamesOf(access);
    const usesVirtualIp = access.front !== undefined && access.front === virtualIpOf(access);
    if (names.length === 0 || usesVirtualIp || this.#isFrontShared || this.#isCopy) return access;
    const { apiListen } = this.#config;
    const ca = this.#readCa();
    const front = await chooseFront(
      { names, ownNames: this.#own.tlsSan, serverAddresses: access.members.map(({ host }) => host) },
      (host) => probeName({ host, port: apiListen.port }, ca),
    );
    // A name that does not respond right now stays in the kubeconfig.
    if (front === undefined) return access;
    this.#isFrontShared = front.isShared;
    return { ...access, front: front.name };
  }

  #checkVirtualIp(platform: Platform): void {
    if (this.#isCopy) return;
    const address = virtualIpOf(this.#access);
    const located = address === undefined ? undefined : locateForServer(this.#config, address);
    if (typeof located === 'string')
      this.#warn(platform, 'this server cannot have the virtual IP', `${address}: ${located}`);
    else if (this.#own.virtualIp !== undefined && this.#own.virtualIp !== address)
      this.#warn(
        platform,
        'ignoring --virtual-ip',
        'another server has this address, or another --virtual-ip',
      );
  }

  /** The names and the virtual IP of a restored copy lead to its original. */
  get #isCopy(): boolean {
    return this.#config.copyOf !== undefined;
  }

  #readCa(): string {
    return readFileSync(join(this.#config.pkiDirectory, tlsFiles.ca), 'utf8');
  }

  /** Logs a warning unless it repeats the previous one. */
  #warn({ logger }: Platform, message: string, problem: string): void {
    if (this.#lastWarning !== `${message} ${problem}`) logger.warn(message, { problem });
    this.#lastWarning = `${message} ${problem}`;
  }
}
