import { expect } from 'vitest';

import { emptyBytes } from '../../src/base/bytes.ts';
import { enterJoint, leaveJoint, simple } from '../../src/raft/changer.ts';
import { Membership } from '../../src/raft/membership.ts';
import { ProgressTracker } from '../../src/raft/progress-tracker.ts';
import { RaftState } from '../../src/raft/raft-state.ts';
import { MemoryStorage } from '../../src/raft/storage.ts';
import { index, term } from '../../src/raft/types.ts';
import { parseSteps } from './data-driven.ts';
import type { Command } from './data-driven.ts';
import { describeConfState, describeProgress } from './describe.ts';
import { naiveChange } from './naive-changer.ts';
import type { Change } from './naive-changer.ts';
import { id } from './network.ts';

/**
 * Runs the commands of etcd-raft's confchange/testdata: `simple`, `enter-joint autoleave=true` followed by
 * steps, and `leave-joint`. Each prints the configuration and the progress of every member. Each command also
 * appends one entry, so that `next` shows when a member's progress was created.
 */
export class ConfChanges {
  readonly #state: RaftState;
  readonly #tracker: ProgressTracker;

  constructor() {
    this.#state = new RaftState({
      id: id(1),
      electionTicks: 10,
      heartbeatTicks: 1,
      preVote: false,
      checkQuorum: false,
      maxSizePerMessageBytes: 0,
      inflightMessagesMax: 10,
      uncommittedBytesMax: 1,
      storage: new MemoryStorage(),
      applied: index(0),
      randomInteger: () => 0,
    });
    this.#tracker = new ProgressTracker(this.#state);
  }

  run(command: Command): readonly string[] {
    const shown = this.#change(changeOf(command));
    const { log } = this.#state;
    log.append([{ index: index(log.lastIndex + 1), term: term(1), type: 'normal', data: emptyBytes }]);
    return shown;
  }

  #change(change: Change): readonly string[] {
    const before = this.#state.confState;
    const changed = apply(before, change);
    expect(changed.ok ? changed.value : changed.error).toEqual(naiveChange(before, change));
    if (!changed.ok) return [changed.error];
    this.#state.membership = new Membership(changed.value);
    this.#tracker.switchToConfig();
    return [describeConfState(changed.value), ...this.#tracker.status().map(describeProgress)];
  }
}

function apply(before: RaftState['confState'], change: Change) {
  switch (change.kind) {
    case 'simple':
      return simple(before, change.steps);
    case 'enter-joint':
      return enterJoint(before, change.autoLeave, change.steps);
    case 'leave-joint':
      return leaveJoint(before);
  }
}

function changeOf({ name, options, input }: Command): Change {
  // Skip etcd's no-op steps: id 0 marks a change that the driver rejected, and `u` is an update.
  const words = input.join(' ').split(/\s+/);
  const steps = parseSteps(words.filter((word) => !/^(u\d+|.0)$/.test(word)).join(' '));
  if (name === 'simple') return { kind: name, steps };
  if (name === 'enter-joint') {
    return { kind: name, steps, autoLeave: options.get('autoleave')?.[0] === 'true' };
  }
  if (name !== 'leave-joint' || steps.length > 0) throw new Error(`unknown command ${name}`);
  return { kind: name };
}
