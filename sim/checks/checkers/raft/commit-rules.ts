import type { Message, MsgApp } from '../../../../src/raft/messages.ts';
import type { ConfState, MemberId } from '../../../../src/raft/types.ts';
import { missingMajority, shortfallText } from './majority.ts';
import { RaftChecker } from './raft-checker.ts';

/** What the messages of one term show about its leader. */
interface Leadership {
  /** The highest commit index that the leader has sent. */
  commit: number;
  /** The leader's configurations since it last sent a new commit index. */
  configurations: ConfState[];
  /** The highest index that each follower has acknowledged. */
  readonly acknowledged: Map<MemberId, number>;
  /** The index of the leader's latest membership change. */
  lastChange: number;
}

/**
 * Checks the rules of commitment and membership changes (Raft §5.3 and §5.4.2, thesis §4.1). A leader:
 * - advances its commit index only to an entry of its own term that a majority of its voters has on disk;
 * - appends a membership change only after it has committed the previous one, and an entry of its own term.
 */
export class CommitRules extends RaftChecker {
  override readonly name = 'commit-rules';
  readonly #terms = new Map<number, Leadership>();
  /** Each member's latest term as the leader. */
  readonly #latest = new Map<MemberId, Leadership>();

  protected override checkMessage(message: Message): string | undefined {
    if (message.type === 'MsgApp') {
      const leadership = this.#terms.get(message.term) ?? this.#begin(message);
      // A leader whose messages waited for its disk may have been replaced, and its log with it.
      if (this.logs.hardStateOf(message.from)?.term !== message.term) return undefined;
      return this.#checkCommit(message, leadership) ?? this.#checkChanges(message, leadership);
    }
    if (message.type === 'MsgAppResp' && !message.reject) {
      const acknowledged = this.#terms.get(message.term)?.acknowledged;
      acknowledged?.set(message.from, Math.max(message.index, acknowledged.get(message.from) ?? 0));
    }
    return undefined;
  }

  protected override reconfigured(member: MemberId, configuration: ConfState): void {
    this.#latest.get(member)?.configurations.push(configuration);
  }

  /** The first append of a term carries the commit index that the leader inherited. */
  #begin({ from, term, commit }: MsgApp): Leadership {
    const configuration = this.configurationOf(from);
    const configurations = configuration === undefined ? [] : [configuration];
    const leadership = { commit, configurations, acknowledged: new Map(), lastChange: 0 };
    this.#terms.set(term, leadership);
    this.#latest.set(from, leadership);
    return leadership;
  }

  #checkCommit(message: MsgApp, leadership: Leadership): string | undefined {
    const { from, term, commit } = message;
    if (commit <= leadership.commit) return undefined;
    this.exercised = true;
    const { configurations, acknowledged } = leadership;
    leadership.commit = commit;
    if (configurations.length > 1) leadership.configurations = configurations.slice(-1);
    const earlier = this.earlierTermAt(message, commit);
    if (earlier !== undefined) {
      return `${from}, the leader of term ${term}, committed entry ${commit} of the earlier term ${earlier} by counting its replicas`;
    }
    const has = (member: MemberId): boolean =>
      (member === from ? this.logs.of(from).lastIndex : (acknowledged.get(member) ?? 0)) >= commit;
    const shortfalls = configurations.map((one) => missingMajority(one, has));
    const shortfall = shortfalls.includes(undefined) ? undefined : shortfalls.at(-1);
    return (
      shortfall &&
      `${from}, the leader of term ${term}, committed entry ${commit} without a majority: ${shortfallText(shortfall)} had it on disk`
    );
  }

  #checkChanges(message: MsgApp, leadership: Leadership): string | undefined {
    const { from, term, commit, entries } = message;
    for (const { type, index, term: entryTerm } of entries) {
      if (type !== 'conf-change' || entryTerm !== term || index <= leadership.lastChange) continue;
      const appended = `${from}, the leader of term ${term}, appended a membership change at index ${index}`;
      if (commit < leadership.lastChange)
        return `${appended} while the one at index ${leadership.lastChange} was not committed`;
      if (this.earlierTermAt(message, commit) !== undefined)
        return `${appended} before it had committed an entry of its own term`;
      leadership.lastChange = index;
    }
    return undefined;
  }
}
