/**
 * Probes the nodes that have endpoints, and passes the unreachable ones to the service proxy. It only reads the API's
 * cached objects, so it works without a quorum. The rules are in decision.ts.
 */

import { failoverConfigMap, parseFailoverSettings } from '../../../api/nodes/failover-settings.ts';
import type { ConfigMap } from '../../../api/types/core.ts';
import type { Node } from '../../../api/types/node.ts';
import type { EndpointSlice } from '../../../api/types/service.ts';
import { exponentialDelayMillis } from '../../../base/exponential-delay.ts';
import type { ApiClient } from '../../../client/api-client.ts';
import type { Informer } from '../../../client/informer.ts';
import { configMaps } from '../../../client/resources.ts';
import { runTogether } from '../../../client/run-together.ts';
import { createInformer } from '../../../client/shared-informer.ts';
import type { IpAddress } from '../../../linux/command-values.ts';
import { runContained } from '../../../platform/containment.ts';
import type { Failure } from '../../../platform/lasting-errors.ts';
import type { Address } from '../../../platform/network.ts';
import type { Platform } from '../../../platform/platform.ts';
import { Wakeup } from '../../../platform/wakeup.ts';
import type { ServiceProxy } from '../../../proxy/service-proxy.ts';
import { heartbeatMillis as roundMillis } from '../../../streaming/tunnel-heartbeats.ts';
import { millisUntilHeartbeat } from '../heartbeats.ts';
import {
  applyRound,
  forgetLosses,
  isAvoided,
  isDoubtful,
  planRound,
  unprovenPath,
  type PathState,
} from './decision.ts';
import { isLinkError, probePorts, type ProbeLink } from './probe-link.ts';
import { findTargets, targetOf, trackUsedPods, type ProbeTarget } from './targets.ts';

const component = 'pod network probes';
/** A probe is lost after this many rounds. With two, the process has read its socket in between, however busy it is. */
const responseRoundsMax = 2;
/** If no node responds for this long, the link is set up again, because it may be the cause. */
const reopenMillisMin = 10_000;
const reopenMillisMax = 120_000;
const resetRetryMillis = 10_000;
const smallPayload = new Uint8Array(1);
/** A node that has responded gets this many further probes for a full-size one to pass, even if it has no endpoints. */
const sizeTrialsMax = 4;
/** A path that has returned nothing for this many rounds, or nothing of full size, does not carry it. */
const unansweredRoundsMin = 4;

export interface ProberOptions {
  readonly nodeName: string;
  readonly link: ProbeLink;
  readonly client: ApiClient;
  /** These watch all objects. The caller runs them. */
  readonly nodes: Informer<Node>;
  readonly slices: Informer<EndpointSlice>;
  readonly proxy: Pick<ServiceProxy, 'avoidNodes' | 'behindMillis'>;
  /** Receives the reason why this node reaches the pods of no other node, or undefined while it does. */
  readonly reportFault?: ((cause: string | undefined) => void) | undefined;
}

interface Peer {
  target: ProbeTarget;
  path: PathState;
  probedInRound: number;
  sentCount: number;
  usedPods: Set<IpAddress>;
  /** The last round in which a probe of any size, and one of full size, has returned. It is 0 before the first. */
  respondedInRound: number;
  fullSizeInRound: number;
  sizeTrials: number;
}

/** The probes to one node. The loss of a trial does not count, because the nodes may have different MTUs. */
interface Probes {
  readonly peer: Peer;
  readonly sent: number;
  readonly isTrial: boolean;
  /** Whether each open probe is of full size, by its port. */
  readonly awaitedPorts: Map<number, boolean>;
}

/** The probes of one round, by the address of their node. */
type Round = Map<string, Probes>;
type Socket = Awaited<ReturnType<ProbeLink['open']>>;

export class Prober {
  readonly #platform: Platform;
  readonly #options: ProberOptions;
  readonly #settings: Informer<ConfigMap>;
  readonly #changes: Wakeup;
  readonly #resets: Wakeup;
  readonly #fullSizePayload: Uint8Array;
  #peers: readonly Peer[] = [];
  #arePeersStale = true;
  #openRounds: Round[] = [];
  #roundCount = 0;
  #roundsSinceResponse = 0;
  #reopenCount = 0;
  #hasProblems = false;

