import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';

import type { ApiClient } from '../../../client/api-client.ts';
import { createApiClient } from '../../../client/http-api-client.ts';
import { httpGet, type TextResponse } from '../../../client/http-get.ts';
import { events } from '../../../client/resources.ts';
import { NetworkError } from '../../../platform/errors.ts';
import type { Address } from '../../../platform/network.ts';
import type { Platform } from '../../../platform/platform.ts';
import { isEnvironmentError } from '../../environment-error.ts';
import type { Finding } from '../finding.ts';

export const namespacePrefix = 'drydock-check-';
const requestMillisMax = 20_000;
const kubeletMillisMax = 5000;
const pollMillisMin = 150;
/** Limits all waits together to 50 polls per second. */
const pollMillisPerWait = 20;

/** The connection, the time limit and the findings of one run of `drydock check --cluster`. */
export class CheckRun {
  readonly namespace = `${namespacePrefix}${randomBytes(3).toString('hex')}`;
  readonly findings: Finding[] = [];
  readonly client: ApiClient;
  /** The limit of each wait. */
  readonly timeoutMillis: number;
  readonly signal: AbortSignal;
  readonly #platform: Platform;
  readonly #server: Address;
  #waits = 0;

  constructor(platform: Platform, servers: readonly Address[], timeoutMillis: number, signal: AbortSignal) {
    this.#platform = platform;
    this.#server = servers[0]!;
    this.timeoutMillis = timeoutMillis;
    this.signal = signal;
    this.client = createApiClient(platform, {
      servers,
      tls: 'mutual',
      userAgent: 'drydock-check',
      requestTimeoutMillis: Math.min(timeoutMillis, requestMillisMax),
    });
  }

  /** The time limit, for messages. */
  get within(): string {
    return `within ${this.timeoutMillis / 1000} s`;
  }

  fail(finding: Omit<Finding, 'verdict'> & { readonly remedy: string }): void {
    this.findings.push({ ...finding, verdict: 'failed' });
  }

  /**
   * Polls `condition`, and returns whether it became true in time. Failed requests are retried.
   *
   * @throws the reason of `signal`, or the error of the last request
   */
  async until(
    condition: (elapsedMillis: number) => Promise<boolean>,
    signal = this.signal,
  ): Promise<boolean> {
    const startMillis = performance.now();
    this.#waits++;
    try {
      for (;;) {
        signal.throwIfAborted();
        const elapsedMillis = performance.now() - startMillis;
        const isLast = elapsedMillis >= this.timeoutMillis;
        try {
          if (await condition(elapsedMillis)) return true;
        } catch (error) {
          if (isLast || !isEnvironmentError(error)) throw error;
        }
        if (isLast) return false;
        await sleep(Math.max(pollMillisMin, this.#waits * pollMillisPerWait));
      }
    } finally {
      this.#waits--;
    }
  }

  /** Returns the message of the last Warning event of an object in the run's namespace. */
  async warningOf(kind: string, name: string): Promise<string | undefined> {
    const fieldSelector = `involvedObject.kind=${kind},involvedObject.name=${name},type=Warning`;
    const { items } = await this.client.resource(events).list({ namespace: this.namespace, fieldSelector });
    return items.at(-1)?.message;
  }

  /** Gets a path that the API server forwards to a kubelet. A network error has the status 0. */
  async getFromKubelet(path: string): Promise<TextResponse> {
    try {
      const options = { tls: 'mutual', timeoutMillis: kubeletMillisMax, isShared: true } as const;
      return await httpGet(this.#platform, this.#server, path, options);
    } catch (error) {
      if (!(error instanceof NetworkError)) throw error;
      return { status: 0, headers: {}, text: error.message };
    }
  }
}
