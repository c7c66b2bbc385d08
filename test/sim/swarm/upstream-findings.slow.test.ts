import { readdirSync } from 'node:fs';

import { describe, expect, it } from 'vitest';

import { compareFinalStates } from '../../../bench/performance/upstream/final-state.ts';
import { upstreamBugs } from '../../../bench/performance/upstream/known-differences.ts';
import { runTimedSimulation } from '../../../sim/runner/scenario-run.ts';
import { loadScenario } from '../../../sim/runner/source.ts';

const directory = 'examples/upstream-controllers/findings';
/** One step or checker of these is aimed at Kubernetes' code, and has no effect with drydock's. */
const needUpstream = new Set(['job-counts-pod-again.yaml', 'status-of-predecessor.yaml']);

describe("the scenarios in which Kubernetes' code fails", () => {
  it.each(readdirSync(directory))("%s passes with drydock's", async (name) => {
    expect(upstreamBugs).toHaveProperty(name.replace('.yaml', ''));
    const scenario = loadScenario({ type: 'file', file: `${directory}/${name}` }, 1);
    const { violations, untested = [] } = await runTimedSimulation(scenario, { seed: 1 });
    expect(violations).toEqual([]);
    expect(untested).toHaveLength(needUpstream.has(name) ? 1 : 0);
  });
});

describe('the comparison of final states', () => {
  const run = (hash: string, replicas: number, deletedBy?: string) => {
    const object = {
      kind: 'ReplicaSet',
      metadata: { namespace: 'default', name: `web1-${hash}` },
      spec: { replicas },
    };
    return {
      objects: [object],
      changes: [{ object, request: deletedBy && { user: deletedBy, deletion: {} } }],
    };
  };

  it('reports a different field, but not a different hash', () => {
    expect(compareFinalStates(run('5cddb77dc8', 1), run('7854dcfb54', 2)).differences).toEqual([
      { group: 'ReplicaSet default/web1-*', path: 'ReplicaSet.spec.replicas', ours: '1', upstream: '2' },
    ]);
  });

  it('skips an application in which a rival has interfered in only one run', () => {
    expect(compareFinalStates(run('5cddb77dc8', 1), run('7854dcfb54', 2, 'kubernetes-admin'))).toEqual({
      compared: 0,
      skipped: 1,
      differences: [],
    });
  });
});
