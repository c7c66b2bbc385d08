import { textOf, type JsonMap } from '../../api/formats/json.ts';
import { agentRevocationsPath } from '../../apiserver/authorization/node/node-paths.ts';
import { encodeUtf8 } from '../../base/bytes.ts';
import type { ApiClient } from '../../client/api-client.ts';
import { readAll } from '../../client/server-pool.ts';
import { runContained } from '../../platform/containment.ts';
import { revokedMessage, type CredentialGate } from '../../platform/credential-gate.ts';
import { NetworkError } from '../../platform/errors.ts';
import type { Address, Credential } from '../../platform/network.ts';
import type { Platform } from '../../platform/platform.ts';
import { formatAddress } from '../address.ts';
import {
  obtainCertificate,
  type NodeCertificate,
  type NodeCertificateStore,
} from '../certificates/node-certificates.ts';
import { PollFailures } from '../poll-failures.ts';
import type { AgentSettings } from '../settings.ts';
import type { HostRevocations } from './host-revocations.ts';
import { replaceRevokedCertificates } from './own-certificates.ts';
import { heldMessage, isHeld } from './restore-hold.ts';
import { isTime, parseObject, readList } from './revocation-list.ts';

/** The server that makes a change notifies every kubelet. Polling covers a notification that is lost. */
const pollMillis = 4000;
const requestMillisMax = 5000;

export interface AgentRevocationAdapters {
  readonly host: HostRevocations;
  /** Returns undefined if the certificate is missing. */
  readCertificate(kind: NodeCertificate): Credential | undefined;
}

interface AgentRevocationOptions extends AgentRevocationAdapters {
  readonly settings: AgentSettings;
  readonly servers: () => readonly Address[];
  readonly client: ApiClient;
  readonly certificates: NodeCertificateStore | undefined;
}

/** A server responded, but not with its revocations. */
class ExchangeError extends Error {
  override readonly name = 'ExchangeError';
}

/** Fetches the revocations for an agent's kubelet, and returns to the servers those that a restore has lost. */
export class AgentRevocations {
  readonly gate: CredentialGate;
  readonly #platform: Platform;
  readonly #options: AgentRevocationOptions;
  readonly #caughtUp: () => void;
  /** Cancels the exchange that is in progress with each server. */
  readonly #exchanges = new Map<string, AbortController>();
  readonly #failures = new Map<string, PollFailures>();
  /** Identifies the last response that was saved. */
  #received = { tag: '', digest: '' };
  #isRejected = false;
  /** The time of the restore, while the servers report a hold. */
  #restoredAtMillis: number | undefined;

