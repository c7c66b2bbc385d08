import { describe, expect, it } from 'vitest';

import { readChaosPlan } from '../../../sim/manifests/chaos/chaos-plan.ts';
import { readScenario } from '../../../sim/runner/source.ts';
import { simulate } from '../../../sim/scenario/simulation.ts';
import { service, workload } from '../application/application-manifests.ts';
import { engine } from '../engine/engine.ts';
import { deployment, run, served } from './application-objects.ts';

const all = (app) => ({ mode: 'all', selector: { labelSelectors: { app } } });
const experiment = (kind, spec) => ({
  apiVersion: 'chaos-mesh.org/v1alpha1',
  kind,
  metadata: { name: 'x' },
  spec: { ...all('db'), duration: '20s', ...spec },
});

const read = (object) => readChaosPlan({ object, locate: () => '' });

describe('a Chaos Mesh experiment', () => {
  it.each([
    [{ direction: 'from' }, 'has no effect on them'],
    [{ direction: 'both' }, 'affects only their responses'],
    [{ direction: 'to' }, undefined],
    [{ direction: 'both', action: 'partition' }, undefined],
  ])('with a target and %j has the notice %s', async (fields, result) => {
    const spec = {
      action: 'delay',
      delay: { latency: '10ms' },
      target: all('web'),
      duration: '1s',
      ...fields,
    };
    const { notices } = await run({
      objects: [...served('db'), deployment('web')],
      timeline: [{ at: '5s', chaos: experiment('NetworkChaos', spec) }],
      duration: '6s',
    });
    expect(notices.filter((text) => text.includes('Service db'))).toEqual(
      result ? [expect.stringContaining(result)] : [],
    );
  });

  it.each([
    ['PodChaos', { action: 'pod-kill' }, { db: 'deletion', web: 'dependency' }],
    ['PodChaos', { action: 'pod-kill', mode: 'fixed-percent', value: '50' }, {}],
    [
      'PodChaos',
      { action: 'pod-kill', mode: 'fixed-percent', value: '51' },
      { db: 'deletion', web: 'dependency' },
    ],
    [
      'PodChaos',
      { action: 'container-kill', containerNames: ['db'] },
      { db: 'container-exit', web: 'dependency' },
    ],
    ['PodChaos', { action: 'pod-failure' }, { db: 'chaos', web: 'dependency' }],
    ['NetworkChaos', { action: 'delay', delay: { latency: '10ms' } }, {}],
    ['NetworkChaos', { action: 'delay', delay: { latency: '2s' } }, { db: 'chaos', web: 'chaos' }],
    ['NetworkChaos', { action: 'partition', target: all('web') }, { web: 'chaos' }],
  ])('%s %j takes down %j until it ends', async (kind, spec, expected) => {
    const scenario = {
      name: 'a',
      cluster: { servers: 1, agents: 2, 'control-plane': 'lean' },
      objects: [workload('db', { replicas: 2 }), service('db'), workload('web'), service('web')],
      behaviours: [
        { image: 'db', start: '4s' },
        { image: 'web', 'depends-on': [{ service: 'db' }] },
      ],
      workload: { service: [{ name: 'db' }, { name: 'web' }] },
      timeline: [{ at: '15s', chaos: experiment(kind, spec) }],
      expect: { finally: [{ settled: true, stays: '5s' }], within: '2m' },
      duration: '1s',
    };
    const report = await simulate(readScenario(JSON.stringify(scenario), 's.yaml', '.'), { seed: 1, engine });
    expect(report.violations).toEqual([]);
    const down = report.services
      .filter((one) => one.longestOutageMillis > 3000)
      .map((one) => [one.service.split('/')[1], one.outages.find(({ extent }) => extent === 'full').reason]);
    expect(Object.fromEntries(down)).toEqual(expected);
  });

  it.each([
    ['Schedule', { type: 'PodChaos' }, 'missing spec.podChaos'],
    ['PodChaos', { action: 'pod-kill', selector: { labelSelector: {} } }, 'did you mean labelSelectors?'],
    ['PodChaos', { action: 'pod-kill', mode: 'fixed' }, 'missing spec.value'],
    ['NetworkChaos', { action: 'loss', loss: { loss: '101' } }, 'invalid spec.loss.loss'],
  ])('%s %j is rejected', (kind, spec, message) => {
    expect(read(experiment(kind, spec)).error.message).toContain(message);
  });

  it('lists the fields that have no effect', () => {
    const spec = { action: 'loss', loss: { loss: '25', correlation: '5' }, device: 'eth1' };
    expect(read(experiment('NetworkChaos', spec)).value.plan).toMatchObject({
      unused: ['loss.correlation', 'device'],
      effect: { impairment: { loss: 0.25 } },
    });
  });
});

