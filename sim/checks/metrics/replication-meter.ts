import { sum } from '../../../src/base/lists.ts';
import type { Message } from '../../../src/raft/messages.ts';
import type { MemberId } from '../../../src/raft/types.ts';
import { LatencyHistogram } from '../availability/latency-histogram.ts';
import type { Checker, FactType, Observation } from '../../cluster/observations.ts';
import { messageNames } from '../../cluster/raft-messages.ts';
import { estimateBytes } from '../../engine/network/plain-data.ts';
import { latencyMetrics } from './latency-metrics.ts';
import type { Metrics } from './metric.ts';

/** An entry's term and type, and the length of its data (peer/codec.ts). */
const entryHeaderBytes = 4;

interface MessageTotals {
  messages: number;
  entryBytes: number;
  /** The size of the type's first message without its entries. Measuring every message would slow all runs. */
  readonly headerBytes: number;
}

/** Counts Raft's messages, and times each entry from its leader's append until that leader applies it. */
export class ReplicationMeter implements Checker {
  readonly name = 'replication-meter';
  readonly factTypes: readonly FactType[] = [
    'message-sent',
    'entries-appended',
    'entry-applied',
    'role-changed',
    'member-stopped',
  ];
  readonly #totals = new Map<Message['type'], MessageTotals>();
  readonly #commits = new LatencyHistogram();
  /** For each leader, when it appended the entries that it has not applied yet. */
  readonly #appendedMillis = new Map<MemberId, Map<number, number>>();

  observe(observation: Observation): undefined {
    switch (observation.type) {
      case 'message-sent':
        return this.#count(observation.message);
      case 'entries-appended': {
        const pending = this.#appendedMillis.get(observation.member);
        for (const { index } of observation.entries) pending?.set(index, observation.atMillis);
        return;
      }
      case 'entry-applied': {
        const pending = this.#appendedMillis.get(observation.member);
        const sinceMillis = pending?.get(observation.entry.index);
        if (sinceMillis === undefined) return;
        pending!.delete(observation.entry.index);
        return void this.#commits.add(observation.atMillis - sinceMillis);
      }
      case 'role-changed':
        if (observation.role === 'leader')
          return void this.#appendedMillis.set(observation.member, new Map());
        return void this.#appendedMillis.delete(observation.member);
      case 'member-stopped':
        return void this.#appendedMillis.delete(observation.member);
      default:
    }
  }

  get metrics(): Metrics {
    const byType = (name: string, amountOf: (totals: MessageTotals) => number): Metrics => {
      const amounts = Object.entries(messageNames).flatMap(([type, subject]) => {
        const totals = this.#totals.get(type as Message['type']);
        return [[`${name}:${subject}`, totals === undefined ? 0 : amountOf(totals)] as const];
      });
      return { [name]: sum(amounts.map(([, amount]) => amount)), ...Object.fromEntries(amounts) };
    };
    return {
      commits: this.#commits.count,
      ...latencyMetrics('commit-latency', this.#commits),
      ...byType('messages', ({ messages }) => messages),
      ...byType('bytes', ({ messages, headerBytes, entryBytes }) => messages * headerBytes + entryBytes),
    };
  }

  #count(message: Message): undefined {
    const totals = this.#totals.getOrInsertComputed(message.type, () => {
      const header = 'entries' in message ? { ...message, entries: [] } : message;
      return { messages: 0, entryBytes: 0, headerBytes: estimateBytes(header) };
    });
    totals.messages++;
    if (message.type !== 'MsgApp' && message.type !== 'MsgProp') return;
    for (const { data } of message.entries) totals.entryBytes += entryHeaderBytes + data.length;
  }
}
