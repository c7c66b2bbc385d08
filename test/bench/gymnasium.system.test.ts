import { execFileSync } from 'node:child_process';
import { resolve } from 'node:path';

import { expect, it } from 'vitest';

import { runReplay } from '../../bench/scheduling/api.ts';
import { scriptPath } from '../../src/host/program.ts';
import { requires } from '../requirements.ts';
import { findCachedTool } from '../tools.ts';

const trace = 'synthetic,nodes=2,jobs=40,load=1.5';

const program = `
import json, sys, gymnasium, drydock_gym
from gymnasium.utils.env_checker import check_env
with gymnasium.make("drydock/Scheduling-v0", trace=sys.argv[1], queue_length=4) as env:
    check_env(env.unwrapped)
    observation, info = env.reset(seed=7)
    total, is_over = 0, False
    while not is_over:
        assert list(info["action_mask"]) == list(observation[:, 0])
        observation, reward, is_over, _, info = env.step(0)
        total += reward
print(json.dumps({"hours": -total, "hash": info["report"][0]["decisionHash"]}))
`;

it(
  "the Gymnasium environment passes Gymnasium's checks, and always picking the first job is FCFS",
  { ...requires('gymnasium'), timeout: 120_000 },
  async () => {
    const env = {
      ...process.env,
      DRYDOCK: `"${process.execPath}" "${scriptPath('drydock')}"`,
      PYTHONPATH: resolve('examples/policies'),
      PYTHONDONTWRITEBYTECODE: '1',
    };
    const python = findCachedTool('gymnasium/bin/python')!;
    const { hours, hash } = JSON.parse(
      execFileSync(python, ['-c', program, trace], { env, encoding: 'utf8' }),
    );
    const fcfs = await runReplay({ trace, policy: 'fcfs', seed: 7, onWarning: () => {} });
    expect(hash).toBe(fcfs.decisionHash);
    expect(hours).toBeGreaterThan(0);
    expect(hours * 3600).toBeCloseTo(
      fcfs.jobs
        .filter(({ unfinished }) => unfinished !== 'fits-no-node')
        .reduce((sum, { waitMillis }) => sum + waitMillis / 1000, 0),
      2,
    );
  },
);
