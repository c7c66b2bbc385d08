import type { Command } from 'commander';

import { DecisionLog } from '../../../../bench/scheduling/replay/decision-log.ts';
import { haveASay } from '../../../scheduler/extenders.ts';
import { Rehearing, type Choice } from '../../../scheduler/recording.ts';
import { UserError } from '../../../base/user-error.ts';
import { readRecording } from '../../../host/files/recording-file.ts';
import { readConfigurationOrPolicy } from '../../flags/scheduler-configuration-file.ts';

interface AgainOptions {
  readonly config?: string;
  readonly policy?: string;
  readonly json?: boolean;
}

/** Decisions that came out otherwise and are named. */
const namedMax = 5;

/** `drydock bench again`: what a live scheduler decided, decided once more. */
export function addAgainCommand(bench: Command): void {
  bench
    .command('again')
    .description('decide once more what a live scheduler has decided, or as another policy would have')
    .argument('<recording>', 'what `drydock scheduler --recording` wrote')
    .option('--config <file>', 'by the profiles of this KubeSchedulerConfiguration')
    .option('--policy <name>', 'by this policy')
    .option('--json', 'print JSON')
    .addHelpText(
      'after',
      `
With the configuration that the scheduler had everything comes out the same, and so does the hash. With another one each decision
is what it would have been at that moment: what went before stays as it was.

Examples:
  drydock scheduler --kubeconfig .drydock/kubeconfig --recording monday.jsonl
  drydock bench again monday.jsonl
  drydock bench again monday.jsonl --policy fgd`,
    )
    .action(async (path: string, options: AgainOptions) => {
      const outcome = await decideAgain(path, options);
      process.stdout.write(`${options.json === true ? JSON.stringify(outcome, null, 2) : render(outcome)}\n`);
    });
}

interface Otherwise {
  /** Counted from 1. */
  readonly decision: number;
  readonly pod: string;
  readonly node: string;
  readonly nodeNow: string;
}

interface Outcome {
  readonly decisions: number;
  /** SHA-256 of all decisions in order. */
  readonly hash: string;
  readonly hashNow: string;
  readonly otherwise: number;
  /** The first of them. */
  readonly examples: readonly Otherwise[];
}

async function decideAgain(path: string, { config, policy }: AgainOptions): Promise<Outcome> {
  const { profiles, backoff, extenders } = readConfigurationOrPolicy(config, policy);
  const rehearing = new Rehearing({
    profiles,
    backoff,
    ...(extenders.length > 0 && { asksExtenders: ({ shape }) => haveASay(extenders, shape) }),
  });
  const logs = [new DecisionLog(), new DecisionLog()] as const;
  const examples: Otherwise[] = [];
  let decisions = 0;
  let otherwise = 0;
  for await (const line of readRecording(path)) {
    const choice = rehearing.hear(line);
    if (choice === undefined) continue;
    const { first, second } = choice;
    decisions++;
    for (const [i, each] of [first, second].entries())
      if (each !== undefined) logs[i]!.add({ at: decisions, pod: each.pod, node: each.node, devices: [] });
    if (second?.pod === first.pod && second.node === first.node) continue;
    otherwise++;
    if (examples.length < namedMax)
      examples.push({ decision: decisions, pod: first.pod, node: nameOf(first), nodeNow: nameOf(second) });
  }
  if (decisions === 0) throw new UserError(`${path}: nothing was decided while it was recorded`);
  return { decisions, hash: logs[0].end(), hashNow: logs[1].end(), otherwise, examples };
}

function nameOf(choice: Choice | undefined): string {
  return choice === undefined ? 'nothing to decide' : (choice.node ?? 'no node');
}

function render({ decisions, hash, hashNow, otherwise, examples }: Outcome): string {
  if (otherwise === 0) return `${decisions} decisions, all of them the same again (sha256 ${hash})`;
  return [
    `${otherwise} of ${decisions} decisions come out otherwise (sha256 ${hash.slice(0, 12)} then, ${hashNow.slice(0, 12)} now):`,
    ...examples.map(
      ({ decision, pod, node, nodeNow }) => `  ${decision}. ${pod}: ${node} then, ${nodeNow} now`,
    ),
    ...(otherwise > examples.length ? ['  …'] : []),
  ].join('\n');
}
