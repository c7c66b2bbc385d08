import { describe, expect, it } from 'vitest';

import { renderRun } from '../../../sim/runner/report-text.ts';
import { scenarioThresholds, SweepOutcome, withOutcome } from '../../../sim/runner/run-outcome.ts';
import { service, workload } from '../application/application-manifests.ts';
import { lean, runWeb } from './web-scenario.ts';

const namesIn = ({ differences = [] }) => differences.map(({ name }) => name);
const slowStart = [{ image: 'web', start: '1s' }];

describe('an omitted timing', () => {
  const lostNode = (timing, fields = {}) =>
    runWeb({
      cluster: { ...lean, timing },
      behaviours: slowStart,
      timeline: [{ at: '8s', crash: { pods: { app: 'web' } } }],
      expect: { bounds: { 'longest-outage': '30s' }, 'internal-rules': false },
      ...fields,
    });

  it('makes a pass incomplete, with the duration of a run that sets the key', async () => {
    const [report, real, stated] = [
      await lostNode(),
      await lostNode('default'),
      await lostNode('fast-failover'),
    ];
    const { longestOutageMillis } = real.services[0];
    expect(longestOutageMillis).toBeGreaterThan(300_000);
    expect(report.differences).toMatchObject([
      {
        name: 'timing',
        real: { verdict: 'failed', longestOutageMillis: { 'Service default/web': longestOutageMillis } },
      },
    ]);
    expect(renderRun({ name: 'web' }, report)).toMatch(
      /^.*incomplete.*\n +differs .*`timing` is omitted.*down for 3\d\d\.\d s instead of \d\.\d s.*violates longest-outage/,
    );
    const outcomeWith = (flags, complete) =>
      withOutcome(report, scenarioThresholds(flags, { expect: { complete } }));
    expect(outcomeWith({}, false)).toMatchObject({ verdict: 'passed', outcome: 'incomplete' });
    expect(outcomeWith({}, true).verdict).toBe('failed');
    expect(outcomeWith({ failOn: 'incomplete' }, false).verdict).toBe('failed');

    expect(stated.traceHash).toBe(report.traceHash);
    for (const one of [real, stated]) expect([one.differences, one.untested]).toEqual([undefined, undefined]);

    const sweep = new SweepOutcome();
    for (const one of [stated, { ...report, seed: 2 }, stated]) sweep.add(one);
    expect(sweep.result()).toMatchObject({
      outcome: 'incomplete',
      differences: [{ text: expect.stringMatching(/^seed 2: `timing` is omitted/) }],
    });
  });

  it('is reported without a gap if the run also passes with the real duration', async () => {
    const report = await lostNode(undefined, {
      expect: { bounds: { 'longest-outage': '10m' }, 'internal-rules': false },
    });
    expect(report.differences).toMatchObject([{ name: 'timing', real: { verdict: 'passed' } }]);
    expect(report.untested).toBeUndefined();
  });

  it('is not reported if it changes nothing', async () => {
    const timeline = [{ at: '8s', scale: { deployment: 'web', replicas: 2 } }];
    expect(namesIn(await lostNode(undefined, { timeline }))).toEqual([]);
  });
});

describe('a run reports', () => {
  const autoscaler = workload('scaler', { container: { image: 'example.com/cluster-autoscaler:1' } });
  const large = workload('large', { container: { resources: { requests: { memory: '20Gi' } } } });
  const web = [workload('web'), service('web')];
  const scale = [{ at: '6s', scale: { deployment: 'web', replicas: 2 } }];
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
    ['a container without a start time', { timeline: scale }, ['container-start']],
    [
      'a new image',
      {
        timeline: [{ at: '6s', apply: workload('web', { container: { image: 'web:next' } }) }],
        behaviours: slowStart,
      },
      ['new-image'],
    ],
    ['no container with a start time', { timeline: scale, behaviours: slowStart }, []],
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
