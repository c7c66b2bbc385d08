/** host/policies loads what the user passes as `--policy`, for every command and for the library. */

import { createRequire, isBuiltin } from 'node:module';

import type { PolicySource } from '../../scheduler/framework.ts';
import type { CommandPart, SchedulerSettings } from '../../scheduler/loading/bundle.ts';
import type { PolicyPart } from '../../scheduler/loading/combine.ts';
import { linkPolicy, loadError, type PolicyHost } from '../../scheduler/loading/link-policy.ts';
import { ModuleEvaluator, type ModuleExports } from '../../scheduler/loading/modules.ts';
import { startExternalPolicy } from './external-policy.ts';
import { solveWithHighs } from './highs.ts';
import { readPolicyBundle } from './read-bundle.ts';

interface LoadOptions {
  /** The directory that paths are relative to. Defaults to the working directory. */
  readonly directory?: string;
  /** Receives a line for each setting that has no effect. Defaults to printing it. */
  readonly warn?: (line: string) => void;
  /** Starts a scheduler binary. Only a replay sets it, because a binary cannot follow a real cluster in lockstep. */
  readonly startScheduler?: (
    policy: string,
    part: CommandPart,
    settings: SchedulerSettings,
    warn: (line: string) => void,
  ) => PolicyPart;
}

/** Gives policies the modules of Node.js, child processes and a solver. */
export const nodePolicyHost: PolicyHost = {
  requireBuiltIn: (specifier): unknown => (isBuiltin(specifier) ? createRequire('/')(specifier) : undefined),
  startCommand(policy, part, seed) {
    if (part.scheduler === undefined) return startExternalPolicy(policy, part, seed);
    throw new Error(
      'a scheduler binary is a policy only in a replay: on a cluster, run it as a scheduler, as `bench replay --on live --scheduler` does',
    );
  },
  solve: solveWithHighs,
};

const printWarning = (line: string): void => void process.stderr.write(`warning: ${line}\n`);

/**
 * Loads and validates a policy. A file with a top-level `await` is evaluated only here, because `create` is
 * synchronous. All other files are evaluated by each `create`.
 *
 * @throws UserError (exit code 2)
 */
export async function loadPolicy(text: string, options: LoadOptions = {}): Promise<PolicySource> {
  const { directory = process.cwd(), warn = printWarning, startScheduler } = options;
  const bundle = readPolicyBundle(text, directory);
  const evaluated = new Map<string, ModuleExports>();
  for (const part of bundle.parts) {
    if (part.type !== 'module') continue;
    const evaluator = new ModuleEvaluator(part, nodePolicyHost.requireBuiltIn);
    if (!evaluator.hasTopLevelAwait()) continue;
    try {
      evaluated.set(part.path, await evaluator.evaluateAsync());
    } catch (error) {
      throw loadError(bundle.name, error);
    }
  }
  const startCommand: PolicyHost['startCommand'] = (policy, part, seed) =>
    part.scheduler !== undefined && startScheduler !== undefined
      ? startScheduler(policy, part, part.scheduler, warn)
      : nodePolicyHost.startCommand!(policy, part, seed);
  return linkPolicy(bundle, { ...nodePolicyHost, startCommand, evaluated, warn });
}
