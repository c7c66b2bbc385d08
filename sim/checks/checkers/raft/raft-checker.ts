/**
 * This directory checks the rules of Raft itself on the members' messages and disks. A broken rule loses data
 * only after a rare series of further faults, so these checkers fail at the first unsafe step instead.
 */

import type { Message } from '../../../../src/raft/messages.ts';
import type { ConfState, Index, MemberId } from '../../../../src/raft/types.ts';
import type { FactType, Observation } from '../../../cluster/observations.ts';
import { MemberLogs } from '../member-log.ts';
import { FactChecker } from '../store/fact-checker.ts';

/** Tracks each member's durable log and applied configuration, for a checker of the messages that it sends. */
export abstract class RaftChecker extends FactChecker {
  readonly factTypes: readonly FactType[] = [
    ...MemberLogs.factTypes,
    'entry-applied',
    'log-damaged',
    'message-sent',
    'role-changed',
  ];
  protected readonly logs = new MemberLogs();
  readonly #configurations = new Map<MemberId, ConfState>();

  /** Returns the rule that sending the message breaks, if any. */
  protected abstract checkMessage(message: Message): string | undefined;

  protected checkElection(_leader: MemberId, _term: number): string | undefined {
    return undefined;
  }

  protected reconfigured(_member: MemberId, _configuration: ConfState): void {}

  protected configurationOf(member: MemberId): ConfState | undefined {
    return this.#configurations.get(member);
  }

  /** Returns the term of an entry in a leader's durable log, if it is known to be from an earlier term. */
  protected earlierTermAt({ from, term }: Message, index: Index): number | undefined {
    const found = this.logs.of(from).at(index);
    return typeof found === 'number' && found < term ? found : undefined;
  }

  protected check(observation: Observation): string | undefined {
    switch (observation.type) {
      case 'message-sent':
        return this.checkMessage(observation.message);
      case 'role-changed':
        return observation.role === 'leader'
          ? this.checkElection(observation.member, observation.term)
          : undefined;
      case 'entry-applied':
        if (observation.entry.type === 'conf-change')
          this.#configure(observation.member, observation.confState);
        return undefined;
      case 'log-opened':
        this.#configure(observation.member, observation.snapshot.confState);
        break;
      case 'snapshot-saved':
        this.#configure(observation.member, observation.metadata.confState);
        break;
      default:
    }
    this.logs.observe(observation);
    return undefined;
  }

  #configure(member: MemberId, configuration: ConfState | undefined): void {
    if (configuration === undefined) return;
    this.#configurations.set(member, configuration);
    this.reconfigured(member, configuration);
  }
}
