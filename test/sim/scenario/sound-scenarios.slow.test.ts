import { describe, expect, it } from 'vitest';

import { linkText } from '../../../sim/scenario/chain/link.ts';
import { service, workload } from '../application/application-manifests.ts';
import { lean, runWeb } from './web-scenario.ts';

const web = [workload('web'), service('web')];
const deployment = '/apis/apps/v1/namespaces/default/deployments/web';
const chainOf = ({ chain }) => chain.map((link) => `${(link.atMillis / 1000).toFixed(0)} ${linkText(link)}`);

describe('the built-in rules accept a program that', () => {
  const every = (millis, code) =>
    `await sleep(3000); for (let i = 0; ; i++) { ${code}; await sleep(${millis}); }`;
  const notes = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'notes' } };
  const write = "await call('PATCH', '/api/v1/namespaces/default/configmaps/notes', { data: { i: `${i}` } })";

  it.each([
    ['keeps writing', [notes], every(700, write)],
    [
      'writes in bursts',
      [notes],
      `await sleep(3000); for (let i = 0; i < 200; i++) ${write}; await sleep(1e6);`,
    ],
    [
      'keeps scaling a Deployment',
      [],
      every(1500, `await call('PATCH', '${deployment}', { spec: { replicas: 1 + (i % 2) } })`),
    ],
  ])('%s', async (_, objects, program) => {
    const report = await runWeb({ objects: [...web, ...objects], program, workload: {}, expect: {} });
    expect(report.controllers[0].requests).toBeGreaterThan(0);
    expect(report.violations).toEqual([]);
    expect(report.checkers['cluster-converges']).toBe('held');
  });
});

it('holds a program that binds pods to the rules of a scheduler', async () => {
  const large = {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'large' },
    spec: {
      schedulerName: 'janitor',
      nodeSelector: { disk: 'none' },
      containers: [{ name: 'a', image: 'a' }],
    },
  };
  const program = `await sleep(3000); await call('POST', pods + '/large/binding', { metadata: { name: 'large' }, target: { name: 'agent-1' } }); await sleep(1e6);`;
  const report = await runWeb({ objects: [...web, large], program, workload: {}, expect: {} });
  expect(report.violations.map(({ checker }) => checker)).toEqual(['valid-placement']);
});

describe('a step with `settled`', () => {
  const timeline = [{ when: { settled: true }, scale: { deployment: 'web', replicas: 0 } }];

  const closed = {
    apiVersion: 'networking.k8s.io/v1',
    kind: 'NetworkPolicy',
    metadata: { name: 'closed' },
    spec: { podSelector: {}, policyTypes: ['Ingress'] },
  };

  it("waits for a Service's first response", async () => {
    const report = await runWeb({ timeline, workload: { service: [{ name: 'web', every: '2s' }] } });
    expect(report.services[0]).toMatchObject({ status: 'measured', outages: [{ reason: 'scaled-to-zero' }] });
  });

  it('runs although a Service never answers', async () => {
    const report = await runWeb({ timeline, objects: [...web, closed] });
    expect(report).toMatchObject({ steps: { scale: 1 }, services: [{ status: 'never-answered' }] });
  });
});

