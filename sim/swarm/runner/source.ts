import { UserError } from '../../../src/base/user-error.ts';
import type { Overrides, ScenarioSource } from '../../runner/source.ts';
import { componentOf, scopeIn, type SwarmSelection } from '../component-seeds.ts';
import { generateScenario } from '../scopes.ts';

/** Each seed generates its own scenario. Without `scope`, the seed also decides the scope. */
export type SwarmSource = Overrides & SwarmSelection & { readonly type: 'swarm' };

/** Returns the source for sim/runner, which rejects a seed that runs a component. */
export function generatedSourceOf(source: SwarmSource): ScenarioSource {
  const { scope } = source;
  return {
    ...source,
    type: 'generated',
    name: 'swarm',
    words(component = source.component) {
      if (component !== undefined) return `--swarm --component ${component}`;
      return scope === undefined ? '--swarm' : `--swarm --scope ${scope}`;
    },
    generate(seed) {
      if (componentOf(source, seed) === undefined) return generateScenario(seed, scopeIn(source, seed));
      throw new UserError(
        'this needs a store or a cluster, but the scenario runs one component; inspect it with `drydock sim replay`',
        { exitCode: 2 },
      );
    },
  };
}
