/**
 * suspicion/ finds silent hosts within seconds (docs/design/suspicion.md). This file gathers the evidence for
 * decision.ts and applies its results.
 *
 * Invariants
 *   U1  Only the store's leader suspects a host, and only while it has a quorum and has not stalled.
 *   U2  A node becomes suspect only if every server that responds in Raft has confirmed its silence.
 *   U3  Every server clears suspicions, so that clearing depends on no leader and on no other server's release.
 */

import { ApiError } from '../../api/meta/status.ts';
import { failoverConfigMap, parseFailoverSettings } from '../../api/nodes/failover-settings.ts';
import { isNodeSuspect } from '../../api/nodes/node-state.ts';
import type { Lease } from '../../api/types/coordination.ts';
import type { ConfigMap } from '../../api/types/core.ts';
import type { Node } from '../../api/types/node.ts';
import type { Endpoints } from '../../api/types/service.ts';
import type { ApiServer } from '../../apiserver/api-server.ts';
import { valueResponse } from '../../apiserver/requests/responses.ts';
import { defineLimit } from '../../base/limits.ts';
import { inParallel } from '../../base/parallel.ts';
import type { ApiClient } from '../../client/api-client.ts';
import { EventRecorder } from '../../client/event-recorder.ts';
import type { EarlyTakeover } from '../../client/leader-elector.ts';
import * as resources from '../../client/resources.ts';
import { runTogether } from '../../client/run-together.ts';
import { EtcdError } from '../../etcd/errors.ts';
import { NetworkError } from '../../platform/errors.ts';
import type { HttpResponse, HttpServerRequest } from '../../platform/http.ts';
import type { Platform } from '../../platform/platform.ts';
import { Wakeup } from '../../platform/wakeup.ts';
import { formatAddress } from '../address.ts';
import type { PeerContact, StoreMembership } from '../server/store.ts';
import type { ServerSettings } from '../settings.ts';
import {
  areMostSilent,
  hasQuorum,
  isUnheard,
  lateMillis,
  lostServers,
  nodesToClear,
  nodesToSuspect,
  respondingServers,
  type NodeEvidence,
} from './decision.ts';
import { writeSuspicion } from './node-condition.ts';
import { NodeRecords } from './node-records.ts';
import { apiAddressOf, fetchReport, reportPath, type PeerReport } from './peer-reports.ts';
import { StallDetector } from './stall-detector.ts';

/** The interval between passes. It is short during the first `urgentMillisMax` of a host's silence. */
const passMillis = { idle: 700, urgent: 100 };
const urgentMillisMax = 5000;
/** How often the leader asks about nodes that send it no heartbeats, but may send them to other servers. */
const reportMillis = 2000;
/** After most nodes were silent, the last of them get this long to reconnect. */
const recoveryMillis = 5000;
/** How long the finding that a server is lost stays valid, because the next pass may hang. */
const verdictMillis = 2000;
const concurrentWritesMax = defineLimit('cluster.concurrent-suspicion-writes', 16, [1, 2]);
/** How long a stopping server still serves after it has left its Service, and the limit including the writes. */
const drainMillis = 500;
const leaveMillisMax = 1000;
const component = 'host-monitor';

type MonitoredApi = Pick<ApiServer, 'cachedObjects' | 'withdrawEndpoint' | 'restoreEndpoint'>;

export class HostMonitor {
  readonly records: NodeRecords;
  readonly #platform: Platform;
  readonly #settings: ServerSettings;
  readonly #membership: StoreMembership;
  readonly #writer: { readonly client: ApiClient; readonly recorder: EventRecorder };
  readonly #stalls: StallDetector;
  readonly #candidates: Wakeup[] = [];
  #lost = { names: new Set<string>(), untilMillis: 0 };
  /** The lost servers that the agents have been notified of. */
  readonly #announced = new Set<string>();
  #reportsDueMillis = 0;
  #recoveredAtMillis = 0;

