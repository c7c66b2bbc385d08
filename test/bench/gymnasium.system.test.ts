import { execFileSync } from 'node:child_process';
import { resolve } from 'node:path';

import { expect, it } from 'vitest';

import { runReplay } from '../../bench/scheduling/api.ts';
import { scriptPath } from '../../src/host/program.ts';
import { requires } from '../requirements.ts';
import { findCachedTool } from '../tools.ts';
import { workspace } from './bench-command.ts';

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

function runPython(code: string, traceText: string) {
  const env = {
    ...process.env,
    DRYDOCK: `"${process.execPath}" "${scriptPath('drydock')}"`,
    PYTHONPATH: resolve('examples/policies'),
    PYTHONDONTWRITEBYTECODE: '1',
  };
  const python = findCachedTool('gymnasium/bin/python')!;
  return JSON.parse(execFileSync(python, ['-c', code, traceText], { env, encoding: 'utf8' }));
}

it(
  "the Gymnasium environment passes Gymnasium's checks, and always picking the first job is FCFS",
  { ...requires('gymnasium'), timeout: 120_000 },
  async () => {
    const { hours, hash } = runPython(program, trace);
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

const placingProgram = `
import json, sys, gymnasium, drydock_gym
from gymnasium.utils.env_checker import check_env
options = dict(trace=sys.argv[1], cluster="2x4c8g,zones=2", node_count=3, series=["carbon"], metric="carbon")
with gymnasium.make("drydock/Placement-v0", **options) as env:
    check_env(env.unwrapped)
    observation, info = env.reset(seed=1)
    picks, is_over = [], False
    while not is_over:
        row = min(range(len(info["nodes"])), key=lambda i: observation[i, -1])
        picks.append([info["nodes"][row], float(observation[row, drydock_gym.NODE_FEATURES.index("cpu_use")])])
        observation, reward, is_over, _, info = env.step(row)
print(json.dumps({"picks": picks, "reward": reward}))
`;

it(
  'an agent picks a node for each pod, from its usage and series',
  { ...requires('gymnasium'), timeout: 120_000 },
  () => {
    const { path } = workspace({
      'jobs.csv': 'submit,run,pods,cpu,cpu-use\n0,2h,1,2,1\n3600,1h,2,2,1',
      'grid.csv': 'zone,carbon\nzone-0,1000\nzone-1,100',
    });
    expect(runPython(placingProgram, `${path('jobs.csv')},series=${path('grid.csv')}`)).toEqual({
      picks: [
        ['node-0-00001', 0],
        ['node-0-00001', 0.25],
        ['node-0-00000', 0],
      ],
      // The clean node draws 300 W and then 400 W for an hour each, and the other 300 W.
      reward: expect.closeTo(-0.37),
    });
  },
);
