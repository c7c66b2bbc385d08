import { describe, expect, it } from 'vitest';

import { runReplay } from '../../../../../bench/scheduling/api.ts';
import { readPolicyBundle } from '../../../../../src/host/policies/read-bundle.ts';
import { workspace } from '../../../../bench/bench-command.ts';
import { runJobs } from '../run-jobs.ts';

type Files = Record<string, string>;

/** Replays jobs of 10 s, one submitted each second. A job is its user, account, QOS and resources. */
async function replay(jobs: string[], files: Files = {}, parameters = '') {
  const rows = jobs.map((job, i) => `${i}|2026-01-01T00:00:0${i}|10|1|${job.replaceAll(' ', '|')},node=1`);
  const log = ['JobID|Submit|ElapsedRaw|TimelimitRaw|User|Account|QOS|AllocTRES', ...rows].join('\n');
  const { path } = workspace({ ...files, log });
  const policy = [`multifactor(${parameters})`, ...Object.keys(files).map(path)].join('+');
  const report = await runReplay({ policy, trace: path('log'), cluster: '1x32c64g4gpu', onWarning() {} });
  return { ...report, starts: report.jobs.map(({ startMillis }) => startMillis && startMillis / 1000) };
}

const read = (files: Files) => readPolicyBundle(Object.keys(files)[0], workspace(files).path('.')).parts[0];

describe('fair share', () => {
  const weights =
    'PriorityWeightFairshare=99\nPartitionName=p Default=YES TRESBillingWeights="CPU=1,Mem=.5G"';

  it.each([
    ['cpu=24,gres/gpu=2', {}, '', 'bob'],
    ['cpu=4,billing=24', {}, '', 'bob'],
    ['cpu=4,billing=24', {}, 'billing=cpu=1', 'ann'],
    ['cpu=4,gres/gpu:t4=1', {}, 'billing=gres/gpu:t4=5:cpu=1', 'bob'],
    ['cpu=4,mem=12G', { 'slurm.conf': weights }, '', 'bob'],
    ['cpu=4,mem=12G', { 'slurm.conf': `PriorityFlags=MAX_TRES\n${weights}` }, '', 'ann'],
  ])('compares %s with 8 CPUs, given %j and (%s)', async (tres, files, parameters, first) => {
    const rows = [`ann x normal ${tres}`, 'bob x normal cpu=8', 'ann x normal cpu=32', 'bob x normal cpu=32'];
    const { jobs, starts } = await replay(rows, files, parameters);
    expect(jobs[starts.indexOf(11)].tenant).toBe(first);
  });

  it.each([
    ['', '', 'cat'],
    ['', 'algorithm=classic', 'cat'],
    ['', 'accounts=false', 'bob'],
    ['', 'shares=x=9', 'bob'],
    ['Account|User|Share\nroot||1\n top||9\n  x||1', '', 'bob'],
    [
      'Account Par Name Share\n------- -------- -----\n      x      top     1\n    top     root     9',
      '',
      'bob',
    ],
    ["Cluster - 'c'\nParent - 'root'\nAccount - 'x':Fairshare=2147483647", '', 'bob'],
  ])('ranks accounts before users, given %j and (%s)', async (text, parameters, first) => {
    const rows = ['ann x normal cpu=24', 'cat y normal cpu=8', 'bob x normal cpu=32', 'cat y normal cpu=32'];
    const { jobs, starts } = await replay(rows, text === '' ? {} : { 'assoc.txt': text }, parameters);
    expect(jobs[starts.indexOf(11)].tenant).toBe(first);
  });
});

describe('limits', () => {
  const rows = ['ann x q cpu=2', 'ann x q cpu=3', 'bob x q cpu=1'];

  it.each([
    ['Name|MaxJobsPU\nq|1', [0, 10, 2]],
    ['Name|MaxTRESPA|\nq|cpu=5|', [0, 1, 10]],
    ['Name|MaxTRESPU\nq|node=1', [0, 1, 2]],
    ['Name|MaxTRES\nq|cpu=2', [0, null, 2]],
    ['Account|GrpJobs\nx|2', [0, 1, 10]],
    ['Account|MaxJobs\nx|1', [0, 10, 2]],
    ['Account|MaxJobs\nx|1\nName|MaxJobsPU\nq|2', [0, 1, 2]],
  ])('%j lets the jobs start at %j', async (text, starts) => {
    expect(await replay(rows, { 'limits.txt': text })).toMatchObject({ starts });
  });

  it('has a limit as a parameter, and reports a QOS that it does not know', async () => {
    const { starts, warnings } = await replay(rows, {}, 'max-jobs=1');
    expect(starts).toEqual([0, 10, 2]);
    expect(warnings).toEqual([expect.stringContaining('the limits of the QOS q are unknown')]);
  });
});