  constructor(platform: Platform, settings: ServerSettings, membership: StoreMembership, client: ApiClient) {
    this.#platform = platform;
    this.#settings = settings;
    this.#membership = membership;
    this.#writer = { client, recorder: new EventRecorder(platform, client, { component }) };
    this.records = new NodeRecords(platform.clock);
    this.#stalls = new StallDetector(platform.clock);
  }

  /** Lets one candidate of this server take its lease from a lost server. */
  createTakeover(): EarlyTakeover {
    const { clock } = this.#platform;
    const wakeup = new Wakeup(clock);
    this.#candidates.push(wakeup);
    // A holder's identity is its server's name and a suffix.
    const isLost = (holder: string): boolean =>
      clock.monotonicMillis() < this.#lost.untilMillis && this.#lost.names.has(holder.replace(/_[^_]*$/, ''));
    return { wakeup, isLost };
  }

  /** Responds to another server's request for a report. Returns undefined for any other request. */
  handle({ method, path }: HttpServerRequest): HttpResponse | undefined {
    if (method !== 'GET' || path !== reportPath) return undefined;
    const report: PeerReport = {
      server: this.#settings.name,
      ...(!this.#stalls.hasStalled && { contacts: this.records.contacts() }),
    };
    return valueResponse(200, report);
  }

  run(api: MonitoredApi, signal: AbortSignal): Promise<void> {
    return runTogether(
      [
        (each) => this.#stalls.run(each),
        (each) => this.#writer.recorder.run(each),
        (each) => this.#runPasses(api, each),
      ],
      signal,
    );
  }

  /** Takes this server out of the `kubernetes` Service before a planned stop. */
  async leave(api: MonitoredApi): Promise<void> {
    const { clock } = this.#platform;
    const done = new AbortController();
    const drained = this.#attempt(async () => {
      if (await api.withdrawEndpoint(this.#settings.apiListen.host))
        await clock.sleep(drainMillis, done.signal);
    });
    await Promise.race([drained, clock.sleep(leaveMillisMax, done.signal)]);
    done.abort();
  }

  async #runPasses(api: MonitoredApi, signal: AbortSignal): Promise<void> {
    let isUrgent = false;
    while (await this.#platform.clock.sleep(isUrgent ? passMillis.urgent : passMillis.idle, signal))
      isUrgent = (await this.#attempt(() => this.#pass(api))) === true;
  }

  /** Returns whether the next pass is urgent. */
  async #pass(api: MonitoredApi): Promise<boolean> {
    const objects = api.cachedObjects;
    const { namespace, name } = failoverConfigMap;
    const configMap = objects.peek<ConfigMap>(resources.configMaps, namespace, name);
    const nodes = await objects.list<Node>(resources.nodes);
    if (parseFailoverSettings(configMap?.data).isSuspicionOff) {
      await this.#write(nodes.filter(isNodeSuspect), false);
      return false;
    }
    const { isLeader, isStalled, peers } = await this.#membership.contacts();
    if (isStalled === true) return false;
    const evidence = this.records.observe(
      nodes,
      (node) => objects.peek<Lease>(resources.leases, 'kube-node-lease', node)?.spec?.renewTime,
      hasQuorum(peers),
    );
    const nowMillis = this.#platform.clock.monotonicMillis();
    if (areMostSilent(evidence)) this.#recoveredAtMillis = nowMillis + recoveryMillis;
    const named = (names: readonly string[]): readonly Node[] =>
      nodes.filter(({ metadata }) => names.includes(metadata.name));
    if (hasQuorum(peers) && !isEndpoint(api, this.#settings.apiListen.host)) api.restoreEndpoint();
    const mayDecide = isLeader && hasQuorum(peers) && !this.#stalls.hasStalled;
    if (mayDecide) await this.#write(named(await this.#findSilent(evidence, peers)), true);
    await this.#replaceServers(api, mayDecide ? lostServers(peers) : [], nowMillis + verdictMillis);
    await this.#write(named(nodesToClear(evidence)), false);
    return (
      peers.some(({ silentMillis }) => isRecentSilence(silentMillis)) ||
      (isLeader && evidence.some(hasJustFallenSilent))
    );
  }

  async #findSilent(
    nodes: readonly NodeEvidence[],
    peers: readonly PeerContact[],
  ): Promise<readonly string[]> {
    const nowMillis = this.#platform.clock.monotonicMillis();
    const unheard = nodes.filter(isUnheard);
    if (unheard.length === 0 || nowMillis < this.#recoveredAtMillis) return [];
    if (nowMillis < this.#reportsDueMillis && !unheard.some(hasJustFallenSilent)) return [];
    this.#reportsDueMillis = nowMillis + reportMillis;
    const results = await Promise.all(
      respondingServers(peers).map((peer) => fetchReport(this.#platform, this.#settings, peer)),
    );
    const reports = results.flatMap((result) => (result.ok ? [result.value] : []));
    const silent = nodesToSuspect(nodes, reports);
    const failed = results.find((result) => !result.ok);
    if (failed !== undefined && silent.length > 0) this.#publishError('silent nodes', failed.error);
    return failed !== undefined || this.#stalls.hasStalled ? [] : silent;
  }

  /** Moves the leases, the agents and the clients of the `kubernetes` Service away from the `lost` servers. */
  async #replaceServers(api: MonitoredApi, lost: readonly PeerContact[], untilMillis: number): Promise<void> {
    const { clock, logger } = this.#platform;
    if (clock.monotonicMillis() >= untilMillis) return;
    this.#lost = { names: new Set(lost.map(({ name }) => name)), untilMillis };
    for (const name of this.#announced) if (!this.#lost.names.has(name)) this.#announced.delete(name);
    for (const peer of lost) {
      if (this.#announced.has(peer.name)) continue;
      logger.info(
        `server is ${peer.isStalled === true ? 'stalled' : 'silent'}, moving its clients and leases`,
        { server: peer.name },
      );
      for (const candidate of this.#candidates) candidate.notify();
      this.records.announceLoss(formatAddress(apiAddressOf(this.#settings, peer)));
      this.#announced.add(peer.name);
    }
    // A concurrent registration can write a lost server's address again.
    for (const { host } of lost)
      if (host !== this.#settings.apiListen.host && isEndpoint(api, host)) await api.withdrawEndpoint(host);
  }

  async #write(nodes: readonly Node[], isSuspect: boolean): Promise<void> {
    await inParallel(nodes, concurrentWritesMax.value, (node) =>
      this.#attempt(() => writeSuspicion(this.#platform, this.#writer, node, isSuspect)),
    );
  }

  /** Returns undefined if a request fails. The next pass repeats it. */
  async #attempt<T>(step: () => Promise<T>): Promise<T | undefined> {
    try {
      return await step();
    } catch (error) {
      if (!(error instanceof ApiError || error instanceof NetworkError || error instanceof EtcdError))
        throw error;
      this.#publishError('suspicions', error.message);
      return undefined;
    }
  }

  #publishError(object: string, cause: string): void {
    this.#platform.lastingErrors?.publish({ component, object, cause, lifetimeMillis: 3 * reportMillis });
  }
}

function isEndpoint({ cachedObjects }: MonitoredApi, host: string): boolean {
  const { subsets = [] } = cachedObjects.peek<Endpoints>(resources.endpoints, 'default', 'kubernetes') ?? {};
  return subsets.some(({ addresses = [] }) => addresses.some(({ ip }) => ip === host));
}

function isRecentSilence(silentMillis: number): boolean {
  return silentMillis >= lateMillis && silentMillis < urgentMillisMax;
}

function hasJustFallenSilent({ contact }: NodeEvidence): boolean {
  return contact?.isExempt === false && isRecentSilence(contact.ageMillis);
}
