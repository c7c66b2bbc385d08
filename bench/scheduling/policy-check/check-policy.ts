/** policy-check/ holds the checks of `drydock policy check`. */

import { loadPolicy, nodePolicyHost } from '../../../src/host/policies/load-policy.ts';
import { readPolicyBundle } from '../../../src/host/policies/read-bundle.ts';
import { ModuleEvaluator } from '../../../src/scheduler/loading/modules.ts';
import { PolicyError } from '../../../src/scheduler/policies/policy-error.ts';
import { startScheduler } from '../kube-scheduler/scheduler-policy.ts';
import type { Trace } from '../replay/trace.ts';
import { checkExamples, checkScores } from './placement.ts';
import { checkReplays } from './replays.ts';

export interface PolicyFindings {
  readonly problems: readonly string[];
  /** Behavior that may be intended. */
  readonly warnings: readonly string[];
}

/** Runs a policy on a trace, by default a generated one, and on its own examples. @throws UserError if it cannot be loaded */
export async function checkPolicy(
  text: string,
  directory = process.cwd(),
  trace?: Trace,
): Promise<PolicyFindings> {
  const problems: string[] = [];
  const warnings = new Set<string>();
  const warn = (line: string): void => void warnings.add(line);
  const globalsBefore = new Set(Reflect.ownKeys(globalThis));
  const source = await loadPolicy(text, { directory, warn, startScheduler });
  const files = readPolicyBundle(text, directory).parts.filter((part) => part.type === 'module');
  try {
    for (const file of files) {
      const { examples = [] } = await new ModuleEvaluator(
        file,
        nodePolicyHost.requireBuiltIn,
      ).evaluateAsync();
      problems.push(...checkExamples(source, examples));
    }
    problems.push(...checkReplays(source, globalsBefore, trace));
    if (files.length > 0) problems.push(...checkScores(source, trace));
  } catch (error) {
    if (!(error instanceof PolicyError)) throw error;
    problems.push(error.message);
  }
  return { problems, warnings: [...warnings] };
}
