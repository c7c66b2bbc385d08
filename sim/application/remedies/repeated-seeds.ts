import type { Application } from '../application.ts';
import type { Finding } from '../findings/finding.ts';
import { trialOf } from '../trials.ts';
import type { Results } from './verify.ts';

/**
 * Returns the seeds of the runs that showed the `patched` findings. Two runs only vary another one: the partition of
 * nodes, and the rollout during which the control plane fails. They are repeated only if a finding was worst in them.
 */
export function repeatedSeeds(
  { settings }: Application,
  runs: Results['runs'],
  patched: readonly Finding[],
): readonly number[] {
  const isRepeated = (seed: number): boolean => {
    const { kind, isPartition } = trialOf(settings, seed);
    const isVariant = kind === 'control-plane' || (kind === 'node-loss' && isPartition);
    const { findings } = runs.get(seed)!;
    return patched.some(
      (one) => one.seed === seed || (!isVariant && findings.some(({ id }) => id === one.id)),
    );
  };
  return [...runs.keys()].filter(isRepeated).toSorted((a, b) => a - b);
}
