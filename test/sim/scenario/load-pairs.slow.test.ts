import { expect, it } from 'vitest';

import { shippedScenarios } from '../../../sim/runner/shipped-scenarios.ts';
import { loadScenario } from '../../../sim/runner/source.ts';
import { pairVerdictOf, runPair } from '../../../sim/scenario/remedy/pair.ts';
import { simulate } from '../../../sim/scenario/simulation.ts';
import { engine } from '../engine/engine.ts';

/** The cause in the first violation of each pair that `.ci/compare-real` also runs on a real cluster. */
const causes: Readonly<Record<string, RegExp>> = {
  'load-late-autoscaler': /shop .* throttled at its CPU limit of 0.15/,
  'load-noisy-neighbour': /the CPUs of agent-1 were used up/,
  'load-probe-cascade': /the liveness probe killed container shop/,
  'load-retry-storm': /db did not respond in time/,
  'load-throttling': /shop .* throttled at its CPU limit of 0.1$/,
};

it.each(shippedScenarios().filter(({ name }) => name.startsWith('load-')))(
  '$name is reproduced',
  async ({ name, modes }) => {
    const report = await runPair(loadScenario({ type: 'file', file: name }, 1), (one) =>
      simulate(
        { ...one, cluster: { ...one.cluster, controlPlane: 'lean' }, trustsCluster: true },
        { seed: 1, engine },
      ),
    );
    expect(report.violations[0]?.message).toMatch(causes[name]);
    expect([pairVerdictOf(report, report.remedy).outcome, modes]).toEqual(['reproduced', ['sim', 'real']]);
  },
);