  constructor(platform: Platform, options: ProberOptions) {
    const { namespace, name } = failoverConfigMap;
    this.#platform = platform;
    this.#options = options;
    this.#fullSizePayload = new Uint8Array(options.link.fullSizeBytes);
    this.#settings = createInformer(options.client, platform, configMaps, {
      namespace,
      fieldSelector: `metadata.name=${name}`,
    });
    this.#changes = new Wakeup(platform.clock);
    this.#resets = new Wakeup(platform.clock);
  }

  async run(signal: AbortSignal): Promise<void> {
    const { nodes, slices } = this.#options;
    const changed = (): void => {
      this.#arePeersStale = true;
      this.#changes.notify();
    };
    const handler = { added: changed, updated: changed, deleted: changed };
    slices.addHandler(handler);
    this.#settings.addHandler(handler);
    nodes.addHandler({
      ...handler,
      updated(before, after) {
        if (JSON.stringify(targetOf(before)) !== JSON.stringify(targetOf(after))) changed();
      },
    });
    // A single node needs neither a socket nor a watch.
    await this.#waitForPeers(signal);
    await runTogether(
      [
        (each) => this.#settings.run(each),
        (each) => runContained(this.#platform, 'probes', () => this.#keepProbing(each), each),
        (each) => runContained(this.#platform, 'connection-resets', () => this.#keepResetting(each), each),
      ],
      signal,
    );
    this.#platform.lastingErrors?.clear(component);
  }

  async #keepProbing(signal: AbortSignal): Promise<void> {
    const { clock, lastingErrors, logger } = this.#platform;
    // The setting may be off.
    await this.#settings.waitForSync(signal);
    while (!signal.aborted) {
      let socket: Socket | undefined;
      try {
        socket = await this.#options.link.open((_, from) => this.#receive(from));
        lastingErrors?.clear('pod network', 'probes');
        await this.#probe(socket, signal);
      } catch (error) {
        for (const peer of this.#peers) peer.path = forgetLosses(peer.path);
        this.#publish();
        if (!isLinkError(error)) throw error;
        logger.warn('failed to open socket for pod network probes, retrying', { problem: error.message });
        lastingErrors?.publish({
          component: 'pod network',
          object: 'probes',
          cause: error.message,
          remedy: 'restart the agent',
        });
        await clock.sleep(this.#reopenMillis, signal);
      } finally {
        await socket?.close();
      }
      this.#reopenCount++;
    }
  }

  get #reopenMillis(): number {
    return exponentialDelayMillis(reopenMillisMin, reopenMillisMax, this.#reopenCount);
  }

  /** Returns when the link must be opened again. */
  async #probe(socket: Socket, signal: AbortSignal): Promise<void> {
    const { clock } = this.#platform;
    this.#openRounds = [];
    this.#roundsSinceResponse = 0;
    while (this.#roundsSinceResponse++ * roundMillis < this.#reopenMillis) {
      this.#send(socket, await this.#waitForPeers(signal));
      const sentAtMillis = clock.monotonicMillis();
      // The process wakes up for its heartbeats anyway.
      if (!(await clock.sleep(millisUntilHeartbeat(clock, roundMillis), signal))) return;
      const hasStalled = clock.monotonicMillis() - sentAtMillis > responseRoundsMax * roundMillis;
      if (hasStalled) this.#openRounds = [];
      if (this.#openRounds.length === responseRoundsMax) this.#conclude(this.#openRounds.shift()!);
    }
  }

  /** Returns the peers to probe. */
  async #waitForPeers(signal: AbortSignal): Promise<readonly Peer[]> {
    while (!signal.aborted) {
      if (this.#arePeersStale) this.#updatePeers();
      // Only the other nodes can show whether the fault is this node's own.
      const needsWitnesses = this.#peers.some(({ target, path }) => isHealthy(target) && isDoubtful(path));
      const peers = this.#peers.filter(
        (peer) => needsProbes(peer) || (needsWitnesses && isHealthy(peer.target)),
      );
      if (peers.length > 0) return peers;
      this.#openRounds = [];
      await this.#changes.wait(Infinity, signal);
    }
    return [];
  }

  #updatePeers(): void {
    const { nodeName, nodes, slices } = this.#options;
    const { isSuspicionOff } = parseFailoverSettings(this.#settings.lister.list()[0]?.data);
    const others = isSuspicionOff
      ? []
      : nodes.lister.list().filter(({ metadata }) => metadata.name !== nodeName);
    const known = new Map(this.#peers.map((peer) => [peer.target.identity, peer]));
    this.#peers = findTargets(others, slices.lister.list()).map((target) => {
      const peer: Peer = known.get(target.identity) ?? {
        target,
        path: unprovenPath,
        probedInRound: 0,
        sentCount: 0,
        usedPods: new Set(),
        respondedInRound: 0,
        fullSizeInRound: 0,
        sizeTrials: 0,
      };
      peer.target = target;
      if (!target.returnsProbes) peer.path = forgetLosses(peer.path);
      peer.usedPods = trackUsedPods(peer.usedPods, target);
      return peer;
    });
    this.#arePeersStale = false;
    this.#publish();
  }

  #send(socket: Socket, peers: readonly Peer[]): void {
    const { first, last } = probePorts;
    const round: Round = new Map();
    this.#openRounds.push(round);
    this.#roundCount++;
    for (const [peer, sent] of planRound(peers)) {
      const awaitedPorts = new Map<number, boolean>();
      const isTrial = sent === 1 && needsSizeTrial(peer);
      if (isTrial) peer.sizeTrials++;
      round.set(peer.target.address, { peer, sent, isTrial, awaitedPorts });
      peer.probedInRound = this.#roundCount;
      for (let i = 0; i < sent; i++) {
        const port = first + (peer.sentCount++ % (last - first + 1));
        const isFullSize = isTrial || (peer.fullSizeInRound > 0 && i % 2 === 0);
        awaitedPorts.set(port, isFullSize);
        socket.send(isFullSize ? this.#fullSizePayload : smallPayload, { host: peer.target.address, port });
      }
    }
  }

  #receive({ host, port }: Address): void {
    const probes = this.#openRounds.find((round) => round.get(host)?.awaitedPorts.has(port))?.get(host);
    if (probes === undefined) return;
    probes.peer.respondedInRound = this.#roundCount;
    if (probes.awaitedPorts.get(port) === true) probes.peer.fullSizeInRound = this.#roundCount;
    probes.awaitedPorts.delete(port);
    this.#roundsSinceResponse = 0;
    this.#reopenCount = 0;
  }

  #conclude(round: Round): void {
    const { logger } = this.#platform;
    for (const { peer, sent, isTrial, awaitedPorts } of round.values()) {
      if (isTrial && awaitedPorts.size > 0) continue;
      const wasAvoided = isAvoided(peer.path);
      peer.path = applyRound(peer.path, { sent, lost: awaitedPorts.size });
      if (isAvoided(peer.path) === wasAvoided) continue;
      this.#hasProblems = true;
      if (wasAvoided) logger.info('node responds to probes again', { node: peer.target.name });
      else logger.warn('avoiding unreachable node', { node: peer.target.name, path: peer.path.verdict });
    }
    if (this.#hasProblems) this.#publish();
  }

  #publish(): void {
    const failing = this.#peers.filter(
      ({ target, path }) => target.returnsProbes && path.verdict !== 'reachable',
    );
    this.#hasProblems = failing.length > 0;
    this.#options.proxy.avoidNodes(
      failing.filter(({ path }) => isAvoided(path)).map(({ target }) => target.name),
    );
    // `drydock status` already reports the nodes that are suspect or not Ready.
    const unexplained = failing.filter(
      ({ target, sentCount }) => target.isReady && !target.isSuspect && sentCount > 0,
    );
    this.#platform.lastingErrors?.replace(
      component,
      unexplained.map((peer) => describeFailure(this.#options, peer)),
    );
    if (failing.some(({ target }) => !target.isReady)) this.#resets.notify();
    this.#options.reportFault?.(this.#findOwnFault());
  }

  #findOwnFault(): string | undefined {
    const peers = this.#peers.filter(({ target }) => isHealthy(target));
    const avoided = peers.filter(({ path }) => isAvoided(path));
    const isWitness = ({ path, fullSizeInRound, respondedInRound }: Peer): boolean =>
      !isAvoided(path) && this.#roundCount - (fullSizeInRound || respondedInRound) < unansweredRoundsMin;
    if (avoided.length === 0 || peers.some(isWitness)) return undefined;
    const subject = avoided.some(losesFullSize) ? 'full-size probes' : 'probes';
    return `${subject} to the pods of all other nodes are lost`;
  }

  async #keepResetting(signal: AbortSignal): Promise<void> {
    const { clock, lastingErrors } = this.#platform;
    while (!signal.aborted) {
      try {
        for (const peer of this.#peers) await this.#resetConnections(peer);
        lastingErrors?.clear('pod network', 'connection resets');
        await this.#resets.wait(Infinity, signal);
      } catch (error) {
        if (!isLinkError(error)) throw error;
        lastingErrors?.publish({
          component: 'pod network',
          object: 'connection resets',
          cause: error.message,
        });
        await clock.sleep(resetRetryMillis, signal);
      }
    }
  }

  /** A reset cannot be undone, so the conditions are checked again for each pod. */
  async #resetConnections(peer: Peer): Promise<void> {
    const { link, proxy } = this.#options;
    for (const pod of peer.usedPods) {
      const { path, target } = peer;
      if (path.verdict !== 'silent' || target.isReady) return;
      // Rules that still have the pod could send a connection's next packet there again.
      if (proxy.behindMillis > 0 || this.#arePeersStale || !this.#peers.includes(peer)) return;
      if (target.pods.get(pod) === true) continue;
      await link.resetConnections(pod, pod === target.hostAddress);
      peer.usedPods.delete(pod);
      this.#platform.logger.info('reset connections to unreachable pod', { node: target.name, pod });
    }
  }
}

