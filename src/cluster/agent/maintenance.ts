import { formatTime } from '../../api/formats/time.ts';
import { must } from '../../base/assert.ts';
import { ApiError } from '../../api/meta/status.ts';
import type { ApiClient } from '../../client/api-client.ts';
import { DiskError, NetworkError } from '../../platform/errors.ts';
import type { Platform } from '../../platform/platform.ts';
import { UserError } from '../../base/user-error.ts';
import {
  nodeCertificates,
  obtainCertificate,
  type NodeCertificate,
  type NodeCertificateStore,
} from '../certificates/node-certificates.ts';
import { invalidCertificateError } from '../join/agent-rejoin.ts';
import { countPollFailures } from '../poll-failures.ts';
import type { AgentSettings } from '../settings.ts';
import type { KnownServers } from './known-servers.ts';
import type { ServerTracker } from './server-tracker.ts';
import { NodeRotation, type NodeTrustStore } from '../ca-rotation/node-rotation.ts';

const pollMillis = 30_000;
const rotationPollMillis = 2000;
/** The first delay after a failure. It doubles up to `pollMillis`. */
const retryMillisMin = 2000;

interface MaintenanceClients {
  /** The node's own identity, which requests certificates. */
  readonly node: ApiClient;
  /** The identity of kube-proxy, which may read the API servers' endpoints. */
  readonly proxy: ApiClient;
}

export interface MaintenanceAdapters {
  /** Undefined if the environment has no X.509 certificates. */
  readonly certificates: NodeCertificateStore | undefined;
  /** Undefined if the cluster's CA cannot be rotated. */
  readonly trust?: NodeTrustStore | undefined;
  /** Replaces the client certificate if it has expired or is not valid yet. `renew` requests one as the node. */
  readonly ensureValidClient?: (renew: () => Promise<void>) => Promise<void>;
}

/** Renews an agent's certificates before they expire, follows CA rotations, and tracks the addresses of the API servers. */
export async function runAgentMaintenance(
  { clock, lastingErrors, logger, metrics }: Platform,
  {
    clients,
    settings,
    servers,
    tracker,
    renewPodTokens,
  }: {
    readonly clients: MaintenanceClients;
    readonly settings: AgentSettings;
    readonly servers: KnownServers;
    readonly tracker: ServerTracker;
    readonly renewPodTokens: () => Promise<void>;
  },
  { certificates, trust, ensureValidClient }: MaintenanceAdapters,
  signal: AbortSignal,
): Promise<void> {
  const { nodeName, kubeletListen } = settings;
  const address = kubeletListen.host;
  const renewIfDue = async (store: NodeCertificateStore, kind: NodeCertificate): Promise<void> => {
    const requester = { clock, client: clients.node, store, nodeName, address };
    // This comes first, because any renewal retires the connections that are still authenticated.
    if (ensureValidClient !== undefined)
      await ensureValidClient(() => obtainCertificate(requester, 'client', signal));
    const isDue = store.isDue(kind, clock.wallMillis()) || (kind === 'serving' && !store.serves(address));
    if (!isDue && !store.isLegacy(kind)) return;
    const expiryMillis = store.expiryMillis('client') ?? Infinity;
    if (expiryMillis <= clock.wallMillis())
      throw invalidCertificateError(nodeName, `expired on ${formatTime(expiryMillis)}`, must(servers.all[0]));
    await obtainCertificate(requester, kind, signal);
    if (!signal.aborted) logger.info('renewed a node certificate', { kind });
  };
  const rotation =
    certificates &&
    trust &&
    new NodeRotation({
      client: clients.node,
      nodeName,
      store: trust,
      renewPodTokens,
      renew: (kind) =>
        obtainCertificate(
          { clock, client: clients.node, store: certificates, nodeName, address },
          kind,
          signal,
        ),
    });
  // A step that fails must not block the others: without a valid proxy certificate, for example, no server is found.
  const steps = [
    () => tracker.poll(clients.proxy),
    ...(rotation === undefined ? [] : [() => rotation.step()]),
    ...(certificates === undefined
      ? []
      : nodeCertificates.map((kind) => () => renewIfDue(certificates, kind))),
  ];
  let retryMillis = retryMillisMin;
  while (!signal.aborted) {
    const problems = new Set<string>();
    for (const step of steps) {
      try {
        if (!signal.aborted) await step();
      } catch (error) {
        if (![ApiError, NetworkError, DiskError, UserError].some((type) => error instanceof type))
          throw error;
        problems.add((error as Error).message);
      }
    }
    countPollFailures(metrics, 'agent-maintenance', problems.size);
    const object = 'certificates and list of servers';
    if (problems.size === 0) lastingErrors?.clear('agent', object);
    else lastingErrors?.publish({ component: 'agent', object, cause: [...problems].join('; ') });
    for (const problem of problems)
      logger.warn('failed to renew certificates or to find the API servers, retrying', { problem });
    const idleMillis = rotation?.isBusy === true ? rotationPollMillis : pollMillis;
    await clock.sleep(problems.size === 0 ? idleMillis : retryMillis, signal);
    retryMillis = problems.size === 0 ? retryMillisMin : Math.min(2 * retryMillis, pollMillis);
  }
}
