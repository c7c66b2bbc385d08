import { join, relative } from 'node:path';

import { describe, expect, it } from 'vitest';

import { shrinkToFile } from '../../../sim/runner/shrink-to-file.ts';
import { simulate } from '../../../sim/scenario/simulation.ts';
import { gangLabels } from '../../../src/scheduler/cycle/gang.ts';
import { directoryWith } from '../../host/policies/policy-directory.ts';
import { engine } from '../engine/engine.ts';
import {
  loadRawScenario,
  loadScenario,
  readScenario,
  rebaseManifests,
  sourceText,
} from '../../../sim/runner/source.ts';
import { loadAnyScenario, scenarioSourceOf, selectSource } from '../../../sim/dispatch/source.ts';
import { runAnyScenario } from '../../../sim/dispatch/scenario-run.ts';
import { anyShrinkTargetOf } from '../../../sim/dispatch/shrink-target.ts';

const pod = (name: string) => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name },
  spec: { containers: [{ name: 'main', image: 'pause' }] },
});

function scenarioText(cluster: object, rest: object = {}): string {
  return JSON.stringify({ name: 'policy', cluster, expect: {}, duration: '1s', ...rest });
}

function run(policy: string, rest: object) {
  const text = scenarioText(
    { servers: 1, agents: 1, policy: './p.ts' },
    { objects: [pod('a'), pod('b'), pod('c')], ...rest },
  );
  return simulate(readScenario(text, 's.yaml', directoryWith({ 'p.ts': policy })), { seed: 1, engine });
}

