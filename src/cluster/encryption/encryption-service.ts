import { keyNameOf } from '../../apiserver/encryption/transformer.ts';
import { valueResponse } from '../../apiserver/requests/responses.ts';
import { emptyBytes } from '../../base/bytes.ts';
import type { EtcdClient } from '../../etcd/client/client.ts';
import { EtcdError } from '../../etcd/errors.ts';
import type { HttpResponse, HttpServerRequest } from '../../platform/http.ts';
import type { Platform } from '../../platform/platform.ts';
import { serverNameOf, type StoreMembership } from '../server/store.ts';
import type { ClusterKeys } from './cluster-keys.ts';
import {
  enablePath,
  encryptionPath,
  rotatePath,
  unencrypted,
  type EncryptionStatus,
} from './encryption-status.ts';
import { secretPages } from './secret-pages.ts';
import { probeKey, readReports } from './server-reports.ts';

/** How long the servers have to respond to a probe. */
const probeTimeoutMillis = 5000;
const probePollMillis = 50;

export interface EncryptionServiceOptions {
  /** The store without encryption. */
  readonly etcd: EtcdClient;
  readonly keys: ClusterKeys;
  readonly membership: Pick<StoreMembership, 'members'>;
}

/** The server side of `drydock secrets-encrypt`. It only adds keys; KeyRotation does the rest. */
export class EncryptionService {
  readonly #platform: Platform;
  readonly #options: EncryptionServiceOptions;

  constructor(platform: Platform, options: EncryptionServiceOptions) {
    this.#platform = platform;
    this.#options = options;
  }

  /** Resolves with undefined for a request that is not for this service. */
  async handle({ method, path }: HttpServerRequest): Promise<HttpResponse | undefined> {
    try {
      if (path === encryptionPath && method === 'GET') return await this.#status();
      if (path === enablePath && method === 'POST') return await this.#enable();
      if (path === rotatePath && method === 'POST') return await this.#rotate();
      return undefined;
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error;
      return valueResponse(503, { message: error.message });
    }
  }

  async #enable(): Promise<HttpResponse> {
    const { keys } = this.#options;
    const state = await keys.read();
    if (state.keyring === undefined) {
      const problem = await this.#probeServers();
      // A concurrent request may have succeeded, after which servers no longer respond to probes.
      if (problem === undefined) await keys.addKey(state);
      else if (keys.state.keyring === undefined)
        return valueResponse(409, { message: `cannot enable encryption: ${problem}` });
    }
    return this.#status();
  }

  /** A rotation that is in progress is resumed instead, so that the keyring does not grow. */
  async #rotate(): Promise<HttpResponse> {
    const { keys } = this.#options;
    const state = await keys.read();
    if (state.keyring === undefined)
      return valueResponse(409, {
        message: 'Secrets are not encrypted: run `drydock secrets-encrypt enable`',
      });
    if (state.keyring.phase !== 'rewriting') await keys.addKey(state);
    return this.#status();
  }

  /** Returns why some server could not read encrypted Secrets, or undefined if all can. */
  async #probeServers(): Promise<string | undefined> {
    const { etcd, membership } = this.#options;
    const { clock } = this.#platform;
    const { header } = await etcd.put({ key: probeKey, value: emptyBytes });
    const deadlineMillis = clock.monotonicMillis() + probeTimeoutMillis;
    for (;;) {
      const reports = await readReports(etcd);
      const members = await membership.members();
      const silent = members.filter(({ id }) => (reports.get(id)?.probe ?? 0) < header.revision);
      if (silent.length === 0) {
        const keyId = reports.get(header.memberId)?.keyId;
        const different = members.filter(({ id }) => reports.get(id)?.keyId !== (keyId ?? 'missing'));
        if (different.length === 0) return undefined;
        const names = different.map(serverNameOf).join(', ');
        return `pki/ca.key is missing or different on ${names}: give all servers the same file and restart them`;
      }
      if (clock.monotonicMillis() > deadlineMillis) {
        const names = silent.map(serverNameOf).join(', ');
        return `no response from ${names}. A server that is down may lack the key for encrypted Secrets: start it, or remove it with \`drydock server remove\``;
      }
      await clock.sleep(probePollMillis);
    }
  }

  async #status(): Promise<HttpResponse> {
    const { etcd, keys, membership } = this.#options;
    const { keyring } = await keys.read();
    const reports = await readReports(etcd);
    const servers = (await membership.members()).map((member) => {
      const { purged, problem } = reports.get(member.id) ?? {};
      return {
        name: serverNameOf(member),
        purged:
          keyring?.phase === 'initial' || (keyring?.phase === 'rewritten' && purged === keyring.generation),
        ...(problem !== undefined && { problem }),
      };
    });
    const secrets: Record<string, number> = {};
    for await (const page of secretPages(etcd)) {
      for (const name of page.map(({ value }) => keyNameOf(value) ?? unencrypted))
        secrets[name] = (secrets[name] ?? 0) + 1;
    }
    const settled = servers.every(({ purged }) => purged) ? 'complete' : 'purging';
    const status: EncryptionStatus = {
      enabled: keyring !== undefined,
      stage: keyring === undefined ? 'disabled' : keyring.phase === 'rewriting' ? 'rewriting' : settled,
      keys: (keyring?.keys ?? []).map(({ provider, name, createdMillis }) => ({
        name: `${provider}:${name}`,
        created: new Date(createdMillis).toISOString(),
      })),
      secrets,
      servers,
    };
    return valueResponse(200, status);
  }
}
