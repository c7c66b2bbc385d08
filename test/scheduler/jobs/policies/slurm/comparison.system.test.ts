/**
 * Gives generated queues to Slurm and to `multifactor`, which reads the files that this Slurm exports. It
 * expects the same order and the same held jobs, and also compares the jobs that backfilling starts. The
 * queues do not cover age, decay or limits on nodes.
 *
 * Run it with `npm run test:system -- slurm/comparison`. It needs root and `.ci/fetch-slurm`.
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, it } from 'vitest';

import { runReplay, type Pass } from '../../../../../bench/scheduling/api.ts';
import { RandomStream } from '../../../../../bench/scheduling/statistics/random-stream.ts';
import { loadPolicy } from '../../../../../src/host/policies/load-policy.ts';
import { workspace } from '../../../../bench/bench-command.ts';
import { requires } from '../../../../requirements.ts';
import { oneOf, seedsUpTo, shareOf } from '../../../../thorough.ts';
import { generateSite, type SiteJob } from './generate-site.ts';
import { cluster, daemonSettings, withSlurm, type Shell } from './real-slurm.ts';

const configurationExports = ['cat /etc/slurm/slurm.conf', 'scontrol show config; scontrol show partition'];
const associationExports = [
  'sacctmgr -P show assoc tree',
  'sacctmgr dump test file=/tmp/dump >/dev/null; cat /tmp/dump',
  'sacctmgr show assoc format=account,user,parentname,share,priority,grpjobs,grptres%60,maxjobs,maxtres%60,maxtrespernode%60,maxwall',
];

async function listJobs(run: Shell) {
  const output = await run("SLURM_TIME_FORMAT=%s squeue -h -t all -p p1,p2 -S i -o '%j %Q %S %e %T %r'");
  return output
    .split('\n')
    .filter(Boolean)
    .map((line) => {
      const [index, priority, start, end, state, reason] = line.split(' ');
      return { index: Number(index), priority: Number(priority), seconds: end - start, state, reason };
    });
}

/** Submits jobs while all nodes are reserved, so that one pass sees them all. Returns them as they were before it. */
async function scheduleTogether(run: Shell, jobs: readonly SiteJob[]) {
  const submissions = jobs.map(
    ({ user, account, qos, partition, nodes, cpus, gib, gpus, minutes }, index) =>
      `sbatch -J ${index} --uid ${user} -A ${account} -q ${qos} -p ${partition} -N ${nodes} -n ${nodes} -c ${cpus} \
        --mem ${gib}G ${gpus > 0 ? `--gres gpu:${gpus}` : ''} -t ${minutes} --wrap true`,
  );
  await run(`scontrol create reservation=all start=now duration=600 users=root nodes=ALL
    ${submissions.join('\n')}
    sbatch -p last --mem 1 -t 10 --wrap true`);
  const waiting = await listJobs(run);
  await run(`scontrol delete reservation=all
    has_passed() { test -n "$(squeue -h -p last -t configuring)"; }
    retry has_passed`);
  return waiting;
}

function observeSlurm(seed: number, site: ReturnType<typeof generateSite>) {
  const configuration = [daemonSettings, ...site.settings, 'PartitionName=last PriorityTier=0'].join('\n');
  return withSlurm(configuration, async (run) => {
    const manage = (commands: string[]) =>
      run('printf "%s\\n" "$@" exit | sacctmgr --immediate', ...commands);
    await manage(site.accounts);
    await run('start_controller');
    await scheduleTogether(run, site.history);
    await Promise.all([run('sleep 1'), manage(site.limits)]);
    await run('scancel $(squeue -h -o %i)');
    const history = await listJobs(run);
    await run('restart_controller');
    const [waiting, configurationText, associations, qos] = await Promise.all([
      scheduleTogether(run, site.queue),
      // This version of scontrol shows NO_NORMAL_PART as NO_NORMAL_ALL.
      run(configurationExports[configuration.includes('NO_NORMAL') ? 0 : seed % 2]),
      run(associationExports[seed % 3]),
      run('sacctmgr -p show qos'),
    ]);
    const files = { 'slurm.conf': configurationText, 'assoc.txt': associations, 'qos.txt': qos };
    return { history, waiting, scheduled: await listJobs(run), files };
  });
}

const logHeader = 'JobID|User|Account|QOS|Partition|Submit|ElapsedRaw|TimelimitRaw|AllocTRES';

function logRow(job: SiteJob, id: number, day: number, seconds: number): string {
  const { user, account, qos, partition, nodes, cpus, gib, gpus, minutes } = job;
  const tres = `cpu=${nodes * cpus},mem=${nodes * gib}G,node=${nodes},gres/gpu=${nodes * gpus}`;
  return [id, user, account, qos, partition, `2026-01-0${day}T00:00:00`, seconds, minutes, tres].join('|');
}

/** Returns the indexes of the jobs of the queue that start at once, in the order of their starts. */
async function startedBy(policy: string, directory: string): Promise<number[]> {
  const { queue } = (await loadPolicy(policy, { directory, warn() {} })).create();
  const started: number[] = [];
  const schedule = (pass: Pass) => {
    // The history ran before there were limits.
    if (pass.nowMillis === 0) for (const job of pass.pending) pass.start(job);
    const start = pass.start.bind(pass);
    if (pass.submitted.length > 0)
      pass.start = (job) => start(job) && started.push(Number(job.name.slice(4))) > 0;
    queue.schedule(pass);
  };
  await runReplay({ policy: { schedule }, trace: join(directory, 'log'), cluster, onWarning() {} });
  return started;
}

