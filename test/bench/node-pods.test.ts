import { describe, expect, it } from 'vitest';

import { runReplay } from '../../bench/scheduling/api.ts';
import { writeFile } from './traces/files.ts';

const podsOf = (nodes) =>
  nodes.flatMap((node) =>
    Array.from({ ...node }.pods.values(), ({ name, shape, devices, createdAtMillis, startedAtMillis }) => [
      name,
      shape.labels.m,
      shape.requests.milliCpu,
      devices,
      createdAtMillis,
      startedAtMillis,
    ]),
  );

const run = (gpus, policy, placement?) =>
  runReplay({
    trace: `${writeFile(`name,submit,run,pods,cpu,gpus,m\nx,0,10,2,4,0,x\na,5,99,3,2,${gpus},a\nb,20,9,1,1,0,b\n`)},labels=m`,
    cluster: '2x5c32g2gpu',
    policy,
    placement,
    onWarning: () => {},
  });

describe.each([1, 0.6])('running pods with %d GPUs', (gpus) => {
  const expected = [0, 1, 0].map((device, i) => [`a-${i}`, 'a', 2000, [device], 5000, 10_000]);

  it.each([undefined, 'fcfs'])('are the same for a plugin beside %s', async (queue) => {
    let seen;
    const preFilter = ({ name }, { nodes }) => void (name === 'b' && (seen = podsOf(nodes)));
    await run(gpus, { preFilter }, queue);
    expect(seen).toEqual(expected);
  });

  it.each([undefined, 'best-fit'])('are the same for a queue policy beside %s', async (placement) => {
    let seen;
    const schedule = (pass) => {
      if (pass.nowMillis === 20_000) seen = podsOf(pass.nodes);
      for (const job of pass.pending) pass.start(job);
    };
    await run(gpus, { schedule }, placement);
    expect(seen).toEqual(expected);
  });

  it.each([
    [false, 10_000],
    [true, 20_000],
  ])('have a new start only if they move (%s)', async (moves, startMillis) => {
    let seen;
    const schedule = (pass) => {
      if (pass.nowMillis === 29_000) seen = podsOf(pass.nodes).map((pod) => pod.at(-1));
      for (const job of pass.nowMillis === 20_000 ? pass.running : []) {
        const placement = job.placement.map((part, i) => ({
          ...part,
          podCount: (i === 0) === moves ? 1 : 2,
        }));
        pass.resize(job, placement);
        podsOf(pass.nodes);
      }
      for (const job of pass.pending) pass.start(job);
    };
    await run(gpus, { schedule });
    expect(seen).toEqual([startMillis, startMillis, startMillis]);
  });
});
