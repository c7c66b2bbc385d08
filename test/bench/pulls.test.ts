import { describe, expect, it } from 'vitest';

import { endSeconds, runPolicy } from './run-policy.ts';
import { writeFile } from './traces/files.ts';

const jobsOf = (rows, series) =>
  `${writeFile(`submit,run,pulls\n${rows.join('\n')}\n`)}${series ? `,series=${writeFile(series)}` : ''}`;

describe.each(['kube-default', 'fcfs'])('with %s, a node', (policy) => {
  it('pulls each layer once, and one at a time', async () => {
    const report = await runPolicy(
      policy,
      jobsOf(['0,10,base=1G|a=1G', '5,10,base=1G|b=500M', '50,10,a=1G']),
      '1x4c16g',
    );
    expect(endSeconds(report)).toEqual([30, 35, 60]);
    expect(report.metrics).toMatchObject({ pulled: 2.5, 'pull-wait': 40 / 3, 'cold-starts': 200 / 3 });
  });

  it.each([
    ['time,pull-rate\n0,1000', [11, 111, 210]],
    ['time,image-space\n0,1.5', [20, 120, 220]],
    ['time,image-lifetime\n0,179', [20, 120, 220]],
    ['time,image-lifetime\n0,181', [20, 120, 210]],
    ['time,availability\n0,1\n150,0\n160,1', [20, 120, 220]],
  ])('follows the series %j', async (series, ends) => {
    const text = jobsOf(['0,10,a=1G', '100,10,b=1G', '200,10,a=1G'], `${series}\n`);
    expect(endSeconds(await runPolicy(policy, text, '1x4c16g'))).toEqual(ends);
  });
});

describe('images', () => {
  const text = () => jobsOf(['0,10,a=1G', '1,10,b=1G', '100,10,b=1G']);

  it.each([
    'kube-default',
    '{ score: ({ pulls }, node) => (node.images.has(pulls[0].name) ? 100 : node.images.size ? 0 : 50) }',
    '{ place: (job, all) => [{ podCount: 1, node: (all.find(({ node }) => node.images.has(job.pulls[0].name)) ?? all[job.sequence]).node.name }] }',
  ])('attract pods with %s', async (policy) => {
    expect(endSeconds(await runPolicy(policy, text(), '2x4c16g'))).toEqual([20, 21, 110]);
  });

  it('delay a new replica, but not the first ones', async () => {
    const table = writeFile('service,replicas,rollouts,ready-after,pulls\nweb,1,1m,5s,app=2G\n');
    const { jobs, metrics } = await runPolicy('kube-default', table, '2x1c4g');
    expect([jobs[0].runs[0].endMillis, metrics.pulled]).toEqual([85_000, 2]);
  });

  it.each(['a', 'a=-1', 'a=1G|a=2G', 'a=big'])('cannot be %s', async (cell) => {
    await expect(runPolicy('fcfs', jobsOf([`0,1,${cell}`]), '1x4c16g')).rejects.toThrow('names with sizes');
  });
});