describe('multifactor', requires('slurm'), () => {
  it.concurrent.for(shareOf(seedsUpTo(30), 15))(
    'orders and holds the jobs of queue %i as Slurm does',
    async (seed, { expect, onTestFinished }) => {
      const site = generateSite(seed);
      const { history, waiting, scheduled, files } = await observeSlurm(seed, site);
      expect(history.filter(({ state }) => state !== 'CANCELLED')).toEqual([]);
      const log = [
        logHeader,
        ...history.map(({ index, seconds }) => logRow(site.history[index], 100 + index, 1, seconds)),
        ...site.queue.map((job, index) => logRow(job, index, 2, 60)),
      ].join('\n');
      const directory = mkdtempSync(join(tmpdir(), 'drydock-slurm-'));
      onTestFinished(() => rmSync(directory, { recursive: true }));
      for (const [name, text] of Object.entries({ ...files, log }))
        writeFileSync(join(directory, name), text);

      const hasTiers = site.settings.some((line) => line.includes('PriorityTier'));
      const tierOf = ({ index }) => Number(hasTiers && site.queue[index].partition === 'p2');
      const order = waiting.toSorted((a, b) => tierOf(b) - tierOf(a) || b.priority - a.priority);
      const policy = Object.keys(files).join('+');
      expect(await startedBy(`${policy}(limits=false)`, directory)).toEqual(order.map(({ index }) => index));

      const held = scheduled.filter(({ state }) => state === 'PENDING');
      const started = await startedBy(policy, directory);
      expect(
        [...site.queue.keys()].filter((index) => !started.includes(index)),
        JSON.stringify(held),
      ).toEqual(held.map(({ index }) => index));
    },
  );
});

const backfillSettings = [
  'bf_max_job_test=500',
  'bf_max_job_test=3',
  'bf_window=600',
  'bf_max_job_user=1',
  'bf_max_job_part=4',
  'bf_max_job_user_part=2',
  'bf_max_job_assoc=2',
  'bf_job_part_count_reserve=1',
  'bf_min_age_reserve=600',
  'bf_min_prio_reserve=2',
  'bf_max_job_test=3,bf_node_space_size=100',
  'bf_node_space_size=4',
];

/**
 * Jobs on whole nodes, of which the first leaves one node idle. None takes two nodes, because Slurm would be free to
 * reserve the idle node for it or to spare that node.
 */
function generateQueue(seed: number): SiteJob[] {
  const random = new RandomStream(`backfill ${seed}`);
  return Array.from({ length: 10 }, (_, i) => ({
    user: `u${1 + random.integer(3)}`,
    account: 'root',
    qos: 'normal',
    partition: 'p1',
    nodes: [3, 3, 4][i] ?? [1, 1, 1, 4][random.integer(4)],
    cpus: 512,
    gib: 1,
    gpus: 0,
    minutes: 100 * (1 + random.integer(i < 2 ? 4 : 12)) + 3 * i,
  }));
}

/** Returns the indexes of the jobs that Slurm starts before any ends. */
function backfillInSlurm(configuration: string, jobs: readonly SiteJob[]) {
  const submissions = jobs.map(
    ({ user, nodes, cpus, minutes }, index) =>
      `sbatch -J ${index} --uid ${user} -p p1 -N ${nodes} -n ${nodes} -c ${cpus} --mem 1G -t ${minutes} --wrap true`,
  );
  return withSlurm(configuration, async (run) => {
    // Slurm skips a cycle unless something has changed.
    await run(`sacctmgr --immediate add user u1,u2,u3 account=root
      start_controller
      ${submissions[0]}
      has_started() { test -n "$(squeue -h -t configuring)"; }
      retry has_started
      scontrol update partition=p1 state=down
      ${submissions.slice(1).join('\n')}
      sdiag --reset
      has_cycled() {
        scontrol update partition=p1 state=up
        sleep 0.4
        case "$(sdiag)" in *"Backfilling stats"*"Total cycles: "[2-9]*) ;; *) false ;; esac
      }
      retry has_cycled`);
    return (await listJobs(run)).filter(({ state }) => state !== 'PENDING').map(({ index }) => index);
  });
}

describe('sched/backfill', requires('slurm'), () => {
  it.for(oneOf(seedsUpTo(30)))('starts the jobs of queue %i that Slurm starts', async (seed, { expect }) => {
    const queue = generateQueue(seed);
    const setting = backfillSettings[seed % backfillSettings.length];
    const configuration = [
      daemonSettings.replace('SchedulerParameters=', `$&bf_interval=1,${setting},`),
      'PriorityType=priority/multifactor',
      'PartitionName=p1 Nodes=ALL',
    ].join('\n');
    const { path } = workspace({
      'slurm.conf': configuration,
      log: [logHeader, ...queue.map((job, index) => logRow(job, index, 1, 60))].join('\n'),
    });
    const { jobs } = await runReplay({
      policy: path('slurm.conf'),
      trace: path('log'),
      cluster,
      onWarning() {},
    });
    const started = jobs.flatMap(({ startMillis }, index) => (startMillis === 0 ? index : []));
    expect(started, setting).toEqual(await backfillInSlurm(configuration, queue));
  });
});
