// Runs failure scenarios as ordinary tests. The seed determines a run, so a failure can be reproduced.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { runScenario } from 'drydock/sim';

test('a scale-up survives the loss of the Raft leader', async () => {
  const { violations } = await runScenario('leader-crash', { seed: 7 });
  assert.deepEqual(violations, []);
});

test('the store stays linearizable while its leader restarts', async () => {
  const scenario = {
    name: 'leader-restart',
    cluster: { store: 3, timing: 'default' },
    workload: { kv: { clients: 3, keys: 2 } },
    timeline: [
      { at: '3s', crash: 'leader', as: 'old-leader' },
      { at: '+3s', restart: 'old-leader' },
    ],
    expect: { always: ['election-safety', 'linearizable', 'no-lost-ack'] },
    duration: '10s',
  };
  const { violations, steps } = await runScenario(scenario, {
    seed: 1,
    checkDeterminism: true,
  });
  assert.deepEqual(violations, []);
  assert.equal(steps['crash'], 1);
});
