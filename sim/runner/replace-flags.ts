/** `--replace` and `--with`, which add a controller with `replaces` to a scenario. */

import { existsSync } from 'node:fs';
import { join, relative } from 'node:path';

import { quoteArgument } from '../../src/host/command-line.ts';
import { usageError } from '../../src/host/options.ts';
import { packageDirectory } from '../../src/host/program.ts';
import type { RawGuest } from '../cluster/guests/guest-spec.ts';
import { validateComponents } from '../cluster/guests/replaced-components.ts';
import type { RawScenario } from '../scenario/raw-scenario.ts';

export interface ReplaceFlags {
  /** Comma-separated names of components. */
  readonly replace?: string;
  /** The program's path, relative to the working directory. */
  readonly with?: string;
}

const upstreamProgram = join(packageDirectory, 'examples/upstream-controllers');

/** Validates the two flags, and returns only them. @throws UserError (exit code 2) */
export function parseReplaceFlags({ replace, with: program }: ReplaceFlags): ReplaceFlags {
  if (replace === undefined) {
    if (program !== undefined) throw usageError('--with requires --replace, such as --replace workloads');
    return {};
  }
  const problem = validateComponents(replace.split(','));
  if (problem !== undefined) throw usageError(`--replace ${problem}`);
  if (program === undefined) return { replace };
  if (!existsSync(program)) throw usageError(`invalid --with ${JSON.stringify(program)}: it does not exist`);
  return { replace, with: program };
}

/** Returns the flags as shell words, each after a space. */
export function replaceFlagsText(flags: ReplaceFlags): string {
  return (['replace', 'with'] as const)
    .map((name) => (flags[name] === undefined ? '' : ` --${name} ${quoteArgument(flags[name])}`))
    .join('');
}

/** Returns the items of `controllers` that the flags stand for, in a scenario in `directory`. */
export function replacementsOf(
  { replace, with: program = upstreamProgram }: ReplaceFlags,
  directory = '.',
): readonly RawGuest[] {
  if (replace === undefined) return [];
  return [
    { name: 'replacement', program: relative(directory, program) || '.', replaces: replace.split(',') },
  ];
}

export function replacesScheduler({ replace = '' }: ReplaceFlags): boolean {
  return replace.split(',').includes('scheduler');
}

/**
 * Removes from a generated scenario the settings that only the replaced components have, and the
 * `api` workload, which is expensive and tests only the API server.
 */
export function adaptToReplacement(scenario: RawScenario, flags: ReplaceFlags): RawScenario {
  if (flags.replace === undefined) return scenario;
  const { suspicion: _suspicion, ...withPolicy } = scenario.cluster;
  const { policy: _policy, placement: _placement, ...cluster } = withPolicy;
  const { api: _api, ...workload } = scenario.workload ?? {};
  return { ...scenario, cluster: replacesScheduler(flags) ? cluster : withPolicy, workload };
}
