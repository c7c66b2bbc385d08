import { UserError } from '../../../src/base/user-error.ts';
import { loadPolicy } from '../../../src/host/policies/load-policy.ts';
import type { Profile } from '../../../src/scheduler/framework.ts';
import { startScheduler } from '../kube-scheduler/scheduler-policy.ts';
import { policySeedOf } from '../replay/policy-seed.ts';
import { replay, type ReplayChange, type ReplayReport } from '../replay/replay.ts';
import { preparePlan, type RunPlan } from '../replay/run.ts';
import { mergeWarnings } from '../runs/warnings.ts';
import { parseCluster } from '../traces/cluster.ts';
import { renamed } from '../traces/node-settings.ts';

/** A change during a replay. The strings are the values of the flags of `drydock bench whatif`. */
interface WhatIf {
  readonly atDecision: number;
  /** The policy to switch to. */
  readonly swap?: string;
  /** Comma-separated names of nodes to remove. A trailing `*` matches a prefix. */
  readonly remove?: string;
  /** A cluster specification of nodes to add. */
  readonly add?: string;
}

export interface LoggedRun {
  readonly report: ReplayReport;
  /** The lines of the decision log. */
  readonly decisions: readonly string[];
}

/** Runs a plan twice: unchanged, and with the change. @throws UserError */
export async function runWhatIf(
  plan: RunPlan,
  whatIf: WhatIf,
  warn: (line: string) => void,
): Promise<{ readonly before: LoggedRun; readonly after: LoggedRun }> {
  const { atDecision, swap } = whatIf;
  const warned = new Set<string>();
  const warnOnce = (line: string): void => {
    if (!warned.has(line)) warn(line);
    warned.add(line);
  };
  const swapped =
    swap === undefined
      ? undefined
      : (await loadPolicy(swap, { warn: warnOnce, startScheduler })).create(policySeedOf(plan.seed));
  const warnings = { before: [] as string[], after: [] as string[] };
  const run = async (label: 'before' | 'after'): Promise<LoggedRun> => {
    const { trace, options } = await preparePlan(plan, warnOnce);
    try {
      // The change is validated before the first run, which may take long.
      const nodes = trace.nodes.map(({ metadata }) => metadata.name);
      const profile = swapped && checkSwap(options.profile, swapped, plan);
      const change = { atDecision, profile, ...nodeChanges(whatIf, nodes) };
      const decisions: string[] = [];
      const report = replay(trace, {
        ...options,
        change: label === 'after' ? change : undefined,
        write: (line) => decisions.push(line.trimEnd()),
        warn: (line) => warnings[label].push(line),
      });
      return { report, decisions };
    } finally {
      options.profile.dispose?.();
    }
  };
  try {
    const before = await run('before');
    if (atDecision > before.decisions.length)
      throw invalid(`--at ${atDecision}: the replay has only ${before.decisions.length} decisions`);
    const after = await run('after');
    for (const line of mergeWarnings(new Map(Object.entries(warnings)))) warnOnce(line);
    return { before, after };
  } finally {
    swapped?.dispose?.();
  }
}

/** Returns the profile to switch to. The jobs of the pod queue cannot move to a queue policy, or back. */
function checkSwap(from: Profile, to: Profile, { tieBreak = to.tieBreak }: RunPlan): Profile {
  if ((from.queue === undefined) === (to.queue === undefined)) return { ...to, tieBreak };
  const { name } = from.queue === undefined ? from : to;
  throw invalid(
    `--swap ${to.name}: either both policies or neither must have a queue policy: write fcfs+${name} in place of ${name}`,
  );
}

function nodeChanges(
  { remove, add }: WhatIf,
  nodes: readonly string[],
): Pick<ReplayChange, 'addedNodes' | 'removedNodes'> {
  const removed = (remove?.split(',') ?? []).flatMap((pattern) => {
    const found = nodes.filter((name) =>
      pattern.endsWith('*') ? name.startsWith(pattern.slice(0, -1)) : name === pattern,
    );
    if (found.length > 0) return found;
    throw invalid(`--remove ${JSON.stringify(pattern)}: no node matches; node names look like ${nodes[0]}`);
  });
  const addedNodes = (add === undefined ? [] : parseCluster(add)).map((node) =>
    renamed(node, `added-${node.metadata.name}`),
  );
  return { addedNodes, removedNodes: [...new Set(removed)] };
}

function invalid(problem: string): UserError {
  return new UserError(`invalid ${problem}`, { exitCode: 2 });
}