function isHealthy({ returnsProbes, isReady, isSuspect }: ProbeTarget): boolean {
  return returnsProbes && isReady && !isSuspect;
}

function needsSizeTrial({ path, fullSizeInRound, sizeTrials }: Peer): boolean {
  return path.verdict === 'reachable' && fullSizeInRound === 0 && sizeTrials < sizeTrialsMax;
}

function losesFullSize({ fullSizeInRound, respondedInRound }: Peer): boolean {
  return fullSizeInRound > 0 && respondedInRound - fullSizeInRound >= unansweredRoundsMin;
}

function needsProbes(peer: Peer): boolean {
  const { target, path, usedPods } = peer;
  if (!target.returnsProbes) return false;
  // A node without endpoints must respond once, so that it can be avoided if it gets some during a fault.
  if (path.verdict === 'unproven' && target.isReady) return true;
  return target.hasEndpoints || usedPods.size > 0 || isDoubtful(path) || needsSizeTrial(peer);
}

function describeFailure({ nodeName, link }: ProberOptions, peer: Peer): Omit<Failure, 'component'> {
  const { target, path } = peer;
  const loss = losesFullSize(peer) ? 'are lost if they fill a packet, as with a wrong MTU' : 'are often lost';
  const { source, first, last } = probePorts;
  const outcome = isAvoided(path)
    ? `${path.verdict === 'silent' ? 'get no response' : loss}, so Services on ${nodeName} avoid ${target.name}`
    : `have never had a response, so Services on ${nodeName} cannot avoid ${target.name} if it is unreachable`;
  return {
    object: `path from ${nodeName} to ${target.name}`,
    cause: `probes over the pod network from ${link.address} (UDP port ${source}) to ${target.address} (ports ${first}-${last}) ${outcome}`,
    remedy: 'run `drydock check` on both nodes, and check the network and the firewalls between them',
  };
}