describe('a policy in a simulation', () => {
  it('has fresh state after a restart, and may hold pods without a convergence violation', async () => {
    const onePerIncarnation = `let started = 0;
      export const policy = { schedule(pass) { for (const job of pass.pending) if (started < 1 && pass.start(job)) started++; } };`;
    const report = await run(onePerIncarnation, {
      timeline: [
        { when: { 'pods-running': { 'at-least': 1 } }, crash: 'server-1' },
        { at: '+1s', restart: 'server-1' },
      ],
      expect: { finally: [{ 'pods-running': { 'at-least': 2 }, stays: '5s' }], within: '60s' },
    });
    expect(report.violations).toEqual([]);
    expect(report.checkers['cluster-converges']).toBe('held');
  });

  it("reads the nodes' usage from the metrics API", async () => {
    const needsLoad = `export const policy = { uses: ['usage'], preFilter: ({ name }) => ({ filter: ({ usage }) =>
      name === 'a' || usage?.milliCpu > 600 ? undefined : { reasons: ['idle'], unresolvable: true } }) };`;
    const report = await run(needsLoad, {
      behaviours: [{ image: 'pause', cpu: '700m' }],
      expect: { finally: [{ 'pods-running': { count: 3 } }], within: '150s' },
    });
    expect(report.violations).toEqual([]);
  });

  it('evicts through the API, but not against a budget or without a controller', async () => {
    const evictsAll = `export const policy = { descheduleIntervalMillis: 10_000,
      filter: () => seen ? { reasons: ['no'], unresolvable: true } : undefined,
      deschedule: ({ nodes }) => ((seen = true), nodes.flatMap((node) => [...node.pods.values()])) }; let seen;`;
    const deployment = (app) => ({
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      metadata: { name: app },
      spec: {
        selector: { matchLabels: { app } },
        template: { metadata: { labels: { app } }, spec: pod(app).spec },
      },
    });
    const budget = {
      apiVersion: 'policy/v1',
      kind: 'PodDisruptionBudget',
      metadata: { name: 'kept' },
      spec: { selector: { matchLabels: { app: 'kept' } }, minAvailable: 1 },
    };
    const report = await run(evictsAll, {
      objects: [pod('bare'), budget, deployment('kept'), deployment('free')],
      duration: '40s',
      expect: { finally: [{ 'pods-running': { count: 3 } }], within: '1s' },
    });
    // The policy places no pod after its first round, so only those that were never evicted run.
    expect(report.violations.map(({ message }) => message)).toEqual([
      expect.stringMatching(/2 of 3 pods are running: Pod default\/free-\S+ Pending[^;]*$/),
    ]);
  });

  it('may preempt a pod of equal priority', async () => {
    const preemptsFirst = `export const policy = { schedule(pass) {
      for (const job of pass.running) if (job.sequence === 0 && job.attainedMillis > 2000) pass.preempt(job);
      for (const job of pass.submitted) pass.start(job);
      pass.wakeAt(pass.nowMillis + 1000);
    } };`;
    const report = await run(preemptsFirst, {
      duration: '10s',
      expect: { finally: [{ 'pods-running': { count: 2 } }], within: '60s' },
    });
    expect([report.violations, report.checkers['justified-deletions']]).toEqual([[], 'held']);
  });

  it.each([{}, { completionMode: 'Indexed', completions: 2 }])(
    'grows and shrinks a Job with %j',
    async (fields) => {
      const growsThenShrinks = `export const policy = { schedule(pass) {
      for (const job of pass.running) pass.resize(job, job.attainedMillis < 10000 ? 4 : 1);
      for (const job of pass.pending) pass.start(job, 4);
      pass.wakeAt(pass.nowMillis + 1000);
    } };`;
      const annotations = { 'drydock.dev/min-pods': '1', 'drydock.dev/max-pods': '4' };
      const spec = {
        ...fields,
        parallelism: 2,
        backoffLimit: 0,
        template: {
          metadata: { labels: gangLabels('train', 2), annotations },
          spec: { ...pod('').spec, restartPolicy: 'Never', terminationGracePeriodSeconds: 1 },
        },
      };
      const report = await run(growsThenShrinks, {
        objects: [{ apiVersion: 'batch/v1', kind: 'Job', metadata: { name: 'train' }, spec }],
        behaviours: [{ image: 'pause', exit: 'never' }],
        expect: {
          eventually: [{ 'pods-running': { count: 4 }, within: '15s' }],
          finally: [{ 'pods-running': { count: 1 }, stays: '5s' }],
          within: '60s',
        },
        duration: '16s',
      });
      expect(report.violations).toEqual([]);
    },
  );

  it('fails the run with its own error', async () => {
    const { violations } = await run('export const policy = { score: () => 0.5 };', { duration: '20s' });
    expect(violations).toMatchObject([
      { checker: 'policy', message: expect.stringMatching(/^policy p: score returned/) },
    ]);
  });

  it.each([
    [
      { servers: 1, agents: 1, policy: './none.ts' },
      /^s\.yaml:1: cluster\.policy: cannot load policy \.\/none\.ts/,
    ],
    [{ store: 3, policy: 'fcfs' }, /^s\.yaml:1: cluster\.policy requires a scheduler/],
  ])('is validated with the scenario: %j', (cluster, message) => {
    expect(() => readScenario(scenarioText(cluster), 's.yaml', '.')).toThrow(message);
  });

  it('from --policy overrides the scenario, and is retained by replay commands and saved scenarios', () => {
    const directory = directoryWith({
      'scenarios/s.yaml': scenarioText({ servers: 1, agents: 1, policy: 'fgd' }),
      'my p.ts': 'export const policy = { score: () => 1 };',
    });
    const [file, policy] = [
      join(directory, 'scenarios/s.yaml'),
      `fcfs+${relative('.', join(directory, 'my p.ts'))}`,
    ];
    const source = selectSource(file, { policy });
    expect(loadScenario(source, 1).cluster.policy?.text).toBe(`fcfs+${directory}/my p.ts`);
    expect(sourceText(source)).toBe(`${file} --policy '${policy}'`);
    const raw = loadRawScenario(source, 1);
    expect(raw.cluster.policy).toBe('fcfs+../my p.ts');
    expect(rebaseManifests(raw, join(directory, 'scenarios'), directory).cluster.policy).toBe(
      'fcfs+./my p.ts',
    );
  });

  it('finds a policy that starves jobs in the component scope, and shrinks the seed to a file that replays', async () => {
    const directory = directoryWith({ 'p.ts': 'export const policy = { schedule() {} };' });
    const policy = relative(process.cwd(), join(directory, 'p.ts'));
    const source = selectSource(undefined, { swarm: true, scope: 'component', policy });
    const file = join(directory, 'small.yaml');
    await shrinkToFile(scenarioSourceOf(source), anyShrinkTargetOf(source, 1), {
      seed: 1,
      runsMax: 5,
      out: file,
      onProgress() {},
    });
    const { violations } = await runAnyScenario(loadAnyScenario({ type: 'file', file }, 1), { seed: 1 });
    expect(violations).toMatchObject([
      { checker: 'settles', message: expect.stringContaining('did not start') },
    ]);
  });

  it('restricts --swarm to clusters and schedulers', () => {
    const source = selectSource(undefined, { swarm: true, policy: 'fcfs' });
    expect(sourceText(scenarioSourceOf(source))).toBe('--swarm --policy fcfs');
    expect(loadRawScenario(scenarioSourceOf(source), 1)).toEqual(
      loadRawScenario(scenarioSourceOf({ type: 'swarm', scope: 'cluster', policy: 'fcfs' }), 1),
    );
    expect(loadAnyScenario(source, 1e12)).toMatchObject({ component: 'scheduler', policy: 'fcfs' });
    expect(() =>
      loadAnyScenario(selectSource(undefined, { swarm: true, component: 'job', policy: 'fcfs' }), 1),
    ).toThrow('no effect on the component job');
    expect(() => selectSource(undefined, { swarm: true, scope: 'store', policy: 'fcfs' })).toThrow(
      'has no scheduler',
    );
  });
});