describe('Schedules, Workflows and unsupported experiments', () => {
  const podChaos = { action: 'pod-kill', ...all('db') };
  const schedule = { schedule: '@every 25s', type: 'PodChaos', podChaos };
  const object = (kind, spec) => ({ ...experiment(kind), spec });
  const litmus = { ...object('ChaosEngine', {}), apiVersion: 'litmuschaos.io/v1alpha1' };
  const list = (...items) => ({ apiVersion: 'v1', kind: 'List', items });
  const workflow = (templateType, children) =>
    object('Workflow', {
      entry: 'all',
      templates: [
        { name: 'all', templateType, children },
        { name: 'stress', templateType: 'StressChaos', deadline: '5s' },
        {
          name: 'kill',
          templateType: 'Schedule',
          deadline: '4s',
          schedule: { ...schedule, schedule: '@every 2s' },
        },
      ],
    });

  it.each([
    [
      'a chaos step',
      [],
      [{ chaos: list(litmus, object('Schedule', schedule)) }],
      [5, 30, 55],
      'ChaosEngine x is not simulated',
    ],
    [
      'an apply step',
      [],
      [
        { apply: list(litmus, object('Schedule', schedule)) },
        { at: '10s', chaos: object('PodChaos', podChaos) },
      ],
      [5, 10, 30, 55],
      'ChaosEngine x is not simulated',
    ],
    ['objects', [object('Schedule', schedule)], [], [], 'Schedule default/x did not run'],
    ['a step with only Litmus', [], [{ apply: litmus }], [], 'apply had no effect: ChaosEngine x'],
    [
      'a serial Workflow',
      [],
      [{ chaos: workflow('Serial', ['stress', 'kill']) }],
      [10, 12],
      'x/stress is not simulated',
    ],
    [
      'a parallel Workflow',
      [],
      [{ chaos: workflow('Parallel', ['stress', 'kill']) }],
      [5, 7],
      'x/stress is not simulated',
    ],
  ])('load in %s', async (_, objects, steps, expectedSeconds, gap) => {
    const scenario = {
      name: 'a',
      cluster: { servers: 1, agents: 1, 'control-plane': 'lean' },
      objects: [workload('db', { replicas: 1 }), ...objects],
      timeline: steps.map((step) => ({ at: '5s', ...step })),
      expect: {},
      duration: '1s',
    };
    const seconds = [];
    const observe = ({ object: { kind }, change, atMillis }) => {
      if (kind === 'Pod' && change === 'DELETED') seconds.push(Math.round(atMillis / 1000));
    };
    const recorders = [{ name: 'kills', factTypes: ['object-changed'], observe }];
    const report = await simulate(readScenario(JSON.stringify(scenario), 's.yaml', '.'), {
      seed: 1,
      engine,
      recorders,
    });
    expect(report).toMatchObject({ violations: [], untested: [expect.stringContaining(gap)] });
    expect(seconds).toEqual(expectedSeconds);
  });

  it('rejects a Workflow that includes itself', () => {
    expect(read(workflow('Serial', ['all'])).error.message).toContain('expected no cycle');
  });
});
