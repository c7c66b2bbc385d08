import { isNodeReady, isNodeSuspect, sendsHeartbeats } from '../../api/nodes/node-state.ts';
import type { Node } from '../../api/types/node.ts';
import type { HeartbeatReceiver } from '../../apiserver/kubelets/tunnels.ts';
import { encodeUtf8 } from '../../base/bytes.ts';
import type { Clock } from '../../platform/clock.ts';
import { ignoredEvents, type ByteStream, type StreamEvents } from '../../platform/streams.ts';
import { heartbeatMillis, plannedStopByte, startingByte } from '../../streaming/tunnel-heartbeats.ts';
import { lateMillis, nodeSilenceMillis, type Contact, type NodeEvidence } from './decision.ts';

/** Agents that connect to a larger cluster send half as often, which halves the cost for the servers. */
const frequentNodesMax = 32;
/** An agent that has been stopped for longer is not merely restarting, and its host may be off. */
const plannedStopMillisMax = 30_000;
/** A suspicion that begins this soon after the previous one has ended counts as flapping. */
const flapMillis = 300_000;
/** The longest delay of an agent between two attempts to open a tunnel. */
const reconnectMillis = 2000;

/** All times are on the monotonic clock. */
class NodeRecord {
  stream: ByteStream | undefined;
  receivedAtMillis: number | undefined;
  /** Since when an agent that has sent nothing to this process could have done so. */
  awaitedSinceMillis: number | undefined;
  /** How much longer than `heartbeatMillis` the agent's interval is. It does not count as silence. */
  slackMillis = 0;
  /** For how long after the last contact the silence means nothing. */
  exemptMillis = 0;
  steadySinceMillis = 0;
  suspectSinceMillis: number | undefined;
  clearedAtMillis = -Infinity;
  repeats = 0;
  renewTime: string | undefined;
  /** When the last two renewals of the Lease were observed, the older one first. */
  renewalsMillis: readonly [number, number] = [-Infinity, -Infinity];

  contactAt(nowMillis: number): Contact | undefined {
    if (this.receivedAtMillis === undefined) return undefined;
    const ageMillis = Math.max(0, nowMillis - this.receivedAtMillis - this.slackMillis);
    return { ageMillis, isExempt: ageMillis < this.exemptMillis };
  }

  /** Counts the silence of a node that was lost before this process started, from when it became `isAwaited`. */
  awaitContact(isAwaited: boolean, nowMillis: number): Contact | undefined {
    this.awaitedSinceMillis = isAwaited ? (this.awaitedSinceMillis ?? nowMillis) : undefined;
    const ageMillis = nowMillis - (this.awaitedSinceMillis ?? nowMillis) - reconnectMillis;
    return ageMillis > 0 ? { ageMillis, isExempt: false } : undefined;
  }

  observeSuspicion(isSuspect: boolean, nowMillis: number): void {
    if (isSuspect === (this.suspectSinceMillis !== undefined)) return;
    this.suspectSinceMillis = isSuspect ? nowMillis : undefined;
    if (isSuspect) this.repeats = nowMillis - this.clearedAtMillis < flapMillis ? this.repeats + 1 : 0;
    else this.clearedAtMillis = nowMillis;
  }

  observeLease(renewTime: string | undefined, nowMillis: number): void {
    if (renewTime !== undefined && this.renewTime !== undefined && renewTime !== this.renewTime)
      this.renewalsMillis = [this.renewalsMillis[1], nowMillis];
    this.renewTime = renewTime;
  }
}

/** What this server has received from each node. A record lasts as long as its Node or its heartbeat stream. */
export class NodeRecords implements HeartbeatReceiver {
  readonly #clock: Clock;
  readonly #records = new Map<string, NodeRecord>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get intervalMillis(): number {
    return this.#records.size > frequentNodesMax ? 2 * heartbeatMillis : heartbeatMillis;
  }

  exempt(node: string): void {
    const record = this.#recordOf(node);
    record.stream?.destroy();
    record.receivedAtMillis = this.#clock.monotonicMillis();
    record.exemptMillis = Infinity;
  }

  receive(node: string, stream: ByteStream, intervalMillis: number): StreamEvents {
    const record = this.#recordOf(node);
    record.stream?.destroy();
    record.stream = stream;
    record.slackMillis = intervalMillis - heartbeatMillis;
    record.steadySinceMillis = this.#clock.monotonicMillis();
    return {
      ...ignoredEvents,
      data: (bytes) => {
        const nowMillis = this.#clock.monotonicMillis();
        const wasSilent = (record.contactAt(nowMillis)?.ageMillis ?? 0) >= nodeSilenceMillis;
        if (wasSilent || bytes.at(-1) === startingByte) record.steadySinceMillis = nowMillis;
        record.receivedAtMillis = nowMillis;
        record.exemptMillis = bytes.at(-1) === plannedStopByte ? plannedStopMillisMax : 0;
      },
      closed: () => {
        if (record.stream === stream) record.stream = undefined;
      },
    };
  }

  /** Notifies all agents that the server at `address` is lost. */
  announceLoss(address: string): void {
    const line = encodeUtf8(`${address}\n`);
    for (const { stream } of this.#records.values()) stream?.write(line);
  }

  contacts(): readonly (readonly [string, Contact])[] {
    const nowMillis = this.#clock.monotonicMillis();
    return [...this.#records].flatMap(([name, record]) => {
      const contact = record.contactAt(nowMillis);
      return contact === undefined ? [] : [[name, contact] as const];
    });
  }

  /**
   * Brings the records up to date with all `nodes`, and returns the evidence about each. Without a quorum, a server may
   * be unable to authorize a tunnel.
   */
  observe(
    nodes: readonly Node[],
    renewTimeOf: (node: string) => string | undefined,
    hasQuorum: boolean,
  ): readonly NodeEvidence[] {
    const nowMillis = this.#clock.monotonicMillis();
    if (this.#records.size > nodes.length) this.#dropDeleted(nodes);
    return nodes.map((node) => {
      const { name } = node.metadata;
      const record = this.#recordOf(name);
      const contact =
        record.contactAt(nowMillis) ?? record.awaitContact(hasQuorum && sendsHeartbeats(node), nowMillis);
      const isLate = contact === undefined || contact.ageMillis >= lateMillis;
      record.observeSuspicion(isNodeSuspect(node), nowMillis);
      record.observeLease(isLate ? renewTimeOf(name) : undefined, nowMillis);
      const { suspectSinceMillis, repeats, receivedAtMillis = 0 } = record;
      return {
        name,
        isReady: isNodeReady(node),
        suspectMillis: suspectSinceMillis === undefined ? undefined : nowMillis - suspectSinceMillis,
        repeats,
        contact,
        steadyMillis: receivedAtMillis - record.steadySinceMillis,
        renewedMillis: nowMillis - record.renewalsMillis[0],
      };
    });
  }

  #dropDeleted(nodes: readonly Node[]): void {
    const names = new Set(nodes.map(({ metadata }) => metadata.name));
    for (const [name, { stream }] of this.#records)
      if (stream === undefined && !names.has(name)) this.#records.delete(name);
  }

  #recordOf(node: string): NodeRecord {
    return this.#records.getOrInsertComputed(node, () => new NodeRecord());
  }
}