  constructor(platform: Platform, options: AgentRevocationOptions) {
    this.#platform = platform;
    this.#options = options;
    this.gate = options.host.gate;
    this.gate.whyHeld = (credential) =>
      isHeld(credential, this.#restoredAtMillis) ? heldMessage : undefined;
    this.#caughtUp = options.host.beginCatchUp();
  }

  /** Returns the digest of the last list that was saved. Fetches the list in the background if it is not `wanted`. */
  confirm(wanted: string): string {
    if (wanted !== this.#received.digest) this.#exchangeWithAll();
    return this.#received.digest;
  }

  async run(signal: AbortSignal): Promise<void> {
    await Promise.all([
      this.#poll(signal),
      runContained(this.#platform, 'revoked-certificates', (each) => this.#replaceCertificates(each), signal),
    ]);
  }

  async #poll(signal: AbortSignal): Promise<void> {
    this.#exchangeWithAll();
    // The servers take turns, because one that is cut off from the others has a stale list.
    for (let turn = 0; await this.#platform.clock.sleep(pollMillis, signal); turn++) {
      const servers = this.#options.servers();
      for (const name of this.#failures.keys())
        if (!servers.some((server) => formatAddress(server) === name)) this.#failures.delete(name);
      // A server that has removed itself notifies no kubelet, so its turn must not delay its own revocation.
      this.#startExchange(servers[turn % servers.length]!, () => {
        if (!signal.aborted) this.#exchangeWithAll();
      });
    }
    for (const exchange of this.#exchanges.values()) exchange.abort();
  }

  async #replaceCertificates(signal: AbortSignal): Promise<void> {
    const { host, client, settings, certificates: store, readCertificate } = this.#options;
    if (store === undefined) return;
    const { nodeName, kubeletListen } = settings;
    const requester = { clock: this.#platform.clock, client, store, nodeName, address: kubeletListen.host };
    const certificates = (['proxy', 'serving'] as const).map((kind) => ({
      read: () => readCertificate(kind),
      renew: (each: AbortSignal) => obtainCertificate(requester, kind, each),
    }));
    await replaceRevokedCertificates(this.#platform, host, certificates, signal);
  }

  #exchangeWithAll(): void {
    for (const server of this.#options.servers()) this.#startExchange(server);
  }

  #startExchange(server: Address, onFailure?: () => void): void {
    const { clock, containment, logger } = this.#platform;
    const name = formatAddress(server);
    if (this.#exchanges.has(name)) return;
    const cancel = new AbortController();
    let hasTimedOut = false;
    // A timeout closes the connection, and so costs a slow server another handshake.
    const timeoutMillis = this.#options.client.adaptTimeout?.(requestMillisMax) ?? requestMillisMax;
    const timer = clock.setTimer(timeoutMillis, () => {
      hasTimedOut = true;
      cancel.abort();
    });
    const failures = this.#failures.getOrInsertComputed(
      name,
      () =>
        new PollFailures(
          { ...this.#platform, logger: logger.with({ server: name }) },
          'revocations',
          'failed to poll for revocations, retrying',
        ),
    );
    this.#exchanges.set(name, cancel);
    void this.#exchange(server, cancel.signal)
      .then(
        () => failures.succeeded(),
        (error: unknown) => {
          if (!(error instanceof NetworkError || error instanceof ExchangeError)) {
            containment.contain('background-task', error, { task: 'revocations' });
          } else if (hasTimedOut || !cancel.signal.aborted) {
            const problem = hasTimedOut ? `no response within ${timeoutMillis} ms` : error.message;
            failures.failed(problem, { mayBeTransient: error instanceof NetworkError });
            onFailure?.();
          }
        },
      )
      .finally(() => {
        timer.cancel();
        this.#exchanges.delete(name);
      });
  }

  async #exchange(server: Address, signal: AbortSignal): Promise<void> {
    const { host, settings } = this.#options;
    const send = async (method: string, text: string) => {
      const request = { method, path: agentRevocationsPath, headers: {}, body: encodeUtf8(text) };
      const response = await this.#platform.network.http.request(server, request, { tls: 'mutual', signal });
      return { status: response.status, body: parseObject(await readAll(response)) };
    };
    const current = await send('GET', '');
    if (current.body['message'] === revokedMessage && !this.#isRejected) {
      this.#isRejected = true;
      this.#platform.logger.error('the certificate of this node has been revoked', {
        remedy: `run \`kubectl delete node ${settings.nodeName}\`, run \`drydock uninstall\` here, and join with a new token`,
      });
    }
    if (current.status !== 200 || textOf(current.body['tag']) === '') throw exchangeError(current);
    const { restoredAtMillis } = current.body;
    this.#restoredAtMillis = isTime(restoredAtMillis) ? restoredAtMillis : undefined;
    if (current.body['tag'] === this.#received.tag) return;
    const exchanged = await send('POST', JSON.stringify({ signed: host.signed }));
    const { tag, digest, signed, list: value } = exchanged.body;
    const list = readList(value);
    if (exchanged.status !== 200 || list === undefined) throw exchangeError(exchanged);
    host.adopt(list, textOf(signed));
    this.#caughtUp();
    if (await host.save()) this.#received = { tag: textOf(tag), digest: textOf(digest) };
  }
}

function exchangeError({ status, body }: { readonly status: number; readonly body: JsonMap }): ExchangeError {
  if (status === 200)
    return new ExchangeError('the response is invalid, or has the format of a later release');
  const message = textOf(body['message']);
  return new ExchangeError(message === '' ? `status ${status}` : `status ${status}: ${message}`);
}
