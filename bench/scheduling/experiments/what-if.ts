import { UserError } from '../../../src/base/user-error.ts';
import { loadPolicy } from '../load-policy.ts';
import type { ReplayChange, ReplayReport } from '../replay/replay.ts';
import { runPlan, type RunHooks, type RunPlan } from '../replay/run.ts';
import { parseCluster } from '../traces/cluster.ts';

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
  const run = async (hooks: Pick<RunHooks, 'change'>) => {
    const decisions: string[] = [];
    const write = (line: string): void => void decisions.push(line.trimEnd());
    return { ...(await runPlan(plan, { warn, write, ...hooks })), decisions };
  };
  const before = await run({});
  const nodes = before.trace.nodes.map(({ metadata }) => metadata.name);
  const profile = whatIf.swap === undefined ? {} : { profile: await loadPolicy(whatIf.swap) };
  const change = { atDecision: whatIf.atDecision, ...nodeChanges(whatIf, nodes), ...profile };
  return { before, after: await run({ change }) };
}

function nodeChanges(
  { remove, add }: WhatIf,
  nodes: readonly string[],
): Pick<ReplayChange, 'addedNodes' | 'removedNodes'> {
  const removed = (remove?.split(',') ?? []).flatMap((pattern) => {
    const found = nodes.filter((name) =>
      pattern.endsWith('*') ? name.startsWith(pattern.slice(0, -1)) : name === pattern,
    );
    if (found.length === 0)
      throw new UserError(
        `invalid --remove ${JSON.stringify(pattern)}: no node matches; node names look like ${nodes[0]}`,
        { exitCode: 2 },
      );
    return found;
  });
  const added = add === undefined ? [] : parseCluster(add);
  const addedNodes = added.map(({ metadata, ...node }) => {
    const name = `added-${metadata.name}`;
    return { ...node, metadata: { ...metadata, name, uid: name } };
  });
  return { addedNodes, removedNodes: [...new Set(removed)] };
}
