/** Queries every server and kubelet for the revocations that it enforces. */

import { listOf, textOf } from '../../api/formats/json.ts';
import { concatBytes, decodeUtf8, emptyBytes } from '../../base/bytes.ts';
import { defineLimit } from '../../base/limits.ts';
import { inParallel } from '../../base/parallel.ts';
import type { ApiClient } from '../../client/api-client.ts';
import { nodes } from '../../client/resources.ts';
import { NetworkError } from '../../platform/errors.ts';
import type { Address } from '../../platform/network.ts';
import type { Platform } from '../../platform/platform.ts';
import { formatAddress } from '../address.ts';
import { findApiServers } from '../api-servers.ts';
import { serverNameOf, type StoreMembership } from '../server/store.ts';
import type { ServerSettings } from '../settings.ts';
import type { HostRevocations } from './host-revocations.ts';
import { serverStatePath, type HostStatus } from './revocation-api.ts';
import { findRevocation, parseObject } from './revocation-list.ts';

const retryMillis = 200;
const concurrentNodesMax = defineLimit('cluster.surveyed-nodes', 256, [4, 8]);
/** After this time, a node's query no longer counts as concurrent, so that dead nodes cannot block the others. */
const slotMillis = 500;
/** A node is not trusted, so the rest of a longer response is not read. */
const responseBytesMax = 4096;

export interface SurveyOptions {
  readonly settings: ServerSettings;
  readonly client: ApiClient;
  readonly membership: StoreMembership;
  readonly host: HostRevocations;
  /** Returns API servers in addition to the configured and advertised ones. */
  readonly knownServers: () => readonly Address[];
}

export interface Survey {
  readonly hosts: readonly HostStatus[];
  /** The name of the server that needs each certificate, by serial number. */
  readonly serials: ReadonlyMap<string, string>;
}

/**
 * Queries each host once, or with `waits` until it confirms this server's list. Rejects with EtcdError, ApiError or
 * NetworkError if the hosts cannot be listed.
 */
export async function surveyHosts(
  platform: Platform,
  { settings, client, membership, host, knownServers }: SurveyOptions,
  { timeoutMillis, waits }: { readonly timeoutMillis: number; readonly waits: boolean },
): Promise<Survey> {
  const [members, advertised = [], { items }] = await Promise.all([
    membership.members(),
    findApiServers(client),
    client.resource(nodes).list(),
  ]);
  const statusOf = (role: HostStatus['role'], name: string) => ({
    role,
    name,
    state: 'unreachable' as HostStatus['state'],
  });
  const servers = members
    .map(serverNameOf)
    .toSorted()
    .map((name) => statusOf('server', name));
  const kubelets = items
    .map(({ metadata }) => statusOf('node', metadata.name))
    .filter(({ name }) => findRevocation(host.list, { kind: 'node', name })?.isBarred !== true);
  const hosts = [...servers, ...kubelets];
  const serials = new Map<string, string>();
  const wanted = host.digest;
  const stateOf = (digest: unknown) => (digest === wanted || digest === host.digest ? 'confirmed' : 'behind');
  // Each query has its own signal, because Node.js warns about one with many listeners.
  const running: AbortController[] = [];
  let isFinished = false;
  const finish = (): void => {
    isFinished = true;
    for (const each of running) each.abort();
  };

  const queryServer = async (address: Address, signal: AbortSignal): Promise<HostStatus | undefined> => {
    const state = parseObject((await fetchBounded(platform, address, serverStatePath, signal)).body);
    const server = servers.find((each) => each.name === state['name']);
    if (server === undefined || isFinal(server)) return server;
    server.state = stateOf(state['digest']);
    for (const serial of listOf(state['serials'])) serials.set(textOf(serial), server.name);
    return server;
  };
  const queryKubelet = async (node: (typeof kubelets)[number], signal: AbortSignal): Promise<HostStatus> => {
    // The API server's proxy also reaches the kubelets that need a tunnel.
    const path = `/api/v1/nodes/${node.name}/proxy/revocations?digest=${host.digest}`;
    const { status, body } = await fetchBounded(platform, settings.apiListen, path, signal);
    if (status === 200) node.state = stateOf(parseObject(body)['digest']);
    // The API server's own 404, for a Node that was just deleted, is a Status.
    else if (status === 404 && !decodeUtf8(body).startsWith('{')) node.state = 'unsupported';
    return node;
  };
  const repeat = async (query: (signal: AbortSignal) => Promise<HostStatus | undefined>): Promise<void> => {
    if (isFinished) return;
    const cancel = new AbortController();
    const { signal } = cancel;
    running.push(cancel);
    while (!isFinal(await query(signal)))
      if (!waits || !(await platform.clock.sleep(retryMillis, signal))) return;
    // The address of a former server must not delay the result.
    if (hosts.every(isFinal)) finish();
  };
  const nodeQueries: Promise<void>[] = [];
  const startNodeQuery = async (node: HostStatus): Promise<void> => {
    const query = repeat((signal) => queryKubelet(node, signal));
    nodeQueries.push(query);
    const slot = new AbortController();
    await Promise.race([query, platform.clock.sleep(slotMillis, slot.signal)]);
    slot.abort();
  };

  const addresses = [...settings.apiServers, ...advertised, ...knownServers()];
  const distinct = new Map(addresses.map((address) => [formatAddress(address), address]));
  const timer = platform.clock.setTimer(timeoutMillis, finish);
  await Promise.all([
    ...[...distinct.values()].map((address) => repeat((signal) => queryServer(address, signal))),
    inParallel(kubelets, concurrentNodesMax.value, startNodeQuery),
  ]);
  await Promise.all(nodeQueries);
  timer.cancel();
  return { hosts, serials };
}

function isFinal(host: HostStatus | undefined): boolean {
  return host?.state === 'confirmed' || host?.state === 'unsupported';
}

/** Returns the status 0 after a network error. */
async function fetchBounded(
  { network }: Platform,
  address: Address,
  path: string,
  signal: AbortSignal,
): Promise<{ readonly status: number; readonly body: Uint8Array }> {
  try {
    const request = { method: 'GET', path, headers: {}, body: emptyBytes };
    const { status, body: chunks } = await network.http.request(address, request, { tls: 'mutual', signal });
    let body: Uint8Array = emptyBytes;
    for await (const chunk of chunks instanceof Uint8Array ? [chunks] : chunks) {
      body = concatBytes([body, chunk]);
      if (body.length > responseBytesMax) break;
    }
    return { status, body };
  } catch (error) {
    if (!(error instanceof NetworkError)) throw error;
    return { status: 0, body: emptyBytes };
  }
}
