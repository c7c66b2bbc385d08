import type { Plugin, Profile } from '../framework.ts';
import { gpuShare } from '../plugins/gpu-share.ts';
import { defaultPlugins } from '../plugins/registry.ts';
import type { TypicalPod } from './typical-pods.ts';

/** All nodes are looked at, and of equal ones the first by name is taken: nothing is left to chance.
 * GPUs are given to nobody twice. */
export function policy(name: string, plugins: Profile['plugins']): Profile {
  return {
    name,
    plugins: [...plugins, { plugin: gpuShare, weight: 0 }],
    tieBreak: 'name',
    seed: 0,
    sampling: 'all',
  };
}

/** The same policy, made for a cluster where such pods are expected. */
export function expecting(profile: Profile, pods: readonly TypicalPod[]): Profile {
  const plugins = profile.plugins.map(({ plugin, weight }) => ({
    plugin: plugin.expecting?.(pods) ?? plugin,
    weight,
  }));
  return { ...profile, plugins };
}

/** Where a pod can run is what kube-scheduler says; which of those nodes is best, `scorer` says alone. */
export function scoredBy(name: string, scorer: Plugin): Profile {
  const others = defaultPlugins.filter(({ plugin }) => plugin.name !== scorer.name);
  return policy(name, [
    ...others.map(({ plugin }) => ({ plugin, weight: 0 })),
    { plugin: scorer, weight: 1 },
  ]);
}
