import type { Command } from 'commander';

import { replayRecording, type RecordingComparison } from '../../../../bench/scheduling/replay/recording.ts';
import { UserError } from '../../../base/user-error.ts';
import { readRecording } from '../../../host/files/recording-file.ts';
import { policySyntaxHelp } from '../../flags/policy-option.ts';
import { readConfigurationOrPolicy } from '../../flags/scheduler-configuration-file.ts';

interface ReplayRecordingOptions {
  readonly config?: string;
  readonly policy?: string;
  readonly json?: boolean;
}

/** Adds `drydock bench replay-recording`. */
export function addReplayRecordingCommand(bench: Command): void {
  bench
    .command('replay-recording')
    .description(
      "replay a live scheduler's recording, with the same or another policy, and compare the decisions",
    )
    .argument('<recording>', 'file written by `drydock scheduler --recording`')
    .option('--config <file>', 'KubeSchedulerConfiguration whose profiles make the decisions')
    .option('--policy <policy>', `policy that makes the decisions: ${policySyntaxHelp}`)
    .option('--json', 'print JSON')
    .addHelpText(
      'after',
      `
With the scheduler's original release and configuration, all decisions and their hash are identical. Otherwise,
each decision is made on the recorded state of the cluster, so a different decision does not affect later ones.

Examples:
  drydock scheduler --kubeconfig .drydock/kubeconfig --recording monday.jsonl
  drydock bench replay-recording monday.jsonl
  drydock bench replay-recording monday.jsonl --policy fgd`,
    )
    .action(async (path: string, { config, policy, json }: ReplayRecordingOptions) => {
      const comparison = await replayRecording(
        readRecording(path),
        await readConfigurationOrPolicy(config, policy),
      );
      if (comparison.decisions === 0) throw new UserError(`${path}: the recording contains no decisions`);
      process.stdout.write(`${json === true ? JSON.stringify(comparison, null, 2) : render(comparison)}\n`);
    });
}

function render({ decisions, hash, hashNow, otherwise: changed, examples }: RecordingComparison): string {
  if (changed === 0) return `${decisions} decisions, all identical to the recording (sha256 ${hash})`;
  return [
    `${changed} of ${decisions} decisions differ (sha256 ${hash.slice(0, 12)} recorded, ${hashNow.slice(0, 12)} replayed):`,
    ...examples.map(
      ({ decision, pod, node, nodeNow }) => `  ${decision}. ${pod}: ${node} recorded, ${nodeNow} replayed`,
    ),
    ...(changed > examples.length ? ['  …'] : []),
  ].join('\n');
}
