import { nodeScoreMax, type PolicySource } from '../../../src/scheduler/framework.ts';
import { kubeDefault } from '../../../src/scheduler/policies/kube-default.ts';
import { policy as plugin } from './worst-placement-plugin.ts';

/** Returns a policy that keeps every hard constraint, but overrides all preferences. */
export function withWorstPlacement(source: PolicySource | undefined): PolicySource {
  return {
    name: (source ?? kubeDefault).name,
    create() {
      const profile = source?.create() ?? kubeDefault;
      // One point of this plugin outweighs the scores of all others.
      const weight =
        nodeScoreMax *
        Math.max(
          1000,
          profile.plugins.reduce((sum, each) => sum + each.weight, 1),
        );
      return {
        ...profile,
        plugins: [...profile.plugins, { plugin, weight }],
      };
    },
  };
}
