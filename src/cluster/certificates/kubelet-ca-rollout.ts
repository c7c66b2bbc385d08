/**
 * Moves a cluster from kubelet serving certificates of the cluster CA to those of the kubelet serving CA.
 *
 * Servers of earlier releases trust only the cluster CA, so no kubelet may switch while one of them is left. Each
 * server that trusts the new CA annotates its identity Lease. When all have, one publishes the CA in a ConfigMap.
 * From then on, servers sign with the new CA and agents replace their certificates. Nodes can write neither object.
 */

import { ApiError, isApiError } from '../../api/meta/status.ts';
import { parseTime } from '../../api/formats/time.ts';
import type { Lease } from '../../api/types/coordination.ts';
import type { ApiClient } from '../../client/api-client.ts';
import { configMaps, leases } from '../../client/resources.ts';
import { NetworkError } from '../../platform/errors.ts';
import type { Platform } from '../../platform/platform.ts';
import { PollFailures } from '../poll-failures.ts';

/** Holds the certificate of the kubelet serving CA under the key `ca.crt`. */
export const kubeletCaConfigMap = { name: 'kubelet-serving-ca.crt', namespace: 'kube-public' } as const;

/** Its value is the Lease's holder, so that it does not apply to a later process of an earlier release. */
const trustAnnotation = 'drydock.dev/trusts-kubelet-serving-ca';
const leaseNamespace = 'kube-system';
const pollMillis = 2000;

/** Whether every server trusts the kubelet serving CA. Rejects with ApiError or NetworkError. */
export async function isKubeletCaPublished(client: ApiClient): Promise<boolean> {
  try {
    await client.resource(configMaps).get(kubeletCaConfigMap.name, kubeletCaConfigMap.namespace);
    return true;
  } catch (error) {
    if (isApiError(error, 'NotFound')) return false;
    throw error;
  }
}

export interface KubeletCaRolloutOptions {
  readonly client: ApiClient;
  readonly serverName: string;
  /** The names of all current servers. */
  readonly listServers: () => Promise<readonly string[]>;
  /** The kubelet serving CA, as PEM. */
  readonly ca: string;
}

/** One server's part of the rollout. */
export class KubeletCaRollout {
  readonly #platform: Platform;
  readonly #options: KubeletCaRolloutOptions;
  #isComplete = false;

  constructor(platform: Platform, options: KubeletCaRolloutOptions) {
    this.#platform = platform;
    this.#options = options;
  }

  /** Returns when the rollout is complete or `signal` aborts. */
  async run(signal: AbortSignal): Promise<void> {
    const { clock } = this.#platform;
    const failures = new PollFailures(
      this.#platform,
      'kubelet-ca',
      'failed to publish the kubelet serving CA, retrying',
    );
    while (!signal.aborted) {
      try {
        const isComplete = await this.advance();
        failures.succeeded();
        if (isComplete) return;
      } catch (error) {
        if (!(error instanceof ApiError || error instanceof NetworkError)) throw error;
        failures.failed(error.message);
      }
      await clock.sleep(pollMillis, signal);
    }
  }

  /** Publishes the CA if it can. Returns whether it is published. Rejects with ApiError or NetworkError. */
  async advance(): Promise<boolean> {
    const { client } = this.#options;
    this.#isComplete ||= (await isKubeletCaPublished(client)) || (await this.#publishIfTrusted());
    return this.#isComplete;
  }

  async #publishIfTrusted(): Promise<boolean> {
    const { client, serverName, listServers, ca } = this.#options;
    const servers = await listServers();
    const { items } = await client
      .resource(leases)
      .list({ namespace: leaseNamespace, labelSelector: 'apiserver.kubernetes.io/identity=kube-apiserver' });
    const unmarked = items.filter((lease) => servers.includes(serverOf(lease)) && this.#isUnmarked(lease));
    const own = unmarked.find((lease) => serverOf(lease) === serverName);
    if (own !== undefined) {
      const patch = { metadata: { annotations: { [trustAnnotation]: own.spec.holderIdentity } } };
      await client
        .resource(leases)
        .patch(own.metadata.name, patch, { type: 'merge', namespace: leaseNamespace });
    }
    if (unmarked.some((lease) => lease !== own)) return false;
    try {
      await client
        .resource(configMaps)
        .create(
          { apiVersion: 'v1', kind: 'ConfigMap', metadata: kubeletCaConfigMap, data: { 'ca.crt': ca } },
          kubeletCaConfigMap.namespace,
        );
      this.#platform.logger.info('published the kubelet serving CA', { configMap: kubeletCaConfigMap.name });
    } catch (error) {
      if (!isApiError(error, 'AlreadyExists')) throw error;
    }
    return true;
  }

  /** A server whose Lease has expired (after an hour) is ignored, so that a lost host cannot block the rollout. */
  #isUnmarked({ metadata, spec }: Lease): boolean {
    const expiryMillis = (parseTime(spec.renewTime ?? '') ?? 0) + (spec.leaseDurationSeconds ?? 0) * 1000;
    if (expiryMillis < this.#platform.clock.wallMillis()) return false;
    return metadata.annotations?.[trustAnnotation] !== spec.holderIdentity;
  }
}

function serverOf({ metadata }: Lease): string {
  return metadata.labels?.['kubernetes.io/hostname'] ?? '';
}