describe('the chain', () => {
  const never = { finally: [{ 'pods-running': { count: 9 } }], within: '1s' };

  it('gives each node its own time', async () => {
    const timeline = [
      { at: '5s', crash: 'agent-1' },
      { at: '20s', crash: 'agent-2' },
    ];
    const report = await runWeb({
      cluster: { ...lean, agents: 3 },
      timeline,
      expect: never,
      duration: '30s',
    });
    expect(chainOf(report).filter((line) => line.includes('NotReady'))).toEqual([
      expect.stringMatching(/^(9|10) Node agent-1: NotReady/),
      expect.stringMatching(/^2[45] Node agent-2: NotReady/),
    ]);
  });

  it('names the program for each kind of write', async () => {
    const program = `
      await sleep(3000);
      await call('POST', '/api/v1/namespaces/default/configmaps', { metadata: { name: 'notes' } });
      await call('PATCH', '/api/v1/nodes/agent-2', { spec: { taints: [{ key: 'a', effect: 'NoSchedule' }] } });
      const name = await webPod();
      await call('POST', pods + '/' + name + '/eviction', { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name } });
      await sleep(4000);
      await call('DELETE', pods + '/' + (await webPod()));
      await sleep(4000);
      await call('PATCH', '${deployment}', { spec: { replicas: 2 } });
      await sleep(1e6);`;
    const report = await runWeb({
      program,
      behaviours: [{ image: 'web', ready: '1s' }],
      expect: never,
      duration: '15s',
    });
    const written = chainOf(report).flatMap(
      (line) => /^\d+ ([^:]+: [\w. ]+) by janitor on agent-\d$/.exec(line)?.[1] ?? [],
    );
    expect(written).toEqual(
      expect.arrayContaining([
        'ConfigMap default/notes: created',
        'Node agent-2: spec.taints changed',
        'pods of Deployment default/web: evicted',
        'pods of Deployment default/web: deleted',
        'Deployment default/web: scaled to 2',
      ]),
    );
    expect(report.services[0].outages.map(({ cause }) => cause)).toEqual([
      expect.stringMatching(/^janitor on agent-\d evicted the only replica/),
      expect.stringMatching(/was deleted by janitor/),
    ]);
  });

  it("names an extension's step with what it wrote", async () => {
    const extension = `export const actions = { fence: { perform: async (name, { api }) => {
      await api.resource({ group: '', version: 'v1', resource: 'nodes', kind: 'Node', namespaced: false })
        .patch(name, { spec: { unschedulable: true } }, { type: 'merge' });
    } } };`;
    const report = await runWeb({ extension, timeline: [{ at: '6s', fence: 'agent-1' }], expect: never });
    expect(chainOf(report)).toContain(
      '6 Node agent-1: spec.unschedulable changed by the step fence on line 1',
    );
  });

  it('names the step that evicts', async () => {
    const report = await runWeb({ timeline: [{ at: '6s', drain: { pods: { app: 'web' } } }], expect: never });
    expect(chainOf(report)).toContain(
      '6 pods of Deployment default/web: evicted by the step drain on line 1',
    );
  });
});

describe('the remedy of an outage', () => {
  const withMemory = (use, resources) => ({
    objects: [workload('web', { container: { resources } }), web[1]],
    behaviours: [{ image: 'web', ready: '1s', memory: [{ use: '1Mi' }, { at: '6s', use }] }],
  });
  const crash = [{ at: '6s', crash: { pods: { app: 'web' } } }];

  it.each([
    ['a pod that no node can hold', withMemory('9Gi', {}), /^use a node with more memory/],
    [
      'a limit that no node can exceed',
      withMemory('9Gi', { limits: { memory: '1Gi' } }),
      /^use a node with more memory/,
    ],
    [
      'a pod that exceeds its request',
      {
        cluster: { ...lean, agents: 1 },
        objects: [...web, workload('other', { container: { resources: { requests: { memory: '4Gi' } } } })],
        behaviours: [{ image: 'other', memory: [{ use: '4Gi' }] }, ...withMemory('4050Mi').behaviours],
      },
      /^set memory requests that cover what the containers use/,
    ],
    ['a low limit', withMemory('2Gi', { limits: { memory: '1Gi' } }), /^raise the memory limit/],
    [
      'a full disk',
      {
        behaviours: [
          { image: 'web', ready: '1s', uses: { disk: [{ use: '1Mi' }, { at: '6s', use: '95Gi' }] } },
        ],
      },
      /^free space on the node's disk/,
    ],
    [
      'the only node',
      { cluster: { ...lean, agents: 1 }, timeline: crash },
      /^add a node, and run at least 2/,
    ],
    ['a cluster without zones', { timeline: crash }, /^run at least 2 replicas on different nodes/],
    [
      'a cluster with zones',
      { cluster: { ...lean, agents: [{ zone: 'a' }, { zone: 'b' }] }, timeline: crash },
      /^run at least 2 replicas in different zones/,
    ],
  ])('suits %s', async (_, fields, remedy) => {
    expect((await runWeb(fields)).services[0].outages[0].remedy).toMatch(remedy);
  });
});
