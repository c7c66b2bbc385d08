import { join } from 'node:path';
import { expect, it } from 'vitest';

import { runTimedSimulation } from '../../../sim/runner/scenario-run.ts';
import { readScenario } from '../../../sim/runner/source.ts';

it('deletes the dependents of an owner that is deleted right after its kind was defined', async () => {
  const owner = { apiVersion: 'example.drydock.dev/v1', kind: 'Database' };
  const text = JSON.stringify({
    name: 'new-kind',
    cluster: { servers: 1, agents: 0 },
    timeline: [
      { at: '5s', apply: { file: 'crd.yaml' } },
      { at: '+0s', apply: { file: 'sample.yaml' } },
      {
        at: '+0s',
        apply: {
          apiVersion: 'v1',
          kind: 'ConfigMap',
          metadata: { name: 'child', ownerReferences: [{ ...owner, name: 'db' }] },
        },
      },
      { at: '+0s', delete: { database: 'db' } },
    ],
    expect: { finally: [{ cel: "!configmaps.exists(c, c.metadata.name == 'child')" }], within: '15s' },
    duration: '1s',
  });
  const scenario = readScenario(
    text,
    'new-kind.yaml',
    join(import.meta.dirname, '../../../examples/go-operator/manifests'),
  );
  expect((await runTimedSimulation(scenario, { seed: 1 })).violations).toEqual([]);
}, 120_000);
