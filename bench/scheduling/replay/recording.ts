import { needsExtenders } from '../../../src/scheduler/extenders/extenders.ts';
import {
  RecordingReplayer,
  type Choice,
  type RecordedLine,
  type ReplayerOptions,
} from '../../../src/scheduler/driver/recording.ts';
import { DecisionLog } from './decision-log.ts';
import type { SchedulerConfiguration } from '../../../src/scheduler/config/configuration.ts';

/** The maximum number of differing decisions that are listed. */
const examplesMax = 5;

/** A decision that differs from the recorded one. */
interface ChangedDecision {
  /** The decision's position in the recording, starting at 1. */
  readonly decision: number;
  readonly pod: string;
  /** The recorded node. */
  readonly node: string;
  /** The node that the replay chose. */
  readonly nodeNow: string;
}

/** The field names are those of the command's JSON output. */
export interface RecordingComparison {
  readonly decisions: number;
  /** The SHA-256 hash of the recorded decisions. */
  readonly hash: string;
  /** The SHA-256 hash of the replayed decisions. */
  readonly hashNow: string;
  /** The number of decisions that differ. */
  readonly otherwise: number;
  /** The first few of those. */
  readonly examples: readonly ChangedDecision[];
}

/** Replays a live scheduler's recording with a configuration, and compares each decision with the recorded one. */
export async function replayRecording(
  lines: AsyncIterable<RecordedLine>,
  {
    profiles,
    policy,
    backoff,
    extenders,
  }: Pick<SchedulerConfiguration, 'profiles' | 'backoff' | 'extenders'> & Pick<ReplayerOptions, 'policy'>,
): Promise<RecordingComparison> {
  const replayer = new RecordingReplayer({
    profiles,
    policy,
    backoff,
    ...(extenders.length > 0 && { needsExtenders: ({ shape }) => needsExtenders(extenders, shape) }),
  });
  const logs = [new DecisionLog(), new DecisionLog()] as const;
  const examples: ChangedDecision[] = [];
  let decisions = 0;
  let changed = 0;
  for await (const line of lines) {
    const choice = replayer.replay(line);
    if (choice === undefined) continue;
    const { first, second } = choice;
    decisions++;
    for (const [i, each] of [first, second].entries())
      if (each !== undefined) logs[i]!.add({ at: decisions, pod: each.pod, node: each.node, devices: [] });
    if (second?.pod === first.pod && second.node === first.node) continue;
    changed++;
    if (examples.length < examplesMax)
      examples.push({ decision: decisions, pod: first.pod, node: nameOf(first), nodeNow: nameOf(second) });
  }
  return { decisions, hash: logs[0].end(), hashNow: logs[1].end(), otherwise: changed, examples };
}

function nameOf(choice: Choice | undefined): string {
  return choice === undefined ? 'nothing to decide' : (choice.node ?? 'no node');
}
