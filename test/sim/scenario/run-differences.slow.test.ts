import { describe, expect, it } from 'vitest';

import { renderRun } from '../../../sim/runner/report-text.ts';
import { SweepOutcome } from '../../../sim/runner/run-outcome.ts';
import { service, workload } from '../application/application-manifests.ts';
import { lean, runWeb } from './web-scenario.ts';

const namesIn = ({ differences = [] }) => differences.map(({ name }) => name);
const slowStart = [{ image: 'web', start: '1s' }];

describe('a run names the defaults on which it depends', () => {
  const keysIn = ({ defaults = [] }) => defaults.map(({ key }) => key);
  const lostNode = (timing) =>
    runWeb({
      cluster: { ...lean, timing },
      behaviours: [{ image: 'web', start: '1s', stop: '1s' }],
      workload: { service: [{ name: 'web', delay: '0s' }] },
      timeline: [{ at: '8s', crash: { pods: { app: 'web' } } }],
      expect: { bounds: { 'longest-outage': '30s' }, 'internal-rules': false },
    });

  it('such as the timing of Kubernetes, which a lost node does not survive', async () => {
    const [report, stated] = [await lostNode(), await lostNode('default')];
    expect(report).toMatchObject({ verdict: 'failed', traceHash: stated.traceHash });
    expect(report.services[0].longestOutageMillis).toBeGreaterThan(30_000);
    expect([keysIn(report), keysIn(stated)]).toEqual([['timing'], []]);
    expect(renderRun({ name: 'web' }, report)).toMatch(/^.*failed.*\n +defaults +timing: default, so /);
    const sweep = new SweepOutcome();
    for (const one of [stated, report]) sweep.add(one);
    expect(keysIn(sweep.result())).toEqual(['timing']);
  });

  it('such as the delays of `sim test`, with which a rollout without a preStop hook loses requests', async () => {
    const rollout = (fields) =>
      runWeb({
        timeline: [{ at: '8s', rollout: { restart: { deployment: 'web' } } }],
        expect: { bounds: { 'lost-requests': 0 }, 'internal-rules': false },
        ...fields,
      });
    const report = await rollout({});
    expect([report.verdict, keysIn(report)]).toEqual(['failed', ['start', 'stop', 'delay']]);
    const stated = await rollout({
      behaviours: [{ image: 'web', start: '0s', stop: '2s' }],
      workload: { service: [{ name: 'web', delay: '0s' }] },
    });
    expect([stated.verdict, keysIn(stated)]).toEqual(['passed', []]);
  });

  it('such as the number of workers', async () => {
    const report = await runWeb({
      behaviours: [{ image: 'web', start: '0s', serve: { wait: '500ms', queue: 500 } }],
      workload: { service: [{ name: 'web', rate: 600, timeout: '2s' }] },
    });
    expect(keysIn(report)).toEqual(['serve.workers']);
  });
});

describe('a run reports', () => {
  const autoscaler = workload('scaler', { container: { image: 'example.com/cluster-autoscaler:1' } });
  const large = workload('large', { container: { resources: { requests: { memory: '20Gi' } } } });
  const web = [workload('web'), service('web')];
  const egress = {
    apiVersion: 'networking.k8s.io/v1',
    kind: 'NetworkPolicy',
    metadata: { name: 'closed' },
    spec: { podSelector: { matchLabels: { app: 'janitor' } }, policyTypes: ['Egress'] },
  };

  it.each([
    ['an autoscaler with pending pods', { objects: [...web, autoscaler, large] }, ['node-autoscaler']],
    ['no autoscaler without pending pods', { objects: [...web, autoscaler] }, []],
    ['no autoscaler that the input lacks', { objects: [...web, large] }, []],
    [
      'a new image',
      {
        timeline: [{ at: '6s', apply: workload('web', { container: { image: 'web:next' } }) }],
        behaviours: slowStart,
      },
      ['new-image'],
    ],
    [
      'a clock that is far off',
      { timeline: [{ at: '6s', clock: { host: 'agent-1', jump: '-1h' } }] },
      ['certificate-validity'],
    ],
    [
      "a policy for a program's egress",
      { objects: [...web, egress], program: 'await sleep(1e6);' },
      ['program-egress'],
    ],
  ])('%s', async (_, fields, names) => expect(namesIn(await runWeb(fields))).toEqual(names));
});