describe('sched/backfill', () => {
  // The fourth job would delay only the third, and the fifth delays none.
  const jobs = [
    { pods: 3, run: 600 },
    { pods: 2, run: 600 },
    { pods: 4, run: 600 },
    { run: 9000 },
    { run: 60 },
  ];

  it.each([
    ['', [0, 600, 1200, 1800, 0]],
    ['bf_node_space_size=3', [0, 600, 1200, 1800, 1800]],
    ['bf_max_job_test=3,bf_node_space_size=9', [0, 600, 1200, 1800, 600]],
    ['bf_window=19', [0, 600, 9000, 0, 600]],
    ['bf_job_part_count_reserve=1', [0, 600, 9000, 0, 600]],
    ['bf_min_age_reserve=5', [0, 600, 9000, 0, 600]],
    ['bf_min_prio_reserve=2', [0, 600, 9000, 0, 600]],
    ...['user', 'part', 'user_part', 'assoc'].map((limit) => [
      `bf_max_job_${limit}=3`,
      [0, 600, 1200, 1800, 600],
    ]),
  ])('with SchedulerParameters=%s starts jobs at %j', async (setting, starts) => {
    const { path } = workspace({ 'slurm.conf': `SchedulerParameters=${setting}` });
    expect(await runJobs(path('slurm.conf'), '4x1c1g', jobs)).toMatchObject({ starts });
  });
});

describe("a site's files", () => {
  it('may have upper-case extensions, the name of the cluster in includes, and negative weights', async () => {
    const { path } = workspace({
      'SLURM.CONF': 'ClusterName=c1\nInclude %c_weights.conf',
      'c1_weights.conf': 'PriorityWeightTRES=CPU=1000,GRES/gpu=-500',
      'QOS.TXT': 'Name|Priority\nnormal|0',
      'SCORE.TS': 'export const policy = { score: (): number => 0 };',
    });
    const policy = ['SLURM.CONF', 'QOS.TXT', 'SCORE.TS'].map(path).join('+');
    expect((await runJobs(policy, '1x1c1g1gpu', [{ run: 5, gpus: 1 }, { run: 5 }])).starts).toEqual([5, 0]);
  });

  it('may have includes, comments and continued lines, and settings that are not modelled', () => {
    const { values, files } = read({
      'slurm.conf':
        "SlurmdPort=1\r\ninclude /site/more.conf\r\nPreemptMode=REQUEUE # ann's\r\nPriorityMaxAge=1-12",
      'more.conf': 'priorityweightage = 7\nPriorityDecayHalfLife=5\nPriorityFlags=NO_FAIR_TREE,\\\nINCR_ONLY',
    });
    expect(values).toMatchObject({
      age: '7',
      size: '0',
      'max-age': '129600',
      'half-life': '300',
      algorithm: 'classic',
    });
    expect(files[0].warnings).toEqual([
      'settings that are not modelled: PriorityFlags=INCR_ONLY, PreemptMode',
    ]);
  });

  it.each([
    ['PriorityWeightAge=high', 'invalid PriorityWeightAge "high"'],
    ['Include %c.conf', 'set ClusterName before it'],
    ['Name|MaxTRES\nq|cpu=-2', 'at least 0'],
    ['Include site.txt', 'includes itself'],
    ['normal|0|cpu=4', 'with its header'],
    ['Name MaxTRES\n---- -------\n   q cpu=40+', 'is cut short'],
    ['Name|MaxJobsPU\nq', 'expected 2 cells'],
    ['Cluster|Account\na|x\nb|x', 'cluster=NAME'],
    ['Account|ParentName\nx|y\ny|x', 'cycle'],
  ])('%j is rejected', (text, message) => {
    expect(() => read({ 'site.txt': text })).toThrow(message);
  });
});
